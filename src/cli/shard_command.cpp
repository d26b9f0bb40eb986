// The flags and the help of `holdfast shard`.

#include <CLI/CLI.hpp>
#include <memory>

#include "base/integer.hpp"
#include "cli/commands.hpp"
#include "cli/endpoints.hpp"
#include "cli/settings/addresses.hpp"
#include "cli/settings/arguments.hpp"
#include "tools/admin/shards.hpp"

namespace holdfast::cli {

namespace {

constexpr double kShardTimeoutSeconds = 60;

constexpr auto kShardExamples = R"(
Examples:
  holdfast shard add 10.0.0.4:6379       # after `holdfast server --shard 2 …`
  holdfast shard status
  holdfast shard move 0-99 --to 2

Only empty slots can change their shard, so add all shards before the data.
Each command may be repeated.

Exit codes:
  0  done
  1  failed
  2  wrong command line
  4  not finished within --timeout, but it may still be carried out
)";

void read_slots(std::string_view text, tools::SlotMove& move) {
  const auto first = parse_unsigned<std::uint16_t>(text.substr(0, text.find('-')));
  const auto last = parse_unsigned<std::uint16_t>(text.substr(text.find('-') + 1));
  if (!first || !last || *first > *last || *last >= kSlotCount)
    throw BadValue("write a slot from 0 to 16383, or a range such as 0-99");
  move.first = *first;
  move.last = *last;
}

void add_shard_add(CLI::App& shard, int& exit_code) {
  CLI::App* command = shard.add_subcommand("add",
                                           "Add a new cluster, whose nodes have --shard N, and\n"
                                           "give it its share of the slots");
  struct Addition {
    std::vector<Address> addresses;
    bool keeps_slots = false;
  };
  const auto options = std::make_shared<Addition>();
  add_value(*command, "ADDRESS", "HOST:PORT at which a node of the new shard\nserves clients",
            [options](const std::string& text, Remarks&) {
              options->addresses = read_servers(text).addresses;
            })
      ->required()
      ->type_name("");
  command->add_flag("--no-rebalance", options->keeps_slots, "Give it no slots");
  add_cluster_tool(*command, exit_code, {kShardTimeoutSeconds},
                   [options](auto& environment, auto& store, Duration timeout) {
                     return tools::add_shard(environment, store, options->addresses,
                                             !options->keeps_slots, timeout);
                   });
}

void add_shard_move(CLI::App& shard, int& exit_code) {
  CLI::App* command = shard.add_subcommand("move", "Give empty slots to a shard");
  const auto move = std::make_shared<tools::SlotMove>();
  const auto to = std::make_shared<std::uint64_t>(0);
  add_value(*command, "SLOTS", "A slot, or a range such as 0-99",
            [move](const std::string& text, Remarks&) { read_slots(text, *move); })
      ->required()
      ->type_name("");
  as_number(command->add_option("--to", *to, "The shard that gets them"), 1, kShardsMax)
      ->required();
  add_cluster_tool(*command, exit_code, {kShardTimeoutSeconds},
                   [move, to](auto& environment, auto& store, Duration timeout) {
                     return tools::move_slots(environment, store,
                                              {move->first, move->last, ShardId(*to)}, timeout);
                   });
}

}  // namespace

void add_shard_command(CLI::App& app, int& exit_code) {
  CLI::App* shard = app.add_subcommand("shard", "Show or add the shards of a store");
  shard->require_subcommand(1)->footer(kShardExamples);
  CLI::App* status = shard->add_subcommand("status",
                                           "Show each shard's slots, leader and size.\n"
                                           "Exit code 1: a shard has no leader");
  const auto json = std::make_shared<bool>(false);
  status->add_flag("--json", *json, "One JSON array, for programs");
  add_cluster_tool(*status, exit_code, {10},
                   [json](auto& environment, auto& store, Duration timeout) {
                     return tools::show_shards(environment, store, *json, timeout);
                   });
  add_shard_add(*shard, exit_code);
  add_cluster_tool(*shard->add_subcommand("rebalance", "Give all shards equally many slots"),
                   exit_code, {kShardTimeoutSeconds}, tools::rebalance_shards);
  add_shard_move(*shard, exit_code);
}

}  // namespace holdfast::cli
