#pragma once

#include <string_view>

#include "kv/core/reply.hpp"

namespace holdfast::kv {

struct Catalog;
struct Execution;

// The internal commands of a sharded store; see docs/internals/shards.md. Each is safe to retry,
// except for kShareSession and kReplaceSession.
//
//   |shard-meet own own-group other other-group
//       Makes this cluster the shard `own`. Adds the shard `other`, or updates its members. One of
//       the two must be the home shard (shard 1). Each group is a ShardGroup::encoded().
//   |shard-plan pause-ms bytes-per-second [first last to …]
//       Replaces the MovePlan, and replies with its id. This command and the next three run at
//       the home shard.
//   |shard-remove shard
//       Takes a shard without slots out of the store.
//   |shard-readmit shard cluster
//       Takes a removed shard back. Replies with 0 if that cluster is not a removed shard.
//   |shard-detach shard origin
//       Forgets the cluster of a lost shard, so that a new cluster can take its place. The new
//       cluster must have this `origin`, which is the id that a cluster had before any restores.
//   |shard-slots map
//       Merges the SlotMap of another shard, and takes over the slots given to this shard.
//       If this shard's clock is behind the former owner's, replies with the milliseconds to wait.
//   |shard-copy catalog
//       Replaces this shard's copy of the Catalog, if `catalog` is newer.
//   |shard-load flushes source …
//       Loads scripts. `flushes` is the number of SCRIPT FLUSH commands that the sender knows of.
//       If this shard's count differs, nothing is loaded.
//   |session-share id slots
//       Makes another shard's session valid here too. `slots` is a digest of this shard's slots, as
//       the sender knows them. With feature::kMovedChanges, the reply is 0 if the digest
//       is outdated, or if some of the slots are about to move away.
//   |session-replace id
//       Closes a session that no client knows yet, and replies with the id of a new one.
//   |session-touch id …
//       These sessions are in use at another shard, so their idle time starts again.
//   |session-end id
//       Closes a session that was closed at another shard.
inline constexpr std::string_view kMeetShard = "|shard-meet";
inline constexpr std::string_view kPlanMoves = "|shard-plan";
inline constexpr std::string_view kRemoveShard = "|shard-remove";
inline constexpr std::string_view kReadmitShard = "|shard-readmit";
inline constexpr std::string_view kDetachShard = "|shard-detach";
inline constexpr std::string_view kLearnSlots = "|shard-slots";
inline constexpr std::string_view kCopyCatalog = "|shard-copy";
inline constexpr std::string_view kLoadScripts = "|shard-load";
inline constexpr std::string_view kShareSession = "|session-share";
inline constexpr std::string_view kReplaceSession = "|session-replace";
inline constexpr std::string_view kTouchSessions = "|session-touch";
inline constexpr std::string_view kEndSession = "|session-end";

// Applies the catalog without checking that its version is newer. Replies with OK, an error, or the
// milliseconds to wait before a retry.
Reply take_catalog(Execution& execution, Catalog catalog);

}  // namespace holdfast::kv
