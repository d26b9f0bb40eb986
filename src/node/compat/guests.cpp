#include "node/compat/guests.hpp"

#include <iterator>

namespace holdfast::node {

bool Guests::Stream::send(std::string bytes) {
  trunk_.put(id_, Trunk::Signal::kBytes, bytes);
  unconfirmed_bytes_ += bytes.size();
  return unconfirmed_bytes_ < frontend::Tunnels::kWindowBytes;
}

void Guests::Stream::confirm(Instant now, std::size_t bytes) {
  const bool was_sending = unconfirmed_bytes_ >= frontend::Tunnels::kWindowBytes;
  unconfirmed_bytes_ -= std::min(bytes, unconfirmed_bytes_);
  if (was_sending && unconfirmed_bytes_ < frontend::Tunnels::kWindowBytes) client->sent(now);
}

void Guests::Stream::close(Trunk::Signal how) {
  // A guest that is closed for its memory must leave none behind.
  if (unconfirmed_bytes_ >= frontend::Tunnels::kWindowBytes) trunk_.drop_unsent(id_);
  trunk_.put(id_, how);
  client = nullptr;
  closed_.push_back(id_);
}

void Guests::receive(NodeId from, const Trunk::Frame& frame) {
  std::uint64_t& newest = newest_[{from, frame.name.opener}];
  if (frame.name.host == links_.process() && frame.name.number > newest) {
    newest = frame.name.number;
    give_up(from);
    hosted_.emplace(from, Hosted{Trunk(from, frame.name, true, node_.now())});
  }
  const auto hosted = hosted_.find(from);
  if (hosted == hosted_.end() || hosted->second.trunk.name() != frame.name) {
    if (!frame.is_farewell) farewells_.push_back(Trunk(from, frame.name, true, {}).farewell());
    return;
  }
  if (frame.is_farewell) return give_up(from);
  hosted->second.trunk.receive(node_.now(), frame,
                               [&](auto... record) { follow(hosted->second, record...); });
}

void Guests::follow(Hosted& hosted, frontend::TunnelId tunnel, Trunk::Signal signal,
                    std::string_view bytes) {
  using enum Trunk::Signal;
  const Instant now = node_.now();
  if (signal == kOpen) {
    const auto [at, is_new] =
        hosted.streams.try_emplace(tunnel, hosted.trunk, tunnel, hosted.closed);
    if (is_new) at->second.client = &clients_.accept_guest(now, std::string(bytes), at->second);
    return;
  }
  const auto found = hosted.streams.find(tunnel);
  if (found == hosted.streams.end() || found->second.client == nullptr) return;
  Client& client = *found->second.client;
  Reader in(bytes);
  if (signal == kBytes) client.received(now, bytes);
  if (signal == kConfirm) found->second.confirm(now, in.u64());
  if (signal == kEndWait) clients_.end_wait(now, client.id(), kv::decode_reply(in));
  if (signal == kEndOfInput) client.ended();
  if (signal != kClose) return;
  client.closed();
  hosted.streams.erase(found);
}

void Guests::give_up(NodeId peer) {
  const auto hosted = hosted_.extract(peer);
  if (!hosted) return;
  for (const Stream& stream : hosted.mapped().streams | std::views::values) {
    if (stream.client != nullptr) stream.client->closed();
  }
  farewells_.push_back(hosted.mapped().trunk.farewell());
}

// The other node may be busy with a long command, so it gets as much time as that can take.
void Guests::take_messages(Instant now, std::vector<replica::Outgoing>& messages) {
  for (auto at = hosted_.begin(); at != hosted_.end();) {
    auto& [peer, hosted] = *at++;
    for (const frontend::TunnelId id : std::exchange(hosted.closed, {})) hosted.streams.erase(id);
    hosted.trunk.take_messages(now, messages);
    if (hosted.trunk.silence(now) > node_.work_time_max()) give_up(peer);
  }
  std::ranges::move(std::exchange(farewells_, {}), std::back_inserter(messages));
}

}  // namespace holdfast::node
