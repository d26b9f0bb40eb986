#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "base/utf8.hpp"

namespace holdfast::json {

// A set of Unicode characters. Categories and cases come from json/unicode_tables.hpp, so they are
// the same on every system. The functions that build sets report their cost to count_work().
class CodeSet {
 public:
  CodeSet() = default;
  CodeSet(char32_t first, char32_t last) : bounds_{first, last + 1} {}
  // Makes a set from pairs of a first and a last character, in ascending order: U"09az" is
  // [0-9a-z].
  static CodeSet of_ranges(std::u32string_view pairs);
  // Each name is a Unicode general category such as "Lu", or a group of categories such as "L".
  static CodeSet of_categories(std::initializer_list<std::string_view> names);

  void add(const CodeSet& other);
  void add_other_cases();
  void invert();

  bool contains(char32_t character) const;
  // The sorted bounds of the set's half-open ranges: begin, end, begin, end, and so on.
  std::span<const char32_t> bounds() const { return bounds_; }
  bool operator==(const CodeSet&) const = default;

 private:
  // Adds the characters from `first` to `last` at the upper end of the set.
  // REQUIRES: no existing range begins after `first`, or ends after `last`.
  void append(char32_t first, char32_t last);

  std::vector<char32_t> bounds_;
};

}  // namespace holdfast::json
