#pragma once

#include <cstdint>

namespace holdfast::frontend {

// A far client is connected to a node of another shard, which forwards its requests to this one. It
// has an id here, but no Connection. These ids are above those of all connections.
inline constexpr std::uint64_t kFirstFarClient = std::uint64_t{1} << 62;

constexpr bool is_far_client(std::uint64_t id) {
  return id / kFirstFarClient == 1;
}

}  // namespace holdfast::frontend
