#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "storage/snapshot/snapshot_file.hpp"

// The header of the first release's snapshots, and the membership in it. Its log has the same
// membership; see storage/legacy_formats.hpp. A decoder returns nothing for malformed input.
namespace holdfast::storage::legacy {

inline constexpr std::uint32_t kOldSnapshotVersion = 1;

// The first release had no directory ids. Each node converts its folder without asking the others,
// and all must agree on the ids of all members. So these follow from what every node knows.
std::uint64_t directory_of(std::uint64_t cluster, NodeId node);

// Completes a membership of the first release, and checks its invariants.
std::optional<raft::Membership> in_cluster(raft::Membership membership, std::uint64_t cluster);
std::optional<raft::Membership> decode_old_membership(std::string_view bytes,
                                                      std::uint64_t cluster);

// `fields` are the bytes of the header between its size and its checksum.
std::optional<SnapshotHeader> decode_old_snapshot_header(std::string_view fields);

}  // namespace holdfast::storage::legacy
