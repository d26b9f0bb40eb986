#include <algorithm>
#include <array>
#include <cmath>
#include <optional>
#include <vector>

#include "base/integer.hpp"
#include "base/work_meter.hpp"
#include "kv/commands/pop_options.hpp"
#include "kv/commands/random_picks.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/scan_page.hpp"
#include "kv/commands/taking.hpp"
#include "kv/core/floats.hpp"
#include "kv/core/reply_items.hpp"
#include "kv/core/text.hpp"
#include "kv/store/typed.hpp"

namespace holdfast::kv {
namespace {

using collection::Direction;
using collection::SortedSet;

void report_sorted_set(const Keyspace& keyspace, std::string_view event, std::string_view key) {
  keyspace.report(EventClass::kSortedSet, event, key);
}

// A missing key or member has no score.
std::expected<std::optional<double>, Reply> find_score(const Keyspace& keyspace,
                                                       std::string_view key,
                                                       std::string_view member) {
  const auto set = find_typed<SortedSet>(keyspace, key);
  if (!set) return std::unexpected(set.error());
  return *set == nullptr ? std::nullopt : (*set)->score(member);
}

Reply score_or_null(const std::optional<double>& score) {
  return score ? Reply::number(*score) : Reply::null();
}

Reply do_zcard(const Keyspace& keyspace, Args args) {
  return count_reply(keyspace, args[1], Type::kSortedSet);
}

Reply do_zscore(const Keyspace& keyspace, Args args) {
  const auto score = find_score(keyspace, args[1], args[2]);
  return score ? score_or_null(*score) : score.error();
}

Reply do_zmscore(const Keyspace& keyspace, Args args) {
  const auto set = find_typed<SortedSet>(keyspace, args[1]);
  if (!set) return set.error();
  Reply::Array scores;
  for (const std::string_view member : args.subspan(2)) {
    scores.push_back(score_or_null(*set == nullptr ? std::nullopt : (*set)->score(member)));
  }
  return Reply::array(std::move(scores));
}

// ZRANK key member [WITHSCORE]
Reply rank_reply(const Keyspace& keyspace, Args args, std::string_view command, Direction order) {
  if (args.size() > 4) return wrong_arity(command);
  const bool with_score = args.size() == 4;
  if (with_score && !same_word(args[3], "withscore")) return syntax_error();
  const auto set = find_typed<SortedSet>(keyspace, args[1]);
  if (!set) return set.error();
  const auto rank = *set == nullptr ? std::nullopt : (*set)->rank(args[2]);
  if (!rank) return with_score ? Reply::null_array() : Reply::null();
  Reply shown = size_reply(order == Direction::kForward ? *rank : (*set)->count() - 1 - *rank);
  if (!with_score) return shown;
  return Reply::array({std::move(shown), Reply::number((*set)->at(*rank).score)});
}

Reply do_zrank(const Keyspace& keyspace, Args args) {
  return rank_reply(keyspace, args, "zrank", Direction::kForward);
}

Reply do_zrevrank(const Keyspace& keyspace, Args args) {
  return rank_reply(keyspace, args, "zrevrank", Direction::kBackward);
}

// ZRANDMEMBER key [count [WITHSCORES]]
Reply do_zrandmember(const Keyspace& keyspace, const ReadContext& context, Args args) {
  const auto options = parse_random_options(args, "withscores");
  if (!options) return options.error();
  const auto set = find_typed<SortedSet>(keyspace, args[1]);
  if (!set) return set.error();
  if (!options->count) {
    if (*set == nullptr) return Reply::null();
    const std::uint64_t rank = Prng(context.seed).below((*set)->count());
    return Reply::bulk_of((*set)->at(rank).name.view());
  }
  ReplyItems items;
  pick_random(context.seed, *set == nullptr ? 0 : (*set)->count(), *options->count,
              [&](std::uint64_t rank) {
                const SortedSet::Member member = (*set)->at(rank);
                return items.add(member.name.view()) &&
                       (!options->with_values || items.add(member.score));
              });
  return items.take(options->with_values ? Reply::pairs : Reply::array);
}

// ZSCAN key cursor [MATCH pattern] [COUNT count] [NOSCORES]
Reply do_zscan(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  const auto cursor = parse_cursor(args[2], rules);
  if (!cursor) return invalid_cursor();
  const auto set = find_typed<SortedSet>(keyspace, args[1]);
  if (!set) return set.error();
  if (*set == nullptr) return scan_reply(0, Reply::array({}));
  const auto options = parse_scan_options(args.subspan(3), ScanOf::kScoredMembers);
  if (!options) return options.error();
  const auto scan = [&](std::uint64_t at, std::uint64_t count, ScannedCollection::Visit visit) {
    return (*set)->scan(at, count, [&](const SortedSet::Member& member) {
      count_work(Effort::kVisit, 8);  // for the text of the score
      return visit(member.name.view(), score_text(member.score, rules).view());
    });
  };
  return scan_page({(*set)->count() <= SortedSet::kFewMax, scan}, *cursor, *options, rules);
}

struct AddOptions {
  bool nx = false;
  bool xx = false;
  bool gt = false;
  bool lt = false;
  bool counts_changes = false;  // CH
  bool increments = false;      // INCR
  Args pairs;                   // score, member, score, member …

  bool allows(const std::optional<double>& old, double score) const {
    if (!old) return !xx;
    return !nx && !(gt && score <= *old) && !(lt && score >= *old);
  }
};

std::expected<AddOptions, Reply> parse_add_options(Args words, bool increments) {
  AddOptions options;
  options.increments = increments;
  OptionReader in(words);
  while (in.set("nx", options.nx) || in.set("xx", options.xx) || in.set("gt", options.gt) ||
         in.set("lt", options.lt) || in.set("ch", options.counts_changes) ||
         in.set("incr", options.increments)) {
  }
  options.pairs = in.rest();
  if (options.pairs.empty() || options.pairs.size() % 2 != 0) in.fail();
  if (options.nx && options.xx)
    in.fail("ERR XX and NX options at the same time are not compatible");
  if (static_cast<int>(options.gt) + options.lt + options.nx > 1) {
    in.fail("ERR GT, LT, and/or NX options at the same time are not compatible");
  }
  if (options.increments && options.pairs.size() > 2) {
    in.fail("ERR INCR option supports a single increment-element pair");
  }
  return in.result(options);
}

// ZADD … INCR and ZINCRBY. Replies with the new score, or null if the options don't allow it.
Reply increment_score(Execution& execution, std::string_view key, const AddOptions& options,
                      double delta) {
  Keyspace& keyspace = execution.keyspace();
  const std::string_view member = options.pairs[1];
  const auto old = find_score(keyspace, key, member);
  if (!old) return old.error();
  const double score = old->value_or(0) + delta;
  if (std::isnan(score)) return Reply::error("ERR resulting score is not a number (NaN)");
  if (!options.allows(*old, score)) return Reply::null();
  if (*old != score) {
    edit_typed<SortedSet>(keyspace, key, [&](SortedSet& set) {
      set.set(member, score);
      return true;
    });
    report_sorted_set(keyspace, "zincr", key);
  }
  // A sorted set has no negative zero, but Redis replies with the one that a new member was given.
  if (!*old && has(execution.rules, feature::kRedis8Replies)) return Reply::number(delta);
  return Reply::number(score == 0 ? 0 : score);
}

// ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member …]
Reply add_members(Execution& execution, Args args, bool increments) {
  const auto options = parse_add_options(args.subspan(2), increments);
  if (!options) return options.error();
  const Args pairs = options->pairs;
  std::vector<double> scores;
  for (std::size_t i = 0; i < pairs.size(); i += 2) {
    const auto score = parse_double(pairs[i]);
    if (!score) return not_a_float();
    scores.push_back(*score);
  }
  if (options->increments) return increment_score(execution, args[1], *options, scores[0]);
  Keyspace& keyspace = execution.keyspace();
  if (const auto old = find_typed<SortedSet>(keyspace, args[1]); !old) return old.error();
  std::int64_t added = 0;
  std::int64_t changed = 0;
  edit_typed<SortedSet>(keyspace, args[1], [&](SortedSet& set) {
    for (std::size_t i = 0; i < scores.size(); ++i) {
      const std::string_view member = pairs[2 * i + 1];
      const auto old = set.score(member);
      if (old == scores[i] || !options->allows(old, scores[i])) continue;
      ++(set.set(member, scores[i]) ? added : changed);
    }
    return added + changed > 0;
  });
  if (added + changed > 0) report_sorted_set(keyspace, "zadd", args[1]);
  return Reply::integer(options->counts_changes ? added + changed : added);
}

Reply do_zincrby(Execution& execution, Args args) {
  return add_members(execution, args, true);
}

Reply do_zrem(Execution& execution, Args args) {
  Keyspace& keyspace = execution.keyspace();
  if (const auto set = find_typed<SortedSet>(keyspace, args[1]); !set) return set.error();
  execution.holds().drop_members(execution.database, args[1], Type::kSortedSet, args.subspan(2));
  std::int64_t erased = 0;
  edit_typed<SortedSet>(keyspace, args[1], [&](SortedSet& set) {
    for (const std::string_view member : args.subspan(2)) erased += set.erase(member) ? 1 : 0;
    if (erased > 0) report_sorted_set(keyspace, "zrem", args[1]);
    return erased > 0;
  });
  return Reply::integer(erased);
}

// [member, score, member, score …] becomes [[member, score], [member, score] …].
Reply nested_pairs(std::vector<Reply> items) {
  Reply::Array pairs;
  for (std::size_t i = 0; i < items.size(); i += 2) {
    pairs.push_back(Reply::array_of(std::move(items[i]), std::move(items[i + 1])));
  }
  return Reply::array(std::move(pairs));
}

// Removes up to `count` members from one end, and replies with them and their scores. `make` gives
// the reply its form; see ReplyItems::take().
Reply pop_members(Execution& execution, std::string_view key, const SortedSet& set, End end,
                  std::uint64_t count, Reply (*make)(std::vector<Reply>)) {
  Keyspace& keyspace = execution.keyspace();
  const std::uint64_t size = set.count();
  count = std::min(count, size);
  const bool is_min = end == End::kFirst;
  ReplyItems items(execution.replied_bytes_max);
  set.visit(is_min ? 0 : size - 1, count, is_min ? Direction::kForward : Direction::kBackward,
            [&](const SortedSet::Member& member) {
              return items.add(member.name.view()) && items.add(member.score);
            });
  if (count > 0 && !items.is_too_long()) {
    note_taken(execution, key, end, items.items());
    edit_typed<SortedSet>(keyspace, key, [&](SortedSet& changed) {
      const std::uint64_t begin = is_min ? 0 : size - count;
      changed.erase(begin, begin + count, keyspace.garbage());
      report_sorted_set(keyspace, is_min ? "zpopmin" : "zpopmax", key);
      return true;
    });
  }
  return items.take(make);
}

// ZPOPMIN key [count]
Reply pop_min_or_max(Execution& execution, Args args, End end) {
  if (args.size() > 3) return syntax_error();
  const bool has_count = args.size() == 3;
  const auto count = has_count ? parse_integer(args[2]) : 1;
  if (!count || *count < 0) return Reply::error("ERR value is out of range, must be positive");
  const auto set = find_typed<SortedSet>(execution.keyspace(), args[1]);
  if (!set) return set.error();
  if (*set == nullptr) return Reply::array({});
  return pop_members(execution, args[1], **set, end, static_cast<std::uint64_t>(*count),
                     has_count ? Reply::pairs : Reply::array);
}

Reply do_zpopmin(Execution& execution, Args args) {
  return pop_min_or_max(execution, args, End::kFirst);
}

Reply do_zpopmax(Execution& execution, Args args) {
  return pop_min_or_max(execution, args, End::kLast);
}

}  // namespace

Reply do_zadd(Execution& execution, Args args) {
  return add_members(execution, args, false);
}

// ZMPOP numkeys key [key …] <MIN | MAX> [COUNT count]. Replies [key, [[member, score] …]], or null
// if no key exists.
Reply do_zmpop(Execution& execution, Args args) {
  const auto options = parse_pop_options(args.subspan(1), kSortedSetEnds);
  if (!options) return options.error();
  for (const std::string_view key : options->keys) {
    const auto set = find_typed<SortedSet>(execution.keyspace(), key);
    if (!set) return set.error();
    if (*set == nullptr) continue;
    Reply popped = pop_members(execution, key, **set, options->end, options->count, nested_pairs);
    if (popped.is_error()) return popped;
    return Reply::array_of(Reply::bulk_of(key), std::move(popped));
  }
  return Reply::null_array();
}

// clang-format off
constexpr Command kSortedSetCommands[] = {
    {.name = "zadd", .arity = -4, .flags = kGrows | kFast, .keys = one_key(Use::kUpdate),
     .run = do_zadd, .since = "1.2.0",
     .syntax = "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
     .summary = "Gives members their scores, perhaps on a condition."},
    {.name = "zcard", .arity = 2, .flags = kFast | kOnlySize, .keys = one_key(Use::kLook),
     .run = do_zcard,
     .since = "1.2.0", .syntax = "key", .summary = "Counts the members of a sorted set."},
    {.name = "zincrby", .arity = 4, .flags = kGrows | kFast, .keys = one_key(Use::kReadUpdate),
     .run = do_zincrby, .since = "1.2.0", .syntax = "key increment member",
     .summary = "Adds to a member's score, which starts at 0."},
    {.name = "zmpop", .arity = -4, .flags = kFrees, .keys = counted_keys(Use::kTake, 1),
     .is_pop = true, .run = do_zmpop, .since = "7.0.0",
     .syntax = "numkeys key [key ...] <MIN | MAX> [COUNT count]",
     .summary = "Takes members from the first sorted set that has any."},
    {.name = "zmscore", .arity = -3, .flags = kFast, .keys = one_key(Use::kRead), .run = do_zmscore,
     .since = "6.2.0", .syntax = "key member [member ...]",
     .summary = "Like ZSCORE, for several members."},
    {.name = "zpopmax", .arity = -2, .flags = kFrees | kFast, .keys = one_key(Use::kTake),
     .is_pop = true, .run = do_zpopmax, .since = "5.0.0", .syntax = "key [count]",
     .summary = "Takes the highest members out of a sorted set."},
    {.name = "zpopmin", .arity = -2, .flags = kFrees | kFast, .keys = one_key(Use::kTake),
     .is_pop = true, .run = do_zpopmin, .since = "5.0.0", .syntax = "key [count]",
     .summary = "Takes the lowest members out of a sorted set."},
    {.name = "zrandmember", .arity = -2, .keys = one_key(Use::kRead), .run = do_zrandmember,
     .work = kOnRandomPicks, .since = "6.2.0", .syntax = "key [count [WITHSCORES]]",
     .summary = "Picks members of a sorted set by chance."},
    {.name = "zrank", .arity = -3, .flags = kFast, .keys = one_key(Use::kRead), .run = do_zrank,
     .since = "2.0.0", .syntax = "key member [WITHSCORE]",
     .summary = "Counts the members that come before a member."},
    {.name = "zrem", .arity = -3, .flags = kFrees | kFast, .keys = one_key(Use::kRemove),
     .run = do_zrem, .since = "1.2.0", .syntax = "key member [member ...]",
     .summary = "Removes members; the sorted set goes with its last one."},
    {.name = "zrevrank", .arity = -3, .flags = kFast, .keys = one_key(Use::kRead),
     .run = do_zrevrank, .since = "2.0.0", .syntax = "key member [WITHSCORE]",
     .summary = "Counts the members that come after a member."},
    {.name = "zscan", .arity = -3, .keys = one_key(Use::kRead), .run = do_zscan,
     .work = kOnScannedPart, .since = "2.8.0",
     .syntax = "key cursor [MATCH pattern] [COUNT count] [NOSCORES]",
     .summary = "Walks through a sorted set, a few members with each call."},
    {.name = "zscore", .arity = 3, .flags = kFast, .keys = one_key(Use::kRead), .run = do_zscore,
     .since = "1.2.0", .syntax = "key member", .summary = "Reads a member's score."},
};
// clang-format on
extern constexpr Rows kSortedSetRows{group::kSortedSet, feature::kCollections, kSortedSetCommands};

}  // namespace holdfast::kv
