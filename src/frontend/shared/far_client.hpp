#pragma once

#include <cstdint>

namespace holdfast::frontend {

// A far client is connected to a node of another shard, which forwards the client's requests to
// this node. Here the client has an id, but no Connection. Such ids are above all connection ids.
inline constexpr std::uint64_t kFirstFarClient = std::uint64_t{1} << 62;

constexpr bool is_far_client(std::uint64_t id) {
  return id / kFirstFarClient == 1;
}

}  // namespace holdfast::frontend
