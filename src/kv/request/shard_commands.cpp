#include "kv/request/shard_commands.hpp"

#include <algorithm>
#include <set>

#include "base/planted.hpp"
#include "kv/commands/rows.hpp"
#include "kv/request/request.hpp"
#include "kv/state/catalog.hpp"
#include "kv/state/scripts.hpp"
#include "kv/state/sessions.hpp"
#include "kv/store/feeds.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

std::optional<ShardId> parse_shard(std::string_view word) {
  const auto number = parse_unsigned<std::uint64_t>(word).value_or(0);
  return number == 0 || number > kShardsMax ? std::nullopt : std::optional(ShardId(number));
}

Reply shard_error(ShardId shard, const std::string& text) {
  return Reply::error("ERR shard " + std::to_string(shard.value()) + " " + text);
}

// Keys can't move yet, and a request that spans slots would fail from now on. A group that joins
// also loses its users and functions to the catalog, so it must not be anybody's store.
std::optional<Reply> refuse_first_meeting(const Execution& execution, ShardId own) {
  const bool is_home = own == kHomeShard;
  if (execution.import.is_active()) return shard_error(own, "follows an import; end that first");
  if ((is_home ? execution.databases[0].size() : execution.databases.size()) > 0) {
    return shard_error(own, is_home ? "has keys in database 0. A store gets its shards while that "
                                      "database is empty"
                                    : "has keys. Only an empty cluster can become a shard");
  }
  if (!is_home && !execution.libraries.all().empty())
    return shard_error(own, "has functions. Only an empty cluster can become a shard");
  for (const Feed& feed : execution.feeds) {
    if (feed.database == 0 || !is_home) return shard_error(own, "has a feed; drop it first");
  }
  return std::nullopt;
}

Reply do_meet_shard(Execution& execution, Args args) {
  const auto own = parse_shard(args[1]), other = parse_shard(args[3]);
  Reader own_bytes(args[2]), other_bytes(args[4]);
  const ShardGroups met{{own.value_or(ShardId()), ShardGroup::decode(own_bytes)},
                        {other.value_or(ShardId()), ShardGroup::decode(other_bytes)}};
  if (!own || !other || !own_bytes.finished() || !other_bytes.finished()) return syntax_error();
  if ((own == kHomeShard) == (other == kHomeShard))
    return Reply::error("ERR exactly one of the two shards must be shard 1");
  ShardState& shards = execution.shards;
  if (shards.own && shards.own != own)
    return shard_error(shards.own, "can't become shard " + std::string(args[1]));
  for (const auto& [number, known] : shards.groups) {
    for (const auto& [shard, group] : met) {
      const bool is_same =
          known.origin == group.origin && (known.cluster == 0 || known.cluster == group.cluster);
      if (number == shard && !is_same) return shard_error(number, "is another cluster already");
      if (number != shard && known.cluster == group.cluster)
        return shard_error(number, "is this cluster already");
    }
  }
  if (!shards.own) {
    if (auto refusal = refuse_first_meeting(execution, *own)) return std::move(*refusal);
    shards.own = *own;
    if (shards.has_copy_of_catalog()) execution.sessions.close_all();
  }
  if (shards.has_copy_of_catalog() && shards.catalog_version > 0) return Reply::ok();
  for (const auto& [shard, group] : met) shards.groups[shard] = group;
  if (!shards.has_copy_of_catalog()) ++shards.catalog_version;
  return Reply::ok();
}

Reply do_give_slots(Execution& execution, Args args) {
  ShardState& shards = execution.shards;
  const auto first = parse_unsigned<std::uint16_t>(args[1]);
  const auto last = parse_unsigned<std::uint16_t>(args[2]);
  const auto to = parse_shard(args[3]);
  if (!first || !last || *first > *last || *last >= kSlotCount)
    return Reply::error("ERR Invalid or out of range slot");
  if (!to || !shards.groups.contains(*to))
    return Reply::error("ERR the store has no shard " + printable(args[3], 20));
  if (to == shards.own) return Reply::ok();
  const Keyspace& keyspace = execution.databases[0];
  std::set<std::uint16_t> with_feeds;
  for (const Feed& feed : execution.feeds) {
    if (feed.database == 0) with_feeds.insert(key_slot(feed.stream));
  }
  for (std::uint16_t slot = *first; slot <= *last; ++slot) {
    if (keyspace.size_of_slot(slot) == 0 && !with_feeds.contains(slot)) continue;
    return shard_error(shards.own, "has keys in slot " + std::to_string(slot) +
                                       ", and only empty slots can change their shard");
  }
  shards.slots.give(*first, *last, shards.own, *to, {keyspace.revision(), keyspace.now_ms()});
  return Reply::ok();
}

// A client may have used its session for one of the new slots at their former owner, who has the
// reply. A repetition here would be executed again, so the sessions end.
//
// This entry must not have an earlier time than the one that has given the slots. Otherwise they
// would have two owners in a store that is restored to a moment in between.
Reply do_learn_slots(Execution& execution, Args args) {
  ShardState& shards = execution.shards;
  Reader in(args[1]);
  const SlotMap merged = shards.slots.merged_with(SlotMap::decode(in));
  if (!in.finished() || shards.catalog_version == 0) return syntax_error();
  if (merged.digest_of(shards.own) != shards.slots.digest_of(shards.own)) {
    if (execution.databases[0].now_ms() < merged.last_gift().time_ms &&
        !planted(Bug::kSlotsTakenBeforeGift))
      return Reply::error(resp::ErrorCode::kClusterDown, {"this shard's clock is behind"});
    if (!planted(Bug::kSessionValidForAllSlots)) execution.sessions.close_all();
    Databases& databases = execution.databases;
    databases.set_revision_floor(std::max(databases.revision_floor(), merged.last_gift().revision));
  }
  shards.slots = merged;
  return Reply::ok();
}

Reply do_copy_catalog(Execution& execution, Args args) {
  ShardState& shards = execution.shards;
  auto catalog = Catalog::decode(args[1]);
  if (!catalog || !shards.has_copy_of_catalog() || !catalog->groups.contains(shards.own))
    return syntax_error();
  if (catalog->version <= shards.catalog_version) return Reply::ok();
  if (!execution.libraries.replace_all(catalog->libraries))
    return Reply::error("ERR a library of the catalog can't be loaded");
  if (shards.catalog_version == 0 || catalog->script_flushes != shards.script_flushes)
    execution.scripts.flush();
  shards.catalog_version = catalog->version;
  shards.script_flushes = catalog->script_flushes;
  shards.groups = std::move(catalog->groups);
  Sessions& sessions = execution.sessions;
  sessions.restore_last_id(std::max(sessions.last_id(), catalog->last_session_id));
  execution.users = std::move(catalog->users);
  execution.request_limits = catalog->settings.limits;
  execution.notifier.setting = catalog->settings.key_events;
  execution.databases.declare(std::move(catalog->settings.caches));
  return Reply::ok();
}

Reply do_load_scripts(Execution& execution, Args args) {
  if (parse_unsigned<std::uint64_t>(args[1]) != execution.shards.script_flushes) return Reply::ok();
  for (const std::string_view source : args.subspan(2)) {
    const auto script = execution.scripts.compile(source);
    if (!script) return Reply::error(script.error());
    execution.scripts.load(*script, source);
  }
  return Reply::ok();
}

// If this shard has got slots of which the opener did not know, the client may have used the
// session for them at their former owner already.
Reply do_share_session(Execution& execution, Args args) {
  const auto id = parse_unsigned<std::uint64_t>(args[1]);
  const ShardState& shards = execution.shards;
  if (id.value_or(0) == 0) return syntax_error();
  if (parse_unsigned<std::uint64_t>(args[2]) != shards.slots.digest_of(shards.own))
    return shard_error(shards.own, "has other slots by now");
  execution.sessions.add(*id, execution.session_time_ms);
  return Reply::ok();
}

Reply do_touch_sessions(Execution& execution, Args args) {
  for (const std::string_view id : args.subspan(1)) {
    Session* session = execution.sessions.find(parse_unsigned<std::uint64_t>(id).value_or(0));
    if (session != nullptr) execution.sessions.touch(*session, execution.session_time_ms);
  }
  return Reply::ok();
}

Reply do_end_session(Execution& execution, Args args) {
  execution.sessions.close(parse_unsigned<std::uint64_t>(args[1]).value_or(0));
  return Reply::ok();
}

constexpr Command kShardMeetRight{
    .name = "shard|meet", .flags = flag::kAdmin, .group = &group::kCluster};
constexpr Command kShardGiveRight{
    .name = "shard|give", .flags = flag::kAdmin, .group = &group::kCluster};
constexpr Flags kOfNodes = flag::kAlone | kFrees;

}  // namespace

// clang-format off
constexpr Command kShardCommands[] = {
    {.name = kMeetShard, .arity = 5, .flags = kOfNodes, .run = do_meet_shard,
     .checked_as = &kShardMeetRight},
    {.name = kGiveSlots, .arity = 4, .flags = kOfNodes, .run = do_give_slots,
     .checked_as = &kShardGiveRight},
    {.name = kLearnSlots, .arity = 2, .flags = kOfNodes, .run = do_learn_slots},
    {.name = kCopyCatalog, .arity = 2, .flags = kOfNodes, .run = do_copy_catalog,
     .is_secret = [](Args, std::size_t) { return true; }},
    {.name = kLoadScripts, .arity = -3, .flags = flag::kAlone, .run = do_load_scripts},
    {.name = kShareSession, .arity = 3, .flags = kOfNodes, .run = do_share_session},
    {.name = kTouchSessions, .arity = -2, .flags = kOfNodes, .run = do_touch_sessions},
    {.name = kEndSession, .arity = 2, .flags = kOfNodes, .run = do_end_session},
};
// clang-format on
extern constexpr Rows kShardRows{group::kCluster, feature::kShards, kShardCommands};

}  // namespace holdfast::kv
