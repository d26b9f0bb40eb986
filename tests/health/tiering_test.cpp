#include "health/tiering.hpp"

#include <gtest/gtest.h>

namespace holdfast::health {
namespace {

using namespace std::chrono_literals;

class ColdReads : public testing::Test {
 protected:
  ColdReads() { meter_.add(now_, counts_); }

  // Each second has this many lookups and cold reads, and each read takes 2 ms.
  ColdReadFacts run(Duration time, std::uint64_t lookups, std::uint64_t reads) {
    for (const Instant end = now_ + time; now_ < end;) {
      now_ += 1s;
      counts_.lookups += lookups;
      counts_.reads += reads;
      counts_.read_time += static_cast<std::int64_t>(reads) * 2ms;
      meter_.add(now_, counts_);
    }
    return meter_.facts();
  }

  Instant now_;
  ColdReadCounts counts_;
  ColdReadMeter meter_;
};

TEST_F(ColdReads, SteadyReads_GiveTheRatesOfTheLastMinute) {
  run(2min, 1000, 900);
  const ColdReadFacts facts = run(1min, 1000, 250);
  EXPECT_EQ(facts.per_minute, 15'000U);
  EXPECT_EQ(facts.per_mille, 250U);
  EXPECT_EQ(facts.mean_us, 2000U);
  EXPECT_EQ(run(1min, 1000, 0).per_minute, 0U);
}

TEST_F(ColdReads, MoreReadsThanLookups_TheShareIsCapped) {
  EXPECT_EQ(run(5s, 0, 10).per_mille, 1000U);
}

TEST_F(ColdReads, ShortScanOrFewReads_AreNoWorkingSet) {
  EXPECT_EQ(run(10min, 99, 99).busy_minutes, 0U);
  EXPECT_EQ(run(2min, 100'000, 100'000).busy_minutes, 2U);
  EXPECT_EQ(run(1min, 1000, 10).busy_minutes, 0U);
  EXPECT_EQ(run(10min, 1000, 400).busy_minutes, 5U);
}

TEST_F(ColdReads, CountersBeginAgain_TheRatesDoToo) {
  run(2min, 1000, 900);
  counts_ = {};
  EXPECT_EQ(run(10s, 1000, 100).per_mille, 100U);
}

}  // namespace
}  // namespace holdfast::health
