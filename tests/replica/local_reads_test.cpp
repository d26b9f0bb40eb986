#include "replica/leases/local_reads.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "kv/request/transaction.hpp"
#include "replica/test_cluster.hpp"
#include "resp/errors.hpp"

namespace holdfast::replica {
namespace {

using Words = std::vector<std::string_view>;

// Three nodes, between which a round trip takes kTripMs.
class ReadsInZones : public testing::Test {
 protected:
  static constexpr int kTripMs = 22;
  static constexpr int kElectionTimeoutMs = 300;

  ReadsInZones() {
    cluster.delay_ms_max = 1;
    cluster.disk_delay_ms_max = 0;
    cluster.encoder = [](const kv::Reply&, PageBuffer&) {};
    for (std::uint64_t node = 1; node <= 3; ++node) {
      cluster.further_ms[node] = 5;
      cluster.wall_ms[node] = 1'800'000'000'000;
    }
    find_roles();
    for (std::uint64_t node = 1; node <= 3; ++node) cluster.at(node).set_known_rules(kv::kRules);
    cluster.run_for(500);
    write({"SET", "k", "old"});
    cluster.run_for(100);
  }

  void find_roles() {
    leader = cluster.elect();
    follower = leader % 3 + 1;
    other = follower % 3 + 1;
  }
  bool has_lease(std::uint64_t node) { return cluster.at(node).status().has_lease; }
  bool all_have_leases() { return has_lease(1) && has_lease(2) && has_lease(3); }

  // await(), write() and read() return the latency in ms. They subtract the one simulation step of
  // 1 ms that every request takes, so an immediate answer gives 0.
  int await(std::uint64_t request) {
    int ms = -1;
    for (; !cluster.answer(request) && ms < 20'000; ++ms) cluster.step();
    reply = cluster.answer(request).value();
    return ms;
  }
  int write(Words words) { return await(cluster.write(leader, std::move(words))); }
  int read(std::uint64_t node, Words words) { return await(cluster.read(node, std::move(words))); }

  TestCluster cluster{3};
  std::uint64_t leader = 0, follower = 0, other = 0;
  kv::Reply reply;
};

TEST_F(ReadsInZones, ByDefault_TakeOneRoundTripAtEachNode) {
  EXPECT_EQ(read(leader, {"GET", "k"}), kTripMs);
  EXPECT_EQ(read(follower, {"GET", "k"}), kTripMs);
}

TEST_F(ReadsInZones, FollowerHasNotSyncedACommittedWrite_ReadsItInOneRoundTrip) {
  cluster.further_ms[follower] = 7;
  write({"SET", "k", "new"});
  EXPECT_EQ(read(follower, {"GET", "k"}), kTripMs + 4);
  EXPECT_EQ(reply, kv::Reply::bulk("new"));
}

TEST_F(ReadsInZones, TransactionOfReads_AddsNoEntry) {
  const Index last = cluster.at(leader).status().last_index;
  EXPECT_EQ(read(follower, {kv::kExec, "0", "2", "GET", "k", "2", "EXISTS", "none"}), kTripMs);
  EXPECT_EQ(reply, kv::Reply::array_of(kv::Reply::bulk("old"), kv::Reply::integer(0)));
  read(follower, {kv::kExec, "1", "k", "0", "2", "GET", "k"});
  EXPECT_EQ(reply, kv::Reply::null_array()) << "the watched key has another version";
  EXPECT_EQ(cluster.at(leader).status().last_index, last);
}

TEST_F(ReadsInZones, LeaderHasLostItsFilesAndHandsOver_RefusesReadsAtOnce) {
  cluster.set_disk_room(leader, storage::DiskRoom::kLost);
  ASSERT_TRUE(cluster.run_until([this] { return !cluster.at(leader).core().is_leader(); }));
  for (const int ms : {0, 2000}) {
    cluster.run_for(ms);
    EXPECT_EQ(read(leader, {"GET", "k"}), 0);
    EXPECT_TRUE(reply.is_error(resp::ErrorCode::kDiskFull));
  }
}

class LocalReadsInZones : public ReadsInZones {
 protected:
  LocalReadsInZones() {
    write({kv::kConfigure, "read-mode", "local"});
    EXPECT_TRUE(cluster.run_until([this] { return all_have_leases(); }, 1000));
  }

  // Writes for `ms`. Returns the highest latency, and how many writes took more than two round
  // trips.
  std::pair<int, int> write_for(int ms) {
    int longest = 0, late = 0;
    for (int passed = 0; passed < ms;) {
      const int taken = write({"INCR", "n"});
      longest = std::max(longest, taken);
      late += taken > 2 * kTripMs ? 1 : 0;
      passed += taken;
    }
    return {longest, late};
  }

  // Writes while the follower stalls once in each period. Returns by how many milliseconds the
  // stalls have delayed the writes.
  int delay_by_stalls(int stall_ms, int period_ms, int total_ms) {
    int delay = 0;
    for (int passed = 0, next_stall = 0; passed < total_ms;) {
      if (passed >= next_stall) {
        cluster.stall(follower, stall_ms);
        next_stall += period_ms;
      }
      const int taken = write({"INCR", "n"});
      delay += std::max(taken - kTripMs - 1, 0);
      passed += taken + 1;
    }
    return delay;
  }
};

TEST_F(LocalReadsInZones, AtEachVoter_TakeNoTimeForSeconds) {
  for (std::uint64_t round = 0; round < 3000; ++round) {
    if (round % 10 == 0) cluster.write(leader, {"INCR", "another"});
    ASSERT_EQ(read(round % 3 + 1, {"GET", "k"}), 0) << round;
  }
  EXPECT_EQ(reply, kv::Reply::bulk("old"));
}

TEST_F(LocalReadsInZones, WriteIsAcknowledged_FollowerSeesItBeforeItLearnsOfTheCommit) {
  const std::string script = "return redis.call('SET', 'k', 'scripted')";
  const std::vector<std::pair<Words, kv::Reply>> cases{
      {{"SET", "k", "new"}, kv::Reply::bulk("new")},
      {{"EVAL", script, "1", "declared"}, kv::Reply::bulk("scripted")},
      {{kv::kExec, "0", "3", "RENAME", "k", "j"}, kv::Reply::null()},
      {{"COPY", "j", "k"}, kv::Reply::bulk("scripted")},
      {{"FLUSHALL"}, kv::Reply::null()}};
  for (const auto& [words, value] : cases) {
    EXPECT_LE(write(words), kTripMs + 1);
    EXPECT_EQ(read(follower, {"GET", "k"}), kTripMs) << words[0];
    EXPECT_EQ(reply, value) << words[0];
  }
}

TEST_F(LocalReadsInZones, ReadsWithoutKeysAndBarriers_WaitForAnyWrite) {
  write({"SET", "another", "1"});
  read(follower, {"DBSIZE"});
  EXPECT_EQ(reply, kv::Reply::integer(2));
  write({"SET", "another", "2"});
  cluster.encoder = nullptr;
  EXPECT_EQ(read(follower, {"GET", "k"}), kTripMs);
  EXPECT_EQ(read(follower, {"GET", "k"}), 0);
}

TEST_F(LocalReadsInZones, StreamOfAFeed_ChangesWithTheKeysThatItCovers) {
  write({"FEED", "CREATE", "changes", "k"});
  ASSERT_FALSE(reply.is_error());
  read(follower, {"XLEN", "changes"});
  const auto before = std::get<std::int64_t>(reply.value);
  write({"SET", "k", "new"});
  read(follower, {"XLEN", "changes"});
  EXPECT_EQ(reply, kv::Reply::integer(before + 1));
}

TEST_F(LocalReadsInZones, Search_WaitsOnlyForItsDocuments) {
  const Words search{"FT.SEARCH", "i", "*", "LIMIT", "0", "0"};
  write({"FT.CREATE", "i", "PREFIX", "1", "doc:", "SCHEMA", "t", "TAG"});
  read(follower, search);
  write({"SET", "another", "1"});
  EXPECT_EQ(read(follower, search), 0);
  write({"HSET", "doc:1", "t", "x"});
  read(follower, search);
  EXPECT_EQ(reply, kv::Reply{kv::Reply::Encoded{"*1\r\n:1\r\n"}});
}

TEST_F(LocalReadsInZones, TimeToLiveIsOver_NoNodeFindsTheKey) {
  for (const std::uint64_t node : {leader, follower}) {
    const int taken = write({"SET", "k", "short", "PX", "200"});
    cluster.run_for(150 - taken);
    EXPECT_EQ(read(node, {"PTTL", "k"}), 0);
    EXPECT_NEAR(static_cast<double>(std::get<std::int64_t>(reply.value)), 50, kTripMs);
    cluster.run_for(50);
    read(node, {"EXISTS", "k"});
    EXPECT_EQ(reply, kv::Reply::integer(0));
  }
}

TEST_F(LocalReadsInZones, ReadFollowsOneThatWaits_IsExecutedAfterItWithoutARequest) {
  write({"MSET", "k", "new", "n", "1"});
  const std::uint64_t first = cluster.read(follower, {"GET", "k"});
  cluster.run_for(10);
  EXPECT_EQ(read(follower, {"GET", "another"}), kTripMs - 10);
  EXPECT_TRUE(cluster.answer(first));
}

TEST_F(LocalReadsInZones, HolderIsCutOff_DelaysOneWriteAndAnswersNoRead) {
  cluster.cut(follower);
  const auto [longest, late] = write_for(3000);
  EXPECT_LT(longest, kElectionTimeoutMs);
  EXPECT_EQ(late, 1);
  const std::uint64_t request = cluster.read(follower, {"GET", "k"});
  cluster.run_for(100);
  EXPECT_FALSE(cluster.answer(request));
  EXPECT_EQ(read(other, {"GET", "k"}), 0);
  cluster.heal();
  EXPECT_TRUE(cluster.run_until([this] { return all_have_leases(); }, 6000));
}

TEST_F(LocalReadsInZones, HolderBecomesSlow_LosesItsLeaseWhileItStaysSo) {
  cluster.further_ms[follower] = 60;
  const auto [longest, late] = write_for(1000);
  EXPECT_LT(longest, kElectionTimeoutMs);
  EXPECT_LE(late, 2);
  EXPECT_EQ(write_for(15'000).second, 0);
  cluster.run_for(10'000);
  EXPECT_FALSE(has_lease(follower)) << "also without writes";
  EXPECT_EQ(read(follower, {"GET", "k"}), kTripMs + 110);
}

TEST_F(LocalReadsInZones, HolderStallsAgainAndAgain_DelaysOneWrite) {
  int late = 0;
  for (int round = 0; round < 10; ++round) {
    cluster.cut(follower);
    late += write_for(200).second;
    cluster.heal();
    late += write_for(2000).second;
  }
  EXPECT_EQ(late, 1);
}

struct Stutter {
  int stall_ms;
  int period_ms;
};
class StutteringHolder : public LocalReadsInZones, public testing::WithParamInterface<Stutter> {};

// docs/reads.md documents the limit on the write delay that this test checks.
TEST_P(StutteringHolder, LosesItsLeaseAndDelaysWritesWithinTheLimit) {
  const auto [stall_ms, period_ms] = GetParam();
  EXPECT_LT(delay_by_stalls(stall_ms, period_ms, 10'000), 800);
  EXPECT_THAT(cluster.warnings, testing::Contains(testing::HasSubstr("loses its lease")));
  EXPECT_LT(delay_by_stalls(stall_ms, period_ms, 20'000), 2 * stall_ms);
  EXPECT_TRUE(has_lease(other));
  EXPECT_TRUE(cluster.run_until([this] { return all_have_leases(); }, 30'000));
}
INSTANTIATE_TEST_SUITE_P(Stalls, StutteringHolder,
                         testing::Values(Stutter{55, 100}, Stutter{60, 500}, Stutter{95, 2000},
                                         Stutter{250, 5500}));

TEST_F(LocalReadsInZones, HolderStallsRarely_KeepsItsLease) {
  EXPECT_GT(delay_by_stalls(70, 6000, 24'000), 100);
  EXPECT_THAT(cluster.warnings, testing::IsEmpty());
}

TEST_F(LocalReadsInZones, DiskOfAHolderIsSlow_NoWriteAndNoReadWaitsForIt) {
  cluster.disk_ms[follower] = 1000;
  std::uint64_t last = 0;
  for (int ms = 0; ms < 500; ++ms, cluster.step()) last = cluster.write(leader, {"INCR", "n"});
  EXPECT_LE(await(last), 2 * kTripMs) << "there are more requests than the window takes";
  for (int pause_ms = 0; pause_ms < 400; pause_ms += 13) {
    cluster.run_for(pause_ms);
    EXPECT_LE(write({"INCR", "n"}), kTripMs + 1) << pause_ms;
    EXPECT_EQ(read(follower, {"GET", "k"}), 0);
  }
}

TEST_F(LocalReadsInZones, AcknowledgementsOfAHolderAreLost_TheLeaderAsksAgain) {
  cluster.crash(other);
  cluster.run_for(500);
  cluster.disk_ms[follower] = 30;
  const std::uint64_t request = cluster.write(leader, {"INCR", "n"});
  cluster.run_for(kTripMs);  // the follower has confirmed receiving the entry, but not synced it
  cluster.cut(follower);
  cluster.run_for(40);
  cluster.heal();
  EXPECT_LT(await(request), kElectionTimeoutMs);
  EXPECT_EQ(reply, kv::Reply::integer(1));
}

TEST_F(LocalReadsInZones, OutageAfterSteadyWrites_StaleReadsLastAsLongAsTheClientAllows) {
  write({"SET", "k", "new", "PX", "100000"});
  cluster.run_for(20'000);
  for (int ms = 0; ms < 500; ++ms, cluster.step()) cluster.write(leader, {"INCR", "n"});
  cluster.crash(leader);
  cluster.crash(other);
  cluster.run_for(3000);
  await(cluster.read(follower, {"PTTL", "k"}, std::chrono::milliseconds(3200)));
  EXPECT_NEAR(static_cast<double>(std::get<std::int64_t>(reply.value)), 79'500, 500);
  await(cluster.read(follower, {"GET", "k"}, std::chrono::milliseconds(2500)));
  EXPECT_TRUE(reply.is_error(resp::ErrorCode::kClusterDown));
}

TEST_F(LocalReadsInZones, StaleReadOfAKeyThatIsBeingWritten_TakesNoRoundTrip) {
  write({"SET", "k", "new"});
  EXPECT_EQ(await(cluster.read(follower, {"GET", "k"}, std::chrono::milliseconds(500))), 0);
}

TEST_F(LocalReadsInZones, HolderStops_DelaysNoWrite) {
  cluster.at(follower).local_reads().stop();
  cluster.step();
  cluster.crash(follower);
  EXPECT_EQ(write_for(1000).second, 0);
  EXPECT_THAT(cluster.warnings, testing::IsEmpty());
}

TEST_F(LocalReadsInZones, Transfer_RecallsTheLeasesFirst) {
  const Term term = cluster.at(leader).status().term;
  ASSERT_TRUE(cluster.at(leader).elections().transfer_leadership(cluster.now(), NodeId(follower)));
  ASSERT_TRUE(
      cluster.run_until([&] { return cluster.at(follower).status().term > term; }, 2 * kTripMs));
  EXPECT_FALSE(has_lease(other));
  EXPECT_TRUE(cluster.run_until([this] { return all_have_leases(); }, 1000));
}

TEST_F(LocalReadsInZones, TargetOfATransferDies_LeasesReturn) {
  ASSERT_TRUE(cluster.at(leader).elections().transfer_leadership(cluster.now(), NodeId(follower)));
  cluster.run_for(kTripMs + 3);
  cluster.crash(follower);
  cluster.run_for(1500);
  EXPECT_TRUE(has_lease(leader));
  EXPECT_TRUE(has_lease(other));
}

TEST_F(LocalReadsInZones, TurnedOff_NoNodeReadsByALease) {
  write({kv::kConfigure, "read-mode", "read-index"});
  for (const std::uint64_t node : {follower, other, leader})
    EXPECT_EQ(read(node, {"GET", "k"}), kTripMs);
  cluster.run_for(kTripMs);
  cluster.cut(follower);
  EXPECT_EQ(write_for(500).second, 0);
}

}  // namespace
}  // namespace holdfast::replica
