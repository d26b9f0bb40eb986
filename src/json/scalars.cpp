#include "json/scalars.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <type_traits>
#include <utility>

#include "base/work_meter.hpp"

namespace holdfast::json {
namespace {

constexpr std::string_view kEscapedBytes = "\"\\\b\f\n\r\t";
constexpr std::string_view kEscapeLetters = "\"\\bfnrt";

template <class T>
std::errc read_whole(std::string_view text, T& value) {
  const auto [end, error] = std::from_chars(text.begin(), text.end(), value);
  return end == text.end() ? error : std::errc::invalid_argument;
}

// Returns the exponent after a number's "e", or zero if there is none. Returns nullopt beyond
// kExponentMax, so that all replicas accept the same numbers. Documents are parsed by Boost.JSON,
// and only some of its versions, such as 1.81, reject exponents near 2^31.
std::optional<int> exponent_of(std::string_view text) {
  constexpr int kExponentMax = 999'999'999;
  const auto* letter = std::ranges::find_if(text, [](char byte) { return (byte | 0x20) == 'e'; });
  if (letter == text.end()) return 0;
  std::string_view digits(letter + 1, text.end());
  if (digits.starts_with('+')) digits.remove_prefix(1);
  int exponent = 0;
  if (read_whole(digits, exponent) != std::errc()) return std::nullopt;
  if (exponent < -kExponentMax || exponent > kExponentMax) return std::nullopt;
  return exponent;
}

std::optional<Number> read_double(std::string_view text) {
  count_work(Effort::kJsonDouble, text.size());
  double value = 0;
  const std::errc error = read_whole(text, value);
  if (error == std::errc::invalid_argument || !std::isfinite(value)) return std::nullopt;
  if (value != 0) return value;
  const std::optional<int> exponent = exponent_of(text);
  if (!exponent) return std::nullopt;
  if (error == std::errc()) return value;
  // The number is outside the range of a double. Reject it if it is too large, and round it to zero
  // if it is too small.
  const auto point = static_cast<std::int64_t>(std::min(text.find_first_of(".eE"), text.size()));
  const auto first = static_cast<std::int64_t>(text.find_first_of("123456789"));
  if (point - first + *exponent > 0) return std::nullopt;
  return text.starts_with('-') ? -0.0 : 0.0;
}

// Uses scientific notation for the same magnitudes as Redis: below 1e-5, and from 1e16 on.
void append_double(std::string& out, double value) {
  const double size = std::abs(value);
  const bool is_plain = size == 0 || (size >= 1e-5 && size < 1e16);
  std::array<char, 32> buffer;
  const auto format = is_plain ? std::chars_format::fixed : std::chars_format::scientific;
  const std::string_view text(buffer.data(),
                              std::to_chars(buffer.begin(), buffer.end(), value, format).ptr);
  count_work(Effort::kJsonDouble, 2 * text.size());
  out += text;
  if (is_plain && !text.contains('.')) out += ".0";
  if (!is_plain && text.contains("e-0")) out.erase(out.size() - 2, 1);
}

}  // namespace

std::optional<Number> read_number(std::string_view text) {
  if (std::int64_t small = 0; read_whole(text, small) == std::errc() && text != "-0") return small;
  if (std::uint64_t large = 0; read_whole(text, large) == std::errc()) return large;
  return read_double(text);
}

double to_double(const Number& number) {
  return std::visit([](auto value) { return static_cast<double>(value); }, number);
}

std::partial_ordering compare(const Number& left, const Number& right) {
  if (std::holds_alternative<double>(left) || std::holds_alternative<double>(right))
    return to_double(left) <=> to_double(right);
  // Both are integers. A variant orders every uint64_t after every int64_t, which is correct here,
  // because Number uses uint64_t only above INT64_MAX.
  return left <=> right;
}

void append_number(std::string& out, const Number& number) {
  std::visit(
      [&]<class T>(T value) {
        if constexpr (std::is_integral_v<T>) {
          out += std::to_string(value);
        } else {
          append_double(out, value);
        }
      },
      number);
}

void append_escaped(std::string& out, std::string_view bytes) {
  constexpr std::string_view kHexDigits = "0123456789abcdef";
  const char* plain = bytes.begin();
  for (const char& byte : bytes) {
    const auto code = static_cast<unsigned char>(byte);
    if (code >= ' ' && byte != '"' && byte != '\\') continue;
    out.append(std::string_view(std::exchange(plain, &byte + 1), &byte)) += '\\';
    if (const std::size_t at = kEscapedBytes.find(byte); at != std::string_view::npos) {
      out += kEscapeLetters[at];
    } else {
      out += {'u', '0', '0', kHexDigits[code / 16U], kHexDigits[code % 16U]};
    }
  }
  out += std::string_view(plain, bytes.end());
}

void append_string(std::string& out, std::string_view bytes) {
  out += '"';
  append_escaped(out, bytes);
  out += '"';
}

std::string unescape(std::string escaped) {
  std::size_t kept = escaped.find('\\');
  if (kept == std::string::npos) return escaped;
  count_work(Effort::kJsonParsing, escaped.size());
  for (std::size_t at = kept; at < escaped.size(); ++at) {
    char byte = escaped[at];
    if (byte == '\\') {
      ++at;
      if (const auto letter = kEscapeLetters.find(escaped[at]); letter != std::string::npos) {
        byte = kEscapedBytes[letter];
      } else if (at + 4 < escaped.size()) {
        std::from_chars(&escaped[at + 1], &escaped[at + 5], byte, 16);
        at += 4;
      }
    }
    escaped[kept++] = byte;
  }
  escaped.resize(kept);
  return escaped;
}

}  // namespace holdfast::json
