#include "frontend/core/text.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/escape.hpp"
#include "kv/core/text.hpp"

namespace holdfast::frontend {

std::string lower(std::string_view text) {
  return kv::lower_case(text);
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
  for (const std::string_view word : words) {
    line += " \"" + with_escapes(word, "\n\r\t\a\b\"\\") + '"';
  }
  return line;
}

}  // namespace holdfast::frontend
