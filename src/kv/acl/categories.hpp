#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "kv/core/command.hpp"

namespace holdfast::kv {

inline constexpr std::array<std::string_view, 21> kCategoryNames{
    "keyspace", "read",   "write",       "set",       "sortedset",  "list",        "hash",
    "string",   "bitmap", "hyperloglog", "geo",       "stream",     "pubsub",      "admin",
    "fast",     "slow",   "blocking",    "dangerous", "connection", "transaction", "scripting"};

// REQUIRES: there is a category with this name.
constexpr Categories category(std::string_view name) {
  return Categories{1} << (std::ranges::find(kCategoryNames, name) - kCategoryNames.begin());
}

// Gives a row of a command table these categories, instead of those that follow from its group and
// flags. The flags still decide between "fast" and "slow".
template <class Row>
constexpr Row in_categories(std::initializer_list<std::string_view> names, Row row) {
  row.spec.categories = 0;
  for (const std::string_view name : names) *row.spec.categories |= category(name);
  return row;
}

// In the order of ACL CAT, without the '@'.
std::span<const std::string_view> category_names();
// Finds a category, ignoring case. Returns nullopt if there is none with this name.
std::optional<Categories> find_category(std::string_view name);
// The categories of a command, which are those of Redis 7 if it has the command, too.
Categories categories_of(const CommandSpec& spec);

}  // namespace holdfast::kv
