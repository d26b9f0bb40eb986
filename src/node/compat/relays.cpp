#include "node/compat/relays.hpp"

namespace holdfast::node {

void Relays::receive(NodeId from, const wire::Report& report) {
  const auto frame = report.relayed ? Trunk::Frame::decode(report.relayed->view()) : std::nullopt;
  if (frame && frame->is_for_host) guests_.receive(from, *frame);
  if (frame && !frame->is_for_host) tunnels_.receive(from, *frame);
  if (report.published && node_.uses_relays)
    messages_.receive(shard_of(from), report.published->view());
}

// A follower that replays its log has counted only some of the messages.
void Relays::note_report(NodeId from, const ShardReport& report) {
  if (report.standing.uses_relays) messages_.note_receiver();
  if (!node_.uses_relays) return;
  tunnels_.note_links();
  if (report.standing.leads) messages_.note_count(shard_of(from), report.published);
}

void Relays::lost(NodeId peer) {
  tunnels_.note_links();
  if (!node_.environment.is_connected(peer)) guests_.lost(peer);
}

void Relays::end_turn(Instant now) {
  messages_.end_turn(now);
  tunnels_.end_turn(now);
}

void Relays::flush(Instant now) {
  std::vector<replica::Outgoing> messages;
  guests_.take_messages(now, messages);
  tunnels_.take_messages(now, messages);
  std::erase_if(messages, [this](const replica::Outgoing& outgoing) {
    if (outgoing.to != node_.options.id) return false;
    receive(outgoing.to, std::get<wire::Report>(outgoing.message));
    return node_.has_work = true;
  });
  if (!messages.empty()) node_.environment.send(std::move(messages));
}

}  // namespace holdfast::node
