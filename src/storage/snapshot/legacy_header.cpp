#include "storage/snapshot/legacy_header.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "base/checksum.hpp"
#include "base/codec.hpp"

namespace holdfast::storage::legacy {

std::uint64_t directory_of(std::uint64_t cluster, NodeId node) {
  std::string bytes;
  Writer(bytes).put(node);
  return std::max(checksum(bytes, cluster), raft::kAbsentDirectory + 1);
}

std::optional<raft::Membership> in_cluster(raft::Membership membership, std::uint64_t cluster) {
  membership.cluster = membership.members.empty() ? 0 : cluster;
  for (raft::Member& member : membership.members) {
    member.directory = directory_of(cluster, member.id);
  }
  return raft::decode_membership(raft::encode(membership));
}

std::optional<raft::Membership> decode_old_membership(std::string_view bytes,
                                                      std::uint64_t cluster) {
  constexpr std::uint8_t kVersion = 1;
  constexpr std::uint8_t kVotes = 1, kVoted = 2, kLeaves = 4, kJoins = 8;
  Reader in(bytes);
  if (in.u8() != kVersion) return std::nullopt;
  raft::Membership membership;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    raft::Member& member = membership.members.emplace_back();
    member.id = in.id<NodeId>();
    const std::uint8_t flags = in.u8();
    if ((flags & ~(kVotes | kVoted | kLeaves | kJoins)) != 0) in.fail();
    member.votes = (flags & kVotes) != 0;
    member.voted = (flags & kVoted) != 0;
    member.leaves = (flags & kLeaves) != 0;
    member.joins = (flags & kJoins) != 0;
    member.replaces = in.id<NodeId>();
    member.address = in.bytes();
  }
  return in.finished() ? in_cluster(std::move(membership), cluster) : std::nullopt;
}

std::optional<SnapshotHeader> decode_old_snapshot_header(std::string_view fields) {
  Reader in(fields);
  const std::uint64_t cluster = in.u64();
  const std::uint64_t number = in.u64();
  const raft::Position last{in.id<Index>(), in.id<Term>()};
  auto membership = decode_old_membership(in.raw(in.remaining()), cluster);
  if (!in.ok() || !membership) return std::nullopt;
  return SnapshotHeader{number, {last, std::move(*membership)}};
}

}  // namespace holdfast::storage::legacy
