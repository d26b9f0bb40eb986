#include "frontend/shared/cold_pace.hpp"

#include <gtest/gtest.h>

namespace holdfast::frontend {
namespace {

class ColdPaceTest : public testing::Test {
 protected:
  static constexpr kv::ColdDemand kCold{.work = 60, .adds_data = true, .warms_values = true};
  static constexpr kv::ColdDemand kHot{.adds_data = true};
  static constexpr kv::ColdDemand kDeletion{};

  ColdPaceTest() { end_turn(); }

  bool submit(std::uint64_t client, const kv::ColdDemand& demand) {
    if (!pace.admits(client, demand)) return false;
    pace.charge(demand);
    ++progress.submitted;
    return true;
  }
  void end_turn() { pace.settle(now, window, progress); }
  void apply_all() {
    end_turn();
    progress.finished = progress.submitted;
    end_turn();
  }

  ColdPace pace;
  replica::ColdWindow window{.work = 100};
  WriteProgress progress;
  Instant now{std::chrono::seconds(1)};
};

TEST_F(ColdPaceTest, WindowIsFull_OnlyColdWritersWaitAndTakeTurns) {
  EXPECT_TRUE(submit(1, kCold) && submit(1, kCold));
  EXPECT_FALSE(submit(1, kCold) || submit(2, kCold));
  EXPECT_TRUE(submit(3, kHot));
  end_turn();
  EXPECT_EQ(pace.take_next(now), std::nullopt);
  apply_all();
  EXPECT_EQ(pace.take_next(now), 1U);
  EXPECT_TRUE(submit(1, kCold));
  EXPECT_FALSE(submit(1, kCold));
  EXPECT_EQ(pace.take_next(now), 2U);
}

TEST_F(ColdPaceTest, ScriptsHaveHiddenWork_EachIsChargedIt) {
  window.script_work = 100;
  end_turn();
  EXPECT_TRUE(submit(1, {.scripts = 1}));
  EXPECT_FALSE(submit(1, {.scripts = 1}));
}

TEST_F(ColdPaceTest, WindowStaysClosed_DeletionsPassAndOtherWritesTrickle) {
  window.is_closed = true;
  end_turn();
  EXPECT_TRUE(submit(1, kDeletion));
  EXPECT_FALSE(submit(2, kHot) || submit(3, kHot));
  EXPECT_EQ(pace.take_next(now), std::nullopt);
  now = pace.next_deadline();
  EXPECT_EQ(pace.take_next(now), 2U);
  EXPECT_TRUE(submit(2, kHot));
  EXPECT_EQ(pace.take_next(now), std::nullopt);
}

TEST_F(ColdPaceTest, NodeIsCutOff_NobodyWaits) {
  progress.is_cut_off = true;
  end_turn();
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(submit(1, kCold));
}

}  // namespace
}  // namespace holdfast::frontend
