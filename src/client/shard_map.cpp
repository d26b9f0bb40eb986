#include "client/shard_map.hpp"

#include <algorithm>

namespace holdfast::client {

namespace {

template <class Condition>
const ShardMap::Shard* first_shard(const ShardMap& map, const Condition& condition) {
  const auto found = std::ranges::find_if(map.shards, condition);
  return found == map.shards.end() ? nullptr : &*found;
}

}  // namespace

ShardMap ShardMap::of(const resp::Value& reply) {
  ShardMap map;
  for (Fields& row : Fields::of_rows(reply)) {
    Shard shard{.id = ShardId(row.number("shard")),
                .cluster = cluster_id_in(row.fields["cluster"]).value_or(0),
                .slots = slots_in(row.fields["slots"]),
                .nodes = Fields::of_rows(row.fields["nodes"]),
                .fields = row};
    if (shard.id) map.shards.push_back(std::move(shard));
  }
  return map;
}

SlotSet slots_in(const resp::Value& bounds) {
  SlotSet slots;
  const auto& items = items_in(bounds);
  const auto slot_at = [&](std::size_t at) {
    return static_cast<std::uint16_t>(number_in(items[at]).value_or(0) % kSlotCount);
  };
  for (std::size_t at = 0; at + 1 < items.size(); at += 2) {
    if (slot_at(at) <= slot_at(at + 1)) slots.add({slot_at(at), slot_at(at + 1)});
  }
  return slots;
}

std::vector<Address> ShardMap::Shard::client_addresses() const {
  std::vector<Address> addresses;
  for (const Fields& node : nodes) {
    if (const auto address = Address::parse(node.text("client_address")))
      addresses.push_back(*address);
  }
  return addresses;
}

const ShardMap::Shard* ShardMap::find(ShardId id) const {
  return first_shard(*this, [&](const Shard& shard) { return shard.id == id; });
}

const ShardMap::Shard* ShardMap::owner_of(std::uint16_t slot) const {
  return first_shard(*this, [&](const Shard& shard) { return shard.slots.contains(slot); });
}

const ShardMap::Shard* ShardMap::shard_at(const Address& address) const {
  const std::string text = address.to_string();
  return first_shard(*this, [&](const Shard& shard) {
    return std::ranges::any_of(shard.nodes, [&](const Fields& node) {
      return node.text("shard_address") == text || node.text("client_address") == text;
    });
  });
}

}  // namespace holdfast::client
