#include "node/shards.hpp"

#include <algorithm>

#include "kv/request/slot_guard.hpp"

namespace holdfast::node {

Shards::Shards(Context& node, Clients& clients, frontend::SharedState& shared, Channels& channels,
               Questions& questions, const Start& start)
    : node_(node),
      clients_(clients),
      channels_(channels),
      links_(node, channels, start.seed),
      calls_(node, questions),
      barrier_(node, clients, questions, links_),
      forwarder_(node, channels, clients, shared.waiters, links_),
      host_(node, channels, clients, shared, forwarder_.results()) {
  channels.on<ShardReportMessage>([this](NodeId from, const ShardReportMessage& message) {
    receive_report(from, message.encoded);
  });
}

void Shards::receive(NodeId from, const wire::PeerMessage& message) {
  if (!links_.accepts(from)) return;
  channels_.receive(from, message);
  const auto* report = std::get_if<wire::Report>(&message);
  if (report != nullptr && report->shard) receive_report(from, report->shard->view());
}

void Shards::receive_report(NodeId from, std::string_view encoded) {
  const ShardReport* news = links_.receive(from, encoded);
  if (news == nullptr) return;
  keeper_.report_arrived();
  forwarder_.note_report(*news);
}

void Shards::flush(Instant now) {
  if (node_.exit || !is_sharded()) return;
  forwarder_.flush(now);
  host_.flush(now);
}

void Shards::take_output(replica::Output& output) {
  requests_.take_completions(output.completions);
  barrier_.take_completions(output.completions);
  if (!is_sharded()) return;
  forwarder_.note_own_state();
  host_.begin_results();
  const auto is_of_client = [this](const replica::Completion& done) {
    return clients_.has_client(done.key.client);
  };
  if (!output.notices.empty() || std::ranges::any_of(output.completions, is_of_client))
    maybe_empty_caches();
  held_.take_completions(output.completions);
}

void Shards::end_turn(Instant now, bool clients_are_behind) {
  if (node_.exit) return;
  rules_.end_turn(now);
  gate_.end_turn(now);
  spans_.end_turn(now);
  if (is_sharded()) {
    if (!clients_are_behind) {
      follow_own_slots(now);
      host_.end_results(now);
    }
    links_.end_turn(now);
    keeper_.end_turn(now);
    index_brake_.end_turn();
    if (node_.serves_other_shards()) mover_.end_turn(now);
    held_.end_turn(now);
    forwarder_.end_turn(now);
  }
  requests_.end_turn(now);
  barrier_.end_turn();
}

// Invalidates all client-side caches if a slot has left this shard. It is called twice in a turn:
// 1. Before the replies are delivered, so that a client drops stale values before any newer reply.
// 2. Afterwards, because replies from before the move put keys of that slot back into the caches.
void Shards::maybe_empty_caches() {
  const kv::ShardState& state = node_.replica.machine().shards();
  if (state.slots == slots_) return;
  // A slot that has left and come back since the last turn counts as having left.
  SlotSet stayed = state.slots.slots_of(state.own);
  stayed.remove(state.slots.gained_since(slots_, state.own));
  if (stayed == slots_.slots_of(state.own)) return;
  clients_.invalidate(node_.now(), std::array{replica::Notice::Changed()});
  host_.note({.what = replica::Notice::Changed()});
}

// Reacts to changes of this shard's slots. Once a slot has moved away, this shard no longer sees
// the writes to that slot, and can't send invalidations or wake-ups for them. Therefore:
// - Client-side caches are emptied at once.
// - Blocked clients are redirected as soon as the new owner serves the slot.
void Shards::follow_own_slots(Instant now) {
  const kv::ShardState& state = node_.replica.machine().shards();
  const kv::Moves& moves = state.moves;
  const std::pair steps(moves.outgoing ? moves.outgoing->step : Index(),
                        moves.incoming ? moves.incoming->step : Index());
  if (std::exchange(steps_, steps) == steps && state.slots == slots_) return;
  maybe_empty_caches();
  // Let all blocked clients check their keys again, because a move may have brought keys.
  clients_.services().shared.waiters.key_changed(std::nullopt);
  node_.has_work = true;
  slots_ = state.slots;
  clients_.send_away(now,
                     [&](std::string_view key) { return kv::redirection(state, key_slot(key)); });
}

Instant Shards::next_deadline() const {
  if (!is_sharded()) return gate_.next_deadline();
  return std::min({links_.next_deadline(), keeper_.next_deadline(),
                   node_.serves_other_shards() ? mover_.next_deadline() : gate_.next_deadline(),
                   held_.next_deadline(), requests_.next_deadline(), forwarder_.next_deadline(),
                   host_.next_deadline()});
}

}  // namespace holdfast::node
