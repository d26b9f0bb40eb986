#include "server/entry_monitor.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <iostream>
#include <vector>

#include "base/check.hpp"

namespace holdfast::server {
namespace {

constexpr std::uint64_t kMebibyte = 1 << 20;

std::string look_at(CostlyEntries& costly, int ms, std::uint64_t entry, std::uint64_t mebibytes) {
  const Instant now{std::chrono::milliseconds(ms)};
  return costly.look(now, entry, mebibytes * kMebibyte).value_or("");
}

TEST(BusyMeter, SeriesOfRequests_IsBusyOnlyWhileTheyAreLong) {
  const kv::Command sort{.name = "sort"};
  BusyMeter meter;
  std::uint64_t ms = 0;
  const auto lines_in_3_s = [&](std::uint64_t request_ms) {
    int lines = 0;
    for (int look = 0; look < 150; ++look, ms += 20) {
      const Instant now{std::chrono::milliseconds(ms)};
      lines += meter.look(now, 7, {1 + ms / request_ms, &sort}) ? 1 : 0;
    }
    return lines;
  };
  EXPECT_EQ(lines_in_3_s(300), 2);
  EXPECT_EQ(meter.busy().value().command, "sort");
  EXPECT_EQ(lines_in_3_s(5), 0);
  EXPECT_FALSE(meter.busy());
}

TEST(CostlyEntries, ManySmallEntries_AreNotReported) {
  CostlyEntries costly;
  for (std::uint64_t i = 1; i < 200; ++i) {
    EXPECT_EQ(look_at(costly, static_cast<int>(20 * i), i, 1000 + 10 * i), "");
  }
}

TEST(CostlyEntries, EntryTakesMemory_IsReportedAtEachDoublingAndAtItsEnd) {
  CostlyEntries costly;
  EXPECT_EQ(look_at(costly, 0, 0, 100), "");
  EXPECT_EQ(look_at(costly, 20, 7, 140),
            "executing log entry 7, which has taken 0 ms and 40 MiB of memory so far");
  EXPECT_EQ(look_at(costly, 40, 7, 160), "");
  EXPECT_THAT(look_at(costly, 60, 7, 180), testing::HasSubstr("80 MiB"));
  EXPECT_EQ(look_at(costly, 80, 8, 180), "log entry 7 was executed");
  EXPECT_EQ(look_at(costly, 100, 0, 180), "");
}

TEST(CostlyEntries, EntryTakesASecond_IsReported) {
  CostlyEntries costly;
  EXPECT_EQ(look_at(costly, 0, 7, 100), "");
  EXPECT_EQ(look_at(costly, 900, 7, 100), "");
  EXPECT_THAT(look_at(costly, 1000, 7, 100),
              testing::HasSubstr("entry 7, which has taken 1000 ms"));
}

// Calls `execute` under an EntryMonitor, as if the node were applying log entry 7.
void execute_watched(const std::function<void()>& execute) {
  const EntryMonitor watch([](const std::string& line) {
    std::cerr << line << "\n";
    static_cast<void>(std::raise(SIGKILL));
  });
  EntryMonitor::entry() = 7;
  execute();
}

TEST(EntryWatchDeathTest, CheckFails_LastLineNamesTheEntry) {
  EXPECT_EXIT(execute_watched([] { CHECK(false); }), testing::KilledBySignal(SIGABRT),
              "CHECK failed.*SIGABRT. while it executes log entry 7");
}

TEST(EntryWatchDeathTest, InvalidMemoryAccess_LastLineNamesTheEntry) {
  EXPECT_DEATH(execute_watched([] { static_cast<void>(std::raise(SIGSEGV)); }),
               "SIGSEGV. while it executes log entry 7");
}

TEST(EntryWatchDeathTest, AllocationFails_LastLineNamesTheEntry) {
  EXPECT_EXIT(execute_watched([] { EntryMonitor::exit_if_executing(std::bad_alloc()); }),
              testing::ExitedWithCode(1), "out of memory. while it executes log entry 7");
}

TEST(EntryWatchDeathTest, KilledWhileItTakesMemory_EntryWasNamedBefore) {
  const auto take_memory = [] {
    const std::vector<char> taken(64 * kMebibyte, 'x');
    for (;;) ::pause();
  };
  EXPECT_EXIT(execute_watched(take_memory), testing::KilledBySignal(SIGKILL),
              "executing log entry 7");
}

}  // namespace
}  // namespace holdfast::server
