#include "tools/backup/replay.hpp"

#include <utility>

#include "kv/machine/state_builder.hpp"
#include "tools/backup/backup_file.hpp"

namespace holdfast::tools {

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

void Replay::apply(const replica::EntryView& entry, std::atomic<std::uint64_t>* executing) {
  const Index index = end_.last.index.next();
  if (entry.kind == raft::EntryKind::kMembership) {
    if (auto members = raft::decode_membership(entry.payload))
      end_.membership = std::move(*members);
  }
  IgnoredReplies ignored;
  if (executing != nullptr) *executing = index.value();
  state_.apply(index, entry.kind == raft::EntryKind::kCommand ? entry.payload : "", ignored);
  if (executing != nullptr) *executing = 0;
  state_.take_dropped();  // frees what the entry has deleted
  end_.last = {index, entry.term};
  if (state_.rules() <= kv::kRules) return;
  throw Failure(origin_ + " was written by a newer version of Holdfast. Use that version.");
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

Replay load_backup(storage::Disk& disk, const std::string& path) {
  return load_backup(*or_throw(disk.open(path, storage::OpenMode::kRead)), path);
}

Replay load_backup(storage::File& file, const std::string& path) {
  kv::StateBuilder builder;
  bool is_newer = false;
  auto header = storage::read_snapshot(file, path, [&](std::string_view chunk) {
    is_newer = kv::is_from_newer_version(chunk);
    return !is_newer && builder.add(chunk);
  });
  if (is_newer) throw failure_of(storage::too_new(path, "the state has a newer format"));
  raft::SnapshotMeta meta = or_throw(std::move(header)).meta;
  auto state = builder.finish();
  if (!state || state->applied_index() != meta.last.index) {
    throw failure_of(storage::incomplete_state(path));
  }
  return {std::move(*state), std::move(meta), path};
}

}  // namespace holdfast::tools
