#pragma once

#include <map>
#include <optional>
#include <string>

#include "node/shards/shard_links.hpp"

namespace holdfast::node {

// Makes all shards upgrade the version of the rules for log entries together; see kv::kRules. A
// leader raises its shard's version only when all members of all shards know a newer version.
//
// This class also keeps out peers that forward requests by an older, incompatible protocol, called
// "relaying". Release 0.4.0 always relays, and 0.5.0 relays while some shard has the rules of
// 0.4.0. When this node meets a relaying peer:
// - If this node is still starting, it exits, so as not to disturb the running store.
// - If this node has already joined the store, it refuses the peer.
class StoreRules {
 public:
  StoreRules(Context& node, const ShardLinks& links);

  // The highest version of the rules that this shard may enable. The result can be below the
  // version in force, for example zero if another shard's report is missing.
  std::uint32_t known() const;
  // Whether all shards have enabled the feature. A shard with an unknown version counts as enabled.
  bool have_all(kv::Feature feature) const;

  // Returns a reason to refuse the peer, or nullopt. REQUIRES: `hello` has passed all other checks.
  std::optional<std::string> objection_to(const wire::Hello& hello);
  void introduced(const wire::Hello& hello);
  void lost(NodeId peer);
  void note_report(const ShardReport& report);
  void end_turn(Instant now);

 private:
  const kv::ShardState& state() const { return node_.replica.machine().shards(); }
  bool would_relay(std::uint32_t rules_of_older_peer) const;
  void refuse(NodeId peer);

  Context& node_;
  const ShardLinks& links_;
  const bool may_replay_shards_;  // replaying the log found at startup may add shards
  std::map<std::uint64_t, std::uint32_t> in_force_;  // each shard's rules version, by cluster id
  std::map<NodeId, std::uint32_t> older_peers_;      // the newest rules version that each knows
  std::optional<Instant> current_since_;
  bool has_joined_ = false;
  bool has_warned_ = false;
};

}  // namespace holdfast::node
