#include "sim/tool_process.hpp"

#include <gtest/gtest.h>

#include <functional>

#include "sim/world.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

struct AtExit {
  std::function<void()> action;
  ~AtExit() { action(); }
};

class ToolInWorld : public testing::Test {
 protected:
  ToolInWorld() {
    world_.begin();
    world_.recover();
  }

  static client::Link link_to_first_node(tools::Environment& environment) {
    return {environment, {.address = address_of(NodeId(1), 1)}};
  }

  Plan plan_;
  Counters counters_;
  World world_{plan_, nullptr, counters_};
};

TEST_F(ToolInWorld, Killed_DestructorsRunButChangeNothing) {
  const auto unwound = std::make_shared<int>(0);
  ToolProcess& tool = world_.tools().start([unwound](tools::Environment& environment, const auto&) {
    EXPECT_TRUE(storage::create_durably(environment.disk(), "/file", "kept"));
    client::Link link = link_to_first_node(environment);
    const AtExit clean_up{[&] {
      ++*unwound;
      environment.forget_interruption();
      EXPECT_TRUE(environment.disk().remove("/file"));
      environment.print("bye");
      EXPECT_THROW(link.call({"SET", "key", "late"}), client::Failure);
    }};
    const auto task = environment.spawn([unwound](tools::Environment& own) {
      const AtExit count{[&] { ++*unwound; }};
      own.pause(1h);
    });
    task->join();
    return 0;
  });
  world_.run_for(1s);
  tool.strike(ToolProcess::Blow::kKill);
  world_.run_for(1s);
  EXPECT_TRUE(tool.has_ended());
  EXPECT_EQ(*unwound, 2);
  EXPECT_EQ(tool.exit_code(), std::nullopt);
  EXPECT_EQ(tool.take_output(), "");
  EXPECT_EQ(tool.copy_of_disk()->contents("/file"), "kept");
  EXPECT_EQ(client::number_in(world_.insist({"EXISTS", "key"})), 0);
}

// The connection survives while the node is paused, because the node's kernel still answers TCP
// keepalives. The connection times out only after the machine has lost power.
TEST_F(ToolInWorld, SilentConnection_FailsAfterTwentySecondsOnlyIfTheMachineIsGone) {
  ToolProcess& tool = world_.tools().start([](tools::Environment& environment, const auto&) {
    link_to_first_node(environment).receive(1h);
    return 0;
  });
  world_.run_for(1s);
  world_.cluster().pause(NodeId(1));
  world_.run_for(25s);
  world_.cluster().crash(NodeId(1), true);
  world_.run_for(19s);
  EXPECT_FALSE(tool.has_ended());
  world_.run_for(2s);
  EXPECT_EQ(tool.exit_code(), 1);
}

}  // namespace
}  // namespace holdfast::sim
