#include "frontend/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "kv/core/text.hpp"

namespace holdfast::frontend {

namespace {

// Quotes an argument as Redis does in the output of MONITOR.
std::string escaped(std::string_view text) {
  std::string out = "\"";
  for (const char byte : text) {
    const auto code = static_cast<unsigned char>(byte);
    const auto at = std::string_view("\n\r\t\a\b\"\\").find(byte);
    if (at != std::string_view::npos) {
      out += {'\\', std::string_view("nrtab\"\\")[at]};
    } else if (code >= 0x20 && code < 0x7f) {
      out += byte;
    } else {
      out += fmt::format("\\x{:02x}", code);
    }
  }
  return out + '"';
}

}  // namespace

std::string lower(std::string_view text) {
  std::string result(text);
  std::ranges::transform(result, result.begin(), kv::lower);
  return result;
}

std::string shown_name(std::string_view name) {
  std::string shown(name);
  for (char& c : shown) {
    if (c == '|') c = ' ';
    if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
  }
  return shown;
}

bool same_word(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b, {}, kv::lower, kv::lower);
}

std::string in_quotes(std::string_view bytes) {
  return "'" + kv::printable(bytes, 128) + "'";
}

bool is_plain_name(std::string_view name) {
  return std::ranges::all_of(name, [](char c) { return c >= '!' && c <= '~'; });
}

std::string monitor_line(std::uint64_t unix_time_us, std::uint32_t database,
                         std::string_view sender, std::span<const std::string_view> words) {
  constexpr std::uint64_t kMicrosPerSecond = 1'000'000;
  std::string line = fmt::format("{}.{:06} [{} {}]", unix_time_us / kMicrosPerSecond,
                                 unix_time_us % kMicrosPerSecond, database, sender);
  for (const std::string_view word : words) line += ' ' + escaped(word);
  return line;
}

std::optional<double> parse_seconds(std::string_view text) {
  double value = 0;
  const char* end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value, std::chars_format::fixed);
  // The negated comparison is also true for NaN, which must be rejected.
  if (error != std::errc() || stop != end || !(value >= 0 && value <= 3600)) return std::nullopt;
  return value;
}

}  // namespace holdfast::frontend
