#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/address.hpp"
#include "base/slot_set.hpp"
#include "client/replies.hpp"

namespace holdfast::client {

// The shards of a store, as a node has described them in its reply to SHARD STATUS.
struct ShardMap {
  struct Shard {
    ShardId id;
    std::uint64_t cluster = 0;
    SlotSet slots;
    std::vector<Fields> nodes;
    Fields fields;

    bool is_restored_shard() const { return fields.text("origin") != fields.text("cluster"); }
    std::vector<Address> client_addresses() const;
  };

  // Parses the reply to SHARD STATUS. Any other reply gives an empty map.
  static ShardMap of(const resp::Value& reply);

  // These return null if there is no such shard.
  const Shard* find(ShardId id) const;
  const Shard* owner_of(std::uint16_t slot) const;
  // Returns the shard that has a node at `address`, which may be its client port or its shard port.
  const Shard* shard_at(const Address& address) const;

  std::vector<Shard> shards;
};

// Reads an array with the first and the last slot of each range.
SlotSet slots_in(const resp::Value& bounds);

}  // namespace holdfast::client
