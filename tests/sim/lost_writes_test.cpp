// Tests a cluster that loses committed writes because one node's disk is rolled back. The writes
// then exist only on a node that is down (`witness`), which must notice the conflict when it
// returns.
#include <gtest/gtest.h>

#include "sim/conversation.hpp"
#include "sim/kv_cluster.hpp"
#include "storage/commit_file.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

// The parameter is the seed. Its lowest five bits also select the variant of the scenario.
class LostWrites : public testing::TestWithParam<std::uint64_t> {
 protected:
  static replica::Config without_log_tail() {
    replica::Config config;
    config.raft.log_tail_bytes = 0;
    return config;
  }
  static bool has_bit(unsigned bit) { return (GetParam() >> bit) % 2 != 0; }

  void must(NodeId node, const std::vector<std::string>& words) {
    bool is_done = false;
    Conversation conversation(cluster, 1, node);
    conversation.ask({words}, [&](const auto& reply) { is_done = reply.has_value(); });
    EXPECT_TRUE(cluster.run_until([&] { return is_done; }, 20s));
    EXPECT_EQ(conversation.error(), "");
  }
  void stop(NodeId node) {
    cluster.process(node).input([](Program& program) { program.node()->stop("SIGTERM"); });
    EXPECT_TRUE(cluster.run_until([&] { return !cluster.is_up(node); }, 20s));
  }
  void start(const std::vector<NodeId>& nodes) {
    for (const NodeId node : nodes) cluster.start(node);
    cluster.run_for(3s);
  }

  Cluster cluster{kv_cluster(3, GetParam(), 0, without_log_tail())};
};

TEST_P(LostWrites, NodeThatStoppedOrCrashed_SetsThemAside) {
  start(cluster.nodes());
  std::vector<NodeId> others = cluster.others(cluster.leader());
  NodeId witness = cluster.leader();
  if (has_bit(0)) std::swap(witness, others[0]);
  const auto earlier = cluster.process(others[0]).disk().clone();
  stop(others[1]);
  // The next leader may reuse a term, and writes either fewer or more entries than these. With
  // equally many, the logs would look alike; see docs/internals/put-back.md.
  for (int n = 0; n < 10; ++n) must(witness, {"INCR", "lost"});
  if (has_bit(1)) must(witness, {"RAFT", "SNAPSHOT"});
  if (has_bit(4)) {
    cluster.crash(witness, true);
  } else {
    stop(witness);
  }

  cluster.monitor().give_up();
  cluster.crash(others[0], true);
  cluster.process(others[0]).replace_disk(std::move(*earlier));
  cluster.crash(others[0], false);  // releases the file lock in the cloned disk
  // The witness must keep its commit index even across an extra restart and crash.
  start({witness});
  cluster.crash(witness, true);
  start(others);
  for (int n = 0; n < (has_bit(2) ? 20 : 1); ++n) must(others[0], {"INCR", "later"});
  if (has_bit(3)) {
    for (const NodeId node : others) must(node, {"RAFT", "SNAPSHOT"});
    for (const NodeId node : others) cluster.crash(node, true);
    start(others);
  }

  start({witness});
  ASSERT_FALSE(cluster.has_data(witness));
  const auto file = storage::read_commit_file(cluster.old_disk(witness), kFolder);
  EXPECT_TRUE(file && file->is_contradicted);
  EXPECT_TRUE(cluster.has_data(others[0]) && cluster.has_data(others[1]));
}

INSTANTIATE_TEST_SUITE_P(Seeds, LostWrites, testing::Range<std::uint64_t>(1, 33));

}  // namespace
}  // namespace holdfast::sim
