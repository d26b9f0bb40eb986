#include "kv/request/slot_guard.hpp"

#include <algorithm>

#include "base/planted.hpp"
#include "kv/request/transaction.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {

std::optional<Reply> redirection(const ShardState& shards, std::uint16_t slot) {
  const ShardId owner = shards.slots.range_of(slot).owner;
  if (owner == shards.own || shards.moves.is_unsettled(slot, false)) return std::nullopt;
  return Reply::error(resp::ErrorCode::kMoved,
                      {std::to_string(slot), std::to_string(owner.value())});
}

std::optional<MovedSlot> moved_slot(const Reply& reply) {
  if (!reply.is_error(resp::ErrorCode::kMoved)) return std::nullopt;
  const std::string& text = std::get<Reply::Error>(reply.value).text;
  const auto slot = parse_unsigned<std::uint16_t>(resp::error_detail(text, 0));
  const auto owner = parse_unsigned<std::uint64_t>(resp::error_detail(text, 1));
  if (!slot || !owner) return std::nullopt;
  return MovedSlot{*slot, ShardId(*owner)};
}

std::optional<std::uint16_t> moving_slot(const Reply& reply) {
  if (!reply.is_error(resp::ErrorCode::kSlotMoving)) return std::nullopt;
  return parse_unsigned<std::uint16_t>(
      resp::error_detail(std::get<Reply::Error>(reply.value).text, 0));
}

std::optional<std::uint16_t> SlotGuard::slot_of_reply() const {
  return may_span_ ? std::nullopt : std::optional(slot().value_or(kHomeSlot));
}

std::optional<std::uint16_t> SlotGuard::slot() const {
  if (slot_.value_or(kHomeSlot) == kHomeSlot) return std::nullopt;
  return slot_;
}

bool SlotGuard::refuse(Reply reply) {
  refusal_ = std::move(reply);
  return false;
}

// A request for two slots gets CROSSSLOT at every shard, so that refusal replaces MOVED.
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

bool SlotGuard::admits_key(std::string_view key, std::uint32_t database) {
  return admits_slot(database == 0 ? key_slot(key) : kHomeSlot);
}

bool SlotGuard::admits_slot(std::uint16_t slot) {
  if (slot_ && !may_span_)
    return *slot_ == slot || refuse(Reply::error(resp::ErrorCode::kCrossSlot));
  slot_ = slot;
  if (!checks_owner_) return !refusal_;
  if (refusal_ || !admits_moving(slot)) return false;
  const ShardId owner = slot == kHomeSlot ? kHomeShard : shards_.slots.range_of(slot).owner;
  if (owner == shards_.own) return admits_in_session(slot);
  if (planted(Bug::kReadsAfterRelease) && !source_ && shards_.moves.outgoing &&
      shards_.moves.outgoing->span.contains(slot))
    return true;
  // A client notes the new address for the slot in MOVED, so that must be one of the home shard's.
  const auto ranges = shards_.slots.ranges();
  const auto home = std::ranges::find(ranges, kHomeShard, &SlotRange::owner);
  const std::uint16_t named = this->slot().value_or(home == ranges.end() ? 0 : home->first);
  return refuse(Reply::error(resp::ErrorCode::kMoved,
                             {std::to_string(named), std::to_string(owner.value())}));
}

bool SlotGuard::admits_moving(std::uint16_t slot) {
  const Moves& moves = shards_.moves;
  if (moves.lost.contains(slot)) {
    return refuse(Reply::error(
        resp::ErrorCode::kClusterDown,
        {"the keys of slot " + std::to_string(slot) + " are lost; see `holdfast doctor`"}));
  }
  if (planted(Bug::kReadsAfterRelease) && !source_ && !moves.incoming) return true;
  const bool waits = (moves.is_fenced(source_, slot) && !planted(Bug::kHeldWriteOvertaken)) ||
                     moves.is_unsettled(slot, static_cast<bool>(source_));
  return !waits || refuse(Reply::error(resp::ErrorCode::kSlotMoving, {std::to_string(slot)}));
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

// MOVE, COPY and SWAPDB name databases after their keys.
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
