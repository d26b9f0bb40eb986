#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "kv/core/reply.hpp"

#include "base/double_text.hpp"
#include "kv/core/batch.hpp"

namespace holdfast::kv {

// Floating point numbers as Redis reads them: the same text as strtod(), including hexadecimal
// numbers and "inf", but not "nan" and no surrounding spaces. Return nullopt for any other text,
// and if the number is out of range.
std::optional<double> parse_double(std::string_view text);
// Compute with the result only through base/extended.hpp.
std::optional<long double> parse_long_double(std::string_view text);

// Prints up to 17 decimal places, without zeros at the end. All replicas must produce the same
// text. They do, because glibc rounds correctly when it reads and prints a long double.
std::string long_double_text(long double value);

inline Reply not_a_float() {
  return Reply::error("ERR value is not a valid float");
}

// The text of a score that a script sees, or that is a string in a reply, under these rules.
inline DoubleText score_text(double score, std::uint32_t rules) {
  using enum DoubleText::Form;
  return DoubleText(score, has(rules, feature::kRedis8Replies) ? kRedis : kShortest);
}

}  // namespace holdfast::kv
