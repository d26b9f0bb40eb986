#include "cli/backup/moment.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <iostream>
#include <optional>

#include "base/integer.hpp"
#include "base/text_file.hpp"
#include "cli/settings/values.hpp"

namespace holdfast::cli {

namespace {

// Both are in September 2001.
constexpr std::uint64_t kUnixSecondsMin = 1'000'000'000;
constexpr std::uint64_t kUnixMillisecondsMin = 1000 * kUnixSecondsMin;

using Milliseconds = std::optional<std::int64_t>;

// Takes the parts of a time from the front of a text.
class TimeText {
 public:
  explicit TimeText(std::string_view text) : rest_(text) {}

  bool at_end() const { return rest_.empty(); }
  bool is_at_digit() const { return rest_.find_first_of("0123456789") == 0; }
  // True if the whole text was read, and all numbers were there.
  bool is_finished() const { return is_ok_ && at_end(); }
  bool take(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }
  void expect(std::string_view word) { is_ok_ = take(word) && is_ok_; }
  void skip_blanks() { rest_ = without_edge_blanks(rest_); }
  std::string_view digits(std::size_t count_max = SIZE_MAX) {
    const auto found = rest_.substr(0, std::min(rest_.find_first_not_of("0123456789"), count_max));
    rest_.remove_prefix(found.size());
    is_ok_ = is_ok_ && !found.empty();
    return found;
  }
  int number(std::size_t digits_max, unsigned max) {
    const unsigned value = parse_unsigned<unsigned>(digits(digits_max)).value_or(0);
    is_ok_ = is_ok_ && value <= max;
    return static_cast<int>(value);
  }
  // The fraction of a second, or zero. It is rounded up, because entries have whole milliseconds.
  int fraction_ms() {
    if (!take(".") && !take(",")) return 0;
    const std::string all = std::string(digits()) + "000";
    const unsigned whole = parse_unsigned<unsigned>(all.substr(0, 3)).value_or(0);
    return static_cast<int>(whole) + (all.find_first_not_of('0', 3) == std::string::npos ? 0 : 1);
  }

 private:
  std::string_view rest_;
  bool is_ok_ = true;
};

std::tm local_fields(std::uint64_t unix_ms) {
  const auto seconds = static_cast<std::time_t>(unix_ms / 1000);
  std::tm fields{};
  ::tzset();
  ::localtime_r(&seconds, &fields);
  return fields;
}

// Returns the seconds by which the zone is ahead of UTC, or nullopt if the text names none.
std::optional<int> read_zone(TimeText& in) {
  in.skip_blanks();
  const bool is_named = in.take("z") || in.take("utc") || in.take("gmt");
  const bool is_behind = in.take("-");
  if (!is_behind && !in.take("+")) return is_named ? std::optional(0) : std::nullopt;
  int minutes = 60 * in.number(2, 14);
  if (in.take(":") || !in.at_end()) minutes += in.number(2, 59);
  return 60 * (is_behind ? -minutes : minutes);
}

bool read_date(TimeText& in, std::tm& fields) {
  const int year = in.number(4, 9999);
  in.expect("-");
  const int month = in.number(2, 12);
  in.expect("-");
  const int day = in.number(2, 31);
  fields.tm_year = year - 1900;
  fields.tm_mon = month - 1;
  fields.tm_mday = day;
  return (std::chrono::year(year) / month / day).ok();
}

// Returns the milliseconds, which `fields` can't hold.
int read_clock(TimeText& in, std::tm& fields) {
  fields.tm_hour = in.number(2, 23);
  in.expect(":");
  fields.tm_min = in.number(2, 59);
  if (!in.take(":")) return 0;
  fields.tm_sec = in.number(2, 60);
  return in.fraction_ms();
}

Milliseconds read_calendar_time(std::string_view text, std::uint64_t now_ms) {
  TimeText in(text);
  std::tm fields{};
  const bool has_date = text.size() > 4 && text[4] == '-' && !text.substr(0, 4).contains(':');
  const bool is_yesterday = in.take("yesterday");
  const bool has_day = has_date || is_yesterday || in.take("today");
  if (has_date && !read_date(in, fields)) return std::nullopt;
  if (has_date) in.take("t");
  in.skip_blanks();
  const int fraction_ms = has_date && !in.is_at_digit() ? 0 : read_clock(in, fields);
  const std::optional<int> zone = read_zone(in);
  if (!in.is_finished()) return std::nullopt;
  if (!has_date) {
    std::tm today = local_fields(now_ms);
    const auto in_zone = static_cast<std::time_t>(now_ms / 1000) + zone.value_or(0);
    if (zone) ::gmtime_r(&in_zone, &today);
    fields.tm_year = today.tm_year;
    fields.tm_mon = today.tm_mon;
    fields.tm_mday = today.tm_mday;
  }
  const auto days_earlier = [&](int days) -> std::int64_t {
    std::tm day = fields;
    day.tm_mday -= days;
    day.tm_isdst = -1;
    return 1000 * (zone ? ::timegm(&day) - *zone : std::mktime(&day)) + fraction_ms;
  };
  const bool is_to_come = !has_day && days_earlier(0) > static_cast<std::int64_t>(now_ms);
  return days_earlier(is_yesterday || is_to_come ? 1 : 0);
}

Milliseconds read_unix_time(std::string_view text) {
  TimeText in(text);
  in.take("@");
  const std::uint64_t whole = parse_unsigned<std::uint64_t>(in.digits()).value_or(0);
  const bool is_in_seconds = whole < kUnixMillisecondsMin;
  const int fraction_ms = is_in_seconds ? in.fraction_ms() : 0;
  if (!in.is_finished() || whole < kUnixSecondsMin || whole >= 100 * kUnixMillisecondsMin) {
    return std::nullopt;
  }
  return static_cast<std::int64_t>(is_in_seconds ? 1000 * whole : whole) + fraction_ms;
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
  const Milliseconds unix_ms = read_unix_time(text);
  return unix_ms ? unix_ms : read_calendar_time(text, now_ms);
}

std::uint64_t number_or_zero(std::string_view text) {
  try {
    Remarks ignored;
    return read_number(text, 1, INT64_MAX, ignored);
  } catch (const BadValue&) {
    return 0;
  }
}

}  // namespace

std::string Moment::to_string() const {
  return index ? "entry " + std::to_string(index.value()) : local_time_text(unix_ms);
}

Moment read_moment(std::string_view text, std::uint64_t now_ms, Index last_entry) {
  const std::string lower = in_lower_case(without_edge_blanks(text));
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

Moment read_moment_option(std::string_view option, const std::string& text, Index last_entry) {
  try {
    const Moment moment = read_moment(text, unix_now_ms(), last_entry);
    // A large index may have been meant as Unix time.
    if (!moment.index || moment.index.value() >= kUnixSecondsMin) {
      std::cerr << fmt::format("holdfast: {} '{}' is read as {}\n", option, text,
                               moment.to_string());
    }
    return moment;
  } catch (const BadValue& error) {
    throw BadValue(fmt::format("{}: {}", option, error.what()));
  }
}

std::string local_time_text(std::uint64_t unix_ms) {
  const std::tm at = local_fields(unix_ms);
  const long minutes = std::labs(at.tm_gmtoff) / 60;
  const std::string zone =
      fmt::format("{}{:02}:{:02}", at.tm_gmtoff < 0 ? '-' : '+', minutes / 60, minutes % 60);
  return fmt::format("{}-{:02}-{:02} {:02}:{:02}:{:02}.{:03} {}", at.tm_year + 1900, at.tm_mon + 1,
                     at.tm_mday, at.tm_hour, at.tm_min, at.tm_sec, unix_ms % 1000,
                     minutes == 0 ? "UTC" : zone);
}

std::uint64_t unix_now_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(now / std::chrono::milliseconds(1));
}

}  // namespace holdfast::cli
