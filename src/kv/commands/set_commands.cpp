#include "base/integer.hpp"
#include "kv/commands/random_picks.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/scan_page.hpp"
#include "kv/commands/taking.hpp"
#include "kv/core/reply_items.hpp"
#include "kv/store/typed.hpp"

namespace holdfast::kv {
namespace {

using collection::Set;

void report_set(const Keyspace& keyspace, std::string_view event, std::string_view key) {
  keyspace.report(EventClass::kSet, event, key);
}

// REQUIRES: the set is not empty.
std::string draw_member(const Set& set, std::uint64_t seed) {
  return std::string(set.at(Prng(seed).below(set.count())).view());
}

Reply do_scard(const Keyspace& keyspace, Args args) {
  return count_reply(keyspace, args[1], Type::kSet);
}

Reply do_sismember(const Keyspace& keyspace, Args args) {
  const auto set = find_typed<Set>(keyspace, args[1]);
  if (!set) return set.error();
  return flag_reply(*set != nullptr && (*set)->contains(args[2]));
}

Reply do_smismember(const Keyspace& keyspace, Args args) {
  const auto set = find_typed<Set>(keyspace, args[1]);
  if (!set) return set.error();
  Reply::Array flags;
  flags.reserve(args.size() - 2);
  for (const std::string_view member : args.subspan(2)) {
    flags.push_back(flag_reply(*set != nullptr && (*set)->contains(member)));
  }
  return Reply::array(std::move(flags));
}

// SRANDMEMBER key [count]
Reply do_srandmember(const Keyspace& keyspace, const ReadContext& context, Args args) {
  if (args.size() > 3) return syntax_error();
  const auto options = parse_random_options(args, "");
  if (!options) return options.error();
  const auto set = find_typed<Set>(keyspace, args[1]);
  if (!set) return set.error();
  if (*set == nullptr) return options->count ? Reply::array({}) : Reply::null();
  if (!options->count) return Reply::bulk(draw_member(**set, context.seed));
  ReplyItems members;
  pick_random(context.seed, (*set)->count(), *options->count,
              [&](std::uint64_t index) { return members.add((*set)->at(index).view()); });
  return members.take(Reply::array);
}

// SSCAN key cursor [MATCH pattern] [COUNT count]
Reply do_sscan(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  const auto cursor = parse_cursor(args[2], rules);
  if (!cursor) return invalid_cursor();
  const auto set = find_typed<Set>(keyspace, args[1]);
  if (!set) return set.error();
  if (*set == nullptr) return scan_reply(0, Reply::array({}));
  const auto options = parse_scan_options(args.subspan(3), ScanOf::kMembers);
  if (!options) return options.error();
  const auto scan = [&](std::uint64_t at, std::uint64_t count, ScannedCollection::Visit visit) {
    return (*set)->scan(at, count, [&](std::string_view member) { return visit(member, {}); });
  };
  return scan_page({(*set)->encoding() != Set::Encoding::kMany, scan}, *cursor, *options, rules);
}

Reply do_sadd(Execution& execution, Args args) {
  Keyspace& keyspace = execution.keyspace();
  if (const auto set = find_typed<Set>(keyspace, args[1]); !set) return set.error();
  std::int64_t added = 0;
  edit_typed<Set>(keyspace, args[1], [&](Set& set) {
    for (const std::string_view member : args.subspan(2)) added += set.add(member) ? 1 : 0;
    return added > 0;
  });
  if (added > 0) report_set(keyspace, "sadd", args[1]);
  return Reply::integer(added);
}

// Erases the members that exist, and returns their number.
// REQUIRES: the key is missing or has a set.
std::int64_t erase(Keyspace& keyspace, std::string_view key, Args members, std::string_view event) {
  std::int64_t erased = 0;
  edit_typed<Set>(keyspace, key, [&](Set& set) {
    for (const std::string_view member : members) erased += set.erase(member) ? 1 : 0;
    if (erased > 0) report_set(keyspace, event, key);
    return erased > 0;
  });
  return erased;
}

Reply do_srem(Execution& execution, Args args) {
  const auto set = find_typed<Set>(execution.keyspace(), args[1]);
  if (!set) return set.error();
  execution.holds().drop_members(execution.database, args[1], Type::kSet, args.subspan(2));
  return Reply::integer(erase(execution.keyspace(), args[1], args.subspan(2), "srem"));
}

// SMOVE source destination member
Reply do_smove(Execution& execution, Args args) {
  Keyspace& keyspace = execution.keyspace();
  const auto source = find_typed<Set>(keyspace, args[1]);
  if (!source) return source.error();
  if (*source == nullptr) return Reply::integer(0);
  if (const auto target = find_typed<Set>(keyspace, args[2]); !target) return target.error();
  if (!(*source)->contains(args[3])) return Reply::integer(0);
  if (args[1] == args[2]) return Reply::integer(1);
  execution.holds().drop_members(execution.database, args[1], Type::kSet, args.subspan(3));
  erase(keyspace, args[1], args.subspan(3), "srem");
  do_sadd(execution, args.subspan(1));  // the words that follow are `destination member`
  return Reply::integer(1);
}

Reply pop_one(Execution& execution, std::string_view key, const Set& set) {
  std::string member = draw_member(set, execution.next_seed());
  if (!may_reply_with(member, execution)) return transaction_replies_too_long();
  Reply reply = Reply::bulk(std::move(member));
  note_taken(execution, key, End::kFirst, {&reply, 1});
  const std::string_view view = std::get<Reply::Bulk>(reply.value).bytes.view();
  erase(execution.keyspace(), key, {&view, 1}, "spop");
  return reply;
}

Reply pop_many(Execution& execution, std::string_view key, const Set& set, std::int64_t count) {
  if (count == 0) return Reply::set({});
  ReplyItems members(execution.replied_bytes_max);
  pick_random(execution.next_seed(), set.count(), count,
              [&](std::uint64_t index) { return members.add(set.at(index).view()); });
  if (members.is_too_long()) return members.error();
  note_taken(execution, key, End::kFirst, members.items());
  Reply reply = members.take(Reply::set);
  collection::Garbage& garbage = execution.keyspace().garbage();
  edit_typed<Set>(execution.keyspace(), key, [&](Set& changed) {
    const std::vector<Reply>& popped = std::get<Reply::Set>(reply.value).items;
    if (popped.size() == changed.count()) {
      changed.discard(garbage);
    } else {
      for (const Reply& member : popped) {
        changed.erase(std::get<Reply::Bulk>(member.value).bytes.view());
      }
    }
    report_set(execution.keyspace(), "spop", key);
    return true;
  });
  return reply;
}

// SPOP key [count]
Reply do_spop(Execution& execution, Args args) {
  if (args.size() > 3) return syntax_error();
  const bool has_count = args.size() == 3;
  const auto count = has_count ? parse_integer(args[2]) : std::nullopt;
  if (has_count && count.value_or(-1) < 0) return must_be_positive();
  const auto set = find_typed<Set>(execution.keyspace(), args[1]);
  if (!set) return set.error();
  if (*set == nullptr) return has_count ? Reply::set({}) : Reply::null();
  return has_count ? pop_many(execution, args[1], **set, *count)
                   : pop_one(execution, args[1], **set);
}

}  // namespace

// clang-format off
constexpr Command kSetCommands[] = {
    {.name = "sadd", .arity = -3, .flags = kGrows | kFast, .keys = one_key(Use::kInsert),
     .run = do_sadd, .since = "1.0.0", .syntax = "key member [member ...]",
     .summary = "Puts members into a set, and tells how many are new."},
    {.name = "scard", .arity = 2, .flags = kFast | kOnlySize, .keys = one_key(Use::kLook),
     .run = do_scard,
     .since = "1.0.0", .syntax = "key", .summary = "Counts the members of a set."},
    {.name = "sismember", .arity = 3, .flags = kFast, .keys = one_key(Use::kLook),
     .run = do_sismember, .since = "1.0.0", .syntax = "key member",
     .summary = "Tells whether a set has a member."},
    {.name = "smismember", .arity = -3, .flags = kFast, .keys = one_key(Use::kRead),
     .run = do_smismember, .since = "6.2.0", .syntax = "key member [member ...]",
     .summary = "Like SISMEMBER, for several members."},
    {.name = "smove", .arity = 4, .flags = kFast, .keys = two_keys(Use::kTake, Use::kInsert),
     .run = do_smove, .since = "1.0.0", .syntax = "source destination member",
     .summary = "Takes a member out of one set and puts it into another."},
    {.name = "spop", .arity = -2, .flags = kFrees | kFast, .keys = one_key(Use::kTake),
     .is_pop = true, .run = do_spop, .work = kOnRandomPicks, .since = "1.0.0",
     .syntax = "key [count]", .summary = "Takes members out of a set by chance."},
    {.name = "srandmember", .arity = -2, .keys = one_key(Use::kRead), .run = do_srandmember,
     .work = kOnRandomPicks, .since = "1.0.0", .syntax = "key [count]",
     .summary = "Picks members by chance, and leaves them in the set."},
    {.name = "srem", .arity = -3, .flags = kFrees | kFast, .keys = one_key(Use::kRemove),
     .run = do_srem, .since = "1.0.0", .syntax = "key member [member ...]",
     .summary = "Removes members; the set goes with its last one."},
    {.name = "sscan", .arity = -3, .keys = one_key(Use::kRead), .run = do_sscan,
     .work = kOnScannedPart, .since = "2.8.0", .syntax = "key cursor [MATCH pattern] [COUNT count]",
     .summary = "Walks through a set, a few members with each call."},
};
// clang-format on
extern constexpr Rows kSetRows{group::kSet, feature::kCollections, kSetCommands};

}  // namespace holdfast::kv
