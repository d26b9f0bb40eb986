#include "cli/backup/backup_folder.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/prng.hpp"
#include "raft/log.hpp"
#include "replica/persistent_state.hpp"
#include "server/entry_watch.hpp"
#include "storage/data_folder.hpp"
#include "storage/legacy_formats.hpp"
#include "storage/snapshot/snapshot_draft.hpp"

namespace holdfast::cli {

namespace {

using Error = storage::StorageError;

constexpr std::size_t kStateChunkBytes = 256 << 10;

// The replies are not needed, because no client waits for them.
class IgnoredReplies final : public kv::ApplyEvents {
  void applied(NodeId, Index, std::uint64_t, kv::Reply) override {}
  void gap(NodeId, Index, std::uint64_t) override {}
  void opened(NodeId, std::uint64_t, Index) override {}
};

// Applies the log before `until` to the state of the snapshot, as far as this version knows its
// rules. Returns the last entry that was applied.
raft::SnapshotMeta apply_log(raft::Restored restored, Index until, kv::StateMachine& state) {
  IgnoredReplies ignored;
  raft::SnapshotMeta end = restored.snapshot;
  const raft::Log log(restored.base, std::move(restored.entries));
  // The node crashed after it had received the snapshot, and before it had dropped its old log.
  if (log.term_at(end.last.index) != end.last.term) return end;
  for (const raft::Entry& entry : log.from(end.last.index.next())) {
    const Index index = end.last.index.next();
    if (state.rules() > kv::kRules || index == until) break;
    if (entry.kind == raft::EntryKind::kMembership) {
      end.membership =
          raft::decode_membership(entry.payload.view()).value_or(std::move(end.membership));
    }
    const bool is_command = entry.kind == raft::EntryKind::kCommand;
    server::EntryWatch::entry() = index.value();
    state.apply(index, is_command ? entry.payload.view() : "", ignored);
    server::EntryWatch::entry() = 0;
    state.take_dropped();  // frees what the entry has deleted
    end.last = {index, entry.term};
  }
  return end;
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

storage::IoResult<void> write(storage::Disk& disk, const std::string& path,
                              const raft::SnapshotMeta& meta, kv::StateMachine& state) {
  auto draft = storage::SnapshotDraft::create(disk, path + ".part");
  if (!draft) return std::unexpected(draft.error());
  storage::SnapshotEncoder encoder({random_number(), meta});
  auto written = draft->append(encoder.header());
  state.begin_snapshot();
  while (written && state.is_taking_snapshot()) {
    const std::string chunk = state.next_state_chunk(kStateChunkBytes);
    if (!chunk.empty()) written = draft->append(encoder.block(chunk));
  }
  if (written) written = draft->append(encoder.footer());
  return written ? draft->publish(path) : written;
}

}  // namespace

std::expected<BackupSummary, Error> back_up_folder(storage::Disk& disk, const std::string& folder,
                                                   const std::string& path, Index until) {
  const auto identity = storage::read_identity(disk, folder);
  if (!identity) return std::unexpected(identity.error());
  if (!*identity)
    return std::unexpected(Error{Error::Kind::kIo, folder + " is not a node's data folder"});
  // A backup must not make the folder useless for the version that runs on it.
  if ((*identity)->version == storage::legacy::kOldFolderVersion) {
    return std::unexpected(is_not_converted(folder));
  }
  const auto opened = storage::DataFolder::open(disk, folder, (*identity)->identity);
  if (!opened) return std::unexpected(opened.error());
  auto stored = replica::open_persistent_state(disk, folder, {.identity = opened->identity()}, {});
  if (!stored) return std::unexpected(stored.error());
  const Index snapshot = stored->restored.snapshot.last.index;
  const Index last = std::max(snapshot, stored->restored.last_index());
  if (until && until <= snapshot) {
    return std::unexpected(snapshot_is_too_new(folder, snapshot, until));
  }
  if (until > last.next()) return std::unexpected(log_is_too_short(folder, last, until));
  kv::StateMachine state = std::move(stored->initial.state).value_or(kv::StateMachine());
  const raft::SnapshotMeta end = apply_log(std::move(stored->restored), until, state);
  if (state.rules() > kv::kRules) {
    return std::unexpected(Error{
        Error::Kind::kForeign,
        folder +
            " was written by a newer version of Holdfast. Make the backup with that version."});
  }
  if (until > end.last.index.next()) {  // the log conflicts with the snapshot
    return std::unexpected(log_is_too_short(folder, end.last.index, until));
  }
  if (!end.last.index) {
    const char* lack = until ? " has no data before entry 1" : " has no data yet";
    return std::unexpected(Error{Error::Kind::kIo, folder + lack});
  }
  if (const auto written = write(disk, path, end, state); !written) {
    return std::unexpected(Error(written.error()));
  }
  return read_backup(disk, path, [](std::uint32_t, const kv::Pair&) {});
}

}  // namespace holdfast::cli
