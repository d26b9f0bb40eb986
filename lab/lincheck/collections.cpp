#include "lincheck/collections.hpp"

#include <algorithm>
#include <array>

#include "base/integer.hpp"

namespace holdfast::lincheck {

namespace {

using Arguments = std::vector<std::string>;

std::int64_t size_of(const Elements& elements) {
  return static_cast<std::int64_t>(elements.size());
}

Output one(OptionalValue value) {
  return std::vector<OptionalValue>{std::move(value)};
}

std::optional<Output> count(Elements& elements, Elements&, const Arguments&) {
  return size_of(elements);
}

// Lists

void insert(Elements& list, bool at_front, std::string name) {
  list.emplace(at_front ? list.begin() : list.end(), 0, std::move(name));
}

OptionalValue take(Elements& list, bool at_front) {
  if (list.empty()) return std::nullopt;
  const auto at = at_front ? list.begin() : list.end() - 1;
  std::string name = std::move(at->second);
  list.erase(at);
  return name;
}

template <bool kAtFront>
std::optional<Output> push(Elements& list, Elements&, const Arguments& arguments) {
  insert(list, kAtFront, arguments[0]);
  return size_of(list);
}

template <bool kAtFront>
std::optional<Output> pop(Elements& list, Elements&, const Arguments&) {
  return one(take(list, kAtFront));
}

std::optional<Output> lmove(Elements& from, Elements& to, const Arguments& sides) {
  const auto is_side = [](const std::string& word) { return word == "left" || word == "right"; };
  if (!std::ranges::all_of(sides, is_side)) return std::nullopt;
  OptionalValue moved = take(from, sides[0] == "left");
  if (moved) insert(to, sides[1] == "left", *moved);
  return one(std::move(moved));
}

// Negative indexes count from the end.
std::optional<Output> lrange(Elements& list, Elements&, const Arguments& arguments) {
  auto first = parse_integer(arguments[0]);
  auto last = parse_integer(arguments[1]);
  if (!first || !last) return std::nullopt;
  if (*first < 0) *first = std::max<std::int64_t>(*first + size_of(list), 0);
  if (*last < 0) *last += size_of(list);
  std::vector<OptionalValue> found;
  for (std::int64_t i = *first; i <= *last && i < size_of(list); ++i) {
    found.emplace_back(list[static_cast<std::size_t>(i)].second);
  }
  return found;
}

// Sets and sorted sets

Elements::iterator find(Elements& members, const std::string& name) {
  return std::ranges::find(members, name, &Elements::value_type::second);
}

// Adds a member, or changes its score. Returns 1 if the member is new.
std::int64_t add(Elements& members, std::int64_t score, const std::string& name) {
  const auto old = find(members, name);
  const bool is_new = old == members.end();
  if (!is_new) members.erase(old);
  const Elements::value_type member(score, name);
  members.insert(std::ranges::lower_bound(members, member), member);
  return is_new ? 1 : 0;
}

std::optional<Output> sadd(Elements& members, Elements&, const Arguments& arguments) {
  return add(members, 0, arguments[0]);
}

std::optional<Output> zadd(Elements& members, Elements&, const Arguments& arguments) {
  const auto score = parse_integer(arguments[0]);
  if (!score) return std::nullopt;
  return add(members, *score, arguments[1]);
}

std::optional<Output> remove(Elements& members, Elements&, const Arguments& arguments) {
  const auto at = find(members, arguments[0]);
  if (at == members.end()) return std::int64_t{0};
  members.erase(at);
  return std::int64_t{1};
}

std::optional<Output> sismember(Elements& members, Elements&, const Arguments& arguments) {
  return std::int64_t{find(members, arguments[0]) == members.end() ? 0 : 1};
}

std::optional<Output> zscore(Elements& members, Elements&, const Arguments& arguments) {
  const auto at = find(members, arguments[0]);
  return one(at == members.end() ? OptionalValue() : std::to_string(at->first));
}

// Returns the member and its score, or nothing.
std::optional<Output> zpopmin(Elements& members, Elements&, const Arguments&) {
  std::vector<OptionalValue> popped;
  if (members.empty()) return popped;
  popped = {members.front().second, std::to_string(members.front().first)};
  members.erase(members.begin());
  return popped;
}

using enum CollectionType;
using enum Answer;
constexpr auto kCommands = std::to_array<CollectionCommand>({
    // name, type, keys, arguments, answer, is_read, execute
    {"lpush", kList, 1, 1, kNumber, false, push<true>},
    {"rpush", kList, 1, 1, kNumber, false, push<false>},
    {"lpop", kList, 1, 0, kElement, false, pop<true>},
    {"rpop", kList, 1, 0, kElement, false, pop<false>},
    {"lmove", kList, 2, 2, kElement, false, lmove},
    {"lrange", kList, 1, 2, kElements, true, lrange},
    {"llen", kList, 1, 0, kNumber, true, count},
    {"sadd", kSet, 1, 1, kNumber, false, sadd},
    {"srem", kSet, 1, 1, kNumber, false, remove},
    {"sismember", kSet, 1, 1, kNumber, true, sismember},
    {"scard", kSet, 1, 0, kNumber, true, count},
    {"zadd", kSortedSet, 1, 2, kNumber, false, zadd},
    {"zrem", kSortedSet, 1, 1, kNumber, false, remove},
    {"zscore", kSortedSet, 1, 1, kElement, true, zscore},
    {"zcard", kSortedSet, 1, 0, kNumber, true, count},
    {"zpopmin", kSortedSet, 1, 0, kElements, false, zpopmin},
});

}  // namespace

std::span<const CollectionCommand> collection_commands() {
  return kCommands;
}

const CollectionCommand* find_collection_command(std::string_view name) {
  const auto found = std::ranges::find(kCommands, name, &CollectionCommand::name);
  return found == kCommands.end() ? nullptr : &*found;
}

}  // namespace holdfast::lincheck
