#pragma once

#include "node/forwarding/listener_mirror.hpp"

#include "node/shards/shard_links.hpp"

namespace holdfast::node {

// Connects this node's clients with the other shards; see docs/internals/forwarding.md.
class Forwarder final : public frontend::Router {
 public:
  Forwarder(Context& node, Channels& channels, Clients& clients, frontend::Waiters& waiters,
            const ShardLinks& links);

  const kv::SlotMap& owners() const override { return owners_; }
  std::uint64_t owners_version() const override { return owners_version_; }
  std::uint64_t refusals(ShardId shard) const override;
  std::uint64_t epochs_opened(ShardId shard) const override;
  bool is_in_doubt(ShardId shard) const override;
  bool had_outage_since(ShardId shard, Instant since) const override;
  bool must_read_through_log() const override { return has_probed_; }

  bool prepare(std::uint64_t client, ShardId shard, bool is_stale_read) override;
  void forward(ShardId shard, replica::RequestKey key, const frontend::FarRequest& request,
               kv::Routing routing) override {
    upstream_of(shard).forward(key, request, std::move(routing));
  }
  void end_wait(std::uint64_t client) override;

  void announce(std::uint64_t client, ListenerMirror::Kind kind, kv::Args names) override {
    mirror_.announce(client, kind, names);
  }
  void settle_subscriptions(std::uint64_t client) override { mirror_.settle(client); }
  void subscriptions_changed(std::uint64_t client, ListenerMirror::Kind kind,
                             kv::Args names) override {
    mirror_.changed(client, kind, names);
  }
  void tracking_changed() override { mirror_.tracking_changed(); }
  std::uint64_t begin_barrier(std::uint64_t client, frontend::ShardSet shards) override {
    return results_.barriers().begin(client, shards);
  }
  bool has_passed(std::uint64_t barrier, frontend::ShardSet shards) const override {
    return results_.barriers().has_passed(barrier, shards);
  }

  void wake_at(std::uint64_t client, Instant time) override { wakes_.emplace(time, client); }
  void invalidate(std::uint64_t client, ShardId from, kv::Args keys) override {
    clients_.invalidate(node_.now(), client, from, keys);
  }

  void note_own_state();  // must be called before the clients get the replica's results
  void note_report(const ShardReport& report);
  void forget_client(std::uint64_t client);
  void cancel_searches(std::uint64_t client);
  void end_turn(Instant now);  // to be called before the clients are flushed
  void flush(Instant now);     // to be called after the clients are flushed
  Instant next_deadline() const;

  ShardResults& results() { return results_; }

 private:
  const kv::ShardState& state() const { return node_.replica.machine().shards(); }
  Upstream& upstream_of(ShardId shard) {
    return upstreams_.try_emplace(shard, node_, channels_, shard).first->second;
  }
  void receive(NodeId from, forwarded::Results&& results);
  void note_owners(const kv::SlotMap& slots);
  void follow_leaders(Instant now);
  void wake_clients(Instant now);

  Context& node_;
  Channels& channels_;
  Clients& clients_;
  frontend::Waiters& waiters_;
  const ShardLinks& links_;
  Upstreams upstreams_;
  ShardResults results_{node_, clients_};
  ListenerMirror mirror_{clients_, upstreams_};
  kv::SlotMap owners_;
  std::uint64_t owners_version_ = 1;
  std::set<std::pair<Instant, std::uint64_t>> wakes_;
  // For each shard, the clients to wake once requests can be forwarded to it.
  std::map<ShardId, std::set<std::uint64_t>> unready_;
  Instant look_at_;
  bool has_news_ = false;  // owners_ has changed, so all clients must be woken
  // Whether reads at this node's own shard must go through the log. Set after this sequence:
  // 1. A write at the own shard gets UNKNOWN, and may still be executed.
  // 2. A later write (the probe) succeeds at another shard.
  bool has_probed_ = false;
};

}  // namespace holdfast::node
