#include "scenarios/raft_server.hpp"

#include <algorithm>
#include <utility>

#include "base/checksum.hpp"

namespace holdfast::sim {

namespace {

constexpr Duration kRepetition = std::chrono::milliseconds(100);

bool is_command(const raft::Entry& entry) {
  return entry.kind == raft::EntryKind::kCommand;
}

}  // namespace

RaftServer::RaftServer(Setting setting, ApplyEvents& events, node::Environment& environment)
    : environment_(environment),
      core_(std::move(setting.config), std::move(setting.restored), environment.now()),
      events_(events),
      snapshot_every_(setting.snapshot_every),
      snapshot_(std::move(setting.snapshot)) {
  if (snapshot_) take_state(*snapshot_);
}

void RaftServer::take_state(const RaftSnapshot& snapshot) {
  applied_index_ = snapshot.meta.last.index;
  commands_.clear();
  digest_ = 0;
  for (const std::string& command : snapshot.commands) apply_command(command);
  events_.installed(core_.id(), core_.snapshot(), snapshot);
}

void RaftServer::apply_command(std::string command) {
  digest_ = checksum(command, digest_);
  commands_.push_back(std::move(command));
}

RaftServer::StartResult RaftServer::start_command(std::string command) {
  const auto index = core_.propose(Payload(std::move(command)));
  if (!index) return {.index = 0, .term = core_.term(), .accepted = false};
  return {.index = commands_up_to(*index), .term = core_.term(), .accepted = true};
}

// REQUIRES: `index` is after the last applied index.
std::uint64_t RaftServer::commands_up_to(Index index) const {
  const auto waiting =
      core_.log().from(applied_index_.next()).first(index.value() - applied_index_.value());
  return commands_.size() + static_cast<std::uint64_t>(std::ranges::count_if(waiting, is_command));
}

void RaftServer::receive(NodeId from, wire::PeerMessage message) {
  const Instant now = environment_.now();
  if (auto* raft = std::get_if<raft::Message>(&message)) {
    core_.receive(now, {from, core_.id(), std::move(*raft)});
  } else if (const auto* chunk = std::get_if<wire::SnapshotChunk>(&message)) {
    if (chunk->term == core_.term() && from == core_.leader()) install(now, *chunk);
  }
}

// The saved snapshot and the core's writes reach the disk in the same event, so their order does
// not matter.
void RaftServer::install(Instant now, const wire::SnapshotChunk& chunk) {
  auto snapshot = decode_snapshot(chunk.bytes.view());
  if (!snapshot || !core_.install(now, snapshot->meta)) return;
  events_.save(core_.id(), *snapshot);
  take_state(*snapshot);
  snapshot_ = std::move(snapshot);
}

Instant RaftServer::next_deadline() const {
  return has_work() ? Instant() : core_.next_deadline();
}

void RaftServer::end_turn() {
  const Instant now = environment_.now();
  if (has_work()) core_.compact(snapshot_->meta.last.index);
  if (now >= core_.next_deadline()) core_.tick(now);
  raft::Effects effects = core_.take_effects(now);
  if (!effects.persist.empty()) environment_.write_log(std::move(effects.persist));
  for (const raft::Committed& committed : effects.committed) apply(committed);
  std::vector<replica::Outgoing> messages;
  for (raft::Envelope& envelope : effects.messages) {
    messages.push_back({envelope.to, std::move(envelope.message)});
  }
  send_snapshots(now, messages);
  environment_.send(std::move(messages));
  for (const std::string& line : effects.trace) {
    environment_.log(node::LogLevel::kDebug, "raft: " + line);
  }
}

void RaftServer::apply(const raft::Committed& committed) {
  applied_index_ = committed.index;
  events_.applied(core_.id(), committed);
  if (!is_command(committed.entry)) return;
  apply_command(std::string(committed.entry.payload.view()));
  const bool is_due = snapshot_every_ != 0 && (commands_.size() + 1) % snapshot_every_ == 0;
  if (is_due) make_snapshot();
}

void RaftServer::make_snapshot() {
  snapshot_ = RaftSnapshot{core_.meta_at(applied_index_), commands_};
  events_.save(core_.id(), *snapshot_);
}

// The log is compacted in the turn after the snapshot was taken. By then, the monitor has seen the
// committed entries that are removed.
bool RaftServer::has_work() const {
  return snapshot_ && core_.snapshot().index < snapshot_->meta.last.index;
}

void RaftServer::send_snapshots(Instant now, std::vector<replica::Outgoing>& messages) {
  const std::vector<NodeId> behind = core_.peers_behind_log();
  std::erase_if(sent_, [&](const auto& sent) {
    return std::ranges::find(behind, sent.first) == behind.end();
  });
  for (const NodeId peer : behind) {
    const auto [sent, is_first] = sent_.try_emplace(peer, now);
    if (!is_first && now - sent->second < kRepetition) continue;
    sent->second = now;
    std::string bytes = encode(*snapshot_);
    const raft::Position last = snapshot_->meta.last;
    core_.snapshot_sent(peer, last.index);
    messages.push_back({peer, wire::SnapshotChunk{.term = core_.term(),
                                                  .last = last,
                                                  .number = last.index.value(),
                                                  .total = bytes.size(),
                                                  .offset = 0,
                                                  .bytes = Payload(std::move(bytes))}});
  }
}

}  // namespace holdfast::sim
