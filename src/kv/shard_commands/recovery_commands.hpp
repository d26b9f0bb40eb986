#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "kv/shards/shard_state.hpp"

namespace holdfast::kv {

// The internal commands that stop a shard, and that replace a lost home shard (shard 1); see
// docs/internals/recovery.md. Each is safe to retry.
//
//   |shard-note mark             Keeps the CommitMark of another shard.
//   |shard-check suspicion       Stops this shard if the Suspicion holds at this entry.
//   |shard-adopt catalog group   Makes this cluster the home shard of the catalog's store. It stays
//                                stopped.
//   |shard-follow catalog        Takes the catalog of a new home shard.
//   |shard-resume                Lets a stopped shard serve again. If it is a new or restored home
//                                shard that has met no other shard, it leaves its former store.
//
// |shard-adopt and |shard-follow may reply with the milliseconds to wait before a retry. That
// happens if this shard's cluster time is still before the time of a slot handover in the catalog.
inline constexpr std::string_view kNoteMark = "|shard-note";
inline constexpr std::string_view kCheckShard = "|shard-check";
inline constexpr std::string_view kAdoptStore = "|shard-adopt";
inline constexpr std::string_view kFollowHome = "|shard-follow";
inline constexpr std::string_view kResumeShard = "|shard-resume";

// Evidence from another shard that this shard must stop serving. The receiving node's state may be
// stale, so the node only writes the evidence to the log, and the state machine decides.
//
// REQUIRES: command() is submitted after the evidence was received. An intact log then gives the
// command an index above `committed`. So any other index tells holds() that the log was rolled
// back.
struct Suspicion {
  StopReason reason = StopReason::kNone;
  std::uint64_t catalog_version = 0;  // the version of the other shard's catalog
  std::uint64_t generation = 0;
  Index committed = {};  // an index that this shard is said to have committed in `generation`

  bool holds(const ShardState& shards, Index entry) const;
  std::vector<std::string> command() const;
};

}  // namespace holdfast::kv
