// Tests that each flush gets one line in the audit log, whatever happens to its reply.
#include <gtest/gtest.h>

#include "sim/conversation.hpp"
#include "sim/kv_cluster.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

// The parameter is the seed. Its lowest three bits also select the variant of the scenario.
class AuditedFlush : public testing::TestWithParam<std::uint64_t> {
 protected:
  static bool has_bit(unsigned bit) { return (GetParam() >> bit) % 2 != 0; }
  static ClusterOptions with_audit_log() {
    ClusterOptions options = kv_cluster(3, GetParam());
    options.start = start_node([](NodeId) {
      node::Options settings;
      settings.id_is_given = true;
      settings.audit_log = "file";
      for (const NodeId id : {NodeId(1), NodeId(2), NodeId(3)})
        settings.cluster.emplace(id, address_of(id));
      return settings;
    });
    return options;
  }

  Cluster cluster{with_audit_log()};
};

TEST_P(AuditedFlush, ReplyIsLostAndAllNodesRestart_HasOneLine) {
  cluster.start_all();
  cluster.run_for(3s);
  const NodeId leader = cluster.leader();
  const NodeId entry = cluster.others(leader).front();
  const auto last_index = [&] {
    return cluster.process(leader).program()->core().log().last_index();
  };
  const Index before = last_index();
  std::optional<Conversation> client(std::in_place, cluster, 1, entry);
  std::vector<std::string> command{"FLUSHALL"};
  if (has_bit(0)) command = {"EVAL", "redis.call('FLUSHALL')", "0"};
  client->ask({command}, [](const auto&) {});
  ASSERT_TRUE(cluster.run_until([&] { return last_index() > before; }, 20s));
  if (has_bit(1)) client.reset();
  if (has_bit(2)) cluster.partition({{entry}, cluster.others(entry)});
  cluster.run_for(30s);
  cluster.heal();
  cluster.run_for(10s);
  for (const NodeId node : cluster.nodes()) cluster.crash(node, false);
  for (const NodeId node : cluster.nodes()) cluster.start(node);
  cluster.run_for(5s);

  for (const NodeId node : cluster.nodes()) {
    const auto lines =
        std::ranges::count_if(cluster.process(node).audit_log(), [](const auto& line) {
          return line.command == "flushall" && line.user == "default" && !line.address.empty() &&
                 !line.is_routine();
        });
    EXPECT_EQ(lines, node == entry ? 1 : 0);
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, AuditedFlush, testing::Range<std::uint64_t>(1, 9));

}  // namespace
}  // namespace holdfast::sim
