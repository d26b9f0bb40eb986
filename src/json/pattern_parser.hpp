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

  std::string operators;      // in the syntax of RE2, with a kHole for each set
  std::vector<CodeSet> sets;  // in the order of the holes
  std::uint64_t size = 0;     // the number of sets and operators, with each {n,m} expanded
  bool has_word_boundary = false;
};

// The syntax is that of Rust's crate `regex`, which RedisJSON uses. The error names what Holdfast
// does not support. It is empty for a malformed pattern.
std::expected<ParsedPattern, std::string_view> parse_pattern(std::string_view text);

CodeSet word_characters();  // the characters that \w matches

}  // namespace holdfast::json
