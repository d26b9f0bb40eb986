#include "node/exchange/waiter_exchange.hpp"

#include "base/codec.hpp"
#include "kv/store/content.hpp"

namespace holdfast::node {

namespace {

// If no other node has blocked clients, reports about this node's blocked clients are not urgent,
// and are batched for this long.
constexpr Duration kQuietTime = std::chrono::milliseconds(10);

// This bit in a record's type byte means that the record announces elements about to be pushed.
// Without it, the record lists blocked clients. See wire::Waiters for the format.
constexpr std::uint8_t kAnnouncement = 0x80;

void put_awaited(const kv::Awaited& awaited, std::uint8_t mark, Writer& out) {
  out.put_bytes(awaited.key);
  out.put(awaited.database);
  out.put(static_cast<std::uint8_t>(static_cast<std::uint8_t>(awaited.type) | mark));
  if (awaited.type == kv::Type::kStream) out.put_bytes(*awaited.group);
}

}  // namespace

Payload WaiterExchange::encode(const std::set<kv::Awaited>& keys) const {
  std::string bytes;
  Writer out(bytes);
  for (const kv::Awaited& awaited : keys) {
    put_awaited(awaited, 0, out);
    const auto places = waiters_.first_places(awaited);
    out.put(static_cast<std::uint8_t>(places.size()));
    for (const std::uint64_t place : places) out.put(place);
  }
  return Payload(std::move(bytes));
}

void WaiterExchange::receive(NodeId from, const wire::Waiters& message) {
  heard_.insert(from);
  if (message.is_complete) waiters_.forget_remote(from);
  for (Reader in(message.places.view()); !in.at_end();) {
    kv::Awaited awaited{.key = std::string(in.bytes()), .database = in.u32()};
    const std::uint8_t type = in.u8();
    awaited.type = static_cast<kv::Type>(type & ~kAnnouncement);
    if (awaited.type == kv::Type::kStream) awaited.group = in.bytes();
    if ((type & kAnnouncement) != 0) {
      const frontend::ExpectedElements elements{.likely = in.u64(), .possible = in.u64()};
      if (in.ok()) received_[awaited] += elements;
      continue;
    }
    frontend::RemoteWaiters::Places places(in.u8());
    for (std::uint64_t& place : places) place = in.u64();
    if (in.ok()) waiters_.set_remote(from, awaited, std::move(places));
  }
}

void WaiterExchange::pass_on_announcements() {
  if (node_.exit || node_.replica.backlog().has_unsent_writes()) return;
  for (const auto& [awaited, elements] : std::exchange(received_, {})) {
    waiters_.expect(awaited, elements);
  }
  const auto own = waiters_.take_announcements();
  if (own.empty()) return;
  std::string bytes;
  Writer out(bytes);
  for (const auto& [awaited, elements] : own) {
    put_awaited(awaited, kAnnouncement, out);
    out.put(elements.likely);
    out.put(elements.possible);
  }
  const wire::Waiters announcement{false, Payload(std::move(bytes))};
  std::vector<replica::Outgoing> messages;
  messages.reserve(informed_.size());
  for (const NodeId peer : informed_)
    messages.push_back({peer, wire::Report{.waiters = announcement}});
  if (!messages.empty()) node_.environment.send(std::move(messages));
}

void WaiterExchange::end_turn(Instant now) {
  std::erase_if(heard_, [&](NodeId peer) {
    const bool is_gone = !node_.is_up(peer);
    if (is_gone) waiters_.forget_remote(peer);
    return is_gone;
  });
  // Report at once when a client blocks on a new key. Until the peers know of that client, they
  // don't announce their pushes to the key.
  const bool is_urgent = waiters_.has_new_key() || (waiters_.has_news() && waiters_.has_remote());
  if (now < quiet_until_ && !is_urgent) return;
  const auto changed = waiters_.take_news();
  const Payload changes = changed.empty() ? Payload() : encode(changed);
  if (!changed.empty()) quiet_until_ = now + kQuietTime;
  std::vector<replica::Outgoing> messages;
  for (const raft::Member& member : node_.raft().membership().members) {
    // A peer that can't hear this node forgets this node's blocked clients. So once the link works
    // again, send the peer the full list instead of the changes.
    const wire::ServingState* serving = node_.serving_state_of(member.id);
    if (serving == nullptr || !serving->hears_receiver || !node_.is_up(member.id)) {
      informed_.erase(member.id);
    } else if (informed_.insert(member.id).second) {
      const wire::Waiters all{true, encode(waiters_.contested_keys())};
      messages.push_back({member.id, wire::Report{.waiters = all}});
    } else if (!changed.empty()) {
      messages.push_back({member.id, wire::Report{.waiters = wire::Waiters{false, changes}}});
    }
  }
  if (!messages.empty()) node_.environment.send(std::move(messages));
}

}  // namespace holdfast::node
