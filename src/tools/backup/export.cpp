#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <utility>

#include "kv/acl/users.hpp"
#include "kv/store/feeds.hpp"
#include "resp/reply_writer.hpp"
#include "tools/backup/backup.hpp"
#include "tools/backup/backup_streams.hpp"
#include "tools/backup/rdb_export.hpp"
#include "tools/backup/store_backup.hpp"
#include "tools/common/terminal.hpp"
#include "tools/import/export_form.hpp"
#include "tools/import/rebuild_commands.hpp"

namespace holdfast::tools {

namespace {

constexpr std::size_t kBufferBytes = 256 << 10;

// The result is an upper bound for a string. For a collection it is only a guess, because the
// exported commands repeat the key, and are less compact than a backup.
std::uint64_t estimate_exported_bytes(const kv::Pair& pair) {
  constexpr std::uint64_t kCommandBytes = 80;
  constexpr std::uint64_t kGrowthOfCollections = 4;
  const std::uint64_t growth = pair.type == kv::Type::kString ? 1 : kGrowthOfCollections;
  return kCommandBytes + growth * (pair.key.size() + pair.value.size());
}

// Writes the keys and the functions of a backup in one of the two formats.
class Export {
 public:
  Export(Environment& environment, const ExportOptions& options, const BackupOutput& destination)
      : environment_(environment), options_(options), destination_(destination) {
    if (options.is_rdb) rdb_.emplace(options, environment.unix_ms());
  }

  // The first pass finds all reasons to refuse, so nothing is written of a damaged backup.
  void run(storage::File& backup, const std::string& name) {
    const StoreBackup store(backup, name);
    const std::vector<StoreBackup::Part>& parts = store.parts();
    for (const StoreBackup::Part& part : parts) survey(part);
    // The snapshot of one node is not meant to have the other shards.
    store.expect_whole(environment_, options_.is_partial || !has_parts(backup));
    feeds_ = store.feeds();
    const kv::IndexDefinitions indexes = store.indexes();
    if (!destination_.is_stream()) {
      const std::string path = destination_.name() + ".part";
      draft_.emplace(or_throw(storage::SnapshotDraft::create(environment_.disk(), path)));
    }
    total_bytes_ = done_bytes_;
    destination_.fill(estimated_bytes_, [&] { write_all(store, indexes); });
    draft_ ? destination_.deliver(*draft_) : destination_.finish();
    name_what_is_left_out(store.with_catalog().head.state);
    environment_.notice(parts.size() > 1
                            ? fmt::format("exported {} keys of {} shards", keys_, parts.size())
                            : fmt::format("exported {} keys, up to log entry {}", keys_,
                                          parts[0].head.file.meta.last.index.value()));
  }

 private:
  // Makes the second pass, which starts over if the export outgrows the parts of its upload.
  void write_all(const StoreBackup& store, const kv::IndexDefinitions& indexes) {
    buffer_.clear();
    done_bytes_ = checksum_ = keys_ = 0;
    database_ = 0;
    if (rdb_) {
      rdb_->put_header(buffer_);
    } else {
      put_mark(importing::kExportBegins);
    }
    for (const StoreBackup::Part& part : store.parts()) {
      // All shards have the same functions and loaded scripts.
      StoreBackup::read(
          part, {.pair = [&](std::uint32_t database, const kv::Pair& pair) { add(database, pair); },
                 .script =
                     [&](const kv::ScriptSource& script) {
                       if (&part == &store.with_catalog()) add(script);
                     }});
    }
    add(indexes);
    if (rdb_) {
      buffer_ += static_cast<char>(kv::rdb::kEndOfSnapshot);
      kv::put_little(kv::rdb_checksum(buffer_, checksum_), 8, buffer_);
    } else {
      put_mark(importing::kExportEnds);
    }
    write_buffer();
  }

  // By these marks, `holdfast import` tells an export from other commands, and notices a cut.
  void put_mark(std::string_view text) {
    resp::write_request(std::array<std::string_view, 2>{"ECHO", text}, buffer_);
  }

  void survey(const StoreBackup::Part& part) {
    const auto note = [&](std::uint32_t database, const kv::Pair& pair) {
      show_progress("reading", pair);
      if (options_.slots && !options_.database && database != 0) {
        throw Failure(
            fmt::format("database {} has keys, but a Redis Cluster has only one database. "
                        "Nothing was written. Choose one with --database",
                        database));
      }
      if (!is_chosen(database, pair.key)) return;
      estimated_bytes_ += estimate_exported_bytes(pair);
      if (rdb_) {
        rdb_->survey(target_of(database), pair);
      } else {
        commands_.survey(database, pair);
      }
    };
    StoreBackup::read(part, {.pair = note});
  }

  std::uint32_t target_of(std::uint32_t database) const { return options_.slots ? 0 : database; }

  bool is_chosen(std::uint32_t database, std::string_view key) const {
    if (options_.database.value_or(database) != database) return false;
    if (options_.slots && !options_.slots->contains(key_slot(key))) return false;
    const auto begins_key = [&](const std::string& prefix) { return key.starts_with(prefix); };
    return options_.prefixes.empty() || std::ranges::any_of(options_.prefixes, begins_key);
  }

  void show_progress(std::string_view activity, const kv::Pair& pair) {
    done_bytes_ += pair.key.size() + pair.value.size();
    line_.show_progress(activity, done_bytes_, total_bytes_);
  }

  void add(std::uint32_t database, const kv::Pair& pair) {
    show_progress("exporting", pair);
    if (!is_chosen(database, pair.key)) return;
    const kv::Feed* feed =
        pair.type == kv::Type::kStream ? feeds_.find(database, pair.key) : nullptr;
    const auto say_of_feed = [&](std::string_view text) {
      if (!pair.is_complete) return;
      environment_.notice(
          fmt::format("the feed {} in database {} {}", in_quotes(pair.key), database, text));
    };
    // Nothing would ever delete the stream of a feed with a TTL, such as that of `holdfast watch`.
    if (feed != nullptr && feed->ttl_s != 0) return say_of_feed("is temporary, and not exported");
    if (feed != nullptr && !options_.prefixes.empty()) return say_of_feed("is not exported");
    if (rdb_) {
      rdb_->put(target_of(database), pair, buffer_);
    } else {
      select(target_of(database));
      if (!commands_.put(database, pair, feed != nullptr, buffer_)) {
        return say_of_feed("is not exported, because RESTORE can't take it. --format rdb has it");
      }
    }
    if (feed != nullptr) {
      say_of_feed("becomes a plain stream. Where that feed exists, it stays as it is");
    }
    if (pair.is_complete) ++keys_;
    types_.insert(pair.type);
    if (buffer_.size() >= kBufferBytes) write_buffer();
  }

  // A client begins with database 0.
  void select(std::uint32_t database) {
    if (database == std::exchange(database_, database)) return;
    resp::write_request(std::array<std::string_view, 2>{"SELECT", std::to_string(database)},
                        buffer_);
  }

  // Leaves out the scripts that only EVAL has kept, because clients send them again.
  void add(const kv::ScriptSource& script) {
    if (!script.is_library && script.used) return;
    (script.is_library ? has_functions_ : has_scripts_) = true;
    if (!options_.prefixes.empty()) return;
    if (rdb_) return RdbExport::put(script, buffer_);
    const std::array<std::string_view, 4> library{"FUNCTION", "LOAD", "REPLACE", script.source};
    const std::array<std::string_view, 3> loaded{"SCRIPT", "LOAD", script.source};
    script.is_library ? resp::write_request(library, buffer_)
                      : resp::write_request(loaded, buffer_);
  }

  // The indexes come last, so that a server without search still takes all keys before them.
  void add(const kv::IndexDefinitions& indexes) {
    for (const auto& name : indexes.all() | std::views::keys) {
      const std::uint32_t database = name.first;
      if (options_.database.value_or(options_.slots ? 0 : database) != database) continue;
      if (rdb_ || !options_.prefixes.empty()) {
        environment_.notice(fmt::format(
            "warning: the search index {} of database {} is not exported {}; create it again with "
            "its aliases",
            in_quotes(name.second), database, rdb_ ? "to an RDB file" : "with --prefix"));
        continue;
      }
      select(target_of(database));
      for (const Words& command : indexes.commands_of(name)) resp::write_request(command, buffer_);
    }
  }

  void write_buffer() {
    if (rdb_) checksum_ = kv::rdb_checksum(buffer_, checksum_);
    draft_ ? or_throw(draft_->append(buffer_)) : destination_.write(buffer_);
    buffer_.clear();
  }

  void name_what_is_left_out(const kv::StateHeader& state) const {
    constexpr std::uint32_t kDatabasesOfRedis = 16;
    const auto say_if = [&](bool holds, const std::string& text) {
      if (holds) environment_.notice(text);
    };
    kv::Users users;
    say_if(!state.users.empty() && users.restore(state.users) && users.changed_at(),
           "users are not exported; ACL LIST shows them");
    say_if(state.key_events.bits() != 0, "the setting notify-keyspace-events is not exported");
    say_if(!state.caches.is_default(), "the settings caches and maxmemory-policy are not exported");
    say_if(!options_.prefixes.empty() && (has_functions_ || has_scripts_),
           "with --prefix, functions and scripts are not exported");
    say_if(types_.contains(kv::Type::kJson),
           "the documents need Holdfast, or a server with a JSON module, such as Redis 8");
    say_if(types_.contains(kv::Type::kBloom),
           "the Bloom filters need Holdfast, or a server with RedisBloom, such as Redis 8");
    if (!rdb_) return;
    say_if(options_.prefixes.empty() && has_scripts_,
           "Redis and Valkey don't load the scripts of SCRIPT LOAD from a file; load them again");
    say_if(options_.drops_field_expiries && rdb_->has_expiring_fields(),
           "in the file, the fields of hashes never expire");
    say_if(rdb_->highest_database() >= kDatabasesOfRedis,
           fmt::format("the server needs --databases {} to load the file",
                       rdb_->highest_database() + 1));
  }

  Environment& environment_;
  const ExportOptions& options_;
  const BackupOutput& destination_;
  StatusLine line_{environment_};
  std::uint64_t done_bytes_ = 0;
  std::uint64_t total_bytes_ = 0;
  std::uint64_t estimated_bytes_ = 0;  // the size of the output
  kv::Feeds feeds_;
  std::optional<RdbExport> rdb_;  // without it, the format is that of commands_
  importing::RebuildCommands commands_;
  std::uint32_t database_ = 0;  // that the commands have selected
  std::optional<storage::SnapshotDraft> draft_;
  std::string buffer_;
  std::uint64_t checksum_ = 0;  // of the bytes before the buffer
  std::uint64_t keys_ = 0;
  std::set<kv::Type> types_;
  bool has_functions_ = false;
  bool has_scripts_ = false;
};

// True for a terminal and for /dev/null.
bool is_stdin_a_device() {
  struct ::stat status {};
  return ::fstat(STDIN_FILENO, &status) == 0 && S_ISCHR(status.st_mode);
}

}  // namespace

int export_data(Environment& environment, const Endpoints& endpoints, ExportOptions options) {
  if (options.file == "-" && is_stdin_a_device()) {
    // `export - --endpoints …` without any input can only mean stdout.
    if (!options.has_endpoints) {
      throw Failure(
          "- reads a backup from stdin, which has none; leave it out to export a cluster");
    }
    options.file.clear();
  }
  const BackupOutput destination(environment, options.output.empty() ? "-" : options.output);
  if (options.is_rdb && destination.is_terminal()) {
    throw Failure("an RDB file is not written to a terminal; name a file with --output");
  }
  if (options.file.empty()) {
    Cluster cluster(environment, endpoints);
    DraftedBackup fetched = fetch_store(
        environment, cluster, [&] { return make_spool(environment); }, {}, options.is_partial);
    if (fetched.summary.is_newer)
      throw TooNew("nothing was exported; use the newer version of Holdfast that the nodes run");
    Export(environment, options, destination).run(fetched.draft.file(), "the export");
  } else {
    BackupInput input(environment, options.file);
    Export(environment, options, destination).run(input.file(), input.name());
  }
  return 0;
}

}  // namespace holdfast::tools
