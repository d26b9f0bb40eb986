#pragma once

#include "node/forwarding/upstream.hpp"

namespace holdfast::node {

using Upstreams = std::map<ShardId, Upstream>;

// Tells the hosts at the other shards to which names this node's clients have subscribed, and which
// prefixes they track. See frontend::Router for the functions.
class ListenerMirror {
 public:
  using Kind = frontend::Subscriptions::Kind;

  ListenerMirror(Clients& clients, Upstreams& upstreams)
      : clients_(clients), upstreams_(upstreams) {}

  void announce(std::uint64_t client, Kind kind, kv::Args names);
  void settle(std::uint64_t client);
  void changed(std::uint64_t client, Kind kind, kv::Args names);
  void tracking_changed() { has_new_prefixes_ = true; }
  void forget_client(std::uint64_t client);
  void flush();
  bool has_announced() const { return !announced_.empty(); }

  // Returns all of that for a new stream. It has views that are valid until the next change.
  forwarded::Attach all();

 private:
  const frontend::SharedState& shared() const { return clients_.services().shared; }
  void send(const auto& message) {
    for (auto& [shard, upstream] : upstreams_) upstream.send(message);
  }

  Clients& clients_;
  Upstreams& upstreams_;
  std::set<std::uint64_t> subscribers_;  // that the hosts may know
  // The hosts keep these names until the client's command has ended.
  std::map<std::uint64_t, std::map<Kind, frontend::Subscriptions::Names>> announced_;
  forwarded::Prefixes prefixes_;
  bool has_new_prefixes_ = false;
};

}  // namespace holdfast::node
