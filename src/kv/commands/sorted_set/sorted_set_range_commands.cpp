#include <algorithm>
#include <optional>

#include "base/integer.hpp"
#include "kv/commands/sorted_set/sorted_set_handlers.hpp"
#include "kv/commands/sorted_set/sorted_set_range.hpp"
#include "kv/core/reply_items.hpp"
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
  std::uint32_t rules = kRules;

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
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string_view word = words[i];
    if (!out.is_stored && same_word(word, "withscores")) {
      out.with_scores = true;
    } else if (same_word(word, "limit") && i + 2 < words.size()) {
      const auto offset = parse_integer(words[++i]);
      const auto limit = parse_integer(words[++i]);
      if (!offset || !limit) return not_an_integer();
      out.offset = *offset;
      out.limit = *limit;
    } else if (!out.is_reversed && same_word(word, "rev")) {
      out.is_reversed = true;
    } else if (!out.by && same_word(word, "bylex")) {
      out.by = RangeBy::kName;
    } else if (!out.by && same_word(word, "byscore")) {
      out.by = RangeBy::kScore;
    } else {
      return syntax_error();
    }
  }
  if (out.limit != -1 && out.by.value_or(RangeBy::kRank) == RangeBy::kRank) {
    return Reply::error(
        "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (out.with_scores && out.by == RangeBy::kName) {
    return Reply::error("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }
  return std::nullopt;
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
  Ranks ranks = range->resolve(**set, selection.is_descending(), selection.rules);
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
                return items.add(member.name) &&
                       (!selection.with_scores || items.add(member.score));
              });
  };
  if (auto error = select_members(keyspace, args.subspan(1), selection, visit)) {
    return std::move(*error);
  }
  return items.take(selection.with_scores ? Reply::pairs : Reply::array);
}

Reply count_range(const Keyspace& keyspace, Args args, RangeBy by, std::uint32_t rules = kRules) {
  const auto range = SortedSetRange::parse(by, args[2], args[3]);
  if (!range) return range.error();
  const auto set = find_typed<SortedSet>(keyspace, args[1]);
  if (!set) return set.error();
  return size_reply(*set == nullptr ? 0 : range->resolve(**set, false, rules).count());
}

Reply remove_range(Execution& execution, Args args, RangeBy by, std::string_view event) {
  Keyspace& keyspace = execution.keyspace();
  const auto range = SortedSetRange::parse(by, args[2], args[3]);
  if (!range) return range.error();
  const auto set = find_typed<SortedSet>(keyspace, args[1]);
  if (!set) return set.error();
  const Ranks ranks = *set == nullptr ? Ranks{} : range->resolve(**set, false, execution.rules);
  if (ranks.count() == 0) return Reply::integer(0);
  edit_typed<SortedSet>(keyspace, args[1], [&](SortedSet& changed) {
    changed.erase(ranks.begin, ranks.end, keyspace.garbage());
    keyspace.report(EventClass::kSortedSet, event, args[1]);
    return true;
  });
  return size_reply(ranks.count());
}

}  // namespace

Reply do_zcount(const Keyspace& keyspace, Args args) {
  return count_range(keyspace, args, RangeBy::kScore);
}

Reply do_zlexcount(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  return count_range(keyspace, args, RangeBy::kName, rules);
}

// ZRANGE key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]
Reply do_zrange(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  return range_reply(keyspace, args, {.rules = rules});
}

Reply do_zrangebylex(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  return range_reply(keyspace, args, {.by = RangeBy::kName, .is_reversed = false, .rules = rules});
}

Reply do_zrangebyscore(const Keyspace& keyspace, Args args) {
  return range_reply(keyspace, args, {.by = RangeBy::kScore, .is_reversed = false});
}

Reply do_zrevrange(const Keyspace& keyspace, Args args) {
  return range_reply(keyspace, args, {.by = RangeBy::kRank, .is_reversed = true});
}

Reply do_zrevrangebylex(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  return range_reply(keyspace, args, {.by = RangeBy::kName, .is_reversed = true, .rules = rules});
}

Reply do_zrevrangebyscore(const Keyspace& keyspace, Args args) {
  return range_reply(keyspace, args, {.by = RangeBy::kScore, .is_reversed = true});
}

// ZRANGESTORE destination source start stop [options of ZRANGE]
Reply do_zrangestore(Execution& execution, Args args) {
  Keyspace& keyspace = execution.keyspace();
  Selection selection{.is_stored = true, .rules = execution.rules};
  SortedSet selected;
  const auto visit = [&](const SortedSet& set, Ranks ranks) {
    set.visit(ranks.begin, ranks.count(), Direction::kForward,
              [&](const SortedSet::Member& member) { selected.set(member.name, member.score); });
  };
  if (auto error = select_members(keyspace, args.subspan(2), selection, visit)) {
    return std::move(*error);
  }
  const std::uint64_t count = selected.count();
  set_typed(keyspace, args[1], std::move(selected));
  if (count > 0) keyspace.report(EventClass::kSortedSet, "zrangestore", args[1]);
  return size_reply(count);
}

std::uint64_t count_for_zrange(const Keyspace& keyspace, Args args) {
  const std::string_view name = find_command(args)->name;
  Selection selection;
  if (name.starts_with("zrev")) selection.is_reversed = true;
  if (name.ends_with("byscore")) selection.by = RangeBy::kScore;
  if (name.ends_with("bylex")) selection.by = RangeBy::kName;
  std::uint64_t count = 0;
  select_members(keyspace, args.subspan(1), selection,
                 [&](const SortedSet&, Ranks ranks) { count = ranks.count(); });
  return count;
}

std::uint64_t count_for_zrangestore(const Keyspace& keyspace, Args args) {
  Selection selection{.is_stored = true};
  std::uint64_t count = 0;
  select_members(keyspace, args.subspan(2), selection,
                 [&](const SortedSet&, Ranks ranks) { count = ranks.count(); });
  return count;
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

}  // namespace holdfast::kv
