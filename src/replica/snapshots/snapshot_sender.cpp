#include "replica/snapshots/snapshot_sender.hpp"

#include <algorithm>

namespace holdfast::replica {

namespace {

// Bytes that the rate limit allowed but that were not sent may be sent later, up to the budget for
// this time.
constexpr std::uint64_t kBudgetMicroseconds = 20'000;

// Transfer::patience doubles up to this multiple of Config::resend_interval.
constexpr int kPatienceGrowthMax = 16;

constexpr std::uint64_t kSecond = 1'000'000;  // in microseconds, the unit of Duration

wire::SnapshotChunk chunk_of(Term term, const storage::SnapshotId& id, std::uint64_t offset,
                             Payload bytes) {
  return {.term = term,
          .last = id.last,
          .number = id.number,
          .total = id.bytes,
          .offset = offset,
          .bytes = std::move(bytes)};
}

std::string describe_failure(NodeId peer, std::uint32_t failures) {
  return "node " + std::to_string(peer.value()) + " did not get the snapshot: attempt " +
         std::to_string(failures) + " failed";
}

}  // namespace

void SnapshotSender::step(Instant now, raft::Core& core, const storage::SnapshotId& newest,
                          std::vector<storage::SnapshotId> leased, Output& output) {
  // A halted peer has the entries after its snapshot, so it does not depend on this node's log.
  std::map<NodeId, Index> needed = halted_peers_;
  for (const NodeId peer : core.peers_behind_log())
    needed[peer] = std::max(needed[peer], core.log().base().index);
  std::erase_if(transfers_, [&](const auto& transfer) { return !needed.contains(transfer.first); });
  if (!needed.empty()) refill_budget(now);
  for (const auto& [peer, last] : needed) {
    Transfer& transfer = transfers_[peer];
    const bool is_begun = static_cast<bool>(transfer.id.last.index);
    // The log after this snapshot is gone, because the transfer took too long or the peer did not
    // answer. So the peer would need a newer snapshot anyway.
    const bool is_overtaken = is_begun && transfer.id.last.index < last;
    if (is_overtaken && is_tiered_ && transfer.acked == transfer.id.bytes) {
      ++transfer.times_overtaken;
    } else if (is_overtaken && transfer.is_accepted && !transfer.paused_until) {
      ++transfer.times_overtaken;
      fail(now, core, peer, transfer, "the log grew faster than the peer received it", output);
    }
    if (transfer.paused_until > now) continue;
    if (!is_begun || is_overtaken || transfer.paused_until) begin(core, peer, transfer, newest);
    send(now, core, peer, transfer, output);
  }
  pin(std::move(leased), output);
}

// A peer that has not answered the offer can get a newer file. But if the offer is only repeated
// after a lost chunk, the peer would have to begin again, so its file stays for a few offers.
bool SnapshotSender::needs_file(const Transfer& transfer) const {
  if (transfer.paused_until) return false;
  if (is_tiered_ && transfer.acked == transfer.id.bytes) return true;  // for its cold files
  const bool has_part = transfer.acked > 0 && transfer.acked < transfer.id.bytes;
  return transfer.is_accepted ||
         (has_part && transfer.patience < config_.resend_interval * kPatienceGrowthMax);
}

void SnapshotSender::pin(std::vector<storage::SnapshotId> pinned, Output& output) {
  for (const auto& [peer, transfer] : transfers_) {
    if (!needs_file(transfer)) continue;
    if (std::ranges::find(pinned, transfer.id) == pinned.end()) pinned.push_back(transfer.id);
  }
  if (pinned == pinned_) return;
  pinned_ = std::move(pinned);
  output.snapshot_jobs.emplace_back(job::Pin{pinned_});
}

void SnapshotSender::begin(raft::Core& core, NodeId peer, Transfer& transfer,
                           const storage::SnapshotId& newest) {
  const std::uint32_t failures = transfer.failures;
  const std::uint32_t times_overtaken = transfer.times_overtaken;
  transfer = Transfer();
  transfer.times_overtaken = times_overtaken;
  transfer.id = newest;
  transfer.failures = failures;
  transfer.patience = config_.resend_interval;
  core.snapshot_sent(peer, newest.last.index);
}

void SnapshotSender::send(Instant now, const raft::Core& core, NodeId peer, Transfer& transfer,
                          Output& output) {
  if (!transfer.is_offered) {
    offer(now, core, peer, transfer, output);
  } else if (now >= offer_again_at(transfer)) {
    offer(now, core, peer, transfer, output);
    // A peer that has the whole file is silent while it loads it. If its answer is then lost, the
    // next offer gets another one.
    const int growth_max = transfer.acked == transfer.id.bytes ? 1 : kPatienceGrowthMax;
    transfer.patience = std::min(transfer.patience * 2, config_.resend_interval * growth_max);
  }
  if (!transfer.is_accepted) return;
  while (is_within_window(transfer) && next_chunk(transfer) <= budget_) {
    const std::uint64_t size = next_chunk(transfer);
    output.snapshot_jobs.emplace_back(
        job::ReadChunk{peer, transfer.id, transfer.read, static_cast<std::size_t>(size)});
    if (transfer.read == transfer.acked) transfer.progress_at = now;
    transfer.read += size;
    budget_ -= size;
  }
}

// True if the peer must answer next. Otherwise the rate limit delays the next chunk.
bool SnapshotSender::awaits_answer(const Transfer& transfer) const {
  return !transfer.is_accepted || transfer.read > transfer.acked ||
         transfer.acked == transfer.id.bytes;
}

Instant SnapshotSender::offer_again_at(const Transfer& transfer) const {
  if (!awaits_answer(transfer)) return Instant::max();
  const auto under_way = static_cast<std::size_t>(transfer.read - transfer.acked);
  return transfer.progress_at + transfer.patience + raft::travel_time(under_way);
}

// Starts the pause after a failure. The log after this snapshot need not be kept, because the next
// attempt sends a newer one.
void SnapshotSender::fail(Instant now, raft::Core& core, NodeId peer, Transfer& transfer,
                          const std::string& reason, Output& output) {
  Duration pause = config_.snapshot_retry_min;
  for (std::uint32_t i = 0; i < transfer.failures && pause < config_.snapshot_retry_max; ++i) {
    pause *= 2;
  }
  pause = std::min(pause, config_.snapshot_retry_max);
  ++transfer.failures;
  transfer.paused_until = now + pause;
  core.snapshot_sent(peer, Index());
  output.warnings.push_back(describe_failure(peer, transfer.failures) + " (" + reason +
                            "); the next attempt is in " +
                            std::to_string(pause / std::chrono::seconds(1)) + " s");
}

// Begins a transfer, or continues one after lost messages.
void SnapshotSender::offer(Instant now, const raft::Core& core, NodeId peer, Transfer& transfer,
                           Output& output) {
  transfer.is_offered = true;
  transfer.is_accepted = false;
  transfer.read = transfer.acked;
  transfer.progress_at = now;
  output.messages.push_back({peer, chunk_of(core.term(), transfer.id, 0, Payload())});
}

// Over a long round trip, the window limits the speed. So an overtaken snapshot may use that of the
// log, which this peer does not get meanwhile.
bool SnapshotSender::is_within_window(const Transfer& transfer) const {
  std::size_t window = config_.snapshot_send_window_bytes;
  if (transfer.times_overtaken > 0) window = std::max(window, config_.raft.window_bytes);
  return transfer.read < std::min(transfer.id.bytes, transfer.acked + window);
}

std::uint64_t SnapshotSender::next_chunk(const Transfer& transfer) const {
  return std::min<std::uint64_t>(config_.snapshot_send_chunk_bytes,
                                 transfer.id.bytes - transfer.read);
}

// If the log overtakes a snapshot, the writes alone send several times the configured rate to each
// follower. The peer would never catch up at that rate.
std::uint64_t SnapshotSender::bytes_per_second() const {
  constexpr std::uint64_t kRaisedRateMax = 1 << 30;
  constexpr std::uint32_t kDoublingsMax = 10;
  const std::uint32_t doublings = std::min(times_overtaken(), kDoublingsMax);
  const std::uint64_t rate = config_.snapshot_bytes_per_second;
  return std::max(rate, std::min(rate << doublings, kRaisedRateMax));
}

// The budget can always grow to the size of one chunk, so that a low rate means fewer chunks, not
// smaller ones.
void SnapshotSender::refill_budget(Instant now) {
  const std::uint64_t rate = bytes_per_second();
  const std::uint64_t most = std::max<std::uint64_t>(rate * kBudgetMicroseconds / kSecond,
                                                     config_.snapshot_send_chunk_bytes);
  const auto since = static_cast<std::uint64_t>((now - budget_at_).count());
  const std::uint64_t more = since >= kSecond ? most : rate * since / kSecond;
  if (more == 0) return;
  budget_at_ = now;
  budget_ = std::min(budget_ + more, most);
}

Instant SnapshotSender::allowed_at(std::uint64_t bytes) const {
  const std::uint64_t missing = bytes - std::min(bytes, budget_);
  return budget_at_ + Duration(missing * kSecond / bytes_per_second() + 1);
}

bool SnapshotSender::on(Instant now, raft::Core& core, NodeId from, const wire::SnapshotAck& ack,
                        Output& output) {
  const auto found = transfers_.find(from);
  if (found == transfers_.end() || found->second.id.number != ack.number) return false;
  Transfer& transfer = found->second;
  if (transfer.paused_until) return false;
  if (ack.received == wire::SnapshotAck::kRejected) {
    fail(now, core, from, transfer, "see that node's log", output);
    return transfer.acked == transfer.id.bytes;
  }
  if (ack.received > transfer.id.bytes) return false;
  const bool is_first = !transfer.is_accepted;
  if (is_first || ack.received > transfer.acked) {
    transfer.progress_at = now;
    transfer.patience = config_.resend_interval;
  }
  transfer.acked = is_first ? ack.received : std::max(transfer.acked, ack.received);
  if (is_first) {
    transfer.read = transfer.acked;
    ++accepted_;
  }
  transfer.is_accepted = true;
  // The core has stopped keeping the log if the peer was silent for a while.
  core.snapshot_sent(from, transfer.id.last.index);
  return false;
}

void SnapshotSender::on(Instant now, raft::Core& core, result::ChunkRead chunk,
                        const storage::SnapshotId& newest, Output& output) {
  const auto found = transfers_.find(chunk.peer);
  if (found == transfers_.end() || found->second.id != chunk.id || !core.is_leader()) return;
  Transfer& transfer = found->second;
  if (transfer.paused_until) return;
  if (chunk.bytes) {
    transfer.progress_at = now;
    output.messages.push_back(
        {chunk.peer, chunk_of(core.term(), chunk.id, chunk.offset, std::move(*chunk.bytes))});
  } else if (chunk.id == newest) {
    fail(now, core, chunk.peer, transfer, "this node can't read the file", output);
  } else {
    transfer.id = {};  // the next step() begins anew with the newest snapshot
  }
}

void SnapshotSender::drop_older(const storage::SnapshotId& newest) {
  for (auto& [peer, transfer] : transfers_) {
    if (transfer.id != newest) transfer.id = {};
  }
}

void SnapshotSender::link_reset(NodeId peer) {
  if (const auto found = transfers_.find(peer); found != transfers_.end()) {
    found->second.is_offered = false;
    found->second.patience = config_.resend_interval;
    // The peer was perhaps restarted because an operator has fixed the problem.
    if (found->second.paused_until) found->second.paused_until = Instant();
  }
}

std::size_t SnapshotSender::count() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      transfers_, [](const auto& transfer) { return !transfer.second.paused_until; }));
}

std::uint32_t SnapshotSender::times_overtaken() const {
  std::uint32_t most = 0;
  for (const auto& [peer, transfer] : transfers_) most = std::max(most, transfer.times_overtaken);
  return most;
}

std::string SnapshotSender::trouble() const {
  const auto failures = [](const auto& transfer) { return transfer.second.failures; };
  const auto worst = std::ranges::max_element(transfers_, {}, failures);
  if (worst == transfers_.end() || failures(*worst) == 0) return "";
  return describe_failure(worst->first, failures(*worst));
}

Instant SnapshotSender::next_deadline() const {
  Instant next = Instant::max();
  for (const auto& [peer, transfer] : transfers_) {
    next = std::min(next, transfer.paused_until.value_or(offer_again_at(transfer)));
    if (!transfer.paused_until && transfer.is_accepted && is_within_window(transfer)) {
      next = std::min(next, allowed_at(next_chunk(transfer)));
    }
  }
  return next;
}

}  // namespace holdfast::replica
