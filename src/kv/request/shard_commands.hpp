#pragma once

#include <string_view>

namespace holdfast::kv {

// The internal commands of a sharded store; see docs/internals/shards.md. Each may be repeated,
// except for kShareSession.
//
//   |shard-meet own own-group other other-group
//       Makes this group the shard `own`, and adds the shard `other`, or notes its new members. One
//       of the two is the home shard. A group is a ShardGroup::encoded().
//   |shard-give first last to
//       Gives the slots in this range that this shard owns to another one. They must be empty.
//   |shard-slots map
//       Takes in the SlotMap of another shard, and with it the slots that were given to this one.
//   |shard-copy catalog
//       Replaces this shard's copy of the Catalog, if this one is newer.
//   |shard-load flushes source …
//       Loads scripts, unless `flushes` is not ShardState::script_flushes any more.
//   |session-share id slots
//       Opens a session that another shard has opened. `slots` is SlotMap::digest_of() this shard,
//       as that one knew it.
//   |session-touch id …
//       These sessions are in use at another shard, so their idle time starts again.
//   |session-end id
//       Closes a session that was closed at another shard.
inline constexpr std::string_view kMeetShard = "|shard-meet";
inline constexpr std::string_view kGiveSlots = "|shard-give";
inline constexpr std::string_view kLearnSlots = "|shard-slots";
inline constexpr std::string_view kCopyCatalog = "|shard-copy";
inline constexpr std::string_view kLoadScripts = "|shard-load";
inline constexpr std::string_view kShareSession = "|session-share";
inline constexpr std::string_view kTouchSessions = "|session-touch";
inline constexpr std::string_view kEndSession = "|session-end";

}  // namespace holdfast::kv
