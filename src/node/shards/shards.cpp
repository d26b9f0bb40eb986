#include "node/shards/shards.hpp"

#include <algorithm>

namespace holdfast::node {

void Shards::introduced(const wire::Hello& hello) {
  links_.introduced(hello);
  calls_.introduced(hello.from);
}

void Shards::receive(NodeId from, const wire::PeerMessage& message) {
  if (!is_sharded()) return;
  if (const auto* question = std::get_if<wire::Question>(&message)) calls_.receive(from, *question);
  if (const auto* answer = std::get_if<wire::Answer>(&message)) calls_.receive(from, *answer);
  const auto* report = std::get_if<wire::Report>(&message);
  if (report == nullptr) return;
  if (report->published) messages_.receive(shard_of(from), report->published->view());
  const ShardReport* news = report->shard ? links_.receive(from, report->shard->view()) : nullptr;
  if (news == nullptr) return;
  keeper_.report_arrived();
  // A follower that replays its log has counted only some of the messages.
  if (news->standing.leads) messages_.note_count(shard_of(from), news->published);
}

void Shards::take_output(replica::Output& output) {
  if (!is_sharded()) return;
  messages_.note(output.notices);
  requests_.take_completions(output.completions);
}

void Shards::end_turn(Instant now) {
  if (!is_sharded() || node_.exit) return;
  follow_own_slots();
  messages_.end_turn(now);
  links_.end_turn(now);
  calls_.end_turn(now);
  keeper_.end_turn(now);
  requests_.end_turn(now);
}

// Nothing will happen here to the keys and channels of slots that were given away. Clients that
// wait for them connect again, and are then sent to the new owner.
void Shards::follow_own_slots() {
  const kv::ShardState& state = node_.replica.machine().shards();
  if (state.slots == slots_) return;
  const std::size_t before = std::exchange(slots_, state.slots).count_of(state.own);
  const std::size_t count = slots_.count_of(state.own);
  if (count != before)
    node_.log(LogLevel::kInfo, "shard {} has {} slots", state.own.value(), count);
  if (count >= before) return;
  clients_.close_subscribers();
  clients_.kill({{[](const frontend::ClientState& client, const frontend::ConnectionLoad& load) {
    return load.is_waiting || client.tracking.is_on;
  }}});
}

Instant Shards::next_deadline() const {
  if (!is_sharded()) return Instant::max();
  return std::min({links_.next_deadline(), calls_.next_deadline(), requests_.next_deadline()});
}

}  // namespace holdfast::node
