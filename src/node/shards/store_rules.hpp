#pragma once

#include <cstdint>
#include <optional>

#include "base/version.hpp"
#include "node/shards/shard_links.hpp"

namespace holdfast::node {

// Makes all shards upgrade the version of the rules for log entries together; see kv::kRules. A
// leader raises its shard's version only when all members of all shards know a newer version.
//
// Older rules than kOldestServedRules are the exception: each leader raises them by itself.
class StoreRules {
 public:
  StoreRules(Context& node, const ShardLinks& links);

  // The highest version of the rules that this shard may enable. The result can be below the
  // version in force, for example zero if another shard's report is missing.
  std::uint32_t known() const;
  // Tells the operator if this node can't serve because a leader of 0.7.0 keeps older rules.
  void end_turn(Instant now);

 private:
  const kv::ShardState& state() const { return node_.replica.machine().shards(); }

  Context& node_;
  const ShardLinks& links_;
  const bool may_replay_shards_;  // replaying the log found at startup may add shards
  std::optional<Instant> unserved_since_;
  bool has_warned_ = false;
};

}  // namespace holdfast::node
