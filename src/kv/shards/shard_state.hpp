#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "kv/shards/moves.hpp"
#include "kv/shards/routing.hpp"
#include "kv/shards/shard_recovery.hpp"
#include "kv/shards/slot_map.hpp"

namespace holdfast::kv {

// A member of a shard. The addresses are HOST:PORT, or empty if they are not known.
struct ShardNode {
  NodeId id;
  std::string peer_address;
  std::string client_address;
  std::string shard_address;  // the node's --shard-listen address

  bool operator==(const ShardNode&) const = default;
};

// The Raft group that is a shard.
struct ShardGroup {
  // The cluster id. After a restore, it is zero and `nodes` is empty until the shard is added
  // again.
  std::uint64_t cluster = 0;
  std::uint64_t origin = 0;  // id of the first cluster that served as this shard
  std::vector<ShardNode> nodes = {};

  std::string encoded() const;
  // Puts `in` into its error state if the bytes are malformed.
  static ShardGroup decode(Reader& in);
  bool operator==(const ShardGroup&) const = default;
};
using ShardGroups = std::map<ShardId, ShardGroup>;
void put_groups(const ShardGroups& groups, Writer& out);
ShardGroups get_groups(Reader& in);

// A shard's replicated knowledge of its store; see docs/internals/shards.md.
//
// The catalog is the metadata that all shards share: the list of groups, the users, the functions
// and the replicated settings. Only the home shard (shard 1) changes it, and the others copy it.
struct ShardState {
  // This shard's id. In an unsharded store it is zero, and all fields except `recovery` are unused.
  ShardId own;
  ShardGroups groups = {};
  SlotMap slots = {};
  std::uint64_t catalog_version = 0;  // zero until this shard has a catalog
  std::uint64_t script_flushes = 0;   // counts SCRIPT FLUSH commands; part of the catalog
  std::uint64_t published = 0;        // counts Pub/Sub messages sent to all shards
  // Shards that were removed from the store. Until they are shut down, they keep learning who owns
  // the slots, so that they can redirect clients.
  ShardGroups removed = {};
  Moves moves = {};
  Forwarders forwarders = {};   // empty until feature::kForwarding is enabled
  ShardRecovery recovery = {};  // empty until feature::kShardRecovery is enabled

  bool is_sharded() const { return static_cast<bool>(own); }
  bool has_copy_of_catalog() const { return own > kHomeShard; }
  // Whether the catalog has this shard's cluster id. False after a restore, until the shard has
  // been in contact with another shard.
  bool is_listed() const { return is_sharded() && find_group(own)->cluster != 0; }
  // Whether this cluster was created or restored as a home shard, and the operator has told it with
  // SHARD RESUME to serve alone. It then ignores the other shards of its former store.
  bool has_left_old_store() const {
    return !is_listed() && recovery.stop == StopReason::kNone && recovery.generation != 0;
  }
  // Whether the store has several shards. Becomes false again if only the home shard remains.
  bool has_several() const { return groups.size() > 1 || has_copy_of_catalog(); }
  // Looks up the shard in `groups` and in `removed`. Returns null if it is in neither.
  const ShardGroup* find_group(ShardId shard) const;
  // Returns the slots that this shard does not own, or whose data it has lost. Their keys are
  // invisible to commands.
  SlotSet hidden_slots() const;

  // Called after a restore, so that the new cluster never contacts the nodes of the old store.
  void forget_nodes();

  // Serializes the state for snapshots and digests. Returns "" if the store is unsharded and
  // `recovery` is empty.
  std::string encoded() const;
  bool restore(std::string_view encoded);  // returns false if the bytes are malformed
};

}  // namespace holdfast::kv
