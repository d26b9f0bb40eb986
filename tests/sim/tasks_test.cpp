#include "sim/tasks.hpp"

#include <gtest/gtest.h>

#include <stdexcept>
#include <string>

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

class SimulatedTasks : public testing::Test {
 protected:
  Events events_;
  Tasks tasks_{events_};
  std::string trace_;
};

TEST_F(SimulatedTasks, Turns_ComeOneAfterTheOtherWhenNoTaskRuns) {
  const auto in_turn = [this](char name, Duration before) {
    return [this, name, before] {
      tasks_.wait(nullptr, before);
      tasks_.await_turn();
      trace_ += name;
      tasks_.wait(nullptr, 1s);
      trace_ += name;
    };
  };
  tasks_.run_together({in_turn('a', 3s), in_turn('b', 1s)});
  EXPECT_EQ(trace_, "aabb");
  EXPECT_EQ(events_.now(), Events::kStart + 5s);
}

TEST_F(SimulatedTasks, EventThrows_ChildrenAreUnwoundBeforeTheirParent) {
  const auto note_at_exit = [this](char name) {
    return std::shared_ptr<void>(nullptr, [this, name](void*) { trace_ += name; });
  };
  const auto child = [&] {
    const auto note = note_at_exit('c');
    tasks_.wait(nullptr, 1h);
  };
  const auto parent = [&] {
    const auto note = note_at_exit('p');
    tasks_.run_together({child});
  };
  events_.after(1s, 0, [] { throw std::logic_error("broken"); });
  EXPECT_THROW(tasks_.run_together({parent}), std::logic_error);
  EXPECT_EQ(trace_, "cp");
}

}  // namespace
}  // namespace holdfast::sim
