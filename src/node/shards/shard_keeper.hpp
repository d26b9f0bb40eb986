#pragma once

#include "node/shards/shard_calls.hpp"

namespace holdfast::node {

// Lets a shard's leader write to its log what the reports of other shards show it to lack: a newer
// catalog, slots, loaded scripts, and at the home shard the new members of any shard. It takes each
// from whichever shard has it, so no other shard needs the home shard to be up. So it
// activates the slots of a move when the source reports its release, and drops them after an abort.
//
// It does one step at a time, and each may be repeated. So a new leader needs to know nothing of
// what its predecessor has begun.
class ShardKeeper {
 public:
  ShardKeeper(Context& node, const ShardLinks& links, ShardCalls& calls);

  void report_arrived() { has_news_ = true; }
  void end_turn(Instant now);
  Instant next_deadline() const;

 private:
  // Each of these returns true if it has begun a step.
  bool copy_catalog(NodeId peer, const ShardReport& report);
  bool learn_slots(const ShardReport& report);
  bool drop_aborted_step();
  bool sweep();
  bool note_mark(ShardId shard);
  bool note_members(ShardId shard, const kv::ShardGroup& group);
  bool copy_scripts(NodeId peer, const ShardReport& report);
  void write(const std::vector<std::string>& words);
  void end_step(const kv::Reply& reply);
  bool is_serving() const { return !node_.is_asking_shards && !node_.shard_refusal; }
  const kv::ShardState& state() const { return node_.replica.machine().shards(); }

  Context& node_;
  const ShardLinks& links_;
  ShardCalls& calls_;
  OwnWrites::TopicId topic_;
  bool has_news_ = false;
  bool is_in_step_ = false;
  std::map<ShardId, Instant> marks_due_;
  Instant paused_until_;  // after a step has failed
  // For each shard, the digests of its loaded scripts and of this shard's when it had no others.
  std::map<ShardId, std::pair<std::uint64_t, std::uint64_t>> scripts_compared_;
};

}  // namespace holdfast::node
