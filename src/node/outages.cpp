#include "node/outages.hpp"

#include <utility>

#include "config/outage_time.hpp"

namespace holdfast::node {

Outages::Outages(Context& node, Clients& clients, frontend::AbandonedWrites& abandoned,
                 ForwardingHost& host)
    : node_(node), clients_(clients), abandoned_(abandoned), host_(host) {
  leadership_.in_touch_at = node.started;
}

// A client of a store's only node can't go elsewhere, and frontend::CloseOrder orders its writes.
bool Outages::is_alone() const {
  return node_.raft().membership().members.size() == 1 &&
         !node_.replica.machine().shards().has_several();
}

bool Outages::admits(Instant now, NodeId from, const wire::PeerMessage& message) {
  follow_leadership(now);
  const Instant time = listening_time(now);
  const auto* report = std::get_if<wire::Report>(&message);
  if (from == leadership_.leader) leadership_.heard_at = time;
  if (report != nullptr && report->batch_round) take_round(now, *report->batch_round);

  BatchRound* round = round_of(from);
  if (round == nullptr) return true;
  const auto* batch = std::get_if<wire::Forward>(&message);
  const bool is_new = batch != nullptr ? round->note_bytes(time) : round->note_message(time);
  const bool is_late = batch != nullptr && !round->admits(batch->round, batch->serial);
  if (report != nullptr && report->batches_sent && report->batches_sent->term == leadership_.term)
    round->note_sent(time, report->batches_sent->count);
  if (is_new || is_late) tell_round(from, *round);
  return !is_late;
}

void Outages::peer_is_sending(Instant now, NodeId from) {
  follow_leadership(now);
  if (from == leadership_.leader) leadership_.heard_at = listening_time(now);
  BatchRound* round = round_of(from);
  if (round != nullptr && round->note_bytes(listening_time(now))) tell_round(from, *round);
}

void Outages::note_far_peer(Instant now, NodeId peer) {
  const Instant time = listening_time(now);
  Instant& heard_at = far_heard_at_.try_emplace(peer, time).first->second;
  if (time - std::exchange(heard_at, time) > config::far_outage_time(node_.options))
    host_.note_silence(peer);
}

// Returns null unless this node must check the dates of the follower's batches.
BatchRound* Outages::round_of(NodeId follower) {
  if (!node_.raft().is_leader() || !kv::has(node_.rules(), kv::feature::kDatedBatches) ||
      !node_.raft().membership().contains(follower))
    return nullptr;
  return &rounds_.try_emplace(follower, leadership_.began_at, config::outage_time(node_.options))
              .first->second;
}

void Outages::tell_round(NodeId follower, const BatchRound& round) {
  const wire::TermCount told{leadership_.term, round.number()};
  node_.send_later({{follower, wire::Report{.batch_round = told}}});
}

// The leader drops the batches that are under way, so this node resends the writes still wanted.
void Outages::take_round(Instant now, const wire::TermCount& round) {
  if (round.term != leadership_.term || round.count <= sent_.round) return;
  sent_.round = round.count;
  note_gap(now);
  node_.replica.writes().send_again();
}

void Outages::date(std::vector<replica::Outgoing>& messages) {
  for (replica::Outgoing& outgoing : messages) {
    auto* batch = std::get_if<wire::Forward>(&outgoing.message);
    // A leader that has sent a round accepts dated batches, even if this node has older rules.
    if (batch == nullptr ||
        (sent_.round == 0 && !kv::has(node_.rules(), kv::feature::kDatedBatches)))
      continue;
    batch->round = sent_.round;
    batch->serial = ++sent_.serial;
    sent_.is_reported = false;
  }
}

void Outages::follow_leadership(Instant now) {
  const raft::Core& core = node_.raft();
  if (core.term() == leadership_.term && core.leader() == leadership_.leader) return;
  if (core.term() != leadership_.term) {
    rounds_.clear();
    sent_.round = 0;
    sent_.is_reported = true;
  }
  leadership_.term = core.term();
  leadership_.leader = core.leader();
  leadership_.began_at = leadership_.heard_at = listening_time(now);
  // A quick transfer is no outage. But if a write has waited for long, the former leader may have
  // been without a quorum all that time.
  if (node_.replica.writes().oldest_added_at() < now - config::outage_time(node_.options))
    note_gap(now);
}

void Outages::before_sending(Instant now) {
  follow_leadership(now);
  has_stalled_ = has_stalled(now);
  const Instant time = listening_time(now);
  const auto is_out = [&] {
    return time - leadership_.in_touch_at > config::outage_time(node_.options);
  };
  if (is_out()) set_out_of_touch(now, true);
  if (node_.is_asking_shards) return;  // the ShardGate holds all writes
  if (node_.raft().is_leader()) {
    note_progress_of_leader(time);
  } else if (leadership_.leader && !node_.replica.backlog().has_writes_in_doubt()) {
    leadership_.in_touch_at = leadership_.heard_at;
  }
  set_out_of_touch(now, is_out());
}

// A leader drops batches while it can't propose. If that has lasted long, the followers must learn
// of it before they send those writes again.
void Outages::note_progress_of_leader(Instant time) {
  const raft::Core& core = node_.raft();
  if (core.is_disk_behind() || core.is_transferring() ||
      node_.replica.backlog().has_writes_in_doubt())
    return;
  leadership_.in_touch_at = time;
  if (!is_out_of_touch_) return;
  for (auto& [follower, round] : rounds_) {
    round.end_round();
    tell_round(follower, round);
  }
}

// Handles an outage that is noticed only when it is over.
void Outages::note_gap(Instant now) {
  const bool was_out = is_out_of_touch_;
  set_out_of_touch(now, true);
  set_out_of_touch(now, was_out);
}

void Outages::set_out_of_touch(Instant now, bool is_out) {
  if (std::exchange(is_out_of_touch_, is_out) != is_out) {
    if (is_out) {
      host_.begin_outage();
    } else {
      host_.end_outage();
    }
  }
  tell_clients(now);
}

void Outages::tell_clients(Instant now) {
  abandoned_.set_alone(is_alone());
  const bool has_outage = has_stalled_ || is_out_of_touch_;
  if (std::exchange(has_outage_, has_outage) == has_outage) return;
  abandoned_.note_outage(has_outage ? Instant::max() : now);
  if (has_outage) clients_.tell_all(now, &frontend::Connection::note_outage);
}

void Outages::note_work(Duration time) {
  if (time > config::outage_time(node_.options) / 4) worked_ += time;
}

void Outages::end_turn(Instant now) {
  // The closes that have come during a stall in this turn are seen only in the next one.
  has_stalled_ = now > turn_due_;
  tell_clients(now);
  turn_due_ = now + config::outage_time(node_.options);
  abandoned_.expect_turn_by(turn_due_);

  if (sent_.is_reported || now < sent_.report_due || !leadership_.leader) return;
  sent_.is_reported = true;
  sent_.report_due = now + config::outage_time(node_.options) / 4;
  const wire::TermCount sent{leadership_.term, sent_.serial};
  node_.environment.send({{leadership_.leader, wire::Report{.batches_sent = sent}}});
}

}  // namespace holdfast::node
