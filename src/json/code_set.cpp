#include "json/code_set.hpp"

#include <algorithm>
#include <bit>
#include <charconv>
#include <iterator>

#include "base/work_meter.hpp"
#include "json/unicode_tables.hpp"

namespace holdfast::json {

CodeSet CodeSet::of_ranges(std::u32string_view pairs) {
  CodeSet set;
  for (std::size_t at = 0; at < pairs.size(); at += 2) set.append(pairs[at], pairs[at + 1]);
  return set;
}

CodeSet CodeSet::of_categories(std::initializer_list<std::string_view> names) {
  count_work(Effort::kJsonParsing, (2 + names.size()) * kCategoryRuns.size());
  CodeSet set;
  std::uint32_t first = 0;
  for (const char* run = kCategoryRuns.begin(); run != kCategoryRuns.end();) {
    const std::string_view category(run, 2);
    std::uint32_t length = 0;
    run = std::from_chars(run + 2, kCategoryRuns.end(), length).ptr;
    if (std::ranges::any_of(names, [&](auto name) { return category.starts_with(name); }))
      set.append(first, first + length - 1);
    first += length;
  }
  return set;
}

void CodeSet::append(char32_t first, char32_t last) {
  if (bounds_.empty() || bounds_.back() < first) bounds_.insert(bounds_.end(), {first, first});
  bounds_.back() = last + 1;
}

void CodeSet::add(const CodeSet& other) {
  std::vector<char32_t> all;
  std::ranges::set_union(bounds_, other.bounds_, std::back_inserter(all));
  count_sorting(all.size());
  std::vector<char32_t> kept;
  for (const char32_t bound : all) {
    const bool was_inside = kept.size() % 2 == 1;
    if ((contains(bound) || other.contains(bound)) != was_inside) kept.push_back(bound);
  }
  bounds_ = std::move(kept);
}

// Adds all case variants of the set's letters. The table only maps each letter to its case-folded
// form, so this takes two rounds. For "K", the first adds the folded form "k", and the second adds
// the Kelvin sign, which also folds to "k".
void CodeSet::add_other_cases() {
  for (int round = 0; round < 2 && !bounds_.empty(); ++round) {
    const auto is_near = [&](char32_t first, char32_t length) {
      return first < bounds_.back() && first + length >= bounds_.front();
    };
    std::vector<char32_t> found;
    count_work(Effort::kComparison, kFoldings.size());
    for (const auto& [first, length, stride, folded] : kFoldings) {
      if (!is_near(first, length) && !is_near(folded, length)) continue;
      count_work(Effort::kSorting, (length + 1) * std::bit_width(bounds_.size()));
      for (char32_t at = 0; at <= length; at += stride) {
        const bool has_folded = contains(folded + at);
        if (contains(first + at) != has_folded) found.push_back((has_folded ? first : folded) + at);
      }
    }
    std::ranges::sort(found);
    CodeSet others;
    for (const char32_t character : found) others.append(character, character);
    add(others);
  }
}

void CodeSet::invert() {
  if (contains(0)) {
    bounds_.erase(bounds_.begin());
  } else {
    bounds_.insert(bounds_.begin(), 0);
  }
  // An odd number of bounds leaves the last range open. Close it, or drop it if it would be empty.
  if (bounds_.size() % 2 == 0) return;
  constexpr char32_t kEnd = 0x110000;
  if (bounds_.back() == kEnd) return bounds_.pop_back();
  bounds_.push_back(kEnd);
}

bool CodeSet::contains(char32_t character) const {
  return (std::ranges::upper_bound(bounds_, character) - bounds_.begin()) % 2 == 1;
}

}  // namespace holdfast::json
