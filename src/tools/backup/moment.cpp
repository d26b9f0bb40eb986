#include "tools/backup/moment.hpp"

#include <absl/time/time.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <optional>

#include "base/text_file.hpp"
#include "kv/core/text.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {

namespace {

// The smallest numbers that are taken for Unix times. Both fall in September 2001.
constexpr std::uint64_t kUnixSecondsMin = 1'000'000'000;
constexpr std::uint64_t kUnixMillisecondsMin = 1000 * kUnixSecondsMin;

using Milliseconds = std::optional<std::int64_t>;

std::tm local_fields(std::uint64_t unix_ms) {
  const auto seconds = static_cast<std::time_t>(unix_ms / 1000);
  std::tm fields{};
  ::tzset();
  ::localtime_r(&seconds, &fields);
  return fields;
}

bool take_prefix(std::string& text, std::string_view word) {
  const bool has_it = text.starts_with(word);
  if (has_it) text.erase(0, word.size());
  return has_it;
}

// Reads the text as a time in UTC, by the first format that fits. The default day is 1970-01-01.
std::optional<absl::Duration> parse_time(const std::string& text,
                                         std::initializer_list<const char*> formats) {
  absl::Time time;
  for (const char* format : formats) {
    if (absl::ParseTime(format, text, &time, nullptr)) return time - absl::UnixEpoch();
  }
  return std::nullopt;
}

// Rounds up to milliseconds, the resolution of log timestamps. For example, "before 5.5 ms" becomes
// "before 6 ms", which still includes an entry at 5 ms.
std::int64_t in_whole_ms(absl::Duration time) {
  return absl::ToInt64Milliseconds(absl::Ceil(time, absl::Milliseconds(1)));
}

// Returns the time by which the zone is ahead of UTC.
std::optional<absl::Duration> read_zone(std::string text) {
  const bool is_named =
      take_prefix(text, "z") || take_prefix(text, "utc") || take_prefix(text, "gmt");
  if (is_named && text.empty()) return absl::ZeroDuration();
  const bool is_behind = take_prefix(text, "-");
  if (!is_behind && !take_prefix(text, "+")) return std::nullopt;
  const auto offset = parse_time(text, {"%H", "%H:%M", "%H%M"});
  if (!offset || *offset >= absl::Hours(15)) return std::nullopt;
  return is_behind ? -*offset : *offset;
}

// Parses a date or a time of day into Unix milliseconds. Local time is converted with the C
// library, because Abseil does not understand a POSIX TZ value such as "XYZ-2".
Milliseconds read_calendar_time(std::string text, std::uint64_t now_ms) {
  constexpr std::size_t kDateBytesMin = 8;
  const bool has_date = text.find_first_not_of("0123456789") == 4 && text[4] == '-';
  const bool is_yesterday = take_prefix(text, "yesterday");
  const bool has_day = has_date || is_yesterday || take_prefix(text, "today");
  const std::size_t zone_at = text.find_first_of("zug+-", has_date ? kDateBytesMin : 0);
  const bool is_local = zone_at == std::string::npos;
  const auto zone = is_local ? absl::ZeroDuration() : read_zone(text.substr(zone_at));
  text = text.substr(0, zone_at);
  if (const auto mark = text.find('t'); has_date && mark != std::string::npos) text[mark] = ' ';
  auto shown_time =
      has_date ? parse_time(text, {"%E4Y-%m-%d", "%E4Y-%m-%d %H:%M", "%E4Y-%m-%d %H:%M:%E*S"})
               : parse_time(text, {"%H:%M", "%H:%M:%E*S"});
  if (!zone || !shown_time) return std::nullopt;
  const absl::Duration now = absl::Milliseconds(now_ms);
  const absl::Duration ahead = is_local ? absl::Seconds(local_fields(now_ms).tm_gmtoff) : *zone;
  if (!has_date) *shown_time += absl::Floor(now + ahead, absl::Hours(24));
  const auto since_epoch = [&](absl::Duration time) {
    if (!is_local) return time - *zone;
    std::tm fields = absl::ToTM(absl::UnixEpoch() + time, absl::UTCTimeZone());
    fields.tm_isdst = -1;
    return absl::Seconds(std::mktime(&fields)) + time % absl::Seconds(1);
  };
  if (is_yesterday || (!has_day && since_epoch(*shown_time) > now)) *shown_time -= absl::Hours(24);
  return in_whole_ms(since_epoch(*shown_time));
}

Milliseconds read_unix_time(std::string text) {
  take_prefix(text, "@");
  absl::Duration time;
  if (text.find_first_not_of("0123456789.") != std::string::npos || text.ends_with('.') ||
      !absl::ParseDuration(text + "s", &time) || time < absl::Seconds(kUnixSecondsMin)) {
    return std::nullopt;
  }
  if (time < absl::Seconds(kUnixMillisecondsMin)) return in_whole_ms(time);
  if (text.contains('.') || time >= absl::Seconds(100 * kUnixMillisecondsMin)) return std::nullopt;
  return absl::ToInt64Seconds(time);
}

Milliseconds read_any_time(std::string_view text, std::uint64_t now_ms) {
  constexpr std::string_view kAgo = "ago";
  const auto now = static_cast<std::int64_t>(now_ms);
  if (text == "now") return now;
  if (text.ends_with(kAgo)) {
    text.remove_suffix(kAgo.size());
    Remarks ignored;
    const Duration ago = read_time(without_edge_blanks(text), BareTime::kRefused, ignored);
    return now - std::chrono::duration_cast<std::chrono::milliseconds>(ago).count();
  }
  std::string with_dot(text);
  std::ranges::replace(with_dot, ',', '.');
  const Milliseconds unix_ms = read_unix_time(with_dot);
  return unix_ms ? unix_ms : read_calendar_time(with_dot, now_ms);
}

std::uint64_t number_or_zero(std::string_view text) {
  try {
    return read_number(text, 1, INT64_MAX);
  } catch (const BadValue&) {
    return 0;
  }
}

}  // namespace

std::string Moment::to_string() const {
  return index ? "entry " + std::to_string(index.value()) : local_time_text(unix_ms);
}

Moment read_moment(std::string_view text, std::uint64_t now_ms, Index last_entry) {
  const std::string lower = kv::lower_case(without_edge_blanks(text));
  const std::uint64_t number = number_or_zero(lower);
  if (number > 0 && (number < kUnixSecondsMin || Index(number - 1) <= last_entry)) {
    return {.index = Index(number)};
  }
  const std::int64_t unix_ms = read_any_time(lower, now_ms).value_or(0);
  if (unix_ms > 0) return {.index = {}, .unix_ms = static_cast<std::uint64_t>(unix_ms)};
  throw BadValue(shown(text) +
                 " is not the index of a log entry, such as 1234, nor a time, such as "
                 "'2026-03-01 14:05', 2026-03-01T13:05:09Z, 14:05, '10m ago' or @1772373909");
}

Moment read_moment_option(Environment& environment, std::string_view option,
                          const std::string& text, Index last_entry) {
  try {
    const Moment moment = read_moment(text, environment.unix_ms(), last_entry);
    // Tell the user how the text was understood if there may be doubt: a time was not written the
    // way we print it, or a log index is so large that the user may have meant a Unix time.
    if (moment.index ? moment.index.value() >= kUnixSecondsMin : text != moment.to_string()) {
      environment.notice(fmt::format("{} '{}' is read as {}", option, text, moment.to_string()));
    }
    return moment;
  } catch (const BadValue& error) {
    throw BadValue(fmt::format("{}: {}", option, error.what()));
  }
}

std::string local_time_text(std::uint64_t unix_ms) {
  const auto ahead = static_cast<int>(local_fields(unix_ms).tm_gmtoff);
  return absl::FormatTime(ahead == 0 ? "%Y-%m-%d %H:%M:%E3S UTC" : "%Y-%m-%d %H:%M:%E3S %Ez",
                          absl::UnixEpoch() + absl::Milliseconds(unix_ms),
                          absl::FixedTimeZone(ahead));
}

}  // namespace holdfast::tools
