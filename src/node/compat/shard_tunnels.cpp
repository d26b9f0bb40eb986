#include "node/compat/shard_tunnels.hpp"
#include "frontend/compat/relay.hpp"

#include <iterator>

namespace holdfast::node {

using frontend::TunnelEvent;
using frontend::TunnelId;

TunnelId ShardTunnels::open(std::uint64_t client, ShardId shard) {
  const bool is_own = shard == node_.replica.machine().shards().own;
  const auto contact = contacts_.find(shard);
  if (!is_own && contact == contacts_.end()) return 0;
  const NodeId peer = is_own ? node_.options.id : contact->second;
  if (!trunks_.contains(peer)) {
    const ShardReport* report = is_own ? nullptr : links_.report_of(peer);
    if (!is_own && report == nullptr) return 0;
    const Trunk::Name name{links_.process(), is_own ? links_.process() : report->process,
                           ++last_number_};
    trunks_.emplace(peer, Trunk(peer, name, false, node_.now()));
  }
  const TunnelId tunnel = ++last_number_;
  tunnels_.emplace(tunnel, Tunnel{client, peer});
  by_client_.emplace(client, tunnel);
  put(tunnel, Trunk::Signal::kOpen, clients_.state_of(client).address);
  return tunnel;
}

bool ShardTunnels::is_direct(TunnelId tunnel) const {
  const auto found = tunnels_.find(tunnel);
  if (found == tunnels_.end()) return false;
  const NodeId peer = found->second.peer;
  const auto contact = contacts_.find(shard_of(peer));
  return peer == node_.options.id || (contact != contacts_.end() && contact->second == peer);
}

void ShardTunnels::put(TunnelId tunnel, Trunk::Signal signal, std::string_view bytes) {
  const auto found = tunnels_.find(tunnel);
  if (found == tunnels_.end()) return;
  trunks_.at(found->second.peer).put(tunnel, signal, bytes);
  has_output_ = true;
}

void ShardTunnels::confirm(TunnelId tunnel, std::size_t bytes) {
  std::string encoded;
  Writer(encoded).put(std::uint64_t{bytes});
  put(tunnel, Trunk::Signal::kConfirm, encoded);
}

void ShardTunnels::end_wait(TunnelId tunnel, const kv::Reply& reply) {
  std::string encoded;
  Writer out(encoded);
  kv::encode(reply, out);
  put(tunnel, Trunk::Signal::kEndWait, encoded);
}

void ShardTunnels::close(TunnelId tunnel) {
  put(tunnel, Trunk::Signal::kClose);
  if (const auto closed = tunnels_.extract(tunnel))
    by_client_.erase({closed.mapped().client, tunnel});
}

void ShardTunnels::forget_client(std::uint64_t client) {
  for (auto at = by_client_.lower_bound({client, 0});
       at != by_client_.end() && at->first == client;)
    close((at++)->second);
}

void ShardTunnels::tell(std::uint64_t client, const TunnelEvent& event) {
  clients_.tell_executor(node_.now(), client, [&](frontend::Executor& executor) {
    if (auto* relay = dynamic_cast<frontend::Relay*>(&executor)) relay->handle(event);
  });
}

void ShardTunnels::receive(NodeId from, const Trunk::Frame& frame) {
  const auto trunk = trunks_.find(from);
  if (trunk == trunks_.end() || trunk->second.name() != frame.name) {
    if (!frame.is_farewell) farewells_.push_back(Trunk(from, frame.name, false, {}).farewell());
    return;
  }
  if (frame.is_farewell) return give_up(from);
  trunk->second.receive(node_.now(), frame,
                        [this](TunnelId tunnel, Trunk::Signal signal, std::string_view bytes) {
                          using enum TunnelEvent::Kind;
                          const bool has_ended = signal == Trunk::Signal::kEnded;
                          report({signal == Trunk::Signal::kBytes ? kBytes
                                  : has_ended                     ? kEnded
                                                                  : kBroken,
                                  tunnel, bytes});
                        });
}

void ShardTunnels::report(TunnelEvent event) {
  const auto found = tunnels_.find(event.tunnel);
  if (found == tunnels_.end()) return;
  const std::uint64_t client = found->second.client;
  if (event.kind != TunnelEvent::Kind::kBytes) {
    tunnels_.erase(found);
    by_client_.erase({client, event.tunnel});
  }
  tell(client, event);
}

// A client may open its next tunnel within this call, so the old ones are gone before.
void ShardTunnels::give_up(NodeId peer) {
  farewells_.push_back(trunks_.extract(peer).mapped().farewell());
  std::vector<std::pair<std::uint64_t, TunnelId>> broken;
  std::erase_if(tunnels_, [&](const auto& tunnel) {
    if (tunnel.second.peer == peer) broken.emplace_back(tunnel.second.client, tunnel.first);
    return tunnel.second.peer == peer;
  });
  for (const auto& [client, tunnel] : broken) {
    by_client_.erase({client, tunnel});
    tell(client, {TunnelEvent::Kind::kBroken, tunnel});
  }
}

// While a whole shard is silent, all its nodes may be busy with one long command.
bool ShardTunnels::is_gone(NodeId peer, const Trunk& trunk) const {
  if (peer == node_.options.id) return false;
  const Duration silence = trunk.silence(node_.now());
  if (!node_.environment.is_connected(peer) || silence > node_.work_time_max()) return true;
  const ShardReport* report = links_.report_of(peer);
  if (report != nullptr) return report->process != trunk.name().host;
  const ShardReport* other = links_.report_of(links_.contact_of(shard_of(peer)));
  return other != nullptr && other->standing.leads && silence > config::down_after(node_.options);
}

void ShardTunnels::look_at_shards() {
  std::map<ShardId, NodeId> contacts;
  for (const ShardId shard : node_.replica.machine().shards().groups | std::views::keys) {
    if (const NodeId contact = links_.contact_of(shard)) contacts.emplace(shard, contact);
  }
  has_news_ |= contacts != contacts_;
  contacts_ = std::move(contacts);
  std::vector<NodeId> gone;
  for (const auto& [peer, trunk] : trunks_) {
    if (is_gone(peer, trunk)) gone.push_back(peer);
  }
  for (const NodeId peer : gone) give_up(peer);
}

void ShardTunnels::end_turn(Instant now) {
  if (now >= look_at_) {
    look_at_ = now + Trunk::kInterval;
    look_at_shards();
  }
  if (std::exchange(has_news_, false) && node_.uses_relays)
    clients_.tell_executors(now, &frontend::Executor::wake);
}

void ShardTunnels::take_messages(Instant now, std::vector<replica::Outgoing>& messages) {
  has_output_ = false;
  for (Trunk& trunk : trunks_ | std::views::values) trunk.take_messages(now, messages);
  std::ranges::move(std::exchange(farewells_, {}), std::back_inserter(messages));
}

Instant ShardTunnels::next_deadline() const {
  if (has_output_ || has_news_) return Instant();
  return look_at_;
}

}  // namespace holdfast::node
