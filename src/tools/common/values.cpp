#include "tools/common/values.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cmath>
#include <limits>
#include <optional>
#include <utility>

#include "base/integer.hpp"
#include "base/text_file.hpp"
#include "kv/core/text.hpp"

namespace holdfast::tools {

namespace {

constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyz";
constexpr std::uint64_t kSizeMax = std::numeric_limits<std::uint64_t>::max();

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

// Splits "1.5 gb" into "1.5" and "gb".
std::pair<std::string_view, std::string_view> split_unit(std::string_view text) {
  const std::size_t unit_at = text.find_last_not_of(kLetters) + 1;
  return {without_edge_blanks(text.substr(0, unit_at)), text.substr(unit_at)};
}

// Parses a decimal or 0x hexadecimal integer. A leading zero means octal, as in earlier releases.
std::optional<std::uint64_t> whole_number(std::string_view digits, Remarks& remarks) {
  if (digits.starts_with('+')) digits.remove_prefix(1);
  if (digits.starts_with("0x")) return parse_unsigned<std::uint64_t>(digits.substr(2), 16);
  const auto decimal = parse_unsigned<std::uint64_t>(digits);
  const auto octal = parse_unsigned<std::uint64_t>(digits, 8);
  if (!digits.starts_with('0') || !octal || octal == decimal) return decimal;
  remarks.push_back(shown(digits) + " is read as " + std::to_string(*octal) +
                    ", because a number with a leading zero is octal");
  return octal;
}

// A number that is not negative, and may have a fraction or an exponent.
std::optional<double> any_number(std::string_view digits, Remarks& remarks) {
  if (const auto whole = whole_number(digits, remarks)) return static_cast<double>(*whole);
  if (digits.starts_with('+')) digits.remove_prefix(1);
  const std::string text(digits);
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const bool is_number = error == std::errc() && end == text.data() + text.size();
  if (!is_number || !std::isfinite(number) || number < 0) return std::nullopt;
  if (text.size() > 4 && text[text.size() - 4] == '.' && number >= 1 && !text.contains('e')) {
    remarks.push_back("the dot in " + shown(text) + " is read as a decimal point");
  }
  return number;
}

std::optional<std::uint64_t> size_unit(std::string_view unit) {
  if (unit.empty() || unit == "b" || unit == "byte" || unit == "bytes") return 1;
  const std::size_t power = std::string_view("kmgtpe").find(unit.front());
  const std::string_view rest = unit.substr(1);
  const bool is_known = rest.empty() || rest == "b" || rest == "i" || rest == "ib";
  if (power == std::string_view::npos || !is_known) return std::nullopt;
  return std::uint64_t{1} << (10 * (power + 1));
}

// Parses a time such as "1h30m": the last number and its unit first, then the rest recursively.
std::optional<double> microseconds_of(std::string_view text, Remarks& remarks) {
  const auto [front, name] = split_unit(text);
  const std::string word = " " + std::string(name) + " ";
  const auto* unit = std::ranges::find_if(
      kTimeUnits, [&](const TimeUnit& known) { return known.names.contains(word); });
  if (unit == kTimeUnits.end()) return std::nullopt;
  const auto factor = static_cast<double>(unit->microseconds);
  if (front.empty()) return factor;
  if (const auto number = any_number(front, remarks)) return *number * factor;
  const std::size_t last_at = front.find_last_of(kLetters) + 1;
  const auto last = any_number(without_edge_blanks(front.substr(last_at)), remarks);
  if (last_at == 0 || !last) return std::nullopt;
  const auto before = microseconds_of(front.substr(0, last_at), remarks);
  return before ? std::optional(*before + *last * factor) : std::nullopt;
}

std::optional<bool> switch_of(const std::string& word) {
  const auto is_in = [&](std::string_view words) { return words.contains(" " + word + " "); };
  if (word.contains(' ') && word.find_first_of("0123456789") != 0) return std::nullopt;
  if (is_in(" yes y true t on enable enabled + ")) return true;
  if (is_in(" no n false f off disable disabled - ")) return false;
  const std::size_t digits_at = word.starts_with('+') ? 1 : 0;
  std::int64_t number = 0;
  const auto read = std::from_chars(word.data() + digits_at, word.data() + word.size(), number);
  return read.ec == std::errc() ? std::optional(number > 0) : std::nullopt;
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

std::uint64_t read_number(std::string_view text, std::uint64_t min, std::uint64_t max,
                          Remarks& remarks) {
  const auto number = whole_number(kv::lower_case(without_edge_blanks(text)), remarks);
  if (number && *number >= min && *number <= max) return *number;
  throw BadValue(shown(text) + " is not a whole number from " + std::to_string(min) + " to " +
                 std::to_string(max));
}

std::uint64_t read_size(std::string_view text, Remarks& remarks) {
  const std::string lower = kv::lower_case(without_edge_blanks(text));
  const auto [digits, name] = split_unit(lower);
  const auto unit = size_unit(name);
  const auto malformed = [&] {
    return BadValue(shown(text) + " is not a size, such as 4096, 64kb, 100mb or 1.5gb" +
                    separators_hint(text));
  };
  const auto too_large = [&] { return BadValue(shown(text) + " is too large for a size"); };
  if (lower.empty() || !unit) throw malformed();
  std::uint64_t bytes = *unit;
  if (digits.starts_with('-')) {
    // As in earlier releases, a negative number wraps around, which in effect means "no limit".
    const auto magnitude = whole_number(digits.substr(1), remarks);
    if (!magnitude || (*unit != 1 && *magnitude != 0)) throw malformed();
    if (*magnitude != 0) remarks.push_back(shown(text) + " is read as a size without a limit");
    return 0 - *magnitude;
  }
  if (const auto whole = whole_number(digits, remarks)) {
    if (__builtin_mul_overflow(*whole, *unit, &bytes)) throw too_large();
  } else if (!digits.empty()) {
    const auto number = any_number(digits, remarks);
    // A plain number of bytes must be whole: "1.5" probably lacks its unit. "1.000" is rejected
    // too, because its dot may be a thousands separator.
    const bool is_whole = number && *number == std::floor(*number) && !digits.ends_with(".000");
    if (!number || (*unit == 1 && !is_whole)) throw malformed();
    const double exact = std::round(*number * static_cast<double>(*unit));
    if (exact >= static_cast<double>(kSizeMax)) throw too_large();
    bytes = static_cast<std::uint64_t>(exact);
  }
  const std::string reading = shown(text) + " is read as " + std::to_string(bytes) + " bytes";
  if (digits.empty()) {
    remarks.push_back(reading);
  } else if (bytes != 0 && (name == "k" || name == "m" || name == "g")) {
    remarks.push_back(reading + ". In CONFIG SET and in Redis, " + std::string(name) +
                      " is a power of 1000; " + std::string(name) +
                      "b is a power of 1024 everywhere");
  }
  return bytes;
}

Duration read_time(std::string_view text, BareTime bare, Remarks& remarks) {
  constexpr double kMicrosecondsMax = 1e15;
  constexpr std::size_t kTextBytesMax = 100;
  std::string lower = kv::lower_case(without_edge_blanks(text));
  if (lower.ends_with("µs")) lower.replace(lower.rfind("µs"), std::string::npos, "us");
  std::optional<double> microseconds;
  if (lower.find_first_not_of("0123456789.+-e") == std::string::npos) {
    // Strip leading zeros: unlike other numbers, seconds without a unit are never octal.
    while (lower.size() > 1 && lower[0] == '0' && std::isdigit(lower[1]) != 0) lower.erase(0, 1);
    const auto seconds = any_number(lower, remarks);
    if (seconds && *seconds != 0 && bare == BareTime::kRefused) {
      throw BadValue(shown(text) + " needs a unit, as in " + lower + "ms or " + lower + "s");
    }
    if (seconds) microseconds = *seconds * 1e6;
  } else if (lower.size() <= kTextBytesMax) {
    microseconds = microseconds_of(lower, remarks);
  }
  if (!microseconds) {
    throw BadValue(shown(text) + " is not a time, such as 0, 250ms, 1.5s, 10m or 1h" +
                   separators_hint(text));
  }
  if (*microseconds > kMicrosecondsMax) throw BadValue(shown(text) + " is too long for a time");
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
  std::string list;
  for (const std::string& choice : choices) list += (list.empty() ? "" : ", ") + choice;
  throw BadValue(shown(text) + " is none of " + list);
}

std::string size_as_text(std::uint64_t bytes) {
  for (const std::string_view name : {"gb", "mb", "kb"}) {
    const std::uint64_t unit = *size_unit(name);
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
