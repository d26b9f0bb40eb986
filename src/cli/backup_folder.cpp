#include "cli/backup_folder.hpp"

#include <utility>

#include "base/prng.hpp"
#include "raft/log.hpp"
#include "replica/persistent_state.hpp"
#include "storage/data_folder.hpp"
#include "storage/snapshot_draft.hpp"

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

// Applies the log to the state of the snapshot, as far as this version knows its rules. Returns
// the last entry that was applied.
raft::SnapshotMeta apply_log(raft::Restored restored, kv::StateMachine& state) {
  IgnoredReplies ignored;
  raft::SnapshotMeta end = restored.snapshot;
  const raft::Log log(restored.base, std::move(restored.entries));
  // The node crashed after it had received the snapshot, and before it had dropped its old log.
  if (log.term_at(end.last.index) != end.last.term) return end;
  for (const raft::Entry& entry : log.from(end.last.index.next())) {
    if (state.rules() > kv::kRules) break;
    const Index index = end.last.index.next();
    if (entry.kind == raft::EntryKind::kMembership) {
      end.membership =
          raft::decode_membership(entry.payload.view()).value_or(std::move(end.membership));
    }
    const bool is_command = entry.kind == raft::EntryKind::kCommand;
    state.apply(index, is_command ? entry.payload.view() : "", ignored);
    end.last = {index, entry.term};
  }
  return end;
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
                                                   const std::string& path) {
  const auto identity = storage::read_identity(disk, folder);
  if (!identity) return std::unexpected(identity.error());
  if (!*identity)
    return std::unexpected(Error{Error::Kind::kIo, folder + " is not a node's data folder"});
  const auto opened = storage::DataFolder::open(disk, folder, **identity);
  if (!opened) return std::unexpected(opened.error());
  auto stored = replica::open_persistent_state(disk, folder, {.identity = **identity}, {});
  if (!stored) return std::unexpected(stored.error());
  kv::StateMachine state = std::move(stored->initial.state).value_or(kv::StateMachine());
  const raft::SnapshotMeta end = apply_log(std::move(stored->restored), state);
  if (state.rules() > kv::kRules) {
    return std::unexpected(Error{
        Error::Kind::kForeign,
        folder +
            " was written by a newer version of Holdfast. Make the backup with that version."});
  }
  if (!end.last.index) return std::unexpected(Error{Error::Kind::kIo, folder + " has no data yet"});
  if (const auto written = write(disk, path, end, state); !written) {
    return std::unexpected(Error(written.error()));
  }
  return read_backup(disk, path, [](std::uint32_t, const kv::Pair&) {});
}

}  // namespace holdfast::cli
