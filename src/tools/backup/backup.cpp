#include "tools/backup/backup.hpp"

#include <fmt/format.h>

#include "base/integer.hpp"
#include "storage/data_folder.hpp"
#include "tools/backup/backup_parts.hpp"
#include "tools/backup/backup_streams.hpp"
#include "tools/backup/replay.hpp"
#include "tools/backup/store_backup.hpp"
#include "tools/backup/store_moment.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {

namespace {

void save_stopped_node(Environment& environment, const BackupOptions& options,
                       storage::SnapshotDraft& draft) {
  const std::string& text = options.replay.until;
  const Index until(parse_unsigned<std::uint64_t>(text).value_or(0));
  if (!text.empty() && !until) {
    throw BadValue("--until: " + text + " is not the index of a log entry, such as 1234");
  }
  if (options.replay.stops_at_damage) throw BadValue("--stop-at-damage needs an archive");
  replay_folder(environment.disk(), options.data, until, options.replay.executing)
      .save(draft, environment.random());
}

DraftedBackup draft_backup(Environment& environment, Cluster& cluster, const BackupOptions& options,
                           const DraftMaker& make_draft) {
  const std::string near = options.file == "-" ? "" : storage::parent_dir(options.file);
  if (options.data.empty())
    return fetch_store(environment, cluster, make_draft, near, options.is_partial);
  if (is_archive(environment.disk(), options.data))
    return save_store_moment(environment, {options.data, options.replay, near, options.is_partial},
                             make_draft);
  storage::SnapshotDraft draft = make_draft();
  save_stopped_node(environment, options, draft);
  BackupSummary summary = or_throw(read_backup(draft.file(), draft.path()));
  return {options.data, std::move(summary), std::move(draft)};
}

// Says what the backup lacks, and returns the shards that it has.
std::vector<ShardId> list_saved_shards(Environment& environment, DraftedBackup& backup) {
  const StoreBackup saved(backup.draft.file(), "the backup");
  saved.expect_whole(environment, true);
  std::vector<ShardId> shards;
  shards.reserve(saved.parts().size());
  for (const StoreBackup::Part& part : saved.parts()) shards.push_back(part.shards.own);
  return shards;
}

void report_to_store(Environment& environment, Cluster& cluster,
                     const std::vector<ShardId>& saved) {
  if (!cluster.shard()) return report_saved(environment, cluster);
  Store store(environment, cluster);
  for (const ShardId shard : saved) {
    if (store.map().find(shard) != nullptr) report_saved(environment, store.at(shard));
  }
}

std::string describe_backup(const std::string& name, const std::string& source,
                            const BackupSummary& summary, bool has_shards) {
  const auto& [file, state, bytes] = summary;
  if (has_shards)
    return fmt::format("{}: {} keys, {} bytes, from {}\n", name, state.keys, bytes, source);
  return fmt::format(
      "{}: {} keys and {} sessions, {} bytes, up to log entry {} of term {}, from {}\n", name,
      state.keys, state.sessions, bytes, file.meta.last.index.value(), file.meta.last.term.value(),
      source);
}

// Keeps a second command from writing the same backup. A file system without locks goes without.
class DraftLock {
 public:
  DraftLock(storage::Disk& disk, const std::string& file)
      : disk_(disk), path_(file + ".part.lock"), lock_(disk.lock(path_)) {
    // The other command may have removed the file just before this one got its lock.
    if (lock_ && !exists(disk, path_)) {
      lock_->reset();
      lock_ = disk.lock(path_);
    }
    if (!lock_ && lock_.error().kind == storage::IoError::Kind::kLocked) {
      throw Failure("another `holdfast backup` is writing " + file);
    }
  }
  ~DraftLock() { [[maybe_unused]] const auto removed = disk_.remove(path_); }
  DraftLock(const DraftLock&) = delete;
  DraftLock& operator=(const DraftLock&) = delete;

 private:
  storage::Disk& disk_;
  std::string path_;
  storage::IoResult<std::unique_ptr<storage::Lock>> lock_;
};

// Returns the line for the user.
std::string back_up_to_stream(Environment& environment, const Endpoints& endpoints,
                              const BackupOptions& options, const BackupOutput& output) {
  const auto make_draft = [&] {
    try {
      return make_spool(environment);
    } catch (const Failure& failure) {
      if (options.data.empty()) throw DiskFull(failure.what());
      return make_spool(environment, options.data);
    }
  };
  Cluster cluster(environment, endpoints);
  try {
    make_draft();  // no node needs to make a snapshot if this fails
    DraftedBackup backup = draft_backup(environment, cluster, options, make_draft);
    const std::vector<ShardId> saved = list_saved_shards(environment, backup);
    output.deliver(backup.draft);
    if (options.data.empty()) report_to_store(environment, cluster, saved);
    return describe_backup(output.name(), backup.source, backup.summary, saved.size() > 1);
  } catch (const DiskFull&) {
    if (cluster.shard()) throw;
    environment.notice(
        "no temporary folder takes the backup, so it is verified while it is written");
  }
  const auto [source, summary] =
      stream_backup(environment, cluster, [&](std::string_view bytes) { output.write(bytes); });
  // A node that is starting may not have known of the other shards yet.
  if (const std::string shard = name_of_shard(summary); !shard.empty())
    throw Failure("the output has only " + shard + "; all shards need room in a temporary folder");
  output.finish();
  report_saved(environment, cluster);
  return describe_backup(output.name(), source, summary, false);
}

}  // namespace

int back_up_to_file(Environment& environment, const Endpoints& endpoints,
                    const BackupOptions& options) {
  storage::Disk& disk = environment.disk();
  const std::string& path = options.file;
  if (disk.list(path)) {
    throw Failure(path + " is a folder; name a file, or add --follow for an archive");
  }
  const DraftLock lock(disk, path);
  if (!options.force && exists(disk, path)) {
    throw Failure(path + " already exists; use --force to replace it");
  }
  const auto make_draft = [&] {
    return or_throw(storage::SnapshotDraft::create(disk, path + ".part"));
  };
  make_draft();  // a path that can't be written is found before a node makes a snapshot
  Cluster cluster(environment, endpoints);
  DraftedBackup backup = draft_backup(environment, cluster, options, make_draft);
  const std::vector<ShardId> saved = list_saved_shards(environment, backup);
  or_throw(backup.draft.publish(path));
  if (options.data.empty()) report_to_store(environment, cluster, saved);
  environment.print(describe_backup(path, backup.source, backup.summary, saved.size() > 1));
  return 0;
}

int back_up(Environment& environment, const Endpoints& endpoints, const BackupOptions& options) {
  const BackupOutput output(environment, options.file);
  if (output.is_terminal()) {
    throw Failure(output.name() + " is a terminal; pipe the backup into a program, or name a file");
  }
  const auto work = [&] {
    if (output.is_stream()) {
      environment.print_error(back_up_to_stream(environment, endpoints, options, output));
    } else {
      back_up_to_file(environment, endpoints, options);
    }
  };
  // Opening a node's log adds files to its folder.
  const bool opens_log =
      !options.data.empty() && exists(environment.disk(), storage::identity_path(options.data));
  opens_log ? write_for_owner(environment, options.data, work) : work();
  return 0;
}

int follow_cluster(Environment& environment, const Endpoints& endpoints,
                   const ArchiveOptions& options) {
  expect_own_file(archive_head_path(options.dir));
  return keep_archive(environment, endpoints, options);
}

}  // namespace holdfast::tools
