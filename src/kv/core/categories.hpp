#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "kv/core/text.hpp"

namespace holdfast::kv {

// A set of ACL categories, such as @read, with one bit for each.
using Categories = std::uint32_t;

// In the order of ACL CAT, without the '@'.
inline constexpr std::array<std::string_view, 24> kCategoryNames{
    "keyspace", "read",        "write",      "set",         "sortedset", "list",  "hash", "string",
    "bitmap",   "hyperloglog", "geo",        "stream",      "pubsub",    "admin", "fast", "slow",
    "blocking", "dangerous",   "connection", "transaction", "scripting", "bloom", "json", "search"};

// The categories with these names. A wrong name does not compile.
consteval Categories categories(std::initializer_list<std::string_view> names) {
  Categories all = 0;
  for (const std::string_view name : names) {
    std::size_t bit = 0;
    while (kCategoryNames.at(bit) != name) ++bit;
    all |= Categories{1} << bit;
  }
  return all;
}

// Finds a category, ignoring case. Returns nullopt if there is none with this name.
inline std::optional<Categories> find_category(std::string_view name) {
  const auto* found = std::ranges::find_if(
      kCategoryNames, [&](std::string_view known) { return same_word(name, known); });
  if (found == kCategoryNames.end()) return std::nullopt;
  return Categories{1} << (found - kCategoryNames.begin());
}

}  // namespace holdfast::kv
