#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "storage/snapshot/snapshot_file.hpp"

// Decodes the snapshot headers of the first release, and the memberships in them.
// storage/legacy_formats.hpp also uses this file, for the memberships in old log entries. A decoder
// returns nullopt for malformed input.
namespace holdfast::storage::legacy {

inline constexpr std::uint32_t kOldSnapshotVersion = 1;

// Returns an id for a node's data folder, because folders had no ids in the first release. The id
// depends only on the arguments, so all nodes compute the same one without communicating.
std::uint64_t directory_of(std::uint64_t cluster, NodeId node);

// Adds the cluster id and the directory ids to a membership of the first release, and validates it.
std::optional<raft::Membership> in_cluster(raft::Membership membership, std::uint64_t cluster);
std::optional<raft::Membership> decode_old_membership(std::string_view bytes,
                                                      std::uint64_t cluster);

// Decodes a snapshot header. `fields` are its bytes between the size and the checksum.
std::optional<SnapshotHeader> decode_old_snapshot_header(std::string_view fields);

}  // namespace holdfast::storage::legacy
