#include "tools/common/values.hpp"

#include <absl/strings/numbers.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <optional>
#include <utility>

#include "base/integer.hpp"
#include "base/text_file.hpp"
#include "kv/core/memory_amount.hpp"
#include "kv/core/text.hpp"

namespace holdfast::tools {

namespace {

constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyz";

struct TimeUnit {
  std::string_view names;  // each between spaces; the first name is used for output
  std::int64_t microseconds;
};
constexpr std::array kTimeUnits{
    TimeUnit{" d day days ", 86'400'000'000},
    TimeUnit{" h hr hour hours ", 3'600'000'000},
    TimeUnit{" m min mins minute minutes ", 60'000'000},
    TimeUnit{" s sec secs second seconds ", 1'000'000},
    TimeUnit{" ms msec millisecond milliseconds ", 1'000},
    TimeUnit{" us usec microsecond microseconds ", 1},
};

// A number that is not negative, and may have a fraction or an exponent.
std::optional<double> any_number(std::string_view digits) {
  double number = 0;
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), number);
  const bool is_number = error == std::errc() && end == digits.end() && std::isfinite(number);
  return is_number && number >= 0 ? std::optional(number) : std::nullopt;
}

// Parses a time such as "1h30m": the last number and its unit first, then the rest recursively.
std::optional<double> microseconds_of(std::string_view text) {
  const std::size_t unit_at = text.find_last_not_of(kLetters) + 1;
  const std::string word = " " + std::string(text.substr(unit_at)) + " ";
  const auto* unit = std::ranges::find_if(
      kTimeUnits, [&](const TimeUnit& known) { return known.names.contains(word); });
  if (unit == kTimeUnits.end()) return std::nullopt;
  const auto factor = static_cast<double>(unit->microseconds);
  const std::string_view front = without_edge_blanks(text.substr(0, unit_at));
  if (const auto number = any_number(front)) return *number * factor;
  const std::size_t last_at = front.find_last_of(kLetters) + 1;
  const auto last = any_number(without_edge_blanks(front.substr(last_at)));
  if (last_at == 0 || !last) return std::nullopt;
  const auto before = microseconds_of(front.substr(0, last_at));
  return before ? std::optional(*before + *last * factor) : std::nullopt;
}

std::optional<bool> switch_of(const std::string& word) {
  if (word == "on" || word == "off") return word == "on";
  bool is_on = false;
  return absl::SimpleAtob(word, &is_on) ? std::optional(is_on) : std::nullopt;
}

// In some languages, "1.500" is fifteen hundred.
void remark_on_dot(std::string_view text, Remarks& remarks) {
  const std::size_t dot = text.find('.');
  if (dot == std::string_view::npos || text.starts_with('0') || dot == 0) return;
  if (text.find_first_not_of("0123456789", dot + 1) == dot + 4)
    remarks.push_back("the dot in " + shown(text) + " is read as a decimal point");
}

std::string separators_hint(std::string_view text) {
  return text.find_first_of(",_'") == std::string_view::npos
             ? ""
             : ". Use a dot for a fraction, and nothing between thousands";
}

}  // namespace

std::string shown(std::string_view text) {
  constexpr std::size_t kShownBytesMax = 200;
  const std::string lower = kv::lower_case(text);
  const bool assigns_secret =
      (lower.contains("pass") || lower.contains("secret")) && lower.contains('=');
  // Text with "://" or "@" may come from a URL with a password, and multi-line text may be a
  // private key. Hide those too.
  if (assigns_secret || lower.contains("://") || lower.find_first_of("@\n") != std::string::npos ||
      text.size() > kShownBytesMax) {
    return "this value";
  }
  return "'" + std::string(text) + "'";
}

std::uint64_t read_number(std::string_view text, std::uint64_t min, std::uint64_t max) {
  const auto number = parse_unsigned<std::uint64_t>(without_edge_blanks(text));
  if (number && *number >= min && *number <= max) return *number;
  throw BadValue(shown(text) + " is not a whole number from " + std::to_string(min) + " to " +
                 std::to_string(max));
}

std::uint64_t read_size(std::string_view text, Remarks& remarks) {
  const auto bytes = kv::parse_memory(without_edge_blanks(text));
  if (!bytes) {
    throw BadValue(shown(text) + " is not a size, such as 4096, 64kb, 100mb or 1.5gb" +
                   separators_hint(text));
  }
  remark_on_dot(text, remarks);
  return *bytes;
}

Duration read_time(std::string_view text, BareTime bare, Remarks& remarks) {
  constexpr double kMicrosecondsMax = 1e15;
  constexpr std::size_t kTextBytesMax = 100;
  std::string lower = kv::lower_case(without_edge_blanks(text));
  if (lower.ends_with("µs")) lower.replace(lower.rfind("µs"), std::string::npos, "us");
  std::optional<double> microseconds;
  if (const auto seconds = any_number(lower)) {
    if (*seconds != 0 && bare == BareTime::kRefused) {
      throw BadValue(shown(text) + " needs a unit, as in " + lower + "ms or " + lower + "s");
    }
    microseconds = *seconds * 1e6;
  } else if (lower.size() <= kTextBytesMax) {
    microseconds = microseconds_of(lower);
  }
  if (!microseconds) {
    throw BadValue(shown(text) + " is not a time, such as 0, 250ms, 1.5s, 10m or 1h" +
                   separators_hint(text));
  }
  if (*microseconds > kMicrosecondsMax) throw BadValue(shown(text) + " is too long for a time");
  remark_on_dot(text, remarks);
  return Duration(std::llround(*microseconds));
}

bool read_switch(std::string_view text) {
  const auto is_on = switch_of(kv::lower_case(without_edge_blanks(text)));
  if (!is_on) throw BadValue(shown(text) + " is neither yes nor no");
  return *is_on;
}

std::string read_choice(std::string_view text, const std::vector<std::string>& choices) {
  std::string word = kv::lower_case(without_edge_blanks(text));
  std::ranges::replace(word, '_', '-');
  if (const auto is_on = switch_of(word)) word = *is_on ? "yes" : "no";
  for (const auto& [other, usual] : {std::pair{"warning", "warn"},
                                     {"notice", "info"},
                                     {"verbose", "debug"},
                                     {"err", "error"},
                                     {"required", "yes"}}) {
    if (word == other) word = usual;
  }
  if (std::ranges::find(choices, word) != choices.end()) return word;
  throw BadValue(fmt::format("{} is none of {}", shown(text), fmt::join(choices, ", ")));
}

std::string size_as_text(std::uint64_t bytes) {
  for (const std::string_view name : {"gb", "mb", "kb"}) {
    const std::uint64_t unit = kv::parse_memory("1" + std::string(name)).value();
    if (bytes != 0 && bytes % unit == 0) return std::to_string(bytes / unit) + std::string(name);
  }
  return std::to_string(bytes);
}

std::string time_as_text(Duration time) {
  for (const auto& [names, microseconds] : kTimeUnits) {
    if (time.count() == 0 || time.count() % microseconds != 0) continue;
    return std::to_string(time.count() / microseconds) +
           std::string(names.substr(1, names.find(' ', 1) - 1));
  }
  return "0";
}

}  // namespace holdfast::tools
