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
                .ranges = {},
                .nodes = Fields::of_rows(row.fields["nodes"]),
                .fields = row};
    const auto& bounds = items_in(row.fields["slots"]);
    const auto slot_at = [&](std::size_t at) {
      return static_cast<std::uint16_t>(number_in(bounds[at]).value_or(0) % kSlotCount);
    };
    for (std::size_t at = 0; at + 1 < bounds.size(); at += 2)
      shard.ranges.emplace_back(slot_at(at), slot_at(at + 1));
    if (shard.id) map.shards.push_back(std::move(shard));
  }
  return map;
}

std::size_t ShardMap::Shard::slot_count() const {
  std::size_t count = 0;
  for (const auto& [first, last] : ranges) count += std::size_t{last} - first + 1;
  return count;
}

bool ShardMap::Shard::has_any(std::uint16_t first, std::uint16_t last) const {
  return std::ranges::any_of(
      ranges, [&](const auto& range) { return range.first <= last && first <= range.second; });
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
  return first_shard(*this, [&](const Shard& shard) { return shard.has_any(slot, slot); });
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
