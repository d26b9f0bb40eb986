#include <gtest/gtest.h>

#include "sim/kv_cluster.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

class LongCommand : public testing::Test {
 protected:
  LongCommand() {
    cluster.start_all();
    cluster.run_for(5s);
  }

  bool causes_election(const std::vector<NodeId>& busy, Duration time) {
    const Term before = cluster.process(cluster.leader()).observe().term;
    for (const NodeId id : busy) {
      cluster.pause(id);
      cluster.process(id).work_during_pause();
    }
    cluster.run_for(time);
    for (const NodeId id : busy) cluster.resume(id);
    cluster.run_for(3s);
    return cluster.process(cluster.leader()).observe().term != before;
  }

  Cluster cluster{kv_cluster(3, 1)};
};

TEST_F(LongCommand, OnAnyNodes_CausesNoElection) {
  EXPECT_FALSE(causes_election({cluster.leader()}, 5s));
  EXPECT_FALSE(causes_election(cluster.others(cluster.leader()), 5s));
  EXPECT_FALSE(causes_election(cluster.nodes(), 5s));
}

TEST_F(LongCommand, ThatNeverEnds_CostsTheLeaderItsPlace) {
  EXPECT_TRUE(causes_election({cluster.leader()}, node::kWorkTimeMax + 3s));
}

}  // namespace
}  // namespace holdfast::sim
