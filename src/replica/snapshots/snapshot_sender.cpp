#include "replica/snapshots/snapshot_sender.hpp"

#include <algorithm>

namespace holdfast::replica {

namespace {

// Transfer::patience doubles up to this multiple of Config::resend_interval.
constexpr int kPatienceGrowthMax = 16;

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

void SnapshotSender::step(Instant now, const storage::SnapshotId& newest,
                          std::vector<storage::SnapshotId> leased) {
  // A halted peer has the entries after its snapshot, so it does not depend on this node's log.
  std::map<NodeId, Index> needed = halted_peers_;
  for (const NodeId peer : core_.peers_behind_log())
    needed[peer] = std::max(needed[peer], core_.log().base().index);
  std::erase_if(transfers_, [&](const auto& transfer) { return !needed.contains(transfer.first); });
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
      fail(now, peer, transfer, "the log grew faster than the peer received it");
    }
    if (transfer.paused_until > now) continue;
    if (!is_begun || is_overtaken || transfer.paused_until) begin(peer, transfer, newest);
    send(now, peer, transfer);
  }
  pin(std::move(leased));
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

void SnapshotSender::pin(std::vector<storage::SnapshotId> pinned) {
  for (const auto& [peer, transfer] : transfers_) {
    if (!needs_file(transfer)) continue;
    if (std::ranges::find(pinned, transfer.id) == pinned.end()) pinned.push_back(transfer.id);
  }
  if (pinned == pinned_) return;
  pinned_ = std::move(pinned);
  output_.snapshot_jobs.emplace_back(job::Pin{pinned_});
}

void SnapshotSender::begin(NodeId peer, Transfer& transfer, const storage::SnapshotId& newest) {
  transfer = {.id = newest,
              .patience = config_.resend_interval,
              .failures = transfer.failures,
              .times_overtaken = transfer.times_overtaken};
  core_.snapshot_sent(peer, newest.last.index);
}

void SnapshotSender::send(Instant now, NodeId peer, Transfer& transfer) {
  if (!transfer.is_offered) {
    offer(now, peer, transfer);
  } else if (now >= offer_again_at(transfer)) {
    offer(now, peer, transfer);
    // A peer that has the whole file is silent while it loads it. If its answer is then lost, the
    // next offer gets another one.
    const int growth_max = transfer.acked == transfer.id.bytes ? 1 : kPatienceGrowthMax;
    transfer.patience = std::min(transfer.patience * 2, config_.resend_interval * growth_max);
  }
  if (!transfer.is_accepted) return;
  while (is_within_window(transfer) && now >= rate_.next_at()) {
    const std::uint64_t size = std::min<std::uint64_t>(config_.snapshot_send_chunk_bytes,
                                                       transfer.id.bytes - transfer.read);
    output_.snapshot_jobs.emplace_back(
        job::ReadChunk{peer, transfer.id, transfer.read, static_cast<std::size_t>(size)});
    if (transfer.read == transfer.acked) transfer.progress_at = now;
    transfer.read += size;
    rate_.count(now, size, bytes_per_second());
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
void SnapshotSender::fail(Instant now, NodeId peer, Transfer& transfer, const std::string& reason) {
  Duration pause = config_.snapshot_retry_min;
  for (std::uint32_t i = 0; i < transfer.failures && pause < config_.snapshot_retry_max; ++i) {
    pause *= 2;
  }
  pause = std::min(pause, config_.snapshot_retry_max);
  ++transfer.failures;
  transfer.paused_until = now + pause;
  core_.snapshot_sent(peer, Index());
  output_.warnings.push_back(describe_failure(peer, transfer.failures) + " (" + reason +
                             "); the next attempt is in " +
                             std::to_string(pause / std::chrono::seconds(1)) + " s");
}

// Begins a transfer, or continues one after lost messages.
void SnapshotSender::offer(Instant now, NodeId peer, Transfer& transfer) {
  transfer.is_offered = true;
  transfer.is_accepted = false;
  transfer.read = transfer.acked;
  transfer.progress_at = now;
  output_.messages.push_back({peer, chunk_of(core_.term(), transfer.id, 0, Payload())});
}

// Over a long round trip, the window limits the speed. So an overtaken snapshot may use that of the
// log, which this peer does not get meanwhile.
bool SnapshotSender::is_within_window(const Transfer& transfer) const {
  std::size_t window = config_.snapshot_send_window_bytes;
  if (transfer.times_overtaken > 0) window = std::max(window, config_.raft.window_bytes);
  return transfer.read < std::min(transfer.id.bytes, transfer.acked + window);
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

bool SnapshotSender::on(Instant now, NodeId from, const wire::SnapshotAck& ack) {
  const auto found = transfers_.find(from);
  if (found == transfers_.end() || found->second.id.number != ack.number) return false;
  Transfer& transfer = found->second;
  if (transfer.paused_until) return false;
  if (ack.received == wire::SnapshotAck::kRejected) {
    fail(now, from, transfer, "see that node's log");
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
  core_.snapshot_sent(from, transfer.id.last.index);
  return false;
}

void SnapshotSender::on(Instant now, result::ChunkRead chunk, const storage::SnapshotId& newest) {
  const auto found = transfers_.find(chunk.peer);
  if (found == transfers_.end() || found->second.id != chunk.id || !core_.is_leader()) return;
  Transfer& transfer = found->second;
  if (transfer.paused_until) return;
  if (chunk.bytes) {
    transfer.progress_at = now;
    output_.messages.push_back(
        {chunk.peer, chunk_of(core_.term(), chunk.id, chunk.offset, std::move(*chunk.bytes))});
  } else if (chunk.id == newest) {
    fail(now, chunk.peer, transfer, "this node can't read the file");
  } else {
    transfer.id = {};  // the next step() begins anew with the newest snapshot
  }
}

bool SnapshotSender::drop_older(const storage::SnapshotId& newest) {
  bool has_dropped = false;
  for (auto& [peer, transfer] : transfers_) {
    if (transfer.id == newest) continue;
    has_dropped |= transfer.id.last.index && needs_file(transfer);
    transfer.id = {};
  }
  return has_dropped;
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
      next = std::min(next, rate_.next_at());
    }
  }
  return next;
}

}  // namespace holdfast::replica
