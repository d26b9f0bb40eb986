#include <gtest/gtest.h>

#include "kv/machine.hpp"
#include "kv/machine/state_builder.hpp"

namespace holdfast::kv {
namespace {

const Words kPublishInScript{"EVAL", "return redis.call('publish', 'news', 'x')", "0"};

TEST(Subscribers, ScriptsCountChannelsAndPatternsOfAllNodes) {
  Machine machine;
  machine.raise_rules(feature::kSubscriberCounts.since);
  EXPECT_EQ(machine.run({"|subscribers", "1", "0", "news", "2", "1", "n*", "1"}), kOk);
  EXPECT_EQ(machine.run({"|subscribers", "2", "0", "news", "4", "2", "news", "8"}), kOk);
  EXPECT_EQ(machine.run(kPublishInScript), n(7));
  EXPECT_EQ(machine.run({"EVAL", "return redis.call('spublish', 'news', 'x')", "0"}), n(8));
  EXPECT_EQ(machine.run({"EVAL", "return redis.call('PUBSUB', 'NUMSUB', 'news')[2]", "0"}), n(6));
  machine.run({"|subscribers", "1", "0", "news", "0"});
  EXPECT_EQ(machine.run(kPublishInScript), n(5));
  machine.run({"|subscribers", "2"});
  EXPECT_EQ(machine.run(kPublishInScript), n(1));
}

TEST(Subscribers, RulesOfTheRelease_ScriptsCountNone) {
  Machine machine;
  machine.raise_rules(feature::kScripts.since);
  EXPECT_TRUE(machine.run({"|subscribers", "1", "0", "news", "2"}).is_error());
  EXPECT_EQ(machine.run(kPublishInScript), n(0));
  EXPECT_TRUE(machine.run({"EVAL", "return redis.call('pubsub', 'numpat')", "0"}).is_error());
}

TEST(Subscribers, Snapshot_HasThem) {
  Machine machine;
  machine.raise_rules(feature::kSubscriberCounts.since);
  machine.run({"|subscribers", "3", "0", "news", "2", "1", "n*", "1"});
  StateMachine& state = machine.state();
  state.begin_snapshot();
  StateBuilder builder;
  for (std::string chunk; !(chunk = state.next_state_chunk(1000)).empty();) {
    ASSERT_TRUE(builder.add(chunk));
  }
  auto copy = builder.finish();
  ASSERT_TRUE(copy.has_value());
  EXPECT_EQ(copy->subscribers().receivers("news", false), 3U);
  EXPECT_EQ(copy->digest(), state.digest());
}

}  // namespace
}  // namespace holdfast::kv
