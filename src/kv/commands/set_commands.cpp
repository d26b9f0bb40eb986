#include "base/integer.hpp"
#include "kv/commands/random_picks.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/scan_options.hpp"
#include "kv/commands/set_operations.hpp"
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
  const auto set = find_typed<Set>(keyspace, args[1]);
  if (!set) return set.error();
  return size_reply(*set == nullptr ? 0 : (*set)->count());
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
  ReplyItems members;
  const std::uint64_t next = (*set)->scan(*cursor, options->count, [&](std::string_view member) {
    if (options->match(member)) members.add(member);
  });
  return scan_reply(next, members.take(Reply::array));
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
  erase(keyspace, args[1], args.subspan(3), "srem");
  do_sadd(execution, args.subspan(1));  // the words that follow are `destination member`
  return Reply::integer(1);
}

Reply pop_one(Execution& execution, std::string_view key, const Set& set) {
  std::string member = draw_member(set, execution.next_seed());
  if (!may_reply_with(member, execution)) return transaction_replies_too_long();
  const std::string_view view = member;
  erase(execution.keyspace(), key, {&view, 1}, "spop");
  return Reply::bulk(std::move(member));
}

Reply pop_many(Execution& execution, std::string_view key, const Set& set, std::int64_t count) {
  if (count == 0) return Reply::set({});
  ReplyItems members(execution);
  pick_random(execution.next_seed(), set.count(), count,
              [&](std::uint64_t index) { return members.add(set.at(index).view()); });
  Reply reply = members.take(Reply::set);
  if (reply.is_error()) return reply;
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

constexpr Keys kStoredAndSources{1, -1, 1, "OW update|RO access"};

constexpr std::array kSetRows = with_types(std::array{
    writes("sadd", -3, kGrows | kFast, one_key("RW insert"), do_sadd, "set", "1.0.0",
           "key member [member ...]",
           "Adds one or more members to a set. Creates the key if it doesn't exist."),
    reads("scard", 2, kFast, one_key("RO"), do_scard, "set", "1.0.0", "key",
          "Returns the number of members in a set."),
    reads("sdiff", -2, kNone, all_keys("RO access"), do_sdiff, "set", "1.0.0", "key [key ...]",
          "Returns the difference of multiple sets.", Work::kDifference),
    writes("sdiffstore", -3, kGrows, kStoredAndSources, do_sdiffstore, "set", "1.0.0",
           "destination key [key ...]", "Stores the difference of multiple sets in a key.",
           Work::kDifference),
    reads("sinter", -2, kNone, all_keys("RO access"), do_sinter, "set", "1.0.0", "key [key ...]",
          "Returns the intersect of multiple sets.", Work::kIntersection),
    reads("sintercard", -3, kMovable, counted_keys("RO access", 1), do_sintercard, "set", "7.0.0",
          "numkeys key [key ...] [LIMIT limit]",
          "Returns the number of members of the intersect of multiple sets.", Work::kIntersection),
    writes("sinterstore", -3, kGrows, kStoredAndSources, do_sinterstore, "set", "1.0.0",
           "destination key [key ...]", "Stores the intersect of multiple sets in a key.",
           Work::kIntersection),
    reads("sismember", 3, kFast, one_key("RO"), do_sismember, "set", "1.0.0", "key member",
          "Determines whether a member belongs to a set."),
    reads("smembers", 2, kNone, one_key("RO access"), do_sinter, "set", "1.0.0", "key",
          "Returns all members of a set.", Work::kNamedValues),
    reads("smismember", -3, kFast, one_key("RO access"), do_smismember, "set", "6.2.0",
          "key member [member ...]", "Determines whether multiple members belong to a set."),
    writes("smove", 4, kFast, Keys{1, 2, 1, "RW access delete|RW insert"}, do_smove, "set", "1.0.0",
           "source destination member", "Moves a member from one set to another."),
    writes("spop", -2, kFrees | kFast, one_key("RW access delete"), do_spop, "set", "1.0.0",
           "key [count]",
           "Returns one or more random members from a set after removing them. Deletes the set if "
           "the last member was popped.",
           Work::kRandomPicks),
    reads("srandmember", -2, kNone, one_key("RO access"), do_srandmember, "set", "1.0.0",
          "key [count]", "Returns one or more random members of a set.", Work::kRandomPicks),
    writes("srem", -3, kFrees | kFast, one_key("RW delete"), do_srem, "set", "1.0.0",
           "key member [member ...]",
           "Removes one or more members from a set. Deletes the set if the last member was "
           "removed."),
    reads("sscan", -3, kNone, one_key("RO access"), do_sscan, "set", "2.8.0",
          "key cursor [MATCH pattern] [COUNT count]", "Iterates over members of a set.",
          Work::kScannedPart),
    reads("sunion", -2, kNone, all_keys("RO access"), do_sunion, "set", "1.0.0", "key [key ...]",
          "Returns the union of multiple sets.", Work::kUnion),
    writes("sunionstore", -3, kGrows, kStoredAndSources, do_sunionstore, "set", "1.0.0",
           "destination key [key ...]", "Stores the union of multiple sets in a key.",
           Work::kUnion),
});

}  // namespace

constinit const std::span<const Command> kSetCommands = kSetRows;

}  // namespace holdfast::kv
