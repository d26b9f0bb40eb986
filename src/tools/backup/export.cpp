#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>

#include "kv/acl/users.hpp"
#include "kv/store/feeds.hpp"
#include "resp/reply_writer.hpp"
#include "tools/backup/backup.hpp"
#include "tools/backup/backup_parts.hpp"
#include "tools/backup/backup_streams.hpp"
#include "tools/backup/rdb_export.hpp"
#include "tools/common/terminal.hpp"
#include "tools/import/rebuild_commands.hpp"

namespace holdfast::tools {

namespace {

constexpr std::size_t kBufferBytes = 256 << 10;

// Writes the keys and the functions of a backup in one of the two formats.
class Export {
 public:
  Export(Environment& environment, const ExportOptions& options, const BackupOutput& destination)
      : environment_(environment), options_(options), destination_(destination) {
    if (options.is_rdb) rdb_.emplace(options, environment.unix_ms());
  }

  // The first pass finds all reasons to refuse, so nothing is written of a damaged backup.
  void run(storage::File& backup, const std::string& name) {
    const std::vector<BackupPart> parts = parts_of(backup, name);
    std::vector<BackupSummary> summaries;
    summaries.reserve(parts.size());
    for (const BackupPart& part : parts) summaries.push_back(survey(part));
    SlotSet unserved{SlotSpan()};
    for (const BackupSummary& summary : summaries) {
      SlotSet served{SlotSpan()};
      served.remove(shards_in(summary).hidden_slots());
      unserved.remove(served);
    }
    if (parts.size() > 1 && !unserved.empty()) {
      throw Failure(
          fmt::format("in {}, no shard serves the slots {}. If they were just moving, "
                      "take a moment that is a second later",
                      name, unserved.text()));
    }
    if (rdb_) rdb_->put_header(buffer_);
    if (!destination_.is_stream()) {
      const std::string path = destination_.name() + ".part";
      draft_.emplace(or_throw(storage::SnapshotDraft::create(environment_.disk(), path)));
    }
    total_bytes_ = std::exchange(done_bytes_, 0);
    for (std::size_t at = 0; at < parts.size(); ++at) {
      feeds_ = {};
      feeds_.restore(summaries[at].state.feeds);
      // All shards have the same functions and loaded scripts.
      or_throw(read_backup(
          *parts[at].file, parts[at].name,
          [&](std::uint32_t database, const kv::Pair& pair) { add(database, pair); },
          [&](const kv::ScriptSource& script) {
            if (at == 0) add(script);
          }));
    }
    if (rdb_) {
      buffer_ += static_cast<char>(kv::rdb::kEndOfSnapshot);
      kv::put_little(kv::rdb_checksum(buffer_, checksum_), 8, buffer_);
    }
    write_buffer();
    draft_ ? destination_.deliver(*draft_) : destination_.finish();
    name_what_is_left_out(summaries[0].state);
    environment_.notice(parts.size() > 1
                            ? fmt::format("exported {} keys of {} shards", keys_, parts.size())
                            : fmt::format("exported {} keys, up to log entry {}", keys_,
                                          summaries[0].file.meta.last.index.value()));
  }

 private:
  BackupSummary survey(const BackupPart& part) {
    BackupSummary summary = or_throw(
        read_backup(*part.file, part.name, [&](std::uint32_t database, const kv::Pair& pair) {
          show_progress("reading", pair);
          if (rdb_ && is_chosen(database, pair.key)) rdb_->survey(database, pair);
        }));
    if (!kv::Feeds().restore(summary.state.feeds)) throw Damage(part.name + " has malformed feeds");
    if (const std::string shard = name_of_shard(summary); !part.shard && !shard.empty())
      environment_.notice(fmt::format("{} has only the keys of {}", part.name, shard));
    return summary;
  }

  bool is_chosen(std::uint32_t database, std::string_view key) const {
    if (options_.database.value_or(database) != database) return false;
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
      rdb_->put(database, pair, buffer_);
    } else {
      select(database);
      if (!commands_.put(pair, feed != nullptr, buffer_)) {
        return say_of_feed("is not exported, because RESTORE can't take it. --format rdb has it");
      }
    }
    if (feed != nullptr) {
      say_of_feed("becomes a plain stream. Where that feed exists, it stays as it is");
    }
    if (pair.is_complete) ++keys_;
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
  kv::Feeds feeds_;
  std::optional<RdbExport> rdb_;  // without it, the format is that of commands_
  importing::RebuildCommands commands_;
  std::uint32_t database_ = 0;  // that the commands have selected
  std::optional<storage::SnapshotDraft> draft_;
  std::string buffer_;
  std::uint64_t checksum_ = 0;  // of the bytes before the buffer
  std::uint64_t keys_ = 0;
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
    DraftedBackup fetched =
        fetch_store(environment, cluster, [&] { return make_spool(environment); });
    Export(environment, options, destination).run(fetched.draft.file(), fetched.draft.path());
  } else {
    BackupInput input(environment, options.file);
    Export(environment, options, destination).run(input.file(), input.name());
  }
  return 0;
}

}  // namespace holdfast::tools
