#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raft/types.hpp"

namespace holdfast::sim {

// A snapshot of a RaftServer: the commands that it has applied, as in the course.
struct RaftSnapshot {
  raft::SnapshotMeta meta;
  std::vector<std::string> commands;

  bool operator==(const RaftSnapshot&) const = default;
};

std::string encode(const RaftSnapshot& snapshot);
// Returns `nullopt` if the bytes are not a snapshot.
std::optional<RaftSnapshot> decode_snapshot(std::string_view bytes);

}  // namespace holdfast::sim
