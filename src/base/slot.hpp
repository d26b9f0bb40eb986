#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.hpp"

namespace holdfast {

inline constexpr std::size_t kSlotCount = 16384;

// The hash slot of a key in Redis Cluster, 0 to 16,383: the CRC16 of the key, or of its {hash tag}
// if it has one.
std::uint16_t key_slot(std::string_view key);

// Returns the hash tag with its braces, such as "{a}" for "x{a}y", or an empty view if there is
// none. `key` may also be a key prefix: if it has a tag, all keys with that prefix share a slot.
std::string_view hash_tag_of(std::string_view key);

// Shards are numbered from 1. Shard 1 is the home shard, which stores the state common to all.
using ShardId = Strong<struct ShardIdTag>;
inline constexpr ShardId kHomeShard{1};
inline constexpr std::uint64_t kShardsMax = 32;

// The peer id of a node in another shard has the node's own id in the low kNodeIdBits bits, and the
// shard's number in the bits above.
inline constexpr int kNodeIdBits = 16;
constexpr NodeId far_node(ShardId shard, NodeId node) {
  return NodeId(shard.value() << kNodeIdBits | node.value());
}
// Returns the shard in a peer id from far_node(), or zero if the peer is in this node's own shard.
constexpr ShardId shard_of(NodeId peer) {
  return ShardId(peer.value() >> kNodeIdBits);
}
constexpr NodeId node_in_shard(NodeId peer) {
  return NodeId(peer.value() % (1U << kNodeIdBits));
}
// Returns a peer's name for messages, such as "3" or "3 of shard 2".
inline std::string peer_name(NodeId peer) {
  const std::string id = std::to_string(node_in_shard(peer).value());
  return shard_of(peer) ? id + " of shard " + std::to_string(shard_of(peer).value()) : id;
}

}  // namespace holdfast
