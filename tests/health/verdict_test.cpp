#include "health/verdict.hpp"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "health/shard_comparison.hpp"
#include "health/stopping.hpp"
#include "health/store_checks.hpp"
#include "health/text.hpp"

namespace holdfast::health {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// Three shards on three machines. Each shard has one node on each machine.
class StoreVerdict : public testing::Test {
 protected:
  StoreVerdict() {
    Facts facts{.build = "0.5.0",
                .settings = {{"databases", "16"}, {"maxmemory", "0"}},
                .uptime_seconds = 100};
    facts.raft.has_majority = facts.raft.is_caught_up = true;
    for (std::uint64_t shard = 1; shard <= 3; ++shard)
      facts.shards.push_back(
          {.shard = shard, .slots = 10, .nodes = 3, .nodes_up = 3, .is_up = true});
    for (facts.shard = 1; facts.shard <= 3; ++facts.shard) {
      View view{.observer = NodeId(1), .cluster = 70 + facts.shard};
      facts.settings["shard"] = std::to_string(facts.shard);
      for (std::uint64_t id = 1; id <= 3; ++id) {
        facts.ports.shard = fmt::format("host{}:7{}", id, facts.shard);
        facts.memory = {.machine_bytes = 9 << 20, .machine_id = id, .limit_bytes = 3 << 20};
        view.members.push_back({.id = NodeId(id),
                                .address = fmt::format("host{}:6{}", id, facts.shard),
                                .is_up = true,
                                .facts = facts});
      }
      views_[facts.shard] = view;
    }
  }

  void change(std::uint64_t shard, const std::function<void(Facts&)>& edit) {
    for (Member& member : views_.at(shard).members) edit(*member.facts);
  }

  Verdict seen_from(std::uint64_t shard) const {
    View view = views_.at(shard);
    for (const auto& [number, other] : views_) {
      if (number != shard) view.other_shards.push_back(judge_cluster(other));
    }
    return judge(decode_view(encode(view)).value());
  }

  // Returns the texts of the problems, on which all shards must agree.
  std::vector<std::string> problems() const {
    std::map<std::uint64_t, std::vector<std::string>> texts;
    for (std::uint64_t shard = 1; shard <= 3; ++shard) {
      const Verdict verdict = seen_from(shard);
      for (const Problem& problem : verdict.problems) texts[shard].push_back(problem.text);
      EXPECT_EQ(texts[shard], texts[1]);
      EXPECT_EQ(verdict.summary, seen_from(1).summary);
      EXPECT_EQ(verdict.state(), seen_from(1).state());
    }
    return texts[1];
  }

  std::map<std::uint64_t, View> views_;
};

TEST_F(StoreVerdict, OneShardWeakensAndFails_AllJudgeAlike) {
  EXPECT_THAT(problems(), IsEmpty());
  EXPECT_EQ(seen_from(1).summary, "All 3 shards serve, and each survives the loss of one node.");
  views_[2].members[2].is_up = false;
  ASSERT_THAT(problems(), ElementsAre("Shard 2: Node 3 (host3:62) is down."));
  EXPECT_EQ(seen_from(1).summary, "All 3 shards serve, but shard 2 can't lose a node.");
  EXPECT_EQ(seen_from(1).spare_voters, 0);
  EXPECT_EQ(seen_from(1).problems[0].node, NodeId());
  EXPECT_EQ(seen_from(2).problems[0].node, NodeId(3));
  views_[2].members[1].is_up = false;
  change(2, [](Facts& facts) { facts.raft = {}; });
  EXPECT_THAT(problems().at(0), HasSubstr("Shard 2: The majority is lost"));
  EXPECT_EQ(seen_from(3).state(), "down");
}

TEST_F(StoreVerdict, ShardTellsNothing_ItsVotersAreCounted) {
  change(1, [](Facts& facts) { facts.shards[2].nodes_up = 2; });
  EXPECT_EQ(judge(views_[1]).summary, "All 3 shards serve, but shard 3 can't lose a node.");
  EXPECT_EQ(judge(views_[1]).state(), "degraded");
}

TEST_F(StoreVerdict, ShardsDiffer_OnlySizesAreTolerated) {
  change(3, [](Facts& facts) {
    facts.settings = {{"databases", "4"}, {"maxmemory", "9"}};
    facts.build = "0.6.0";
  });
  EXPECT_THAT(problems(),
              ElementsAre("The setting databases differs: 16 on shards 1 and 2; 4 on shard 3.",
                          HasSubstr("0.6.0 on shard 3")));
  EXPECT_THAT(tolerated_differences(seen_from(1).shards), ElementsAre(HasSubstr("maxmemory")));
}

TEST_F(StoreVerdict, AddressesWereCopied_BothNodesAreNamed) {
  views_[2].members[0].address = "host1:61";
  views_[3].members[1].facts->ports.shard = "host1:73";
  views_[3].members[2].facts->ports.shard = "127.0.0.1:73";
  EXPECT_THAT(problems(), ElementsAre(HasSubstr("node 1 of shard 1 and node 1 of shard 2"),
                                      HasSubstr("node 1 of shard 3 and node 2 of shard 3"),
                                      HasSubstr("loopback addresses for shard 3")));
}

TEST_F(StoreVerdict, LimitsExceedAMachine_IsAProblemUnlessInOwnControlGroups) {
  MemoryFacts& memory = views_[2].members[1].facts->memory;
  memory.limit_bytes = 9 << 20;
  EXPECT_THAT(problems(), ElementsAre(HasSubstr("at host2, but their limits add up to 15 MiB")));
  memory.machine_id = 99;
  EXPECT_THAT(problems(), IsEmpty());
}

TEST_F(StoreVerdict, ShardWasRemoved_ItJudgesOnlyItself) {
  change(3, [](Facts& facts) { facts.shards.pop_back(); });
  EXPECT_FALSE(is_in_store(views_[3].own()));
  EXPECT_THAT(seen_from(3).shards, IsEmpty());
  EXPECT_EQ(seen_from(3).problems.at(0).check, "shard_not_added");
}

TEST_F(StoreVerdict, WholeShardIsToldToStop_WaitsWhileTheStoreNeedsItsSlots) {
  for (std::uint64_t shard = 1; shard <= 3; ++shard) {
    change(shard, [](Facts& facts) { facts.waits_to_stop = true; });
    EXPECT_THAT(awaited_before_stop(views_[shard]), IsEmpty());
    views_[shard].observer = NodeId(3);
    EXPECT_EQ(awaited_before_stop(views_[shard]).empty(), shard == 1);
  }
  change(2, [](Facts& facts) { facts.shards[1].slots = 0; });
  EXPECT_THAT(awaited_before_stop(views_[2]), IsEmpty());
  change(3, [](Facts& facts) { facts.shards[0].is_up = false; });
  EXPECT_THAT(awaited_before_stop(views_[3]), IsEmpty());
}

TEST_F(StoreVerdict, ReportIsShortenedOrOfALaterVersion_IsRefusedOrRead) {
  ShardHealth shard = judge_cluster(views_[1]);
  shard.problems.push_back({"new_check", Problem::Severity::kCritical, {}, "text", "advice"});
  const std::string bytes = encode(shard);
  constexpr std::size_t kNewBytes = 3 * sizeof(std::uint32_t) + 1;  // three empty texts and a flag
  const std::size_t size_in_seventh_release = bytes.size() - kNewBytes;
  for (std::size_t size = 0; size < bytes.size(); ++size)
    EXPECT_EQ(decode_shard_health(bytes.substr(0, size)).has_value(),
              size == size_in_seventh_release)
        << size;
  EXPECT_EQ(decode_shard_health(bytes + "new").value().problems.at(0).check, "other");
}

TEST(ShardsText, LongRuns_AreRanges) {
  EXPECT_EQ(shards_text({1, 2, 3, 5, 6, 7, 8, 32}), "shards 1, 2, 3, 5 to 8 and 32");
}

}  // namespace
}  // namespace holdfast::health
