#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "json/code_set.hpp"

namespace holdfast::json {

// A regular expression in which each literal or character class is replaced by a placeholder.
struct ParsedPattern {
  static constexpr char kHole = '%';

  std::string operators;      // the pattern in RE2's syntax, with kHole as the placeholder
  std::vector<CodeSet> sets;  // the characters that each placeholder matches, from left to right
  std::uint64_t size = 0;     // the number of sets and operators, with each {n,m} expanded
  std::uint64_t choices = 0;  // how many groups, or the whole pattern, have alternatives
  bool has_quantifier = false;
  bool has_word_boundary = false;
};

// Parses the syntax of Rust's crate `regex`, which RedisJSON uses. On failure, the error is the
// name of a feature that Holdfast does not support, or an empty string if the pattern is malformed.
std::expected<ParsedPattern, std::string_view> parse_pattern(std::string_view text);

CodeSet word_characters();  // the characters that \w matches

}  // namespace holdfast::json
