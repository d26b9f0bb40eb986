#include "health/refusals.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "health/verdict.hpp"

namespace holdfast::health {
namespace {

using namespace std::chrono_literals;

View three_willing_nodes() {
  const Facts facts{.uptime_seconds = 100, .raft = {.has_majority = true, .is_caught_up = true}};
  View view{.observer = NodeId(1), .cluster = 7};
  for (std::uint64_t id = 1; id <= 3; ++id)
    view.members.push_back({.id = NodeId(id), .is_up = true, .facts = facts});
  return view;
}

TEST(Refusals, OneNodeRefusesForAnyCause_SummarySaysSoAndAProblemIsListed) {
  const auto expect = [](const std::string& words, const std::function<void(Facts&)>& make) {
    View view = three_willing_nodes();
    make(*view.members[1].facts);
    const Verdict verdict = judge(decode_view(encode(view)).value());
    EXPECT_THAT(verdict.summary, testing::StartsWith("Node 2 refuses " + words));
    EXPECT_EQ(verdict.state(), "degraded") << words;
  };
  expect("reads and writes", [](Facts& f) { f.obstacles.wrong_data = "it differs"; });
  expect("reads and writes", [](Facts& f) { f.raft.has_majority = false; });
  expect("reads and writes", [](Facts& f) { f.disk.read_refusal = "the disk is full"; });
  expect("writes with MISCONF", [](Facts& f) { f.disk.is_full = true; });
  expect("writes with MISCONF", [](Facts& f) { f.disk.lost_files = "/data/log"; });
  expect("writes, because a disk", [](Facts& f) {
    f.tiering.cooling_failure = "no space";
    f.tiering.is_exhausted = true;
  });
  expect("writes with OOM", [](Facts& f) { f.memory.shortage.is_full = true; });
  expect("writes with OOM", [](Facts& f) { f.memory.used_bytes = f.memory.max_bytes = 9; });
  expect("writes with OOM", [](Facts& f) { f.tiering.is_on = f.tiering.shortage.is_full = true; });
  expect("some writes", [](Facts& f) { f.memory.shortage.has_refused = true; });
  expect("some writes", [](Facts& f) { f.tiering.is_on = f.tiering.shortage.has_refused = true; });
  expect("writes with READONLY", [](Facts& f) { f.obstacles.import_source = "redis://a:1"; });
  expect("writes for now", [](Facts& f) { f.obstacles.paused_ms = 9; });
  expect("reads of some keys", [](Facts& f) { f.tiering.damaged_keys = 1; });
  expect("searches", [](Facts& f) { f.indexes.without_memory = "'i' of database 0"; });
  expect("new clients", [](Facts& f) { f.load.clients = f.load.clients_max = 9; });
}

TEST(Refusals, SeveralNodesAndShards_AreGroupedByCause) {
  View view = three_willing_nodes();
  EXPECT_EQ(refusals_in(view), "");
  for (Member& member : view.members) member.facts->memory.shortage.is_full = true;
  EXPECT_EQ(refusals_in(view),
            "all nodes refuse writes with OOM, because the room in memory is full");
  view.members[2].facts->disk.is_full = true;
  EXPECT_EQ(refusals_in(view),
            "node 3 refuses writes with MISCONF, because the disk is full; nodes 1 and 2 refuse "
            "writes with OOM, because the room in memory is full");
  EXPECT_EQ(refusals_of_shards({{.shard = 1},
                                {.shard = 2, .refusal = "this"},
                                {.shard = 3, .refusal = "that"},
                                {.shard = 4, .refusal = "this"}}),
            "In shards 2 and 4, this; requests are also refused in shard 3.");
}

TEST(Refusals, WriteIsRefusedJustBelowTheLimit_ItIsFullUntilThereIsRoom) {
  ShortageMeter meter;
  const Instant start;
  EXPECT_FALSE(meter.update(start, 10, 1000).is_full);
  meter.add_refusal(start);
  EXPECT_TRUE(meter.update(start + 1h, 10, 1000).is_full);
  EXPECT_FALSE(meter.update(start + 2h, 100, 1000).has_refused);
  EXPECT_FALSE(meter.update(start + 3h, 10, 1000).is_full);
  EXPECT_TRUE(meter.update(start + 4h, 0, 1000).is_full);
}

TEST(Refusals, LargeWriteIsRefusedFarBelowTheLimit_ItIsReportedBriefly) {
  ShortageMeter meter;
  const Instant start;
  meter.add_refusal(start);
  const Shortage shortage = meter.update(start + 5s, 500, 1000);
  EXPECT_TRUE(shortage.has_refused && !shortage.is_full);
  EXPECT_FALSE(meter.update(start + 11s, 500, 1000).has_refused);
}

}  // namespace
}  // namespace holdfast::health
