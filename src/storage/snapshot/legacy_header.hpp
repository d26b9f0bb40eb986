#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "storage/snapshot/snapshot_file.hpp"

// Decodes the snapshot headers of the first release. Its log encodes memberships in the same way;
// see storage/legacy_formats.hpp. A decoder returns nothing for malformed input.
namespace holdfast::storage::legacy {

inline constexpr std::uint32_t kOldSnapshotVersion = 1;

// Derives a directory id, which the first release did not have, from the ids of cluster and node.
// So all nodes agree on each member's id, although each converts its folder on its own.
std::uint64_t directory_of(std::uint64_t cluster, NodeId node);

// Adds the cluster id and the directory ids to a membership of the first release, and validates it.
std::optional<raft::Membership> in_cluster(raft::Membership membership, std::uint64_t cluster);
std::optional<raft::Membership> decode_old_membership(std::string_view bytes,
                                                      std::uint64_t cluster);

// `fields` are the bytes of the header between its size and its checksum.
std::optional<SnapshotHeader> decode_old_snapshot_header(std::string_view fields);

}  // namespace holdfast::storage::legacy
