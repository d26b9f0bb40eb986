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
  holdfast shard rebalance --by memory --dry-run
  holdfast shard remove 2

Slots move while they are in use. The shards keep the plan, so a move goes on if
its command is ended. Each command may be repeated.

Exit codes:
  0  done
  1  refused without a change, or a move was cancelled for lack of room
  2  wrong command line
  4  the change is not complete, for example after --timeout, and may go on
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
  add_value(command, "--max-pause", "Time for which writes to moving slots should wait",
            [options](const std::string& text, Remarks& remarks) {
              options->pause_max = tools::read_time(text, tools::BareTime::kRefused, remarks);
              if (options->pause_max < std::chrono::milliseconds(1) ||
                  options->pause_max > std::chrono::seconds(5))
                throw BadValue("write a time from 1ms to 5s");
            })
      ->type_name("TIME")
      ->default_str(tools::time_as_text(options->pause_max));
  add_value(
      command, "--max-rate",
      "Bytes that a shard copies in a second at most.\nIt copies fewer while clients are active",
      [options](const std::string& text, Remarks& remarks) {
        options->bytes_per_second = tools::read_size(text, remarks);
        if (options->bytes_per_second < 100 << 10) throw BadValue("write at least 100kb");
      })
      ->type_name("SIZE")
      ->default_str(tools::size_as_text(options->bytes_per_second));
  command.add_flag("--allow-eviction", options->may_evict,
                   "Let a shard evict cached keys to make room");
  command.add_flag("--dry-run", options->is_dry_run,
                   "Only show and check the plan, with each shard's\nbytes before and after it");
  add_cluster_tool(
      command, exit_code, {kShardTimeoutSeconds, "Give up after this time without progress"},
      [options, tool = std::move(tool)](auto& environment, auto& store, Duration timeout) {
        options->timeout = timeout;
        try {
          return tool(environment, store, *options);
        } catch (const client::Interrupted&) {
          throw client::Failure(
              "it was interrupted. A move that has begun goes on: `holdfast shard status` shows "
              "it, and `holdfast shard cancel` ends it",
              client::Failure::Kind::kUnknown);
        }
      },
      tools::Signals::kInterrupt);
}

template <class Options>
void add_new_address(CLI::App& command, const std::shared_ptr<Options>& options) {
  add_value(
      command, "ADDRESS",
      "HOST:PORT at which a node of the new cluster\nserves clients. If it needs another "
      "login:\nredis://USER:PASSWORD@HOST:PORT",
      [options](const std::string& text, Remarks&) {
        const ServerList servers = read_servers(text);
        options->addresses = servers.addresses;
        options->login = {servers.user, servers.password.empty() ? servers.name : servers.password};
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
                    "Add a second shard although requests have\nspanned slots, or join shards of "
                    "different backups");
  add_moving_tool(*command, exit_code,
                  [addition](auto& environment, auto& store, const auto& options) {
                    return tools::add_shard(environment, store, *addition, options);
                  });
}

void add_shard_replace(CLI::App& shard, int& exit_code) {
  CLI::App* command = shard.add_subcommand("replace",
                                           "Put a cluster that is restored, empty or put back\n"
                                           "in the place of a shard that is lost for good");
  const auto options = std::make_shared<tools::Replacement>();
  add_new_address(*command, options);
  command->add_flag("--accept-loss", options->accepts_loss,
                    "Also serve the slots whose keys or last writes\nit lacks");
  command->add_flag("--force", options->is_forced, "Go on although further shards are lost");
  add_cluster_tool(*command, exit_code, {kShardTimeoutSeconds},
                   [options](auto& environment, auto& store, Duration timeout) {
                     return tools::replace_shard(environment, store, *options, timeout);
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

void add_shard_rebalance(CLI::App& shard, int& exit_code) {
  CLI::App* command =
      shard.add_subcommand("rebalance", "Even out the shards' slots, or their memory");
  const auto is_by_memory = std::make_shared<bool>(false);
  add_value(*command, "--by", "slots, or memory, which also counts the other\ndatabases of shard 1",
            [is_by_memory](const std::string& text, Remarks&) {
              if (text != "slots" && text != "memory") throw BadValue("write slots or memory");
              *is_by_memory = text == "memory";
            })
      ->type_name("WHAT")
      ->default_str("slots");
  add_moving_tool(*command, exit_code,
                  [is_by_memory](auto& environment, auto& store, tools::MoveOptions options) {
                    options.is_by_memory = *is_by_memory;
                    return tools::rebalance_shards(environment, store, options);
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
                                           "Exit code 1: a shard or some slots are down");
  const auto json = std::make_shared<bool>(false);
  status->add_flag("--json", *json, "One JSON array, for programs");
  add_cluster_tool(*status, exit_code, {10},
                   [json](auto& environment, auto& store, Duration timeout) {
                     return tools::show_shards(environment, store, *json, timeout);
                   });
  add_shard_add(*shard, exit_code);
  add_shard_remove(*shard, exit_code);
  add_shard_rebalance(*shard, exit_code);
  add_shard_move(*shard, exit_code);
  add_cluster_tool(
      *shard->add_subcommand("cancel", "End all moves. Slots that have moved stay there"),
      exit_code, {kShardTimeoutSeconds}, tools::cancel_moves);
  add_shard_replace(*shard, exit_code);
}

}  // namespace holdfast::cli
