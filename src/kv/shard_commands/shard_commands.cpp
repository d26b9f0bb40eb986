#include "kv/shard_commands/shard_commands.hpp"

#include <algorithm>

#include "kv/commands/rows.hpp"
#include "kv/core/number_floor.hpp"
#include "kv/request/request.hpp"
#include "kv/shard_commands/move_commands.hpp"
#include "kv/shard_commands/restore_commands.hpp"
#include "kv/shards/catalog.hpp"
#include "kv/state/script_guard.hpp"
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

Reply follows_import(ShardId shard) {
  return shard_error(shard, "follows an import; end that first");
}

// Returns an error if this cluster can't become shard `own` of a store. Only the home shard may
// bring data. Any other cluster must be empty, because the store's catalog will replace its users
// and functions.
std::optional<Reply> refuse_first_meeting(const Execution& execution, ShardId own) {
  if (execution.import.is_active()) return follows_import(own);
  const bool is_empty = execution.databases.size() == 0 && execution.libraries.all().empty() &&
                        execution.feeds.empty() && execution.databases.indexes().empty();
  if (own != kHomeShard && !is_empty)
    return shard_error(
        own, "has keys or functions, or search indexes. Only an empty cluster can become a shard");
  for (const Feed& feed : execution.feeds) {
    if (feed.database != 0 ||
        (!hash_tag_of(feed.prefix).empty() && key_slot(feed.prefix) == key_slot(feed.stream)))
      continue;
    return shard_error(own, "has the feed '" + printable(feed.stream, 128) +
                                "', whose prefix lacks the hash tag of its stream. Drop it, or "
                                "keep it in another database than 0");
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
  if (const ShardGroup* left = shards.find_group(*other);
      left != nullptr && shards.removed.contains(*other) && left->origin == met.at(*other).origin)
    return shard_error(*other, "was removed. Start it with empty folders to add it again");
  // If the home shard has stopped serving, it may not add shards, unless it was just restored
  // (`begins_anew`). The exception is for this case:
  // 1. A whole store is restored at its old addresses, while some old shards still run.
  // 2. Contact with those old shards makes the restored home shard stop serving.
  // 3. The restored home shard must still add the other restored shards.
  const bool begins_anew = shards.is_sharded() && !shards.is_listed();
  if (own == kHomeShard && shards.recovery.stop != StopReason::kNone && !begins_anew)
    return shard_error(*own, "has stopped serving; see `holdfast doctor`");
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
  if (execution.import.is_active() && !shards.groups.contains(*other)) return follows_import(*own);
  if (!shards.has_several()) {
    if (auto refusal = refuse_first_meeting(execution, *own)) return std::move(*refusal);
    shards.own = *own;
    if (shards.has_copy_of_catalog()) execution.sessions.close_all();
  }
  if (shards.has_copy_of_catalog() && shards.catalog_version > 0) return Reply::ok();
  if (begins_anew && own == kHomeShard) shards.recovery.stop = StopReason::kNone;
  for (const auto& [shard, group] : met) {
    shards.groups[shard] = group;
    shards.removed.erase(shard);
  }
  hide_moving_slots(shards, execution.databases[0]);
  if (!shards.has_copy_of_catalog()) ++shards.catalog_version;
  return Reply::ok();
}

// Parses a shard number. Returns an error reply if the store has no such shard.
std::expected<ShardId, Reply> listed_shard(const ShardState& shards, std::string_view word) {
  const auto shard = parse_shard(word);
  if (shard && shards.groups.contains(*shard)) return *shard;
  return std::unexpected(Reply::error("ERR the store has no shard " + printable(word, 20)));
}

template <WriteHandler kRun>
Reply changing_catalog(Execution& execution, Args args) {
  if (execution.shards.own != kHomeShard)
    return Reply::error("ERR this is not shard 1 of a store with shards");
  Reply reply = kRun(execution, args);
  if (!reply.is_error()) ++execution.shards.catalog_version;
  return reply;
}

Reply do_plan_moves(Execution& execution, Args args) {
  ShardState& shards = execution.shards;
  MovePlan plan{.id = shards.catalog_version + 1,
                .pause_ms = parse_unsigned<std::uint32_t>(args[1]).value_or(0),
                .bytes_per_second = parse_unsigned<std::uint64_t>(args[2]).value_or(0)};
  plan.may_evict = args.size() % 3 == 1 && same_word(args.back(), "evict") &&
                   has(execution.rules, feature::kMoveRoom);
  if (plan.may_evict) args = args.first(args.size() - 1);
  if (plan.pause_ms == 0 || plan.bytes_per_second == 0 || args.size() % 3 != 0)
    return syntax_error();
  if (args.size() > 3 && execution.import.is_active()) return follows_import(shards.own);
  SlotSet planned;
  for (Args move = args.subspan(3); !move.empty(); move = move.subspan(3)) {
    const auto first = parse_unsigned<std::uint16_t>(move[0]);
    const auto last = parse_unsigned<std::uint16_t>(move[1]);
    if (!first || !last || *first > *last || *last >= kSlotCount ||
        !planned.within({*first, *last}).empty())
      return Reply::error("ERR Invalid or out of range slot");
    const auto to = listed_shard(shards, move[2]);
    if (!to) return to.error();
    planned.add({*first, *last});
    plan.slots[*to].add({*first, *last});
  }
  shards.moves.plan = std::move(plan);
  shards.moves.pinned.clear();
  return size_reply(shards.moves.plan.id);
}

Reply do_remove_shard(Execution& execution, Args args) {
  ShardState& shards = execution.shards;
  if (shards.removed.contains(parse_shard(args[1]).value_or(ShardId()))) return Reply::ok();
  const auto shard = listed_shard(shards, args[1]);
  if (!shard) return shard.error();
  if (*shard == kHomeShard) return shard_error(*shard, "can't be removed");
  if (shards.slots.count_of(*shard) > 0 || shards.moves.plan.slots.contains(*shard))
    return shard_error(*shard, "has slots, or is to get some");
  shards.removed.insert(shards.groups.extract(*shard));
  return Reply::ok();
}

// Takes a removed shard back into the store. kMeetShard must not do this, because nodes send that
// command automatically, and a delayed one would undo a removal.
Reply do_readmit_shard(Execution& execution, Args args) {
  ShardState& shards = execution.shards;
  const auto left = shards.removed.find(parse_shard(args[1]).value_or(ShardId()));
  if (shards.own != kHomeShard || left == shards.removed.end() ||
      left->second.cluster != parse_unsigned<std::uint64_t>(args[2], 16))
    return Reply::integer(0);
  if (auto refusal = refuse_first_meeting(execution, shards.own)) return std::move(*refusal);
  shards.groups.insert(shards.removed.extract(left));
  ++shards.catalog_version;
  return Reply::integer(1);
}

Reply do_detach_shard(Execution& execution, Args args) {
  const auto shard = listed_shard(execution.shards, args[1]);
  const std::uint64_t origin = parse_unsigned<std::uint64_t>(args[2], 16).value_or(0);
  if (!shard) return shard.error();
  if (*shard == kHomeShard || origin == 0) return syntax_error();
  execution.shards.groups.at(*shard) = {.origin = origin};
  return Reply::ok();
}

Reply do_learn_slots(Execution& execution, Args args) {
  Reader in(args[1]);
  const SlotMap other = SlotMap::decode(in);
  if (!in.finished() || execution.shards.catalog_version == 0) return syntax_error();
  return learn_slots(execution, other);
}

Reply do_copy_catalog(Execution& execution, Args args) {
  ShardState& shards = execution.shards;
  auto catalog = Catalog::decode(args[1], execution.rules, execution.request_limits);
  if (!catalog || !shards.has_copy_of_catalog() ||
      !(catalog->groups.contains(shards.own) || catalog->removed.contains(shards.own)))
    return syntax_error();
  // The same catalog version can arrive again with more content: during an upgrade, the first copy
  // may have lacked the settings of the new release. So apply the limits and indexes again.
  if (catalog->version == shards.catalog_version && has(execution.rules, feature::kStoreScope)) {
    execution.guard.limits_change(execution.request_limits, catalog->settings.limits);
    execution.request_limits = catalog->settings.limits;
    if (catalog->indexes) execution.databases.set_indexes(*catalog->indexes);
  }
  if (catalog->version <= shards.catalog_version) return Reply::ok();
  return take_catalog(execution, std::move(*catalog));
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

// Adds a session that another shard has opened. args[2] is a digest of the slots that the sender
// expects this shard to own. The reply is 0 if a slot move interferes, which has two cases:
// - The digest differs, so slots have moved. The session is not added, because the client may
//   already have used the session at a slot's former owner.
// - Slots are frozen for a move. The session is added, but may not reach their new owner.
Reply do_share_session(Execution& execution, Args args) {
  const auto id = parse_unsigned<std::uint64_t>(args[1]);
  const ShardState& shards = execution.shards;
  if (id.value_or(0) == 0) return syntax_error();
  const bool fits = parse_unsigned<std::uint64_t>(args[2]) == shards.slots.digest_of(shards.own);
  if (fits) execution.sessions.add(*id, execution.session_time_ms);
  if (has(execution.rules, feature::kMovedChanges) && (!fits || shards.moves.is_frozen()))
    return Reply::integer(0);
  return fits ? Reply::ok() : shard_error(shards.own, "has other slots by now");
}

Reply do_replace_session(Execution& execution, Args args) {
  const auto id = parse_unsigned<std::uint64_t>(args[1]);
  if (!id) return syntax_error();
  execution.sessions.close(*id);
  return size_reply(
      execution.sessions.open(execution.index, execution.session_time_ms, execution.shards.own));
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

Reply do_open_forwarding(Execution& execution, Args args) {
  const NodeId node(parse_unsigned<std::uint64_t>(args[1]).value_or(0));
  if (!execution.shards.is_sharded() || !shard_of(node)) return syntax_error();
  const Forwarders::Epoch epoch = execution.shards.forwarders.open(node);
  return Reply::array_of(size_reply(epoch.number), size_reply(epoch.last_seq));
}

constexpr Command kShardMeetRight = admin_right("shard|meet", group::kCluster);
constexpr Command kShardPlanRight = admin_right("shard|plan", group::kCluster);
constexpr Command kShardRemoveRight = admin_right("shard|remove", group::kCluster);
constexpr Command kShardDetachRight = admin_right("shard|detach", group::kCluster);
constexpr Command kShardReadmitRight = admin_right("shard|readmit", group::kCluster);
constexpr Flags kOfNodes = flag::kAlone | kFrees;

}  // namespace

// Adopts the catalog, the metadata that all shards share. This includes the owners of the slots, so
// a restored shard never serves a slot that it gave away after its backup.
//
// A new shard may reuse the number of a removed shard, but must not repeat its session ids. So a
// shard's first catalog also raises the session ids to a minimum derived from the current time.
Reply take_catalog(Execution& execution, Catalog catalog) {
  ShardState& shards = execution.shards;
  if (Reply wait = learn_slots(execution, catalog.slots); wait != Reply::ok()) return wait;
  if (!execution.libraries.replace_all(catalog.libraries))
    return Reply::error("ERR a library of the catalog can't be loaded");
  if (shards.catalog_version == 0 || catalog.script_flushes != shards.script_flushes)
    execution.scripts.flush();
  Sessions& sessions = execution.sessions;
  const std::uint64_t floor =
      shards.catalog_version == 0 ? floor_at(execution.databases[0].now_ms()) : 0;
  sessions.restore_last_id(std::max({sessions.last_id(), catalog.last_session_id, floor}));
  shards.catalog_version = catalog.version;
  shards.script_flushes = catalog.script_flushes;
  shards.groups = std::move(catalog.groups);
  shards.removed = std::move(catalog.removed);
  if (catalog.plan.id != shards.moves.plan.id) shards.moves.pinned.clear();
  shards.moves.plan = std::move(catalog.plan);
  execution.users = std::move(catalog.users);
  store_settings(std::move(catalog.settings), execution);
  if (catalog.indexes) execution.databases.set_indexes(std::move(*catalog.indexes));
  maybe_end_restore(execution);
  return Reply::ok();
}

// clang-format off
constexpr Command kShardCommands[] = {
    {.name = kMeetShard, .arity = 5, .flags = kOfNodes, .run = do_meet_shard,
     .checked_as = &kShardMeetRight},
    {.name = kPlanMoves, .arity = -3, .flags = kOfNodes, .run = changing_catalog<do_plan_moves>,
     .checked_as = &kShardPlanRight},
    {.name = kRemoveShard, .arity = 2, .flags = kOfNodes, .run = changing_catalog<do_remove_shard>,
     .checked_as = &kShardRemoveRight},
    {.name = kReadmitShard, .arity = 3, .flags = kOfNodes, .run = do_readmit_shard,
     .checked_as = &kShardReadmitRight, .feature = feature::kShardRecovery},
    {.name = kDetachShard, .arity = 3, .flags = kOfNodes, .run = changing_catalog<do_detach_shard>,
     .checked_as = &kShardDetachRight},
    {.name = kLearnSlots, .arity = 2, .flags = kOfNodes, .run = do_learn_slots},
    {.name = kCopyCatalog, .arity = 2, .flags = kOfNodes, .run = do_copy_catalog,
     .is_secret = [](Args, std::size_t) { return true; }},
    {.name = kLoadScripts, .arity = -3, .flags = flag::kAlone, .run = do_load_scripts},
    {.name = kShareSession, .arity = 3, .flags = kOfNodes, .run = do_share_session},
    {.name = kReplaceSession, .arity = 2, .flags = kOfNodes, .run = do_replace_session,
     .feature = feature::kMovedChanges},
    {.name = kTouchSessions, .arity = -2, .flags = kOfNodes, .run = do_touch_sessions},
    {.name = kEndSession, .arity = 2, .flags = kOfNodes, .run = do_end_session},
    {.name = kOpenForwarding, .arity = 2, .flags = kOfNodes, .run = do_open_forwarding,
     .feature = feature::kForwarding},
};
// clang-format on
extern constexpr Rows kShardRows{group::kCluster, feature::kShards, kShardCommands};

}  // namespace holdfast::kv
