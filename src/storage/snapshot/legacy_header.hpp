#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "storage/snapshot/snapshot_file.hpp"

// Decodes the snapshot headers of the first release, and the memberships in them. That release's
// log has memberships in the same encoding, so storage/legacy_formats.hpp builds on this file. A
// decoder returns nothing for malformed input.
namespace holdfast::storage::legacy {

inline constexpr std::uint32_t kOldSnapshotVersion = 1;

// Returns the id for a node's data folder, which had none in the first release. It depends only on
// the arguments, so all nodes compute the same id for each member without communicating.
std::uint64_t directory_of(std::uint64_t cluster, NodeId node);

// Adds the cluster id and the directory ids to a membership of the first release, and validates it.
std::optional<raft::Membership> in_cluster(raft::Membership membership, std::uint64_t cluster);
std::optional<raft::Membership> decode_old_membership(std::string_view bytes,
                                                      std::uint64_t cluster);

// Decodes a snapshot header. `fields` are its bytes between the size and the checksum.
std::optional<SnapshotHeader> decode_old_snapshot_header(std::string_view fields);

}  // namespace holdfast::storage::legacy
