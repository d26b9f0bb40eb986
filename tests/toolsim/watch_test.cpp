#include "tools/watch/watch.hpp"

#include <gtest/gtest.h>

#include <functional>
#include <string>

#include "sim/world.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

// Runs `holdfast watch` in a store of two shards, on a prefix whose keys never change.
class IdleWatch : public testing::Test {
 protected:
  static constexpr const char* kPrefix = "{key}:";
  static constexpr Duration kWaitOfWatch = 250ms;
  static constexpr Duration kPause = 50ms;  // before each disturbance

  void SetUp() override {
    world_.begin();
    world_.recover();
    watch_ = &world_.tools().start([](tools::Environment& environment, const auto& endpoints) {
      client::Cluster cluster(environment, endpoints);
      return tools::watch_prefix(environment, cluster, {.prefix = kPrefix, .feed = {}}, 30s);
    });
    world_.run_for(1s);
    ASSERT_EQ(watch_->take_output(), "ready\n") << watch_->errors();
    const auto feeds = client::Fields::of_rows(world_.ask(owner(), {"FEED", "LIST"}).value());
    feed_ = feeds.at(0).text("key");
  }

  static Plan two_small_shards() {
    Plan plan;
    plan.shards = 2;
    plan.nodes = 1;
    return plan;
  }

  ShardId owner() { return world_.moves().owner_of(kPrefix); }
  bool has_feed() { return world_.newest_state(owner())->is_feed(feed_); }

  void move_slot() {
    const Instant begin = world_.now();
    world_.run_for(kPause);
    const ShardId to = world_.other_than(owner());
    EXPECT_TRUE(world_.moves().plan(kPrefix, to));
    world_.await([&] { return world_.moves().owner_of(key_slot(kPrefix)) == to; }, "no move");
    EXPECT_LT(world_.now() - begin, kWaitOfWatch) << "the test needs faster moves";
  }

  void break_connection() {
    world_.run_for(kPause);
    world_.cluster(owner()).streams().break_one();
  }

  void repeat(Duration time, const std::function<void()>& disturb) {
    for (const Instant end = world_.now() + time; world_.now() < end;) disturb();
  }

  // Checks that `watch` renews its feed every five seconds, even while `disturb` is called
  // repeatedly. To observe a renewal, the test drops the feed, which the renewal then recreates.
  void expect_renewal_despite(const std::function<void()>& disturb) {
    world_.insist({"FEED", "DROP", feed_});
    repeat(1s, disturb);
    ASSERT_FALSE(has_feed());
    repeat(5s, disturb);
    EXPECT_TRUE(has_feed());
  }

  Plan plan_ = two_small_shards();
  Counters counters_;
  World world_{plan_, nullptr, counters_};
  ToolProcess* watch_ = nullptr;
  std::string feed_;
};

TEST_F(IdleWatch, SlotKeepsMoving_RenewsItsFeed) {
  expect_renewal_despite([this] { move_slot(); });
}

TEST_F(IdleWatch, ConnectionKeepsBreaking_RenewsItsFeed) {
  expect_renewal_despite([this] { break_connection(); });
}

TEST_F(IdleWatch, SlotKeepsMovingAndTheOutputIsClosed_EndsAndDropsItsFeed) {
  move_slot();
  watch_->close_output();
  repeat(2s, [this] { move_slot(); });
  EXPECT_EQ(watch_->exit_code(), 0);
  EXPECT_FALSE(has_feed());
}

TEST_F(IdleWatch, ShardIsDownAndTheOutputIsClosed_Ends) {
  world_.cluster(owner()).pause(NodeId(1));
  world_.run_for(1s);
  watch_->close_output();
  world_.run_for(30s);
  EXPECT_EQ(watch_->exit_code(), 0);
}

}  // namespace
}  // namespace holdfast::sim
