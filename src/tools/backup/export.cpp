#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <optional>
#include <string>
#include <utility>

#include "kv/acl/users.hpp"
#include "resp/reply_writer.hpp"
#include "tools/backup/backup.hpp"
#include "tools/backup/backup_fetch.hpp"
#include "tools/backup/backup_streams.hpp"
#include "tools/import/rebuild_commands.hpp"

namespace holdfast::tools {

namespace {

constexpr std::size_t kBufferBytes = 256 << 10;

// Writes the commands that rebuild a backup.
class Output {
 public:
  explicit Output(const BackupOutput& destination) : destination_(destination) {
    if (!destination.is_stream()) draft_.emplace(destination.draft());
  }

  // Writes the next keys to this database. A client begins with database 0.
  void select(std::uint32_t database) {
    if (database == std::exchange(database_, database)) return;
    resp::write_request(std::array<std::string_view, 2>{"SELECT", std::to_string(database)},
                        buffer_);
  }

  void add(const kv::Pair& pair) {
    keys_.put(pair, buffer_);
    if (buffer_.size() >= kBufferBytes) write_buffer();
  }

  // Leaves out the scripts that only EVAL has kept, because clients send them again.
  void load(const kv::ScriptSource& script) {
    const std::array<std::string_view, 4> library{"FUNCTION", "LOAD", "REPLACE", script.source};
    const std::array<std::string_view, 3> loaded{"SCRIPT", "LOAD", script.source};
    if (script.is_library) {
      resp::write_request(library, buffer_);
    } else if (!script.used) {
      resp::write_request(loaded, buffer_);
    }
  }

  void finish() {
    write_buffer();
    draft_ ? destination_.deliver(*draft_) : destination_.finish();
  }

 private:
  void write_buffer() {
    draft_ ? or_throw(draft_->append(buffer_)) : destination_.write(buffer_);
    buffer_.clear();
  }

  const BackupOutput& destination_;
  std::optional<storage::SnapshotDraft> draft_;
  importing::RebuildCommands keys_;
  std::string buffer_;
  std::uint32_t database_ = 0;
};

void name_what_is_left_out(Environment& environment, const kv::StateHeader& state) {
  kv::Users users;
  if (!state.users.empty() && users.restore(state.users) && users.changed_at()) {
    environment.notice("users are not exported; ACL LIST shows them");
  }
  if (state.key_events.bits() != 0) {
    environment.notice("the setting notify-keyspace-events is not exported");
  }
  if (!state.caches.is_default()) {
    environment.notice("the settings caches and maxmemory-policy are not exported");
  }
}

// REQUIRES: the backup was verified, so that no command of a damaged one is written.
int write_commands(Environment& environment, storage::File& backup, const std::string& name,
                   const BackupOutput& destination) {
  Output out(destination);
  const auto write_pair = [&](std::uint32_t database, const kv::Pair& pair) {
    out.select(database);
    out.add(pair);
  };
  const auto write_script = [&](const kv::ScriptSource& script) { out.load(script); };
  const BackupSummary read = or_throw(read_backup(backup, name, write_pair, write_script));
  out.finish();
  name_what_is_left_out(environment, read.state);
  environment.notice(fmt::format("exported {} keys, up to log entry {}", read.state.keys,
                                 read.file.meta.last.index.value()));
  return 0;
}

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
  if (options.file.empty()) {
    Cluster cluster(environment, endpoints);
    DraftedBackup fetched =
        fetch_backup(environment, cluster, [&] { return make_spool(environment); });
    return write_commands(environment, fetched.draft.file(), fetched.draft.path(), destination);
  }
  BackupInput input(environment, options.file);
  or_throw(read_backup(input.file(), input.name()));
  return write_commands(environment, input.file(), input.name(), destination);
}

}  // namespace holdfast::tools
