#include "tools/backup/moment.hpp"

#include <gtest/gtest.h>

#include "tools/common/values.hpp"

namespace holdfast::tools {
namespace {

constexpr std::uint64_t kNoonMs = 1'772'366'400'000;  // 2026-03-01 12:00 UTC
constexpr std::uint64_t kHourMs = 3'600'000;

TEST(ReadMoment, TimesAsPeopleTypeThem_AreRead) {
  const std::vector<std::pair<std::string, std::uint64_t>> cases{
      {"2026-03-01T12:00:00Z", kNoonMs},
      {" 2026-03-01 12:00 UTC ", kNoonMs},
      {"2026-3-1t13:00:00.25+01:00", kNoonMs + 250},
      {"2026-03-01 06:30:00,0001 -0530", kNoonMs + 1},
      {"2026-03-01 14:00:00+02", kNoonMs},
      {"2026-03-01Z", kNoonMs - 12 * kHourMs},
      {"11:00Z", kNoonMs - kHourMs},
      {"13:00Z", kNoonMs - 23 * kHourMs},
      {"1:00+13", kNoonMs},
      {"today 13:00 UTC", kNoonMs + kHourMs},
      {"Yesterday 11:00 UTC", kNoonMs - 25 * kHourMs},
      {"now", kNoonMs},
      {"1h30m ago", kNoonMs - 90 * 60'000},
      {"10 minutes ago", kNoonMs - 600'000},
      {"@1772366400", kNoonMs},
      {"1772366400", kNoonMs},
      {"1772366400.5", kNoonMs + 500},
      {"1772366400007", kNoonMs + 7},
      {local_time_text(kNoonMs + 42), kNoonMs + 42}};
  for (const auto& [text, unix_ms] : cases) {
    const Moment moment = read_moment(text, kNoonMs, Index(100));
    EXPECT_FALSE(moment.index) << text;
    EXPECT_EQ(moment.unix_ms, unix_ms) << text;
  }
}

TEST(ReadMoment, NumberThatIsSmallOrInTheLog_IsAnIndex) {
  EXPECT_EQ(read_moment("5000", kNoonMs, Index(100)).index, Index(5000));
  EXPECT_EQ(read_moment("1772366400", kNoonMs, Index(1772366399)).index, Index(1772366400));
  EXPECT_FALSE(read_moment("@1772366400", kNoonMs, Index(1772366399)).index);
}

TEST(ReadMoment, TextThatNamesNoMoment_IsRefused) {
  for (const char* text : {"", "0", "-5", "10m", "10 ago", "2026-02-30", "2026-03-01 24:00", "12:",
                           "2026-03-01 12:00 CET", "01.03.2026", "2:30 pm", "1960-01-01", "@12"}) {
    EXPECT_THROW(read_moment(text, kNoonMs, Index(100)), BadValue) << text;
  }
}

}  // namespace
}  // namespace holdfast::tools
