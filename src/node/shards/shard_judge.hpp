#pragma once

#include "kv/shard_commands/recovery_commands.hpp"
#include "node/shards/shard_links.hpp"

namespace holdfast::node {

// Compares this shard's state with what the other shards know about it (see Testimony), and stops
// this shard from serving in two cases:
// - Another cluster has taken its place.
// - Its disks were emptied, or reset to an older state.
// The verdict goes to Context::shard_stop and shard_refusal. See docs/internals/recovery.md.
//
// If a shard of another store expects a different cluster at this node's address, that shard's
// number goes to Context::claiming_shard, as a warning for the operator.
class ShardJudge {
 public:
  ShardJudge(Context& node, const ShardLinks& links);

  void end_turn();
  // Whether this node suspects that its shard must stop. The suspicion goes through the log, and
  // lasts until the state machine has confirmed or dismissed it.
  bool has_doubt() const { return suspicion_ || node_.own_writes.under_way(topic_) > 0; }

 private:
  struct Claim {
    ShardId shard;
    std::uint64_t cluster = 0;
    Instant heard_at;
  };

  void note_claims(std::uint64_t after);
  bool is_in_catalog(ShardId shard, std::uint64_t cluster) const;
  bool was_restored_as_whole() const;
  std::optional<kv::Suspicion> find_suspicion();
  kv::Suspicion weigh_other_cluster(ShardId witness, const Testimonies::Heard& heard) const;
  kv::Suspicion weigh_own_past(const Testimony& testimony) const;
  bool has_address_in(const Testimony& testimony) const;
  void set_stop(kv::StopReason reason);
  ShardId own() const { return state().own ? state().own : ShardId(node_.options.shard); }
  const kv::ShardState& state() const { return node_.replica.machine().shards(); }

  Context& node_;
  const ShardLinks& links_;
  OwnWrites::TopicId topic_;
  std::optional<kv::Suspicion> suspicion_;
  // The inputs of the last check, kept to notice when a new check is needed: Testimonies::count(),
  // and this node's term if it was the leader.
  std::pair<std::uint64_t, Term> judged_;
  // The latest claim, by a shard of another store, that this node's address belongs to a different
  // cluster.
  std::optional<Claim> claim_;
};

}  // namespace holdfast::node
