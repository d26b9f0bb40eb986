#pragma once

#include "node/forwarding/upstream.hpp"

namespace holdfast::node {

using Upstreams = std::map<ShardId, Upstream>;

// Tells the other shards which channels and patterns this node's clients have subscribed to, and
// which key prefixes they track. Most methods implement a similarly named one of frontend::Router.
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

  // Returns all subscriptions and prefixes, for a new stream. The string_views in the result are
  // valid until the next change.
  forwarded::Attach all();

 private:
  const frontend::SharedState& shared() const { return clients_.services().shared; }
  void send(const auto& message) {
    for (auto& [shard, upstream] : upstreams_) upstream.send(message);
  }

  Clients& clients_;
  Upstreams& upstreams_;
  std::set<std::uint64_t> subscribers_;  // clients that other shards may know as subscribers
  // The names that each client is about to subscribe to. Other shards already treat them as
  // subscriptions. settle() withdraws those that the client did not subscribe to after all.
  std::map<std::uint64_t, std::map<Kind, frontend::Subscriptions::Names>> announced_;
  forwarded::Prefixes prefixes_;
  bool has_new_prefixes_ = false;
};

}  // namespace holdfast::node
