#pragma once

#include "node/shards/shard_calls.hpp"

namespace holdfast::node {

// Keeps a shard up to date with the other shards' reports. It runs on the leader, and makes these
// changes through the shard's log:
// - It copies a newer catalog, slot owners and loaded scripts. Any shard can supply them, so this
//   works even while the home shard is down.
// - At the home shard, it records membership changes of the other shards.
// - It activates incoming slots once the source shard has given them up.
// - It drops the keys of incoming slots if the source shard has aborted the move.
//
// It makes one idempotent update (a "step") at a time, so a new leader need not know what its
// predecessor has begun.
class ShardKeeper {
 public:
  ShardKeeper(Context& node, const ShardLinks& links, ShardCalls& calls);

  void report_arrived() { has_news_ = true; }
  void end_turn(Instant now);
  Instant next_deadline() const;

 private:
  // Each of these returns true if it has begun an update, which end_step() will finish.
  bool copy_catalog(NodeId peer, const ShardReport& report);
  bool learn_slots(const ShardReport& report);
  bool drop_aborted_step();
  bool sweep();
  bool note_mark(ShardId shard);
  bool note_members(ShardId shard, const kv::ShardGroup& group);
  bool copy_scripts(NodeId peer, const ShardReport& report);
  void write(const std::vector<std::string>& words);
  void end_step(const kv::Reply& reply);
  const kv::ShardState& state() const { return node_.replica.machine().shards(); }

  Context& node_;
  const ShardLinks& links_;
  ShardCalls& calls_;
  OwnWrites::TopicId topic_;
  bool has_news_ = false;
  bool is_in_step_ = false;
  std::map<ShardId, Instant> marks_due_;
  Instant paused_until_;  // the backoff after a failed update
  // For each other shard, two digests of loaded scripts: that shard's and this shard's. They date
  // from the last comparison that found nothing to copy. The next comparison waits until one of the
  // digests changes.
  std::map<ShardId, std::pair<std::uint64_t, std::uint64_t>> scripts_compared_;
};

}  // namespace holdfast::node
