#include "kv/acl/categories.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "kv/core/text.hpp"

namespace holdfast::kv {
namespace {

using CategoryRow = std::pair<std::string_view, Categories>;

// The groups of the documentation that have a category. Those of strings and the like have a
// category of the same name.
constexpr std::array<CategoryRow, 3> kCategoryGroups{{
    {"generic", category("keyspace")},
    {"sorted-set", category("sortedset")},
    {"transactions", category("transaction")},
}};

Categories categories_of_group(std::string_view group) {
  const auto row = std::ranges::find(kCategoryGroups, group, &CategoryRow::first);
  return row != kCategoryGroups.end() ? row->second : find_category(group).value_or(0);
}

Categories without_speed(const CommandSpec& spec) {
  if (spec.categories) return *spec.categories;
  Categories all = categories_of_group(spec.group);
  // The commands that a script calls are checked one by one. So running it is neither a read nor a
  // write, and neither is SCRIPT. FUNCTION LOAD and the like are writes.
  const bool is_for_scripts = all == category("scripting");
  if ((spec.flags & flag::kReadonly) != 0 && !is_for_scripts) all |= category("read");
  if (spec.is_write() && (!is_for_scripts || spec.name.starts_with("function|"))) {
    all |= category("write");
  }
  if ((spec.flags & flag::kBlocking) != 0) all |= category("blocking");
  if ((spec.flags & flag::kAdmin) != 0) all |= category("admin") | category("dangerous");
  return all;
}

}  // namespace

std::span<const std::string_view> category_names() {
  return kCategoryNames;
}

std::optional<Categories> find_category(std::string_view name) {
  const auto found = std::ranges::find_if(
      kCategoryNames, [&](std::string_view known) { return same_word(name, known); });
  return found == kCategoryNames.end() ? std::nullopt : std::optional(category(*found));
}

Categories categories_of(const CommandSpec& spec) {
  const bool is_fast = (spec.flags & flag::kFast) != 0;
  return without_speed(spec) | (is_fast ? category("fast") : category("slow"));
}

}  // namespace holdfast::kv
