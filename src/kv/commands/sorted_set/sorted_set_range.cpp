#include "kv/commands/sorted_set/sorted_set_range.hpp"

#include <algorithm>
#include <cmath>
#include <compare>
#include <cstdlib>
#include <string>
#include <utility>

#include "base/integer.hpp"
#include "base/work_meter.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/range.hpp"

namespace holdfast::kv {

using collection::SortedSet;

namespace {

bool has_different_scores(const SortedSet& set) {
  return set.count() > 0 && set.at(0).score != set.at(set.count() - 1).score;
}

// Searches in the names alone, whatever the scores are. Looks at the same ranks on all replicas, so
// they agree even if the names are not sorted.
std::uint64_t find_name(const SortedSet& set, std::string_view name, bool after_equal) {
  std::uint64_t first = 0;
  for (std::uint64_t count = set.count(); count > 0;) {
    count_work(Effort::kPick, depth_of(set.count()));
    const std::uint64_t half = count / 2;
    const collection::Text text = set.at(first + half).name;
    const std::string_view other = text.view();
    if (other < name || (after_equal && other == name)) {
      first += half + 1;
      count -= half + 1;
    } else {
      count = half;
    }
  }
  return first;
}

}  // namespace

std::expected<SortedSetRange::End, Reply> SortedSetRange::parse_end(RangeBy by,
                                                                    std::string_view text) {
  switch (by) {
    case RangeBy::kRank: {
      const auto rank = parse_integer(text);
      if (!rank) return std::unexpected(not_an_integer());
      return End{.rank = *rank};
    }
    case RangeBy::kScore: {
      // Unlike other commands, Redis accepts everything here that strtod() does.
      count_work(Effort::kParsing, 2 * text.size());
      const std::string copy(text);
      const bool is_exclusive = copy.starts_with('(');
      char* end = nullptr;
      const double score = std::strtod(copy.c_str() + (is_exclusive ? 1 : 0), &end);
      if (*end != '\0' || std::isnan(score)) {
        return std::unexpected(Reply::error("ERR min or max is not a float"));
      }
      return End{.score = score, .is_exclusive = is_exclusive};
    }
    case RangeBy::kName: {
      if (text == "-") return End{.infinity = -1};
      if (text == "+") return End{.infinity = 1};
      if (!text.starts_with('(') && !text.starts_with('[')) {
        return std::unexpected(Reply::error("ERR min or max not valid string range item"));
      }
      return End{.name = text.substr(1), .is_exclusive = text[0] == '('};
    }
  }
  std::unreachable();
}

std::expected<SortedSetRange, Reply> SortedSetRange::parse(RangeBy by, std::string_view min,
                                                           std::string_view max) {
  const auto first = parse_end(by, min);
  if (!first) return std::unexpected(first.error());
  const auto last = parse_end(by, max);
  if (!last) return std::unexpected(last.error());
  return SortedSetRange(by, *first, *last);
}

std::uint64_t SortedSetRange::members_before(const SortedSet& set, const End& end,
                                             bool is_max) const {
  if (end.infinity != 0) return end.infinity < 0 ? 0 : set.count();
  const bool includes_equal = end.is_exclusive != is_max;
  if (by_ == RangeBy::kScore) {
    return includes_equal ? set.count_up_to(end.score) : set.count_below(end.score);
  }
  if (has_different_scores(set)) {
    return find_name(set, end.name, includes_equal);
  }
  return includes_equal ? set.count_up_to(end.name) : set.count_below(end.name);
}

void SortedSetRange::drop_held(Holds& holds, std::uint32_t database, std::string_view key,
                               std::uint64_t size) const {
  if (by_ != RangeBy::kRank) {
    return holds.drop_if(database, key, Type::kSortedSet,
                         [this](const HeldElement& held) { return covers(held); });
  }
  const auto has_rank = [this](std::uint64_t rank, std::uint64_t size_with_held) {
    const Range ranks = resolve_indexes(min_.rank, max_.rank, size_with_held).value_or(Range());
    return rank >= ranks.first && rank < ranks.first + ranks.count;
  };
  holds.drop_by_position(database, key, Type::kSortedSet, size, has_rank);
}

bool SortedSetRange::covers(const HeldElement& held) const {
  const auto compare = [&](const End& end) -> std::partial_ordering {
    if (end.infinity != 0) return 0 <=> end.infinity;
    if (by_ == RangeBy::kScore) return held.score <=> end.score;
    return std::string_view(held.value) <=> end.name;
  };
  const bool is_above_min = min_.is_exclusive ? compare(min_) > 0 : compare(min_) >= 0;
  const bool is_below_max = max_.is_exclusive ? compare(max_) < 0 : compare(max_) <= 0;
  return is_above_min && is_below_max;
}

Ranks SortedSetRange::resolve(const SortedSet& set, bool is_reversed) const {
  const std::uint64_t size = set.count();
  if (by_ != RangeBy::kRank) {
    const std::uint64_t begin = members_before(set, min_, false);
    return {begin, std::max(begin, members_before(set, max_, true))};
  }
  // Negative ranks count from the end.
  const auto count = static_cast<std::int64_t>(size);
  const auto from_start = [&](std::int64_t rank) { return rank < 0 ? rank + count : rank; };
  const std::int64_t first = std::max<std::int64_t>(from_start(min_.rank), 0);
  const std::int64_t last = std::min(from_start(max_.rank), count - 1);
  if (first > last) return {};
  const auto begin = static_cast<std::uint64_t>(first);
  const auto end = static_cast<std::uint64_t>(last) + 1;
  return is_reversed ? Ranks{size - end, size - begin} : Ranks{begin, end};
}

}  // namespace holdfast::kv
