#include "kv/core/floats.hpp"

#include <array>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <cstdlib>

#include "base/extended.hpp"
#include "base/work_meter.hpp"

namespace holdfast::kv {
namespace {

// Enough for all digits of the largest long double and 17 decimal places.
constexpr std::size_t kLongDoubleBytesMax = 5 * 1024;

// `convert` is strtod() or extended::read().
template <class Number>
std::optional<Number> parse_with(Number (*convert)(const char*, char**), std::string_view text) {
  const std::string copy(text);
  // The C functions skip leading spaces.
  if (copy.empty() || std::isspace(static_cast<unsigned char>(copy[0])) != 0) return std::nullopt;
  char* end = nullptr;
  errno = 0;
  const Number value = convert(copy.c_str(), &end);
  const bool out_of_range = errno == ERANGE && (std::isinf(value) || value == 0);
  const bool is_whole = end == copy.c_str() + copy.size();
  if (!is_whole || out_of_range || std::isnan(value)) return std::nullopt;
  return value;
}

}  // namespace

std::optional<double> parse_double(std::string_view text) {
  count_work(Effort::kParsing, text.size());
  // This is much faster, and reads most numbers.
  double value = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value);
  if (error == std::errc() && stop == end && std::isfinite(value)) return value;
  return parse_with(std::strtod, text);
}

std::optional<long double> parse_long_double(std::string_view text) {
  if (text.size() >= kLongDoubleBytesMax) return std::nullopt;
  const auto value = parse_with(extended::read, text);
  // A large exponent takes as long as many digits. Without a value, it may have been out of range.
  const int exponent = !value                                 ? 4096
                       : std::isfinite(*value) && *value != 0 ? std::ilogb(*value)
                                                              : 0;
  count_work(Effort::kLongFloat,
             text.size() / 4 + static_cast<std::size_t>(std::abs(exponent)) / 32);
  return value;
}

std::string long_double_text(long double value) {
  std::array<char, kLongDoubleBytesMax> digits;
  const int size = std::snprintf(digits.data(), digits.size(), "%.17Lf", value);
  // The time grows with the square of the length.
  count_work(Effort::kLongFloat, static_cast<std::uint64_t>(size + size * size / 400));
  std::string text(digits.data(), static_cast<std::size_t>(size));
  text.resize(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

}  // namespace holdfast::kv
