#include "node/shards/shards.hpp"

#include <algorithm>

#include "kv/request/slot_guard.hpp"

namespace holdfast::node {

void Shards::introduced(const wire::Hello& hello) {
  links_.introduced(hello);
  calls_.introduced(hello.from);
  messages_.note_cluster(shard_of(hello.from), hello.cluster);
}

void Shards::receive(NodeId from, const wire::PeerMessage& message) {
  if (!is_sharded()) return;
  if (const auto* question = std::get_if<wire::Question>(&message)) calls_.receive(from, *question);
  if (const auto* answer = std::get_if<wire::Answer>(&message)) calls_.receive(from, *answer);
  const auto* report = std::get_if<wire::Report>(&message);
  if (report == nullptr) return;
  receive_relayed(from, *report);
  if (report->published) messages_.receive(shard_of(from), report->published->view());
  const ShardReport* news = report->shard ? links_.receive(from, report->shard->view()) : nullptr;
  if (news == nullptr) return;
  keeper_.report_arrived();
  tunnels_.note_owners(news->slots);
  tunnels_.note_links();
  // A follower that replays its log has counted only some of the messages.
  if (news->standing.leads) messages_.note_count(shard_of(from), news->published);
}

void Shards::receive_relayed(NodeId from, const wire::Report& report) {
  const auto frame = report.relayed ? Trunk::Frame::decode(report.relayed->view()) : std::nullopt;
  if (frame) frame->is_for_host ? guests_.receive(from, *frame) : tunnels_.receive(from, *frame);
}

void Shards::lost(NodeId peer) {
  links_.lost(peer);
  tunnels_.note_links();
  if (!node_.environment.is_connected(peer)) guests_.lost(peer);
}

void Shards::send_relayed(Instant now) {
  if (node_.exit || !is_sharded()) return;
  std::vector<replica::Outgoing> messages;
  guests_.take_messages(now, messages);
  tunnels_.take_messages(now, messages);
  std::erase_if(messages, [this](const replica::Outgoing& outgoing) {
    if (outgoing.to != node_.options.id) return false;
    receive_relayed(outgoing.to, std::get<wire::Report>(outgoing.message));
    return node_.has_work = true;
  });
  if (!messages.empty()) node_.environment.send(std::move(messages));
}

void Shards::take_output(replica::Output& output) {
  requests_.take_completions(output.completions);
  if (!is_sharded()) return;
  tunnels_.note_owners(node_.replica.machine().shards().slots);
  messages_.note(output.notices);
  held_.take_completions(output.completions);
}

void Shards::end_turn(Instant now, bool clients_are_behind) {
  if (node_.exit) return;
  spans_.end_turn(now);
  if (is_sharded()) {
    if (!clients_are_behind) follow_own_slots(now);
    messages_.end_turn(now);
    links_.end_turn(now);
    calls_.end_turn(now);
    keeper_.end_turn(now);
    mover_.end_turn(now);
    held_.end_turn(now);
    tunnels_.end_turn(now);
  }
  requests_.end_turn(now);
}

// Nothing will happen here to the keys and channels of slots that were given away. Clients drop
// their caches at once, and those that wait are sent on when the new owner serves.
void Shards::follow_own_slots(Instant now) {
  const kv::ShardState& state = node_.replica.machine().shards();
  const kv::Moves& moves = state.moves;
  const std::pair steps(moves.outgoing ? moves.outgoing->step : Index(),
                        moves.incoming ? moves.incoming->step : Index());
  if (std::exchange(steps_, steps) == steps && state.slots == slots_) return;
  SlotSet gone = slots_.slots_of(state.own);
  gone.remove(state.slots.slots_of(state.own));
  // A slot may also have left and come back between two turns.
  SlotSet stayed = slots_.slots_of(state.own);
  stayed.remove(state.slots.gained_since(slots_, state.own));
  if (!gone.empty() || stayed != slots_.slots_of(state.own))
    clients_.invalidate(now, std::array{replica::Notice::Changed()});
  slots_ = state.slots;
  clients_.send_away(now,
                     [&](std::string_view key) { return kv::redirection(state, key_slot(key)); });
}

Instant Shards::next_deadline() const {
  if (!is_sharded()) return Instant::max();
  return std::min({links_.next_deadline(), calls_.next_deadline(), keeper_.next_deadline(),
                   mover_.next_deadline(), held_.next_deadline(), requests_.next_deadline(),
                   tunnels_.next_deadline()});
}

}  // namespace holdfast::node
