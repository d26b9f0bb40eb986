#pragma once

#include <optional>
#include <string>
#include <vector>

#include "kv/acl/users.hpp"
#include "kv/shards/shard_state.hpp"
#include "kv/state/cluster_settings.hpp"
#include "kv/store/index_definitions.hpp"

namespace holdfast::kv {

// One version of the metadata that all shards of a store share, as sent from one shard to another.
struct Catalog {
  std::uint64_t version = 0;
  std::uint64_t script_flushes = 0;
  // The sender's highest session id. The receiver issues only higher ids, so that it can't repeat
  // the id of a session that was opened before the store had shards.
  std::uint64_t last_session_id = 0;
  ShardGroups groups = {};
  ShardGroups removed = {};
  SlotMap slots = {};  // the owners of slots, as known to the sender
  MovePlan plan = {};
  Users users = {};
  ClusterSettings settings = {};
  std::vector<std::string_view> libraries = {};  // source code of the function libraries
  std::optional<IndexDefinitions> indexes = {};  // nullopt: the sender has left them out

  // Omits the settings that are newer than `rules`, because decode() would refuse them.
  std::string encoded(std::uint32_t rules) const;
  // Returns nullopt if `bytes` are malformed. The result points into `bytes`. If the sender has
  // left out one of the RequestLimits, its value is taken from `present`.
  static std::optional<Catalog> decode(std::string_view bytes, std::uint32_t rules = kRules,
                                       const RequestLimits& present = {});
};

}  // namespace holdfast::kv
