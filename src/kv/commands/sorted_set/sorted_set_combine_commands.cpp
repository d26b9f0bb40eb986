#include <algorithm>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cmath>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/integer.hpp"
#include "base/work_meter.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/floats.hpp"
#include "kv/core/reply_items.hpp"
#include "kv/core/scratch_limit.hpp"
#include "kv/core/text.hpp"
#include "kv/store/typed.hpp"

// ZUNION, ZINTER, ZDIFF, the same with STORE, and ZINTERCARD.

namespace holdfast::kv {
namespace {

using collection::Direction;
using collection::Set;
using collection::SortedSet;

enum class Combine : std::uint8_t { kUnion, kIntersection, kDifference };
enum class Aggregate : std::uint8_t { kSum, kMin, kMax };

// A sorted set, or a set whose members all have the score 1. Empty if both are null.
struct Source {
  const SortedSet* scored = nullptr;
  const Set* plain = nullptr;
  double weight = 1;
  bool ignores_scores = false;  // with AGGREGATE COUNT, all scores count as 1
  // score() returns NaN for infinity times zero. As in Redis, that makes the sum of an intersection
  // zero, and its minimum and maximum ignore it.
  bool keeps_nan = false;

  std::uint64_t count() const {
    return scored != nullptr ? scored->count() : plain != nullptr ? plain->count() : 0;
  }
  std::optional<double> score(std::string_view member) const {
    const auto found = scored != nullptr                             ? scored->score(member)
                       : plain != nullptr && plain->contains(member) ? std::optional(1.0)
                                                                     : std::nullopt;
    return found ? std::optional(weighted(*found, keeps_nan)) : std::nullopt;
  }
  // Calls visit(member, score) until it returns false.
  template <class Visit>
  void visit(const Visit& visit) const {
    if (scored != nullptr) {
      scored->visit(0, count(), Direction::kForward, [&](const SortedSet::Member& member) {
        return visit(member.name.view(), weighted(member.score));
      });
    } else if (plain != nullptr) {
      plain->visit(0, count(), [&](std::string_view member) { return visit(member, weighted(1)); });
    }
  }

 private:
  double weighted(double score, bool may_be_nan = false) const {
    const double product = ignores_scores ? weight : weight * score;
    return std::isnan(product) && !may_be_nan ? 0 : product;  // infinity times zero
  }
};

struct Combination {
  std::vector<Source> sources;
  Aggregate aggregate = Aggregate::kSum;
  bool with_scores = false;
  std::uint64_t limit = 0;  // of ZINTERCARD; zero: none

  double join(double left, double right) const {
    switch (aggregate) {
      case Aggregate::kSum: {
        const double sum = left + right;
        return std::isnan(sum) ? 0 : sum;  // of two different infinities
      }
      case Aggregate::kMin:
        return std::min(left, right);
      case Aggregate::kMax:
        return std::max(left, right);
    }
    std::unreachable();
  }
};

std::expected<Source, Reply> find_source(const Keyspace& keyspace, std::string_view key) {
  const Entry* entry = keyspace.find(key);
  if (entry == nullptr) return Source{};
  const Source source{.scored = find_in<SortedSet>(entry->content()),
                      .plain = find_in<Set>(entry->content())};
  if (source.scored == nullptr && source.plain == nullptr) return std::unexpected(wrong_type());
  return source;
}

// The options that a command accepts after its keys.
struct Accepted {
  bool weights = false;  // and AGGREGATE
  bool with_scores = false;
  bool limit = false;
  bool counts = false;     // AGGREGATE COUNT, of Redis 8.8
  bool keeps_nan = false;  // see Source
};

std::optional<Reply> parse_combine_options(Args words, const Accepted& accepted, Combination& out) {
  OptionReader in(words);
  while (in.has_more()) {
    if (accepted.weights && in.take("weights", out.sources.size())) {
      for (auto& source : out.sources) {
        source.weight =
            in.checked(parse_double(in.word()), [] { return "ERR weight value is not a float"; });
      }
    } else if (accepted.weights && in.take("aggregate", 1)) {
      const bool counts = accepted.counts && in.set("count", out.aggregate, Aggregate::kSum);
      for (auto& source : out.sources) source.ignores_scores = counts;
      const bool is_known = counts || in.set("sum", out.aggregate, Aggregate::kSum) ||
                            in.set("min", out.aggregate, Aggregate::kMin) ||
                            in.set("max", out.aggregate, Aggregate::kMax);
      if (!is_known) in.fail();
    } else if (accepted.limit && in.take("limit", 1)) {
      out.limit = in.count("ERR LIMIT can't be negative");
    } else if (!accepted.with_scores || !in.set("withscores", out.with_scores)) {
      in.fail();
    }
  }
  return in.error;
}

// Reads "numkeys key [key …] [options]". `name` is that of the command.
std::expected<Combination, Reply> parse_combination(const Keyspace& keyspace, Args words,
                                                    const Accepted& accepted,
                                                    std::string_view name) {
  const auto count = parse_integer(words[0]);
  if (!count) return std::unexpected(not_an_integer());
  if (*count < 1) {
    return std::unexpected(
        Reply::error("ERR at least 1 input key is needed for '" + lower_case(name) + "' command"));
  }
  const auto keys = static_cast<std::size_t>(*count);
  if (keys > words.size() - 1) return std::unexpected(syntax_error());
  Combination combination;
  for (const std::string_view key : words.subspan(1, keys)) {
    const auto source = find_source(keyspace, key);
    if (!source) return std::unexpected(source.error());
    combination.sources.push_back(*source);
    combination.sources.back().keeps_nan = accepted.keeps_nan;
  }
  if (auto error = parse_combine_options(words.subspan(1 + keys), accepted, combination)) {
    return std::unexpected(std::move(*error));
  }
  return combination;
}

// Calls visit(member, score) for the members that all sources have, until it returns false.
// Returns the number of members that it has looked up.
template <class Visit>
std::uint64_t intersect(const Combination& combination, const Visit& visit) {
  const std::span<const Source> others = std::span(combination.sources).subspan(1);
  std::uint64_t tried = 0;
  combination.sources[0].visit([&](std::string_view member, double score) {
    ++tried;
    for (const Source& other : others) {
      const auto found = other.score(member);
      if (!found) return true;
      score = combination.join(score, *found);
    }
    return visit(member, score);
  });
  return tried;
}

struct Scored {
  std::string name;
  double score;
  bool operator<(const Scored& other) const {
    return score != other.score ? score < other.score : name < other.name;
  }
};

// The name of a member is in the temporary containers, and again in the result.
void count_scored(std::string_view member) {
  ScratchLimit::count(ScratchLimit::kElementBytes + 2 * member.size());
}

std::vector<Scored> unite(const Combination& combination) {
  boost::unordered_flat_map<std::string, double> scores;
  const std::uint64_t least = combination.sources.empty() ? 0 : combination.sources.back().count();
  ScratchLimit::count(least * sizeof(Scored));
  scores.reserve(least);
  for (const Source& source : combination.sources) {
    source.visit([&](std::string_view member, double score) {
      count_work(Effort::kCopy, 8 * member.size());
      const auto [at, is_new] = scores.try_emplace(std::string(member), score);
      if (is_new) {
        count_scored(member);
      } else {
        at->second = combination.join(at->second, score);
      }
      return true;
    });
  }
  std::vector<Scored> members;
  members.reserve(scores.size());
  for (auto& [name, score] : scores) members.push_back({name, score});
  return members;
}

// The members of the result, by their scores. The scores depend on the order in which they are
// added up. Like Redis, begins with the smallest source.
std::vector<Scored> combine(Combination combination, Combine how) {
  std::vector<Scored> members;
  if (how != Combine::kDifference) {
    std::ranges::stable_sort(combination.sources, {}, &Source::count);
  }
  const auto add = [&](std::string_view member, double score) {
    count_scored(member);
    members.push_back({std::string(member), score});
    return true;
  };
  switch (how) {
    case Combine::kUnion:
      members = unite(combination);
      break;
    case Combine::kIntersection:
      intersect(combination, add);
      break;
    case Combine::kDifference:
      combination.sources[0].visit([&](std::string_view member, double score) {
        const auto has_it = [&](const Source& other) { return other.score(member).has_value(); };
        const bool is_elsewhere =
            std::ranges::any_of(std::span(combination.sources).subspan(1), has_it);
        return is_elsewhere || add(member, score);
      });
      break;
  }
  count_sorting(members.size());
  std::ranges::sort(members, std::less{});
  return members;
}

Reply combine(const Keyspace& keyspace, std::uint32_t rules, Args args, Combine how) {
  const Accepted accepted{
      .weights = how != Combine::kDifference,
      .with_scores = true,
      .counts = has(rules, feature::kRedis8Options),
      .keeps_nan = how == Combine::kIntersection && has(rules, feature::kCommonReplies)};
  auto combination = parse_combination(keyspace, args.subspan(1), accepted, args[0]);
  if (!combination) return std::move(combination.error());
  const bool with_scores = combination->with_scores;
  ReplyItems items;
  for (const Scored& member : combine(std::move(*combination), how)) {
    if (!items.add(member.name) || (with_scores && !items.add(member.score))) break;
  }
  return items.take(with_scores ? Reply::pairs : Reply::array);
}

// The result as a sorted set. A union begins with a copy of the largest source, which shares its
// memory. So to add a few members to a large set takes little time. To change most of its scores
// would take longer than to build a new set.
SortedSet combined(Combination combination, Combine how) {
  SortedSet result;
  Source copied;
  if (how == Combine::kUnion) {
    std::ranges::stable_sort(combination.sources, {}, &Source::count);
    const Source& largest = combination.sources.back();
    std::uint64_t all = 0;
    for (const Source& source : combination.sources) all += source.count();
    const std::uint64_t others = all - largest.count();
    if (largest.scored != nullptr && largest.weight == 1 && !largest.ignores_scores &&
        largest.count() > std::max(SortedSet::kFewMax, 2 * others)) {
      copied = largest;
      result = copied.scored->clone();
      combination.sources.pop_back();
    }
  }
  for (const Scored& member : combine(combination, how)) {
    const auto old = copied.score(member.name);
    result.set(member.name, old ? combination.join(member.score, *old) : member.score);
  }
  return result;
}

Reply combine_and_store(Execution& execution, Args args, Combine how, std::string_view event) {
  Keyspace& keyspace = execution.keyspace();
  const Accepted accepted{
      .weights = how != Combine::kDifference,
      .counts = has(execution.rules, feature::kRedis8Options),
      .keeps_nan = how == Combine::kIntersection && has(execution.rules, feature::kCommonReplies)};
  auto combination = parse_combination(keyspace, args.subspan(2), accepted, args[0]);
  if (!combination) return std::move(combination.error());
  SortedSet result = combined(std::move(*combination), how);
  const std::uint64_t count = result.count();
  set_typed(keyspace, args[1], std::move(result));
  if (count > 0) keyspace.report(EventClass::kSortedSet, event, args[1]);
  return size_reply(count);
}

Reply do_zdiff(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  return combine(keyspace, rules, args, Combine::kDifference);
}

Reply do_zinter(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  return combine(keyspace, rules, args, Combine::kIntersection);
}

Reply do_zunion(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  return combine(keyspace, rules, args, Combine::kUnion);
}

// ZINTERCARD numkeys key [key …] [LIMIT limit]
Reply do_zintercard(const Keyspace& keyspace, Args args) {
  auto combination = parse_combination(keyspace, args.subspan(1), {.limit = true}, args[0]);
  if (!combination) return std::move(combination.error());
  std::ranges::stable_sort(combination->sources, {}, &Source::count);
  std::uint64_t count = 0;
  const auto tried = intersect(
      *combination, [&](std::string_view, double) { return ++count != combination->limit; });
  keyspace.note_work(kFindWork * tried * combination->sources.size());
  return size_reply(count);
}

Reply do_zdiffstore(Execution& execution, Args args) {
  return combine_and_store(execution, args, Combine::kDifference, "zdiffstore");
}

Reply do_zinterstore(Execution& execution, Args args) {
  return combine_and_store(execution, args, Combine::kIntersection, "zinterstore");
}

Reply do_zunionstore(Execution& execution, Args args) {
  return combine_and_store(execution, args, Combine::kUnion, "zunionstore");
}

constexpr Keys kStoreCounted{1, 1, 1, Use::kOverwrite, Use::kRead, 2};

}  // namespace

// clang-format off
constexpr Command kSortedSetCombineCommands[] = {
    {.name = "zdiff", .arity = -3, .keys = counted_keys(Use::kRead, 1), .run = do_zdiff,
     .work = kOnDifference, .since = "6.2.0", .syntax = "numkeys key [key ...] [WITHSCORES]",
     .summary = "Finds the members that only the first sorted set has."},
    {.name = "zdiffstore", .arity = -4, .flags = kGrows, .keys = kStoreCounted,
     .run = do_zdiffstore, .work = kOnDifference, .since = "6.2.0",
     .syntax = "destination numkeys key [key ...]",
     .summary = "Like ZDIFF, but writes the result to a key."},
    {.name = "zinter", .arity = -3, .keys = counted_keys(Use::kRead, 1), .run = do_zinter,
     .work = kOnIntersection, .since = "6.2.0", .syntax = "numkeys key [key ...] [WEIGHTS weight "
         "...] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]",
     .summary = "Finds the members that all sorted sets have, and combines their scores."},
    {.name = "zintercard", .arity = -3, .keys = counted_keys(Use::kRead, 1), .run = do_zintercard,
     .work = kOnIntersection, .since = "7.0.0", .syntax = "numkeys key [key ...] [LIMIT limit]",
     .summary = "Counts the members that all sorted sets have."},
    {.name = "zinterstore", .arity = -4, .flags = kGrows, .keys = kStoreCounted,
     .run = do_zinterstore, .work = kOnIntersection, .since = "2.0.0",
     .syntax = "destination numkeys key [key ...] [WEIGHTS weight ...] [AGGREGATE <SUM | MIN | "
         "MAX | COUNT>]", .summary = "Like ZINTER, but writes the result to a key."},
    {.name = "zunion", .arity = -3, .keys = counted_keys(Use::kRead, 1), .run = do_zunion,
     .work = kOnUnion<Type::kSortedSet>, .since = "6.2.0", .syntax = "numkeys key [key ...] "
         "[WEIGHTS weight ...] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]",
     .summary = "Finds the members that any sorted set has, and combines their scores."},
    {.name = "zunionstore", .arity = -4, .flags = kGrows, .keys = kStoreCounted,
     .run = do_zunionstore, .work = kOnUnion<Type::kSortedSet>, .since = "2.0.0",
     .syntax = "destination numkeys key [key ...] [WEIGHTS weight ...] [AGGREGATE <SUM | MIN | "
         "MAX | COUNT>]", .summary = "Like ZUNION, but writes the result to a key."},
};
// clang-format on
extern constexpr Rows kSortedSetCombineRows{group::kSortedSet, feature::kCollections,
                                            kSortedSetCombineCommands};

}  // namespace holdfast::kv
