#pragma once

#include <map>

#include "client/shard_map.hpp"

// Decides which shard is to have which slots. The parameter `pinned` lists slots that have failed
// to move before. A shard gives away its other slots before any pinned one.
namespace holdfast::tools {

using Shares = std::map<ShardId, SlotSet>;

// The memory of a store's keys.
struct StoreBytes {
  std::vector<std::uint64_t> of_slot = std::vector<std::uint64_t>(kSlotCount);
  std::uint64_t whole_databases = 0;  // bytes in databases other than 0, all on the home shard

  std::uint64_t of(const SlotSet& slots) const;
  std::uint64_t of_shard(ShardId shard, const SlotSet& slots) const {
    return of(slots) + (shard == kHomeShard ? whole_databases : 0);
  }
};

// Evens out the shards' slot counts to within one, moving as few slots as possible.
Shares even_shares(const client::ShardMap& map, const SlotSet& pinned = {});
// The new shard gets its slots from the shards with the most. No other slot moves.
Shares shares_with(const client::ShardMap& map, ShardId added, const SlotSet& pinned = {});
// The slots of `leaving` go to the shards with the fewest. No other slot moves.
Shares shares_without(const client::ShardMap& map, ShardId leaving);
// Evens out the shards' memory to within a few percent, as far as the sizes of single slots allow.
Shares shares_by_memory(const client::ShardMap& map, const StoreBytes& bytes,
                        const SlotSet& pinned = {});

SlotSet common_slots(SlotSet some, const SlotSet& others);
std::string counted_slots(const SlotSet& slots);  // for example "100 slots (0-99)"

}  // namespace holdfast::tools
