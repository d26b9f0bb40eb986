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
  holdfast shard remove 2

Slots move while they are in use. The shards keep the plan, so a move goes on if
its command is ended. Each command may be repeated.

Exit codes:
  0  done
  1  failed
  2  wrong command line
  4  no progress within --timeout, but it may still be carried out
)";

SlotSpan read_slots(std::string_view text) {
  const auto first = parse_unsigned<std::uint16_t>(text.substr(0, text.find('-')));
  const auto last = parse_unsigned<std::uint16_t>(text.substr(text.find('-') + 1));
  if (!first || !last || *first > *last || *last >= kSlotCount)
    throw BadValue("write a slot from 0 to 16383, or a range such as 0-99");
  return {*first, *last};
}

using MovingTool =
    std::function<int(tools::Environment&, client::Cluster&, const tools::MoveOptions&)>;

void add_moving_tool(CLI::App& command, int& exit_code, MovingTool tool) {
  const auto options = std::make_shared<tools::MoveOptions>();
  add_value(command, "--max-pause", "Writes to moving slots wait at most this long",
            [options](const std::string& text, Remarks& remarks) {
              options->pause_max = tools::read_time(text, tools::BareTime::kRefused, remarks);
              if (options->pause_max < std::chrono::milliseconds(1) ||
                  options->pause_max > std::chrono::seconds(5))
                throw BadValue("write a time from 1ms to 5s");
            })
      ->type_name("TIME")
      ->default_str(tools::time_as_text(options->pause_max));
  add_value(command, "--max-rate", "Bytes that a shard copies in a second",
            [options](const std::string& text, Remarks& remarks) {
              options->bytes_per_second = tools::read_size(text, remarks);
              if (options->bytes_per_second < 100 << 10) throw BadValue("write at least 100kb");
            })
      ->type_name("SIZE")
      ->default_str(tools::size_as_text(options->bytes_per_second));
  add_cluster_tool(
      command, exit_code, {kShardTimeoutSeconds, "Give up after this time without progress"},
      [options, tool = std::move(tool)](auto& environment, auto& store, Duration timeout) {
        options->timeout = timeout;
        return tool(environment, store, *options);
      });
}

void add_new_address(CLI::App& command, const std::shared_ptr<tools::Addition>& addition) {
  add_value(command, "ADDRESS", "HOST:PORT at which a node of the new cluster\nserves clients",
            [addition](const std::string& text, Remarks&) {
              addition->addresses = read_servers(text).addresses;
            })
      ->required()
      ->type_name("");
}

void add_shard_add(CLI::App& shard, int& exit_code) {
  CLI::App* command = shard.add_subcommand("add",
                                           "Add a new cluster, whose nodes have --shard N, and\n"
                                           "give it its share of the slots");
  const auto addition = std::make_shared<tools::Addition>();
  add_new_address(*command, addition);
  command->add_flag_callback(
      "--no-rebalance", [addition] { addition->rebalances = false; }, "Give it no slots");
  command->add_flag("--force", addition->is_forced,
                    "Add a second shard although requests have\nspanned slots");
  add_moving_tool(*command, exit_code,
                  [addition](auto& environment, auto& store, const auto& options) {
                    return tools::add_shard(environment, store, *addition, options);
                  });
}

void add_shard_replace(CLI::App& shard, int& exit_code) {
  CLI::App* command = shard.add_subcommand("replace",
                                           "Put a cluster that was restored from a backup in\n"
                                           "the place of a shard that is lost for good");
  const auto addition = std::make_shared<tools::Addition>();
  const auto accepts_loss = std::make_shared<bool>(false);
  add_new_address(*command, addition);
  command->add_flag("--accept-loss", *accepts_loss, "Also serve the slots whose keys it lacks");
  add_cluster_tool(*command, exit_code, {kShardTimeoutSeconds},
                   [addition, accepts_loss](auto& environment, auto& store, Duration timeout) {
                     return tools::replace_shard(environment, store, addition->addresses,
                                                 *accepts_loss, timeout);
                   });
}

void add_shard_move(CLI::App& shard, int& exit_code) {
  CLI::App* command = shard.add_subcommand("move", "Move slots with their keys to a shard");
  const auto span = std::make_shared<SlotSpan>();
  const auto to = std::make_shared<std::uint64_t>(0);
  add_value(*command, "SLOTS", "A slot, or a range such as 0-99",
            [span](const std::string& text, Remarks&) { *span = read_slots(text); })
      ->required()
      ->type_name("");
  as_number(command->add_option("--to", *to, "The shard that gets them"), 1, kShardsMax)
      ->required();
  add_moving_tool(*command, exit_code,
                  [span, to](auto& environment, auto& store, const auto& options) {
                    return tools::move_slots(environment, store, *span, ShardId(*to), options);
                  });
}

void add_shard_remove(CLI::App& shard, int& exit_code) {
  CLI::App* command = shard.add_subcommand(
      "remove", "Move a shard's slots to the others, and take it\nout of the store");
  const auto number = std::make_shared<std::uint64_t>(0);
  as_number(command->add_option("SHARD", *number, "Its number"), 1, kShardsMax)
      ->required()
      ->type_name("");
  add_moving_tool(*command, exit_code,
                  [number](auto& environment, auto& store, const auto& options) {
                    return tools::remove_shard(environment, store, ShardId(*number), options);
                  });
}

}  // namespace

void add_shard_command(CLI::App& app, int& exit_code) {
  CLI::App* shard = app.add_subcommand("shard", "Show, add or remove the shards of a store");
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
  add_shard_remove(*shard, exit_code);
  add_moving_tool(*shard->add_subcommand("rebalance", "Give all shards equally many slots"),
                  exit_code, tools::rebalance_shards);
  add_shard_move(*shard, exit_code);
  add_cluster_tool(
      *shard->add_subcommand("cancel", "End all moves. Slots that have moved stay there"),
      exit_code, {kShardTimeoutSeconds}, tools::cancel_moves);
  add_shard_replace(*shard, exit_code);
}

}  // namespace holdfast::cli
