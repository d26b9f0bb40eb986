#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kv/shards/shard_state.hpp"
#include "node/shards/testimony.hpp"

namespace holdfast::node {

// The status that a node sends to all nodes of other shards, twice a second and after important
// changes. It describes committed state, so a follower's report is as valid as the leader's.
struct ShardReport {
  // A change of any of these fields triggers a report at once.
  struct Standing {
    Term term;
    bool leads = false;
    NodeId leader = {};       // as far as the sender knows
    bool is_cut_off = false;  // the sender can't reach its shard's majority
    std::uint64_t catalog_version = 0;
    std::uint64_t script_flushes = 0;
    std::uint64_t loaded_scripts = 0;  // a digest of the loaded scripts
    std::uint32_t rules = 0;           // the rules version that the shard currently uses
    std::uint32_t rules_known = 0;     // the newest version that all its members know
    bool is_ready = true;              // the sender has replayed its log
    // The sender does not serve yet, because its shard still asks the other shards whether its data
    // is outdated; see ShardGate.
    bool is_asking = false;
    kv::StopReason stop = kv::StopReason::kNone;
    std::uint64_t generation = 0;  // rises when an operator accepts a data loss
    bool operator==(const Standing&) const = default;
  };

  std::uint64_t number = 0;  // rises with each report of a process
  Standing standing = {};
  kv::SlotMap slots = {};
  kv::ShardGroup group = {};  // the voters
  std::uint64_t keys = 0;     // the number of keys in database 0, the only sharded one
  std::uint64_t memory_bytes = 0;
  Index applied = {};
  std::uint64_t unix_ms = 0;
  kv::MoveStatus moves = {};
  std::uint64_t process = 0;                 // differs after each start of the node
  std::vector<kv::ShardNode> learners = {};  // without their peer addresses
  std::set<NodeId> unready = {};             // the members that are down, or can't serve clients
  std::uint64_t settings = 0;                // a digest of the replicated settings
  std::string health = {};                   // an encoded health::ShardHealth
  kv::CommitMark mark = {};                  // the commit position; set only by a serving leader
  Testimony testimony = {};                  // what the sender knows about the receiver's shard
  std::uint64_t clock_offset_ms = 0;         // see kv::Keyspace::clock_offset_ms()

  std::string encoded() const;
  // Returns nullopt if `bytes` is malformed. Ignores trailing bytes, which a later version may add.
  static std::optional<ShardReport> decode(std::string_view bytes);
};

}  // namespace holdfast::node
