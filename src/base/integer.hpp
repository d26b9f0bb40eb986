#pragma once

#include <array>
#include <charconv>
#include <concepts>
#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>

namespace holdfast {

// Integers as text. No function here accepts a plus sign, spaces, or anything after the digits.

// Reads a whole number of any unsigned type. Leading zeros are allowed. Returns nullopt if `text`
// is not a number in that base or does not fit the type.
template <std::unsigned_integral T>
std::optional<T> parse_unsigned(std::string_view text, int base = 10) {
  T value = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value, base);
  if (error != std::errc() || stop != end) return std::nullopt;
  return value;
}

// Reads an integer as Redis reads command arguments and the lengths in its protocol: only the
// text that Redis itself would print for an int64. Unlike parse_unsigned(), it refuses leading
// zeros, and it refuses "-0".
inline std::optional<std::int64_t> parse_integer(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  if (is_negative) text.remove_prefix(1);
  // So many digits always fit into 64 bits without a sign.
  if (text.empty() || text.size() > std::numeric_limits<std::uint64_t>::digits10)
    return std::nullopt;
  if (text[0] == '0' && (is_negative || text.size() > 1)) return std::nullopt;
  std::uint64_t value = 0;
  for (const char digit : text) {
    if (digit < '0' || digit > '9') return std::nullopt;
    value = 10 * value + static_cast<std::uint64_t>(digit - '0');
  }
  if (value > std::uint64_t{INT64_MAX} + (is_negative ? 1 : 0)) return std::nullopt;
  return static_cast<std::int64_t>(is_negative ? -value : value);
}

// The decimal text of an int64, held in the object itself, so that no memory is allocated.
class IntegerText {
 public:
  explicit IntegerText(std::int64_t value) {
    const auto [end, error] = std::to_chars(digits_.data(), digits_.data() + digits_.size(), value);
    size_ = static_cast<std::size_t>(end - digits_.data());
  }
  std::string_view view() const { return {digits_.data(), size_}; }

 private:
  std::array<char, 20> digits_;  // "-9223372036854775808"
  std::size_t size_ = 0;
};

constexpr std::uint64_t minus_or_zero(std::uint64_t number, std::uint64_t subtracted) {
  return number > subtracted ? number - subtracted : 0;
}

}  // namespace holdfast
