#include "replica/time/cluster_clock.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace holdfast::replica {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Instant kStart{seconds(50)};
constexpr std::uint64_t kWall = 1'700'000'000'000;

// Kills: a follower that catches up takes the age of its entries for an error of its wall clock.
TEST(ClusterClock, FollowerAppliesOldEntries_ComparesItsClockWithTheLeadersReport) {
  ClusterClock clock;
  clock.reported(kStart, kWall);
  clock.applied(kStart, kWall - 60'000, true);
  clock.reported(kStart + seconds(8), kWall + 1000);  // is late
  EXPECT_EQ(clock.set_unix_time(kStart + seconds(8), kWall + 8000, 0), std::nullopt);
  EXPECT_EQ(clock.wall_ahead_ms(kStart + seconds(8)), 0);
  EXPECT_NE(clock.set_unix_time(kStart + seconds(9), kWall + 19'000, 0), std::nullopt);
}

TEST(WallClocks, Agree_OnTheTimeThatAMajorityHasReached) {
  struct Case {
    std::vector<std::uint64_t> clocks;  // of the nodes from 1 on; zero: not known
    std::uint64_t agreed;
  };
  for (const auto& [clocks, agreed] : std::initializer_list<Case>{
           {{500}, 500},
           {{500, 900}, 500},
           {{500, 501, 900}, 501},
           {{500, 501, 100}, 500},
           {{900, 500, 0}, 500},
           {{900, 0, 0}, 0},
           {{900, 901, 500, 501, 0}, 501},
           {{900, 901, 500, 0, 0}, 500},
       }) {
    WallClocks walls;
    std::vector<NodeId> voters;
    for (const std::uint64_t clock : clocks) {
      voters.emplace_back(voters.size() + 1);
      if (clock != 0) walls.set(voters.back(), kStart, clock);
    }
    EXPECT_EQ(walls.agreed_ms(kStart, raft::Membership::of(voters)), agreed)
        << testing::PrintToString(clocks);
  }
}

TEST(WallClocks, ReadingAdvancesWithTheMonotonicClock) {
  WallClocks walls;
  walls.set(NodeId(1), kStart, kWall);
  EXPECT_EQ(walls.of(NodeId(1), kStart + seconds(3)), kWall + 3000);
  EXPECT_EQ(walls.of(NodeId(2), kStart + seconds(3)), 0u);
}

TEST(WallClocks, ReportThatIsReadLate_DoesNotSetTheClockBack) {
  WallClocks walls;
  walls.reported(NodeId(1), kStart, kWall);
  walls.reported(NodeId(1), kStart + seconds(6), kWall + 1000);
  walls.reported(NodeId(1), kStart + seconds(12), kWall + 7000);
  EXPECT_EQ(walls.of(NodeId(1), kStart + seconds(12)), kWall + 12'000);
}

TEST(WallClocks, ClockThatWasSetBack_IsBelievedAfterTwentySeconds) {
  WallClocks walls;
  walls.reported(NodeId(1), kStart, kWall + 3'600'000);
  for (std::uint64_t i = 1; i <= 20; ++i) {
    walls.reported(NodeId(1), kStart + seconds(i), kWall + 1000 * i);
  }
  EXPECT_EQ(walls.of(NodeId(1), kStart + seconds(20)), kWall + 20'000);
}

TEST(ClusterClock, NewLeader_GoesOnFromTheWallClocksIfTheyAreAhead) {
  ClusterClock clock;
  clock.lead(kStart, kWall - 5000, kWall);
  EXPECT_EQ(clock.read(kStart + seconds(3), kWall - 5000), kWall + 3000);
}

TEST(ClusterClock, WallClockThatIsBehindTheLog_IsNotFollowed) {
  ClusterClock clock;
  clock.lead(kStart, kWall + 60'000, kWall);
  EXPECT_EQ(clock.read(kStart + seconds(1), kWall + 60'000), kWall + 61'000);
  EXPECT_EQ(clock.read(kStart + seconds(1), kWall + 90'000), kWall + 90'000)
      << "an earlier leader's entry was applied late";
}

TEST(ClusterClock, WallClockThatJumpsForward_IsApproachedByATenthOfTheTime) {
  ClusterClock clock;
  clock.lead(kStart, 0, kWall);
  constexpr std::uint64_t kJump = 3'600'000;
  for (int i = 1; i <= 10; ++i) {
    const std::uint64_t wall = kWall + kJump + 1000 * static_cast<std::uint64_t>(i);
    clock.set_unix_time(kStart + seconds(i), wall, wall);
  }
  EXPECT_EQ(clock.read(kStart + seconds(10), 0), kWall + 11'000);
}

TEST(ClusterClock, WallClockThatJumpsBack_SlowsTimeDownButNeverReversesIt) {
  ClusterClock clock;
  clock.lead(kStart, 0, kWall);
  std::uint64_t last = clock.read(kStart, 0);
  for (int i = 1; i <= 10; ++i) {
    clock.set_unix_time(kStart + seconds(i), kWall - 100'000, kWall - 100'000);
    const std::uint64_t now = clock.read(kStart + seconds(i), 0);
    EXPECT_GT(now, last);
    last = now;
  }
  EXPECT_EQ(last, kWall + 9'000);
}

// Kills: a key's time to live grows from one read to the next.
TEST(ClusterClock, TimeThatWasRead_IsALowerBoundFromThenOn) {
  ClusterClock clock;
  clock.lead(kStart, 0, kWall);
  EXPECT_EQ(clock.read(kStart + seconds(1), 0), kWall + 1000);
  clock.set_unix_time(kStart + seconds(1), kWall - 100'000, kWall - 100'000);
  EXPECT_EQ(clock.read(kStart + seconds(1), 0), kWall + 1000);
  clock.lead(kStart + seconds(1), 0, kWall - 100'000);
  EXPECT_EQ(clock.read(kStart + seconds(1), 0), kWall + 1000) << "in the next leadership";
}

// Kills: keys expire a day early because the clock was wrong when this node led before.
TEST(ClusterClock, TimeReadWithAWrongWallClock_DoesNotCountInTheNextLeadership) {
  constexpr std::uint64_t kDay = 24 * 3'600'000;
  ClusterClock clock;
  clock.lead(kStart, kWall, kWall + kDay);
  EXPECT_EQ(clock.read(kStart, kWall), kWall + kDay);
  clock.follow();
  clock.applied(kStart + seconds(1), kWall + 1000, true);
  clock.lead(kStart + seconds(2), kWall + 1000, kWall + 2000);
  EXPECT_EQ(clock.read(kStart + seconds(2), kWall + 1000), kWall + 2000);
}

// Kills: after a partition the cluster time stands still for as long as the partition lasted.
TEST(ClusterClock, EntryThatCameLate_DoesNotHoldTheWallClockBack) {
  constexpr std::uint64_t kCutOff = 1'800'000;
  ClusterClock clock;
  clock.applied(kStart, kWall, true);
  const Instant later = kStart + milliseconds(kCutOff);
  clock.applied(later, kWall + 60'000, true);
  clock.lead(later, kWall + 60'000, kWall + kCutOff);
  EXPECT_EQ(clock.read(later, kWall + 60'000), kWall + kCutOff);
}

TEST(ClusterClock, HostWithoutAWallClock_CountsFromZero) {
  ClusterClock clock;
  clock.lead(kStart, 0, 0);
  EXPECT_EQ(clock.read(kStart + milliseconds(1500), 0), 1500u);
}

// Kills: the time of the last applied entry is taken for the present. The cluster time falls behind
// by eight seconds, and then runs a tenth too fast.
TEST(ClusterClock, LeaderThatAppliedAllEntriesLate_StartsFromTheWallClocks) {
  ClusterClock clock;
  clock.set_unix_time(kStart, kWall, kWall);
  clock.applied(kStart + seconds(8), kWall - 2000, false);
  clock.applied(kStart + seconds(9), kWall + 100, true);
  clock.lead(kStart + seconds(9), kWall + 100, kWall + 9000);
  EXPECT_EQ(clock.read(kStart + seconds(9), kWall + 100), kWall + 9000);
}

TEST(ClusterClock, NodeThatWaitedLongForItsFirstEntry_DoesNotJumpToWrongClocksLater) {
  constexpr std::uint64_t kHour = 3'600'000;
  ClusterClock clock;
  clock.set_unix_time(kStart, kWall, kWall);
  const Instant later = kStart + milliseconds(kHour);
  clock.applied(later, kWall + kHour, true);
  clock.set_unix_time(later, kWall + 2 * kHour, kWall + 2 * kHour);
  clock.lead(later, kWall + kHour, kWall + 2 * kHour);
  EXPECT_EQ(clock.read(later, kWall + kHour), kWall + kHour + 1000);
}

TEST(ClusterClock, NewLeaderThatReadThePeersClocksLate_ContinuesFromTheLog) {
  ClusterClock clock;
  clock.set_unix_time(kStart, kWall, kWall - 5000);
  clock.applied(kStart, kWall, true);
  clock.lead(kStart, kWall, kWall - 5000);
  EXPECT_EQ(clock.read(kStart, kWall), kWall);
}

// Kills: a leader that executes one long script after another reads all clocks of its peers late,
// and slows the cluster time down by a tenth.
TEST(ClusterClock, OnlyThePeersSeemBehind_CorrectsNoMoreThanADrift) {
  ClusterClock clock;
  clock.lead(kStart, 0, kWall);
  for (std::uint64_t i = 5; i <= 60; i += 5) {
    clock.set_unix_time(kStart + seconds(i), kWall + 1000 * i, kWall + 1000 * i - 4000);
  }
  EXPECT_EQ(clock.read(kStart + seconds(60), 0), kWall + 60'000 - 30);
}

// Kills: each entry undoes the last correction, so that a busy cluster stays ahead for ever.
// Kills: a leader whose own clock is still far ahead keeps an error of a second for half an hour
// (seed 226).
TEST(ClusterClock, OwnClockIsFarAhead_FollowsTheMajorityAtFullPace) {
  ClusterClock clock;
  clock.lead(kStart, 0, kWall + 1000);
  for (std::uint64_t i = 1; i <= 20; ++i) {
    clock.set_unix_time(kStart + seconds(i), kWall + 40'000 + 1000 * i, kWall + 1000 * i);
  }
  EXPECT_EQ(clock.read(kStart + seconds(20), 0), kWall + 20'000);
}

TEST(ClusterClock, TimeIsReadAroundEachCorrection_SlowsDownAllTheSame) {
  ClusterClock clock;
  clock.lead(kStart, 0, kWall);
  for (int i = 1; i <= 10; ++i) {
    const std::uint64_t before = clock.read(kStart + seconds(i), 0);
    clock.set_unix_time(kStart + seconds(i), kWall - 100'000, kWall - 100'000);
    EXPECT_EQ(clock.read(kStart + seconds(i), before), before);
  }
  EXPECT_EQ(clock.read(kStart + seconds(11), 0), kWall + 10'000);
}

}  // namespace
}  // namespace holdfast::replica
