#include "tools/backup/backup.hpp"

#include <fmt/format.h>

#include "base/integer.hpp"
#include "storage/commit_file.hpp"
#include "storage/data_folder.hpp"
#include "storage/doubt_file.hpp"
#include "tools/backup/backup_parts.hpp"
#include "tools/backup/backup_streams.hpp"
#include "tools/backup/backup_upload.hpp"
#include "tools/backup/file_kinds.hpp"
#include "tools/backup/replay.hpp"
#include "tools/backup/store_backup.hpp"
#include "tools/backup/store_moment.hpp"
#include "tools/backup/survivors.hpp"
#include "tools/bucket/bucket_disk.hpp"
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
  Replay replay = replay_folder(environment.disk(), options.data, until, options.replay,
                                {&environment, options.spool_near()});
  const auto known = storage::read_commit_file(environment.disk(), options.data);
  if (const Index last = replay.end().last.index; !until && known && last < known->stored) {
    environment.notice(fmt::format(
        "warning: acknowledged writes are lost: the log in {} ends with entry {}, but had entry {} "
        "when the node was stopped",
        options.data, last.value(), known->stored.value()));
  }
  if (storage::read_doubt_file(environment.disk(), options.data)) {
    environment.notice(fmt::format(
        "warning: the data in {} differed from that of other members, so the backup may be wrong",
        options.data));
  }
  replay.save(draft, environment.random());
}

DraftedBackup draft_backup(Environment& environment, Cluster& cluster, const BackupOptions& options,
                           const DraftMaker& make_draft) {
  const std::string near = options.spool_near();
  if (options.accepts_survivors)
    return fetch_survivors(environment, cluster, options, make_draft, near);
  if (options.data.empty())
    return fetch_store(environment, cluster, make_draft, near, options.is_partial);
  if (is_archive(environment, options.data)) {
    if (options.replay.report_loss) throw BadValue("--skip-damaged needs a node's data folder");
    return save_store_moment(environment, {options.data, options.replay, near, options.is_partial},
                             make_draft);
  }
  refuse_other_than_folder(environment, options.data, "`holdfast restore` takes it as it is");
  storage::SnapshotDraft draft = make_draft();
  save_stopped_node(environment, options, draft);
  BackupSummary summary = or_throw(read_backup(draft.file(), draft.path()));
  return {options.data, std::move(summary), std::move(draft)};
}

// Says what the backup lacks, and returns the shards that it has.
std::vector<ShardId> list_saved_shards(Environment& environment, const StoreBackup& saved) {
  saved.expect_whole(environment, true);
  warn_of_survivors(environment, saved);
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
  const auto& [file, state, bytes, is_newer] = summary;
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
    if (bucket::is_url(options.data)) return make_spool_or_memory(environment);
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
    const std::vector<ShardId> saved = list_saved_shards(
        environment, StoreBackup(backup.draft.file(), "the backup", NewerState::kAccepted));
    output.deliver(backup.draft);
    if (options.is_of_quorum()) report_to_store(environment, cluster, saved);
    return describe_backup(output.name(), backup.source, backup.summary, saved.size() > 1);
  } catch (const DiskFull&) {
    if (cluster.shard() || options.accepts_survivors) throw;
    environment.notice(
        "no temporary folder takes the backup, so it is verified while it is written");
  }
  const auto [source, summary] = [&] {
    try {
      return stream_backup(environment, cluster,
                           [&](std::string_view bytes) { output.write(bytes); });
    } catch (const HasShards&) {
      throw Failure("a backup of several shards needs a temporary folder; set TMPDIR to one");
    }
  }();
  // A node that is starting may not have known of the other shards yet.
  if (const std::string shard = name_of_shard(summary); !shard.empty())
    throw Failure("the output has only " + shard + "; all shards need room in a temporary folder");
  output.finish();
  report_saved(environment, cluster);
  return describe_backup(output.name(), source, summary, false);
}

// The state of a folder, an archive or a survivor goes to a temporary file first. That of a cluster
// only passes through.
UploadedStore upload_backup(Environment& environment, Cluster& cluster,
                            const BackupOptions& options) {
  if (options.is_of_quorum())
    return upload_store(environment, cluster, options.file, options.force, options.is_partial);
  DraftedBackup backup = draft_backup(environment, cluster, options,
                                      [&] { return make_spool_or_memory(environment); });
  UploadedStore stored{backup.source, {}, backup.summary};
  const StoreBackup drafted(backup.draft.file(), "the backup", NewerState::kAccepted);
  for (const StoreBackup::Part& part : drafted.parts()) stored.parts.push_back(part.head);
  upload_draft(environment, backup.draft, options.file, options.force);
  return stored;
}

// The first request also finds a wrong bucket or key before a node makes a snapshot.
void back_up_to_bucket(Environment& environment, const Endpoints& endpoints,
                       const BackupOptions& options) {
  const bucket::Path path = bucket::Path::of(options.file);
  bucket::Session& session = bucket::session_of(environment);
  // A backup with the name of an archive would hide that from all readers.
  if (path.key.empty() || options.file.ends_with('/') ||
      bucket::is_known_to_exist(session, bucket::Path::of(archive_head_path(options.file))))
    throw Failure(options.file + " is a folder; name a file, or add --follow for an archive");
  if (!options.force && bucket::is_known_to_exist(session, path))
    throw exists_already(options.file);
  Cluster cluster(environment, endpoints);
  const UploadedStore backup = upload_backup(environment, cluster, options);
  const std::vector<ShardId> saved =
      list_saved_shards(environment, StoreBackup(backup.parts, "the backup"));
  if (options.is_of_quorum()) report_to_store(environment, cluster, saved);
  environment.print(describe_backup(options.file, backup.source, backup.summary, saved.size() > 1));
}

}  // namespace

std::string BackupOptions::spool_near() const {
  const bool is_on_disk = file != "-" && !file.starts_with("/dev/") && !bucket::is_url(file);
  return is_on_disk ? storage::parent_dir(file) : "";
}

int back_up_to_file(Environment& environment, const Endpoints& endpoints,
                    const BackupOptions& options) {
  if (bucket::is_url(options.file)) {
    back_up_to_bucket(environment, endpoints, options);
    return 0;
  }
  storage::Disk& disk = environment.disk();
  const std::string& path = options.file;
  if (disk.list(path)) {
    throw Failure(path + " is a folder; name a file, or add --follow for an archive");
  }
  const DraftLock lock(disk, path);
  if (!options.force && exists(disk, path)) throw exists_already(path);
  const auto make_draft = [&] {
    return or_throw(storage::SnapshotDraft::create(disk, path + ".part"));
  };
  make_draft();  // a path that can't be written is found before a node makes a snapshot
  Cluster cluster(environment, endpoints);
  DraftedBackup backup = draft_backup(environment, cluster, options, make_draft);
  const std::vector<ShardId> saved = list_saved_shards(
      environment, StoreBackup(backup.draft.file(), "the backup", NewerState::kAccepted));
  or_throw(backup.draft.publish(path));
  if (options.is_of_quorum()) report_to_store(environment, cluster, saved);
  environment.print(describe_backup(path, backup.source, backup.summary, saved.size() > 1));
  return 0;
}

int back_up(Environment& environment, const Endpoints& endpoints, const BackupOptions& options) {
  const BackupOutput output(environment, options.file);
  if (output.is_terminal()) {
    throw Failure(output.name() + " is a terminal; pipe the backup into a program, or name a file");
  }
  const auto work = [&] {
    if (output.is_stream() && !bucket::is_url(options.file)) {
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
