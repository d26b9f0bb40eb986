#include "tools/backup/backup_folder.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "raft/log.hpp"
#include "replica/persistent_state.hpp"
#include "storage/data_folder.hpp"
#include "storage/legacy_formats.hpp"
#include "tools/backup/backup_file.hpp"

namespace holdfast::tools {

namespace {

using Error = storage::StorageError;

// Applies the log before `until` to the state of the snapshot.
void apply_log(raft::Restored restored, Index until, Replay& replay,
               std::atomic<std::uint64_t>* executing) {
  const raft::Position snapshot = replay.end().last;
  const raft::Log log(restored.base, std::move(restored.entries));
  // The node crashed after it had received the snapshot, and before it had dropped its old log.
  if (log.term_at(snapshot.index) != snapshot.term) return;
  for (const raft::Entry& entry : log.from(snapshot.index.next())) {
    if (replay.end().last.index.next() == until) break;
    replay.apply({entry.term, entry.kind, entry.payload.view()}, executing);
  }
}

Error is_not_converted(const std::string& folder) {
  return {Error::Kind::kForeign,
          folder +
              " was written by the first release of Holdfast. Start `holdfast server` once on "
              "it, or on a copy of it, which converts the folder. Then make the backup."};
}

Error snapshot_is_too_new(const std::string& folder, Index snapshot, Index until) {
  return {
      Error::Kind::kIo,
      fmt::format("the snapshot in {} already includes entry {}, so the state before that entry "
                  "is gone. The lowest value of --until for this folder is {}. The folder of "
                  "another node may have an older snapshot.",
                  folder, until.value(), snapshot.next().value())};
}

Error log_is_too_short(const std::string& folder, Index last, Index until) {
  return {Error::Kind::kIo,
          fmt::format("the log in {} ends with entry {}, so it lacks entries before {}. Use the "
                      "folder of another node, or leave out --until to save what this one has.",
                      folder, last.value(), until.value())};
}

}  // namespace

Replay replay_folder(storage::Disk& disk, const std::string& folder, Index until,
                     std::atomic<std::uint64_t>* executing) {
  const auto identity = or_throw(storage::read_identity(disk, folder));
  if (!identity) throw Failure(folder + " is not a node's data folder");
  // A backup must not make the folder useless for the version that runs on it.
  if (identity->version == storage::legacy::kOldFolderVersion) {
    throw failure_of(is_not_converted(folder));
  }
  const auto opened = or_throw(storage::DataFolder::open(disk, folder, identity->identity));
  auto stored =
      or_throw(replica::open_persistent_state(disk, folder, {.identity = opened.identity()}, {}));
  const Index snapshot = stored.restored.snapshot.last.index;
  const Index last = std::max(snapshot, stored.restored.last_index());
  if (until && until <= snapshot) throw failure_of(snapshot_is_too_new(folder, snapshot, until));
  if (until > last.next()) throw failure_of(log_is_too_short(folder, last, until));
  Replay replay(std::move(stored.initial.state).value_or(kv::StateMachine()),
                stored.restored.snapshot, folder);
  apply_log(std::move(stored.restored), until, replay, executing);
  const Index end = replay.end().last.index;
  if (until > end.next()) {  // the log conflicts with the snapshot
    throw failure_of(log_is_too_short(folder, end, until));
  }
  if (!end) throw Failure(folder + (until ? " has no data before entry 1" : " has no data yet"));
  return replay;
}

}  // namespace holdfast::tools
