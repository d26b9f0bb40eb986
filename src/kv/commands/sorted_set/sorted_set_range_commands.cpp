#include <algorithm>
#include <optional>

#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/sorted_set/sorted_set_range.hpp"
#include "kv/core/reply_items.hpp"
#include "kv/core/scratch_limit.hpp"
#include "kv/core/text.hpp"
#include "kv/store/typed.hpp"

namespace holdfast::kv {
namespace {

using collection::Direction;
using collection::SortedSet;

// The kind of range that a command selects. ZRANGE has options for it. The names of the older
// commands, such as ZREVRANGEBYSCORE, determine it.
struct Selection {
  std::optional<RangeBy> by = std::nullopt;
  std::optional<bool> is_reversed = std::nullopt;
  bool is_stored = false;
  bool with_scores = false;
  std::int64_t offset = 0;
  std::int64_t limit = -1;  // negative: no limit

  bool is_descending() const { return is_reversed.value_or(false); }
  // Returns the selected members of those in the range.
  Ranks limited(Ranks ranks) const {
    if (offset < 0 || static_cast<std::uint64_t>(offset) >= ranks.count()) return {};
    const auto skipped = static_cast<std::uint64_t>(offset);
    const std::uint64_t left = ranks.count() - skipped;
    const std::uint64_t count =
        limit < 0 ? left : std::min(left, static_cast<std::uint64_t>(limit));
    if (is_descending()) return {ranks.end - skipped - count, ranks.end - skipped};
    return {ranks.begin + skipped, ranks.begin + skipped + count};
  }
};

std::optional<Reply> parse_selection(Args words, Selection& out) {
  OptionReader in(words);
  while (in.has_more()) {
    if (!out.is_stored && in.set("withscores", out.with_scores)) continue;
    if (!out.is_reversed && in.set("rev", out.is_reversed)) continue;
    if (!out.by && in.set("bylex", out.by, RangeBy::kName)) continue;
    if (!out.by && in.set("byscore", out.by, RangeBy::kScore)) continue;
    if (!in.take("limit", 2)) return syntax_error();
    out.offset = in.integer();
    out.limit = in.integer();
  }
  if (out.limit != -1 && out.by.value_or(RangeBy::kRank) == RangeBy::kRank) {
    in.fail(
        "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (out.with_scores && out.by == RangeBy::kName) {
    in.fail("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }
  return in.error;
}

// Finds the members that "key min max [options]" selects. Calls visit(set, ranks) if there are any.
template <class Visit>
std::optional<Reply> select_members(const Keyspace& keyspace, Args words, Selection& selection,
                                    const Visit& visit) {
  if (auto error = parse_selection(words.subspan(3), selection)) return error;
  const RangeBy by = selection.by.value_or(RangeBy::kRank);
  const bool begins_with_max = selection.is_descending() && by != RangeBy::kRank;
  const auto range =
      SortedSetRange::parse(by, words[begins_with_max ? 2 : 1], words[begins_with_max ? 1 : 2]);
  if (!range) return range.error();
  const auto set = find_typed<SortedSet>(keyspace, words[0]);
  if (!set) return set.error();
  if (*set == nullptr) return std::nullopt;
  Ranks ranks = range->resolve(**set, selection.is_descending());
  if (by != RangeBy::kRank) ranks = selection.limited(ranks);
  if (ranks.count() > 0) visit(**set, ranks);
  return std::nullopt;
}

Reply range_reply(const Keyspace& keyspace, Args args, Selection selection) {
  ReplyItems items;
  const auto visit = [&](const SortedSet& set, Ranks ranks) {
    const bool is_descending = selection.is_descending();
    set.visit(is_descending ? ranks.end - 1 : ranks.begin, ranks.count(),
              is_descending ? Direction::kBackward : Direction::kForward,
              [&](const SortedSet::Member& member) {
                return items.add(member.name.view()) &&
                       (!selection.with_scores || items.add(member.score));
              });
  };
  if (auto error = select_members(keyspace, args.subspan(1), selection, visit)) {
    return std::move(*error);
  }
  return items.take(selection.with_scores ? Reply::pairs : Reply::array);
}

Reply count_range(const Keyspace& keyspace, Args args, RangeBy by) {
  const auto range = SortedSetRange::parse(by, args[2], args[3]);
  if (!range) return range.error();
  const auto set = find_typed<SortedSet>(keyspace, args[1]);
  if (!set) return set.error();
  return size_reply(*set == nullptr ? 0 : range->resolve(**set, false).count());
}

Reply remove_range(Execution& execution, Args args, RangeBy by, std::string_view event) {
  Keyspace& keyspace = execution.keyspace();
  const auto range = SortedSetRange::parse(by, args[2], args[3]);
  if (!range) return range.error();
  const auto set = find_typed<SortedSet>(keyspace, args[1]);
  if (!set) return set.error();
  range->drop_held(execution.holds(), execution.database, args[1],
                   *set == nullptr ? 0 : (*set)->count());
  const Ranks ranks = *set == nullptr ? Ranks{} : range->resolve(**set, false);
  if (ranks.count() == 0) return Reply::integer(0);
  edit_typed<SortedSet>(keyspace, args[1], [&](SortedSet& changed) {
    changed.erase(ranks.begin, ranks.end, keyspace.garbage());
    keyspace.report(EventClass::kSortedSet, event, args[1]);
    return true;
  });
  return size_reply(ranks.count());
}

Reply do_zcount(const Keyspace& keyspace, Args args) {
  return count_range(keyspace, args, RangeBy::kScore);
}

Reply do_zlexcount(const Keyspace& keyspace, Args args) {
  return count_range(keyspace, args, RangeBy::kName);
}

// ZRANGE key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]
Reply do_zrange(const Keyspace& keyspace, Args args) {
  return range_reply(keyspace, args, {});
}

Reply do_zrangebylex(const Keyspace& keyspace, Args args) {
  return range_reply(keyspace, args, {.by = RangeBy::kName, .is_reversed = false});
}

Reply do_zrangebyscore(const Keyspace& keyspace, Args args) {
  return range_reply(keyspace, args, {.by = RangeBy::kScore, .is_reversed = false});
}

Reply do_zrevrange(const Keyspace& keyspace, Args args) {
  return range_reply(keyspace, args, {.by = RangeBy::kRank, .is_reversed = true});
}

Reply do_zrevrangebylex(const Keyspace& keyspace, Args args) {
  return range_reply(keyspace, args, {.by = RangeBy::kName, .is_reversed = true});
}

Reply do_zrevrangebyscore(const Keyspace& keyspace, Args args) {
  return range_reply(keyspace, args, {.by = RangeBy::kScore, .is_reversed = true});
}

// ZRANGESTORE destination source start stop [options of ZRANGE]
Reply do_zrangestore(Execution& execution, Args args) {
  Keyspace& keyspace = execution.keyspace();
  Selection selection{.is_stored = true};
  SortedSet selected;
  const auto visit = [&](const SortedSet& set, Ranks ranks) {
    set.visit(
        ranks.begin, ranks.count(), Direction::kForward, [&](const SortedSet::Member& member) {
          ScratchLimit::count(2 * ScratchLimit::kStoredElementBytes + member.name.view().size());
          selected.set(member.name.view(), member.score);
        });
  };
  if (auto error = select_members(keyspace, args.subspan(2), selection, visit)) {
    return std::move(*error);
  }
  const std::uint64_t count = selected.count();
  set_typed(keyspace, args[1], std::move(selected));
  if (count > 0) keyspace.report(EventClass::kSortedSet, "zrangestore", args[1]);
  return size_reply(count);
}

Reply do_zremrangebylex(Execution& execution, Args args) {
  return remove_range(execution, args, RangeBy::kName, "zremrangebylex");
}

Reply do_zremrangebyrank(Execution& execution, Args args) {
  return remove_range(execution, args, RangeBy::kRank, "zremrangebyrank");
}

Reply do_zremrangebyscore(Execution& execution, Args args) {
  return remove_range(execution, args, RangeBy::kScore, "zremrangebyscore");
}

std::uint64_t count_selected(const Keyspace& keyspace, Args words, Selection selection) {
  std::uint64_t count = 0;
  select_members(keyspace, words, selection,
                 [&](const SortedSet&, Ranks ranks) { count = ranks.count(); });
  return count;
}

std::uint64_t count_in_reply(const EstimatedCall& call, std::uint64_t /*size*/) {
  Selection selection;
  if (call.row.name.starts_with("zrev")) selection.is_reversed = true;
  if (call.row.name.ends_with("byscore")) selection.by = RangeBy::kScore;
  if (call.row.name.ends_with("bylex")) selection.by = RangeBy::kName;
  return count_selected(call.keyspace, call.args.subspan(1), selection);
}
constexpr Work kOnRange{.replied = count_in_reply};

std::uint64_t work_to_store(const EstimatedCall& call) {
  return kInsertWork * count_selected(call.keyspace, call.args.subspan(2), {.is_stored = true});
}

}  // namespace

// clang-format off
constexpr Command kSortedSetRangeCommands[] = {
    {.name = "zcount", .arity = 4, .flags = kFast, .keys = one_key(Use::kRead), .run = do_zcount,
     .since = "2.0.0", .syntax = "key min max",
     .summary = "Counts the members between two scores."},
    {.name = "zlexcount", .arity = 4, .flags = kFast, .keys = one_key(Use::kRead),
     .run = do_zlexcount, .since = "2.8.9", .syntax = "key min max",
     .summary = "Counts the members between two names."},
    {.name = "zrange", .arity = -4, .keys = one_key(Use::kRead), .run = do_zrange, .work = kOnRange,
     .since = "1.2.0",
     .syntax = "key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
     .summary = "Reads the members between two ranks, scores or names."},
    {.name = "zrangebylex", .arity = -4, .keys = one_key(Use::kRead), .run = do_zrangebylex,
     .work = kOnRange, .since = "2.8.9", .syntax = "key min max [LIMIT offset count]",
     .summary = "Reads the members between two names."},
    {.name = "zrangebyscore", .arity = -4, .keys = one_key(Use::kRead), .run = do_zrangebyscore,
     .work = kOnRange, .since = "1.0.5", .syntax = "key min max [WITHSCORES] [LIMIT offset count]",
     .summary = "Reads the members between two scores."},
    {.name = "zrangestore", .arity = -5, .flags = kGrows,
     .keys = two_keys(Use::kOverwrite, Use::kRead), .run = do_zrangestore, .work = {work_to_store},
     .since = "6.2.0", .syntax = "dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
     .summary = "Like ZRANGE, but writes the result to a key."},
    {.name = "zremrangebylex", .arity = 4, .flags = kFrees, .keys = one_key(Use::kRemove),
     .run = do_zremrangebylex, .since = "2.8.9", .syntax = "key min max",
     .summary = "Removes the members between two names."},
    {.name = "zremrangebyrank", .arity = 4, .flags = kFrees, .keys = one_key(Use::kRemove),
     .run = do_zremrangebyrank, .since = "2.0.0", .syntax = "key start stop",
     .summary = "Removes the members between two ranks."},
    {.name = "zremrangebyscore", .arity = 4, .flags = kFrees, .keys = one_key(Use::kRemove),
     .run = do_zremrangebyscore, .since = "1.2.0", .syntax = "key min max",
     .summary = "Removes the members between two scores."},
    {.name = "zrevrange", .arity = -4, .keys = one_key(Use::kRead), .run = do_zrevrange,
     .work = kOnRange, .since = "1.2.0", .syntax = "key start stop [WITHSCORES]",
     .summary = "Reads the members between two ranks, highest first."},
    {.name = "zrevrangebylex", .arity = -4, .keys = one_key(Use::kRead), .run = do_zrevrangebylex,
     .work = kOnRange, .since = "2.8.9", .syntax = "key max min [LIMIT offset count]",
     .summary = "Like ZRANGEBYLEX, highest first."},
    {.name = "zrevrangebyscore", .arity = -4, .keys = one_key(Use::kRead),
     .run = do_zrevrangebyscore, .work = kOnRange, .since = "2.2.0",
     .syntax = "key max min [WITHSCORES] [LIMIT offset count]",
     .summary = "Like ZRANGEBYSCORE, highest first."},
};
// clang-format on
extern constexpr Rows kSortedSetRangeRows{group::kSortedSet, feature::kCollections,
                                          kSortedSetRangeCommands};

}  // namespace holdfast::kv
