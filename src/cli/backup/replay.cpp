#include "cli/backup/replay.hpp"

#include <utility>

#include "cli/backup/backup_file.hpp"
#include "server/entry_watch.hpp"

namespace holdfast::cli {

namespace {

constexpr std::size_t kStateChunkBytes = 256 << 10;

// The replies are not needed, because no client waits for them.
class IgnoredReplies final : public kv::ApplyEvents {
  void applied(NodeId, Index, std::uint64_t, kv::Reply) override {}
  void gap(NodeId, Index, std::uint64_t) override {}
  void opened(NodeId, std::uint64_t, Index) override {}
};

}  // namespace

Replay::Replay(kv::StateMachine state, raft::SnapshotMeta end, std::string origin)
    : state_(std::move(state)), end_(std::move(end)), origin_(std::move(origin)) {}

void Replay::apply(const replica::EntryView& entry) {
  const Index index = end_.last.index.next();
  if (entry.kind == raft::EntryKind::kMembership) {
    if (auto members = raft::decode_membership(entry.payload))
      end_.membership = std::move(*members);
  }
  IgnoredReplies ignored;
  server::EntryWatch::entry() = index.value();
  try {
    state_.apply(index, entry.kind == raft::EntryKind::kCommand ? entry.payload : "", ignored);
  } catch (const std::exception& error) {
    server::EntryWatch::exit_if_executing(error);
    throw;
  }
  server::EntryWatch::entry() = 0;
  state_.take_dropped();  // frees what the entry has deleted
  end_.last = {index, entry.term};
  if (state_.rules() <= kv::kRules) return;
  throw BackupError(origin_ + " was written by a newer version of Holdfast. Use that version.");
}

void Replay::save(storage::SnapshotDraft& draft, std::uint64_t number) {
  storage::SnapshotEncoder encoder({number, end_});
  or_throw(draft.append(encoder.header()));
  state_.begin_snapshot();
  while (state_.is_taking_snapshot()) {
    const std::string chunk = state_.next_state_chunk(kStateChunkBytes);
    if (!chunk.empty()) or_throw(draft.append(encoder.block(chunk)));
  }
  or_throw(draft.append(encoder.footer()));
}

}  // namespace holdfast::cli
