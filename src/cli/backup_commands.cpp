#include "cli/commands.hpp"

#include <CLI/CLI.hpp>
#include <iostream>
#include <map>
#include <memory>
#include <ranges>
#include <string>
#include <utility>

#include "base/integer.hpp"
#include "cli/bucket_options.hpp"
#include "cli/endpoints.hpp"
#include "cli/settings/arguments.hpp"
#include "cli/settings/instance.hpp"
#include "cli/settings/node_file.hpp"
#include "cli/settings/sources.hpp"
#include "cli/settings/values.hpp"
#include "config/setting.hpp"
#include "kv/core/call.hpp"
#include "server/entry_monitor.hpp"
#include "server/net/listener.hpp"
#include "server/service_manager.hpp"
#include "tools/backup/backup.hpp"
#include "tools/bucket/path.hpp"
#include "tools/restore/restore.hpp"

namespace holdfast::cli {

namespace {

// Runs a tool that may apply log entries. If applying an entry crashes the process, the entry's
// index is printed.
int run_replaying(tools::ReplayOptions& replay, const Tool& tool,
                  tools::Signals signals = tools::Signals::kEndProcess) {
  const server::EntryMonitor watch([](const std::string& line) { std::cerr << line + "\n"; });
  replay.executing = &server::EntryMonitor::entry();
  constexpr std::size_t kColdFilesMax = 1 << 20;  // each cold file needs a file descriptor
  server::make_room_for_clients(kColdFilesMax);
  try {
    return tools::run_in_process(tool, signals);
  } catch (const std::exception& error) {
    server::EntryMonitor::exit_if_executing(error);
    throw;
  }
}

int back_up_despite_damage(tools::Environment& environment, const tools::Endpoints& endpoints,
                           tools::BackupOptions options) {
  constexpr int kDataIsLost = 5;
  bool has_lost = false;
  options.replay.report_loss = [&](const std::string& text) {
    has_lost = true;
    environment.notice(text);
  };
  const int code = tools::back_up(environment, endpoints, options);
  return has_lost ? kDataIsLost : code;
}

void set_bucket_tool(CLI::App& command, int& exit_code, Tool tool) {
  add_bucket_options(command);
  set_tool(command, exit_code, with_buckets(command, std::move(tool)));
}

void add_required(CLI::App& command, const char* name, std::string& text, const char* help) {
  command.add_option(name, text, help)->required();
}

// Adds an option that may be given several times. Each occurrence takes exactly one value, so that
// the option does not swallow the positional arguments after it.
CLI::Option* add_repeated(CLI::App& command, const char* name, const char* type,
                          std::vector<std::string>& texts, const char* help) {
  return command.add_option(name, texts, help)->type_name(type)->allow_extra_args(false);
}

void add_archive_options(CLI::App& command, tools::ArchiveOptions& archive) {
  const auto add = [&](const char* name, const char* type, const char* help, const auto& read) {
    add_value(command, name, help, read)->type_name(type)->needs("--follow");
  };
  const auto set_keep = [&archive](const std::string& text, Remarks& remarks) {
    archive.keep = read_time(text, BareTime::kRefused, remarks);
    if (archive.keep < std::chrono::seconds(1)) throw BadValue("it must be at least 1s");
  };
  add("--keep", "TIME",
      "With --follow: how far back the archive reaches.\n"
      "The default is its last setting, at first 7d",
      set_keep);
  const auto set_limit = [&archive](const std::string& text, Remarks& remarks) {
    const std::uint64_t bytes = read_size(text, remarks);
    if (bytes != 0 && bytes < 1 << 20) throw BadValue("it must be at least 1mb, or 0 for no limit");
    archive.bytes_max = bytes;
  };
  add("--max-size", "SIZE",
      "With --follow: remove the oldest moments if the\n"
      "archive would grow beyond this size. The default is\n"
      "its last setting, at first 0 for no limit",
      set_limit);
  const auto set_stall = [&archive](const std::string& text, Remarks& remarks) {
    archive.stall_max = read_time(text, BareTime::kRefused, remarks);
    if (archive.stall_max < std::chrono::seconds(2)) throw BadValue("it must be at least 2s");
  };
  add("--max-stall", "TIME",
      "With --follow: exit with code 1 if the newest\n"
      "moment that can be restored is overdue for this\n"
      "long. The default is to keep trying",
      set_stall);
  const auto set_interval = [&archive](const std::string& text, Remarks& remarks) {
    const Duration interval = read_time(text, BareTime::kRefused, remarks);
    if (interval < std::chrono::milliseconds(100) || interval > std::chrono::hours(1))
      throw BadValue("it must be between 100ms and 1h");
    archive.sync_interval = interval;
  };
  add("--sync-interval", "TIME",
      "With --follow: how often new writes are saved. The\n"
      "default is 100ms for a folder, and 1s for a bucket",
      set_interval);
  archive.when_working = [] { server::notify_service_manager("READY=1"); };
}

void add_target_options(CLI::App& command, tools::ReplayOptions& target,
                        const std::string& until_help) {
  // Reject an empty value, which may come from an unset shell variable. If it were accepted, the
  // whole log would be restored, including the mistake that the user wants to undo.
  add_value(command, "--until", until_help, [&target](const std::string& text, Remarks&) {
    if (text.empty()) throw BadValue("the value is empty");
    target.until = text;
  })->type_name("INDEX|TIME");
  command.add_flag("--stop-at-damage", target.stops_at_damage,
                   "If the archive is damaged or cut off, or a shard has\na gap, go up to the last "
                   "sound entry before that");
}

// Fills in the data folder, id and shard from the --config file, unless flags give them. If the
// file is for shard 1 but a flag names shard N, the data folder gets the suffix "-N", as with
// `holdfast server --instance N`.
void complete_node(const CLI::App& command, node::Options& options) {
  std::optional<NodeFile> file;
  if (command.count("--config") > 0)
    file.emplace(command.get_option("--config")->as<std::string>());
  for (const char* name : {"data", "id"}) {
    const std::string flag = std::string("--") + name;
    if (command.count(flag) > 0) continue;
    if (!file) throw CLI::RequiredError(flag);
    config::find_setting(name)->copy(file->read({name}), options);
  }
  const std::uint64_t in_file = file ? file->read({"shard"}).shard : 0;
  const char* flag = command.count("--shard") > 0 ? "--shard" : "--instance";
  options.shard = command.count(flag) > 0 ? command.get_option(flag)->as<std::uint64_t>() : in_file;
  if (command.count("--data") > 0 || options.shard == in_file) return;
  if (in_file != 1)
    throw CLI::ValidationError("the file is of shard " + std::to_string(in_file) +
                               "; name the folder with --data");
  node::Options instance = options;
  become_instance(options.shard, instance);
  options.data = instance.data;
}

constexpr std::array kFolderFlags{"--data", "--id", "--shard", "--cluster", "--cluster-name"};

// Whether the target is a running store rather than a folder. The user must ask for a store
// explicitly, so that a restore never goes to the default endpoints by accident.
bool restores_into_store(const CLI::App& command) {
  const auto is_given = [&](const char* flag) { return command.count(flag) > 0; };
  if (is_given("--endpoints") || is_given("--abort")) return true;
  return !is_given("--config") && std::ranges::none_of(kFolderFlags, is_given) &&
         setting_variables().contains("endpoints");
}

void complete_folder(const CLI::App& command, node::Options& server,
                     tools::RestoreOptions& settings) {
  if (command.count("--data") + command.count("--id") + command.count("--config") == 0)
    throw CLI::RequiredError("--endpoints or --data");
  complete_node(command, server);
  settings.shard = ShardId(std::exchange(server.shard, 1));
  if (const auto error = node::check(server)) throw CLI::ValidationError(*error);
  settings.data = server.data;
  settings.id = server.id;
}

SlotSet read_slot_list(std::string text) {
  std::ranges::replace(text, ' ', ',');
  SlotSet slots;
  for (const auto part : std::views::split(text, ',')) {
    const std::string_view range(part.begin(), part.end());
    const auto first = parse_unsigned<std::uint16_t>(range.substr(0, range.find('-')));
    const auto last = parse_unsigned<std::uint16_t>(range.substr(range.find('-') + 1));
    if (!first || !last || *first > *last || *last >= kSlotCount)
      throw BadValue("write slots from 0 to 16383, such as 0-99,200");
    slots.add({*first, *last});
  }
  if (slots.empty()) throw BadValue("the value is empty");
  return slots;
}

void add_restore_options(CLI::App& command, tools::RestoreOptions& settings,
                         node::Options& options) {
  command.add_option(
      "FILE", settings.file,
      "The backup, - for stdin, or the folder of an\narchive. Both may be s3://BUCKET/PATH");
  add_target_options(command, settings.replay,
                     "For an archive: leave out this log entry and all\n"
                     "later ones, or those from this time on, such as\n"
                     "'2026-03-01 14:05' (local), 2026-03-01T13:05:09Z,\n"
                     "14:05, '10m ago' or @UNIXTIME. With shards, an\nentry is SHARD/INDEX");
  command.add_flag("--partial", settings.is_partial, "Accept a backup or moment that lacks shards");
  command.add_flag_callback(
      "--no-room-check", [&settings] { settings.checks_room = false; },
      "Begin although the running store seems too small");
  add_repeated(command, "--skip-user", "NAME", settings.skipped_users,
               "Leave out this user of the backup. For a running\nstore. It may be repeated");
  add_repeated(command, "--take-user", "NAME", settings.taken_users,
               "Take this user as it is in the backup, with its old\npasswords, in place of the "
               "running store's. It may\nbe repeated");
  command.add_flag("--abort")->description(
      "Drop what an unfinished restore has loaded into a\nrunning store, and let it serve again");
  as_path(command.add_option("--data", options.data,
                             "The data folder to create. It must be empty if it\nexists"))
      ->type_name("DIR");
  const auto set_id = [&options](std::uint64_t id) { options.id = NodeId(id); };
  as_number(command.add_option_function<std::uint64_t>("--id", set_id,
                                                       "The id of the node in the new cluster"),
            1, node::kNodeIdMax)
      ->type_name("N");
  as_shard(command.add_option("--shard", options.shard,
                              "Give the folder only this shard of the backup.\nWithout it, all "
                              "shards become one cluster"));
  command.add_flag("--long-numbers", settings.long_numbers,
                   "Give new revisions 15 digits or more, so that they\n"
                   "are above those of any earlier restore. Use it for\nall nodes or for none");
  add_cluster_option(command, options,
                     "The list that `holdfast server` will get. This\ncommand only checks it, and "
                     "does not store it");
  command.add_option("--cluster-name", options.cluster_name,
                     "The name that `holdfast server` will get. This\ncommand only checks it, and "
                     "does not store it");
}

void add_export_options(CLI::App& command, tools::ExportOptions& options) {
  add_repeated(command, "--prefix", "TEXT", options.prefixes,
               "Only the keys that begin with this text, and no\nfunctions. It may be repeated");
  as_number(command.add_option("--database", options.database, "Only the keys of this database"), 0,
            kv::kDatabasesMax - 1)
      ->type_name("N");
  add_value(command, "--slots",
            "For one master of a Redis Cluster: only the keys of\nthese slots, such as 0-99,200, "
            "and into database 0",
            [&options](const std::string& text, Remarks&) { options.slots = read_slot_list(text); })
      ->type_name("SLOTS");
  command.add_flag("--partial", options.is_partial,
                   "Export the rest if shards are down or missing");
  command
      .add_option_function<std::string>(
          "--format", [&options](const std::string& name) { options.is_rdb = name == "rdb"; },
          "commands, or rdb: a file that Redis 7 and 8 and\nValkey load as their dump.rdb")
      ->transform(CLI::IsMember({"commands", "rdb"}, CLI::ignore_case).description(""))
      ->type_name("FORMAT")
      ->default_str("commands");
  std::map<std::string, const tools::ExportServer*> servers;
  for (const tools::ExportServer& one : tools::kExportServers) servers.emplace(one.name, &one);
  command
      .add_option_function<std::string>(
          "--for",
          [&options, servers](const std::string& name) { options.server = servers.at(name); },
          "The server for the RDB file, if no file suits all:\n"
          "redis-7.0 (to 7.2), redis-7.4 (to 8.6), redis-8.8,\nvalkey-9.0 or valkey-9.1")
      ->transform(CLI::IsMember(servers, CLI::ignore_case).description(""))
      ->type_name("SERVER");
  command.add_flag("--drop-field-expiries", options.drops_field_expiries,
                   "In the RDB file, the fields of hashes never expire");
}

}  // namespace

void add_backup_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("backup",
                                         "Save the data of a running cluster to a file. It\n"
                                         "has every write that was acknowledged before the\n"
                                         "command started. With --follow, keep an archive\n"
                                         "from which any moment can be restored");
  const auto settings = std::make_shared<tools::BackupOptions>();
  const auto archive = std::make_shared<tools::ArchiveOptions>();
  const auto follows = std::make_shared<bool>();
  const auto skips_damage = std::make_shared<bool>();
  add_required(*command, "FILE", settings->file,
               "The backup file to write, or - for stdout. With\n--follow, the folder of the "
               "archive. Both may be\ns3://BUCKET/PATH");
  const auto endpoints = add_endpoints(*command);
  as_path(
      command->add_option("--data", settings->data,
                          "Save the data folder of a stopped node instead.\nFor a running one, see "
                          "--without-quorum. DIR may\nalso be an archive"))
      ->type_name("DIR");
  add_target_options(
      *command, settings->replay,
      "With --data: leave out this log entry and all later\nones. Use this if the entry ends "
      "every node. For an\narchive it may be a time, as for `holdfast restore`");
  command->add_flag("--skip-damaged", *skips_damage,
                    "With --data: leave out the keys whose cold values\ncan't be read, and name "
                    "them. Exit code 5: the\nbackup is written, but data is lost");
  for (const char* name : {"--until", "--stop-at-damage", "--skip-damaged"})
    command->get_option(name)->needs("--data");
  command->add_flag("--force", settings->force,
                    "If FILE exists, replace it once the new backup is\ncomplete");
  command
      ->add_flag("--follow", *follows,
                 "Add each committed log entry to an archive, with a\nnew base backup from time to "
                 "time, until stopped")
      ->excludes("--data");
  command
      ->add_flag("--partial", settings->is_partial,
                 "Leave out the shards that are down. The backup\nsays what it lacks")
      ->excludes("--follow");
  command
      ->add_flag("--without-quorum", settings->accepts_survivors,
                 "If a majority of the nodes is lost, save the running\nnode with the newest log. "
                 "The backup may lack the\nlast writes. It needs as much memory as a node")
      ->excludes("--follow", "--data");
  add_archive_options(*command, *archive);
  add_bucket_options(*command);
  command->callback([command, follows, skips_damage, settings, archive, endpoints, &exit_code] {
    const auto save = [&](tools::Environment& environment) {
      return *skips_damage ? back_up_despite_damage(environment, *endpoints, *settings)
                           : tools::back_up(environment, *endpoints, *settings);
    };
    const auto follow = [&](tools::Environment& environment) {
      return tools::follow_cluster(environment, *endpoints, *archive);
    };
    archive->dir = settings->file;
    // Catch signals during a multipart upload, so that an interrupted command can delete the parts
    // that it has already uploaded.
    const auto signals = tools::bucket::is_url(settings->file) && settings->data.empty()
                             ? tools::Signals::kInterrupt
                             : tools::Signals::kEndProcess;
    exit_code =
        *follows ? tools::run_in_process(with_buckets(*command, follow), tools::Signals::kInterrupt)
                 : run_replaying(settings->replay, with_buckets(*command, save), signals);
  });
}

void add_verify_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("verify",
                                         "Check a whole backup or archive, and show what is\n"
                                         "in it.\n"
                                         "Exit code 3: it is damaged or incomplete");
  const auto file = std::make_shared<std::string>();
  const auto json = std::make_shared<bool>();
  add_required(*command, "FILE", *file,
               "A backup, - for stdin, the folder of an archive, or\na snapshot file in a data "
               "folder. A backup or\narchive may be s3://BUCKET/PATH");
  command->add_flag("--json", *json, "One JSON object, for programs");
  set_bucket_tool(*command, exit_code, [file, json](tools::Environment& environment) {
    return tools::verify(environment, *file, *json);
  });
}

void add_restore_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("restore",
                                         "Load a backup, or a moment in an archive, into the\n"
                                         "running, empty store at --endpoints, which may have\n"
                                         "any number of shards. With --data and --id, or only\n"
                                         "--config, create the folder of a new node instead.\n"
                                         "Exit code 3: the backup is damaged\n"
                                         "Exit code 4: it is unfinished; repeat the command");
  const auto settings = std::make_shared<tools::RestoreOptions>();
  const auto server = std::make_shared<node::Options>();
  add_restore_options(*command, *settings, *server);
  const auto endpoints =
      add_endpoints(*command, [command] { return restores_into_store(*command); });
  add_bucket_options(*command);
  command->callback([command, settings, server, endpoints, &exit_code] {
    const bool aborts = command->count("--abort") > 0;
    const bool is_live = restores_into_store(*command);
    if (!aborts && settings->file.empty()) throw CLI::RequiredError("FILE");
    for (const char* flag : kFolderFlags) {
      if (is_live && command->count(flag) > 0)
        throw CLI::ValidationError(std::string(flag) +
                                   " is for a data folder, not for a running store");
    }
    for (const char* flag : {"--skip-user", "--take-user"}) {
      if (!is_live && command->count(flag) > 0)
        throw CLI::ValidationError(std::string(flag) +
                                   " is for a running store, not for a data folder");
    }
    if (!is_live) complete_folder(*command, *server, *settings);
    const auto tool = [&](tools::Environment& environment) {
      if (aborts) return tools::abort_restore(environment, *endpoints);
      return is_live ? tools::restore_to_store(environment, *endpoints, *settings)
                     : tools::restore(environment, *settings);
    };
    exit_code = run_replaying(settings->replay, with_buckets(*command, tool));
  });
}

void add_export_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("export",
                                         "Write the keys and values of a running cluster, or\n"
                                         "of a backup, as commands for `holdfast import` and\n"
                                         "`redis-cli --pipe`, or as an RDB file.\n"
                                         "Exit code 3: the backup is damaged");
  const auto settings = std::make_shared<tools::ExportOptions>();
  command->add_option("FILE", settings->file,
                      "A backup, also s3://BUCKET/PATH, or - for stdin.\nWithout it, the running "
                      "cluster is exported");
  const auto endpoints = add_endpoints(*command);
  as_path(
      command->add_option("-o,--output", settings->output, "Write to this file instead of stdout"))
      ->type_name("FILE");
  add_export_options(*command, *settings);
  set_bucket_tool(
      *command, exit_code, [command, settings, endpoints](tools::Environment& environment) {
        if (!settings->is_rdb && (settings->server != nullptr || settings->drops_field_expiries)) {
          throw CLI::ValidationError("--for and --drop-field-expiries need --format rdb");
        }
        settings->has_endpoints = command->count("--endpoints") + command->count("--config") > 0;
        return tools::export_data(environment, *endpoints, *settings);
      });
}

void add_log_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("log",
                                         "Print or search the Raft log in a server's data\n"
                                         "folder or in an archive, also while it is written.\n"
                                         "Exit code 1: a search has found nothing\n"
                                         "Exit code 3: the log is damaged");
  const auto settings = std::make_shared<tools::LogOptions>();
  add_required(*command, "DIR", settings->dir,
               "The data folder of a server (its --data), or an\narchive of `holdfast backup "
               "--follow`, which may be\ns3://BUCKET/PATH");
  command->add_flag("--json", settings->json, "One JSON object per line, for programs");
  add_repeated(
      *command, "--command", "NAME", settings->commands,
      "Find this command, also in transactions, and\nscripts that name it. May be repeated")
      ->delimiter(',');
  add_repeated(
      *command, "--key", "KEY", settings->keys,
      "Find the writes to this key, or to those that match\nthis pattern. May be repeated");
  command
      ->add_option("--from", settings->from,
                   "The first entry to print: INDEX, SHARD/INDEX, or a\ntime such as '2026-03-01 "
                   "14:05' or '10m ago'")
      ->type_name("INDEX|TIME");
  command->add_option("--until", settings->until, "Leave out this entry and all later ones")
      ->type_name("INDEX|TIME");
  const auto set_shard = [settings](std::uint64_t shard) { settings->shard = ShardId(shard); };
  as_shard(command->add_option_function<std::uint64_t>("--shard", set_shard,
                                                       "Search only this shard of an archive"));
  as_number(command->add_option("--limit", settings->limit, "Print at most this many entries"), 0,
            INT64_MAX)
      ->type_name("N");
  set_bucket_tool(*command, exit_code, [settings](tools::Environment& environment) {
    return tools::print_log(environment, *settings);
  });
}

}  // namespace holdfast::cli
