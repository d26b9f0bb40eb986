#include "kv/request/slot_guard.hpp"

#include <algorithm>

#include "base/integer.hpp"
#include "kv/core/text.hpp"
#include "kv/request/transaction.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

// If the pattern of KEYS or SCAN can match keys of only one slot, as "{a}*" does, returns that
// slot.
std::optional<std::uint16_t> slot_of_search(const Command& command, Args args) {
  std::string_view pattern = command.name == "keys" ? args[1] : "*";
  for (std::size_t at = 2; command.name == "scan" && at + 1 < args.size(); at += 2) {
    if (same_word(args[at], "match")) pattern = args[at + 1];
  }
  const std::string_view prefix = pattern.substr(0, pattern.find_first_of("*?[\\"));
  if (prefix != pattern && hash_tag_of(prefix).empty()) return std::nullopt;
  return key_slot(prefix);
}

}  // namespace

std::optional<Reply> redirection(const ShardState& shards, std::uint16_t slot) {
  const ShardId owner = shards.slots.range_of(slot).owner;
  if (owner == shards.own || shards.moves.is_unsettled(slot, false)) return std::nullopt;
  return moved_to({slot, owner});
}

Reply moved_to(MovedSlot moved) {
  return Reply::refused(
      {Refusal::Kind::kMoved, static_cast<std::uint8_t>(moved.owner.value()), moved.slot});
}

std::optional<MovedSlot> moved_slot(const Reply& reply) {
  const Refusal refusal = reply.refusal();
  if (refusal.kind != Refusal::Kind::kMoved) return std::nullopt;
  return MovedSlot{refusal.slot, ShardId(refusal.owner)};
}

std::optional<std::uint16_t> moving_slot(const Reply& reply) {
  const Refusal refusal = reply.refusal();
  return refusal.kind == Refusal::Kind::kMoving ? std::optional(refusal.slot) : std::nullopt;
}

std::optional<std::uint16_t> SlotGuard::slot_of_reply() const {
  return may_span_ || is_bound_to_shard_ ? std::nullopt : std::optional(slot().value_or(kHomeSlot));
}

std::optional<std::uint16_t> SlotGuard::slot() const {
  if (slot_.value_or(kHomeSlot) == kHomeSlot) return std::nullopt;
  return slot_;
}

bool SlotGuard::refuse(Reply reply) {
  refusal_ = std::move(reply);
  return false;
}

// All keys are checked, even after one has caused a MOVED. If the request turns out to use two
// slots, CROSSSLOT replaces the MOVED: a redirection would be useless, as every shard would refuse.
bool SlotGuard::admits(const Call& request) {
  if (!request.is_valid()) return true;
  if (!request.row->has(flag::kTransaction))
    return admits(*request.row, request.args, request.database);
  const Transaction transaction = parse_transaction(request.args).value_or(Transaction());
  for (const Transaction::Watch& watch : transaction.watches) admits_key(watch.key, watch.database);
  for (const Args words : transaction.commands) admits(parse_logged_call(words));
  return !refusal_;
}

bool SlotGuard::admits(const Command& command, Args args, std::uint32_t database) {
  for_each_key(command.keys, args, [&](std::size_t at) { admits_key(args[at], database); });
  switch (command.reach) {
    case Reach::kKeys:
    case Reach::kScripts:
    case Reach::kOneShard:
      break;
    case Reach::kNamedSlot:
      if (const auto named = parse_unsigned<std::uint16_t>(args[2]);
          scope_ == Scope::kStore && named && *named < kSlotCount)
        admits_slot(database == 0 ? *named : kHomeSlot);
      break;
    case Reach::kOwnSlots:
      may_span_ = true;
      break;
    case Reach::kAllKeys:
      if (database != 0) admits_slot(kHomeSlot);
      break;
    case Reach::kChannels:
      for (const auto channel : args.subspan(1, command.is_write() ? 1 : args.size() - 1))
        admits_key(channel, 0);
      break;
    case Reach::kCatalog:
      changes_catalog_ = true;
      admits_slot(kHomeSlot);
      break;
    case Reach::kSessions:
      if (args.size() == 3 && same_word(args[1], "open")) admits_key(args[2], database);
      break;
  }
  if (!shards_.has_several()) return !refusal_;
  if (database == 0 && command.has(flag::kReadsPrefix | flag::kKeyPatterns))
    admits_patterns(command, args);
  if (command.names_database_from != nullptr) admits_other_databases(command, args, database);
  return !refusal_;
}

bool SlotGuard::admits_in_script(const Command& command, Args args, std::uint32_t database,
                                 bool may_cross_slots) {
  script_may_cross_ = may_cross_slots && scope_ == Scope::kShard;
  if (scope_ == Scope::kUnknown || !covers_all_shards(command, database))
    return admits(command, args, database);
  const auto searched = slot_of_search(command, args);
  if (scope_ == Scope::kShard) {
    is_bound_to_shard_ |= !searched;
    return admits(command, args, database);
  }
  if (searched) return admits_slot(*searched);
  return refuse(Reply::error(
      "ERR '" + std::string(command.name) +
      "' covers all shards, so it can't be in a script. Nothing was executed. Send it alone, begin "
      "its pattern with a hash tag, or send the script to each shard's port"));
}

bool SlotGuard::admits_key(std::string_view key, std::uint32_t database) {
  return admits_slot(database == 0 ? key_slot(key) : kHomeSlot);
}

bool SlotGuard::admits_slot(std::uint16_t slot) {
  const bool is_further = slot_ ? *slot_ != slot && *slot_ != kHomeSlot : is_bound_to_shard_;
  if (script_may_cross_ && is_further && slot != kHomeSlot) return admits_further_slot(slot);
  if (slot_ && !may_span_)
    return *slot_ == slot || refuse(Reply::error(resp::ErrorCode::kCrossSlot));
  slot_ = slot;
  if (!checks_owner_) return !refusal_;
  if (refusal_ || !admits_moving(slot)) return false;
  const ShardId owner = slot == kHomeSlot ? kHomeShard : shards_.slots.range_of(slot).owner;
  if (owner == shards_.own) return admits_in_session(slot);
  // MOVED must name a real slot, but kHomeSlot is a pseudo-slot for the unsharded data at shard 1.
  // Clients cache the address for the named slot, so substitute a slot that shard 1 really owns.
  const auto ranges = shards_.slots.ranges();
  const auto home = std::ranges::find(ranges, kHomeShard, &SlotRange::owner);
  const std::uint16_t named = this->slot().value_or(home == ranges.end() ? 0 : home->first);
  return refuse(moved_to({named, owner}));
}

// Checks one more slot of a script that uses several slots. The script never gets MOVED, because
// its other slots are at this shard. If `slot` is moving, the script gets TRYAGAIN. If the script
// waited for the move instead, later requests for its other slots would overtake it.
bool SlotGuard::admits_further_slot(std::uint16_t slot) {
  is_bound_to_shard_ = true;
  if (refusal_) return false;
  if (!admits_moving(slot)) {
    if (!refusal_ || !moving_slot(*refusal_)) return false;
    return refuse(Reply::error(resp::ErrorCode::kTryAgain,
                               {"the script uses several slots, and slot " + std::to_string(slot) +
                                " is moving; nothing was executed"}));
  }
  if (shards_.slots.range_of(slot).owner == shards_.own) return admits_in_session(slot);
  return refuse(Reply::error(resp::ErrorCode::kCrossSlot));
}

bool SlotGuard::admits_moving(std::uint16_t slot) {
  const Moves& moves = shards_.moves;
  if (moves.lost.contains(slot)) {
    return refuse(Reply::error(
        resp::ErrorCode::kClusterDown,
        {"the keys of slot " + std::to_string(slot) + " are lost; see `holdfast doctor`"}));
  }
  const bool waits =
      moves.is_fenced(source_, slot) || moves.is_unsettled(slot, static_cast<bool>(source_));
  return !waits || refuse(Reply::refused({.kind = Refusal::Kind::kMoving, .slot = slot}));
}

bool SlotGuard::admits_in(const Session& session) {
  excluded_ = session.excluded;
  return admits_in_session(slot_.value_or(kHomeSlot));
}

bool SlotGuard::admits_in_session(std::size_t slot) {
  return !excluded_.contains(slot) ||
         refuse(Reply::error(resp::ErrorCode::kNoSession,
                             {"this session was not open at the shard from which the slot came"}));
}

bool SlotGuard::admits_patterns(const Command& command, Args args) {
  const auto admits_prefix = [&](std::string_view prefix, const char* what) {
    if (!hash_tag_of(prefix).empty()) return admits_key(prefix, 0);
    return refuse(Reply::error(std::string("ERR on several shards, ") + what +
                               " must begin with the hash tag of the command's key"));
  };
  if (command.has(flag::kReadsPrefix)) return admits_prefix(args[3], "the prefix of a feed");
  for (std::size_t at = 3; command.has(flag::kKeyPatterns) && at < args.size(); ++at) {
    const bool is_pattern = args[at].contains('*') && !is_store_option(args[at - 1]);
    if (is_pattern) admits_prefix(args[at].substr(0, args[at].find('*')), "a pattern of SORT");
  }
  return !refusal_;
}

// Checks the database numbers in the arguments of MOVE, COPY and SWAPDB. These commands can't work
// between database 0, which is sharded, and another database, which lives only at shard 1.
bool SlotGuard::admits_other_databases(const Command& command, Args args, std::uint32_t database) {
  const bool has_keys = command.keys.first > 0;
  const Args rest = args.subspan(static_cast<std::size_t>(command.keys.last) + 1);
  const bool in_sharded = (has_keys && database == 0) || std::ranges::count(rest, "0") > 0;
  const bool in_whole = (has_keys && database != 0) || command.names_database_from(args, 1);
  if (!in_whole) return true;
  if (!in_sharded) return admits_slot(kHomeSlot);
  return refuse(Reply::error("ERR on several shards, '" + std::string(command.name) +
                             "' can't be used between database 0 and another one"));
}

}  // namespace holdfast::kv
