
#include <algorithm>
#include <expected>
#include <numeric>
#include <vector>

#include "base/integer.hpp"
#include "base/work_meter.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/scratch_limit.hpp"
#include "kv/core/string_items.hpp"
#include "kv/core/text.hpp"
#include "kv/store/typed.hpp"

// Intersections, unions and differences of sets. The order of a result is visible, so it must not
// depend on where the sets are in memory.

namespace holdfast::kv {
namespace {

using collection::Set;

// A missing key counts as an empty set.
std::expected<std::vector<const Set*>, Reply> find_sets(const Keyspace& keyspace, Args keys) {
  static const Set kEmpty;
  std::vector<const Set*> sets;
  sets.reserve(keys.size());
  for (const std::string_view key : keys) {
    const auto set = find_typed<Set>(keyspace, key);
    if (!set) return std::unexpected(set.error());
    sets.push_back(*set == nullptr ? &kEmpty : *set);
  }
  return sets;
}

template <class Visit>
void visit_all(const Set& set, const Visit& visit) {
  set.visit(0, set.count(), visit);
}

// Looks up many members in one set. A set with a few strings is searched from its beginning each
// time, so it gets a temporary hash table.
class Lookup {
 public:
  Lookup(const Set& set, std::uint64_t lookups) : set_(set) {
    constexpr std::uint64_t kMany = 16;
    if (set.encoding() != Set::Encoding::kFew || std::min(lookups, set.count()) < kMany) return;
    table_.reserve(set.count());
    visit_all(set, [&](std::string_view member) {
      count_hashing(member);
      table_.insert(member);
    });
  }
  bool contains(std::string_view member) const {
    if (table_.empty()) return set_.contains(member);
    count_hashing(member);
    return table_.contains(member);
  }

 private:
  static void count_hashing(std::string_view member) {
    count_work(Effort::kVisit, 1);
    count_work(Effort::kCopy, member.size());
  }

  const Set& set_;
  boost::unordered_flat_set<std::string_view, KeyHash> table_;
};

// For looking up the members of the first set in all others.
std::vector<Lookup> lookups_in_others(const std::vector<const Set*>& sets) {
  constexpr std::size_t kTablesMax = 16;  // a command can name a million sets
  std::vector<Lookup> others;
  for (const Set* set : std::span(sets).subspan(1)) {
    others.emplace_back(*set, others.size() < kTablesMax ? sets[0]->count() : 0);
  }
  return others;
}

// Calls visit(member) for each member that all the sets have, until it returns false. Returns the
// number of members that it has looked up.
template <class Visit>
std::uint64_t visit_intersection(std::vector<const Set*> sets, const Visit& visit) {
  std::ranges::stable_sort(sets, {}, &Set::count);
  const auto others = lookups_in_others(sets);
  std::uint64_t tried = 0;
  visit_all(*sets[0], [&](std::string_view member) {
    ++tried;
    const auto has_member = [&](const Lookup& set) { return set.contains(member); };
    return !std::ranges::all_of(others, has_member) || visit(member);
  });
  return tried;
}

void count_member(std::string_view member) {
  ScratchLimit::count(ScratchLimit::kStoredElementBytes + member.size());
}

Set intersection_of(const std::vector<const Set*>& sets) {
  Set result;
  visit_intersection(sets, [&](std::string_view member) {
    count_member(member);
    result.add_new(member);
    return true;
  });
  return result;
}

// Begins with a copy of the largest set, which shares its memory.
Set union_of(const std::vector<const Set*>& sets) {
  const Set* largest = *std::ranges::max_element(sets, {}, &Set::count);
  Set result = largest->clone();
  for (const Set* set : sets) {
    if (set == largest) continue;
    visit_all(*set, [&](std::string_view member) {
      if (result.add(member)) count_member(member);
    });
  }
  return result;
}

// The members of the first set that no other set has.
Set difference_of(const std::vector<const Set*>& sets) {
  const Set& first = *sets[0];
  const auto others = std::span(sets).subspan(1);
  const auto others_count =
      std::accumulate(others.begin(), others.end(), std::uint64_t{0},
                      [](std::uint64_t sum, const Set* set) { return sum + set->count(); });
  if (others_count < first.count()) {
    Set result = first.clone();  // shares the memory
    for (const Set* set : others) {
      visit_all(*set, [&](std::string_view member) { result.erase(member); });
    }
    return result;
  }
  Set result;
  const auto lookups = lookups_in_others(sets);
  visit_all(first, [&](std::string_view member) {
    const auto has_member = [&](const Lookup& set) { return set.contains(member); };
    if (std::ranges::any_of(lookups, has_member)) return;
    count_member(member);
    result.add_new(member);
  });
  return result;
}

using Operation = Set (*)(const std::vector<const Set*>& sets);

Reply reply_with(Operation operation, const Keyspace& keyspace, Args args) {
  const auto sets = find_sets(keyspace, args.subspan(1));
  if (!sets) return sets.error();
  StringItems members;
  visit_all(operation(*sets), [&](std::string_view member) { return members.add(member); });
  return members.take_set();
}

Reply store(Operation operation, Execution& execution, Args args, std::string_view event) {
  Keyspace& keyspace = execution.keyspace();
  const auto sets = find_sets(keyspace, args.subspan(2));
  if (!sets) return sets.error();
  Set result = operation(*sets);
  const std::uint64_t count = result.count();
  set_typed(keyspace, args[1], std::move(result));
  if (count > 0) keyspace.report(EventClass::kSet, event, args[1]);
  return size_reply(count);
}

// Unlike the other operations, this one needs no memory for the result as a set.
Reply do_sinter(const Keyspace& keyspace, Args args) {
  const auto sets = find_sets(keyspace, args.subspan(1));
  if (!sets) return sets.error();
  StringItems members;
  visit_intersection(*sets, [&](std::string_view member) { return members.add(member); });
  return members.take_set();
}

Reply do_sunion(const Keyspace& keyspace, Args args) {
  return reply_with(union_of, keyspace, args);
}

Reply do_sdiff(const Keyspace& keyspace, Args args) {
  return reply_with(difference_of, keyspace, args);
}

// SINTERCARD numkeys key [key ...] [LIMIT limit]
Reply do_sintercard(const Keyspace& keyspace, Args args) {
  const auto key_count = parse_integer(args[1]);
  if (!key_count || *key_count < 1) return Reply::error("ERR numkeys should be greater than 0");
  const Args rest = args.subspan(2);
  if (static_cast<std::size_t>(*key_count) > rest.size()) {
    return Reply::error("ERR Number of keys can't be greater than number of args");
  }
  const Args keys = rest.first(static_cast<std::size_t>(*key_count));
  std::uint64_t limit = 0;  // none
  OptionReader in(rest.subspan(keys.size()));
  while (in.take("limit", 1)) limit = in.count("ERR LIMIT can't be negative");
  if (auto error = in.finish()) return std::move(*error);
  const auto sets = find_sets(keyspace, keys);
  if (!sets) return sets.error();
  std::uint64_t count = 0;
  const auto tried = visit_intersection(*sets, [&](std::string_view) { return ++count != limit; });
  keyspace.note_work(kFindWork * tried * sets->size());
  return size_reply(count);
}

Reply do_sinterstore(Execution& execution, Args args) {
  return store(intersection_of, execution, args, "sinterstore");
}

Reply do_sunionstore(Execution& execution, Args args) {
  return store(union_of, execution, args, "sunionstore");
}

Reply do_sdiffstore(Execution& execution, Args args) {
  return store(difference_of, execution, args, "sdiffstore");
}

constexpr Keys kStoredAndSources{1, -1, 1, Use::kOverwrite, Use::kRead};

}  // namespace

// clang-format off
constexpr Command kSetOperationsCommands[] = {
    {.name = "sdiff", .arity = -2, .keys = all_keys(Use::kRead), .run = do_sdiff,
     .work = kOnDifference, .since = "1.0.0", .syntax = "key [key ...]",
     .summary = "Finds the members that only the first of the sets has."},
    {.name = "sdiffstore", .arity = -3, .flags = kGrows, .keys = kStoredAndSources,
     .run = do_sdiffstore, .work = kOnDifference, .since = "1.0.0",
     .syntax = "destination key [key ...]",
     .summary = "Like SDIFF, but writes the result to a key."},
    {.name = "sinter", .arity = -2, .keys = all_keys(Use::kRead), .run = do_sinter,
     .work = kOnIntersection, .since = "1.0.0", .syntax = "key [key ...]",
     .summary = "Finds the members that all of the sets have."},
    {.name = "sintercard", .arity = -3, .keys = counted_keys(Use::kRead, 1), .run = do_sintercard,
     .work = kOnIntersection, .since = "7.0.0", .syntax = "numkeys key [key ...] [LIMIT limit]",
     .summary = "Counts the members that all of the sets have."},
    {.name = "sinterstore", .arity = -3, .flags = kGrows, .keys = kStoredAndSources,
     .run = do_sinterstore, .work = kOnIntersection, .since = "1.0.0",
     .syntax = "destination key [key ...]",
     .summary = "Like SINTER, but writes the result to a key."},
    {.name = "smembers", .arity = 2, .keys = one_key(Use::kRead), .run = do_sinter,
     .work = kOnValues, .since = "1.0.0", .syntax = "key", .summary = "Reads a whole set."},
    {.name = "sunion", .arity = -2, .keys = all_keys(Use::kRead), .run = do_sunion,
     .work = kOnUnion<Type::kSet>, .since = "1.0.0", .syntax = "key [key ...]",
     .summary = "Finds the members that any of the sets has."},
    {.name = "sunionstore", .arity = -3, .flags = kGrows, .keys = kStoredAndSources,
     .run = do_sunionstore, .work = kOnUnion<Type::kSet>, .since = "1.0.0",
     .syntax = "destination key [key ...]",
     .summary = "Like SUNION, but writes the result to a key."},
};
// clang-format on
extern constexpr Rows kSetOperationsRows{group::kSet, feature::kCollections,
                                         kSetOperationsCommands};

}  // namespace holdfast::kv
