// Tests RAFT ENTRIES against whole nodes.

#include <gtest/gtest.h>

#include "replica/snapshots/archive_feed.hpp"
#include "sim/command_call.hpp"
#include "sim/kv_cluster.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;
using resp::Value;

// Three nodes that cache few log entries in memory, and drop all entries that a snapshot covers.
class EntriesForAClient : public testing::Test {
 protected:
  static constexpr std::size_t kSnapshotLogBytes = 20'000;

  struct Answer {
    Index first_in_log;
    Index commit;
    std::vector<raft::Entry> entries;
  };

  static replica::Config short_log() {
    replica::Config config;
    config.raft.log_memory_bytes = 2'000;
    config.raft.log_tail_bytes = 0;
    config.snapshot_log_bytes = kSnapshotLogBytes;
    return config;
  }

  EntriesForAClient() {
    cluster_.start_all();
    EXPECT_TRUE(cluster_.run_until([&] { return bool(cluster_.leader()); }, 5s));
  }

  Value ask(NodeId node, std::vector<std::string> words) {
    std::optional<Value> reply;
    const CommandCall call(cluster_, node, std::move(words),
                           [&](std::optional<Value> value) { reply = std::move(value); });
    EXPECT_TRUE(cluster_.run_until([&] { return reply.has_value(); }, 20s));
    return reply.value_or(Value());
  }
  // Each write takes about a thousand bytes of the log.
  void write(int count) {
    for (int i = 0; i < count; ++i) ask(cluster_.leader(), {"SET", "k", std::string(1000, 'v')});
    cluster_.run_for(200ms);
  }
  Answer read(NodeId node, Index first) {
    const Value reply = ask(node, {"RAFT", "ENTRIES", std::to_string(first.value())});
    const auto& items = std::get<Value::Array>(reply.value).items;
    const auto index_at = [&](std::size_t at) {
      return Index(static_cast<std::uint64_t>(std::get<std::int64_t>(items.at(at).value)));
    };
    Answer answer{index_at(1), index_at(2), {}};
    Reader in(std::get<Value::Bulk>(items.at(4).value).bytes);
    while (const auto entry = replica::get_entry_view(in)) {
      answer.entries.push_back({entry->term, entry->kind, Payload(std::string(entry->payload))});
    }
    return answer;
  }
  std::vector<raft::Entry> read_all(NodeId node, Index first) {
    std::vector<raft::Entry> all;
    for (;;) {
      const Answer answer = read(node, first.plus(all.size()));
      if (answer.entries.empty()) return all;
      all.insert(all.end(), answer.entries.begin(), answer.entries.end());
    }
  }
  const raft::Core& core_of(NodeId node) { return cluster_.process(node).program()->core(); }

  Cluster cluster_{kv_cluster(3, 1, 0, short_log())};
};

TEST_F(EntriesForAClient, OfSeveralTermsAndOnlyOnDisk_AreTheSameAtAllNodes) {
  write(5);
  const NodeId first_leader = cluster_.leader();
  cluster_.crash(first_leader, false);
  ASSERT_TRUE(cluster_.run_until([&] { return bool(cluster_.leader()); }, 5s));
  cluster_.start(first_leader);
  write(5);
  ASSERT_TRUE(cluster_.run_until([&] { return cluster_.has_converged(); }, 30s));
  const NodeId leader = cluster_.leader();
  ASSERT_GT(core_of(leader).log().first_in_memory(), Index(8));
  const auto entries = read_all(leader, Index(1));
  ASSERT_EQ(entries.size(), core_of(leader).commit_index().value());
  EXPECT_LT(entries.front().term, entries.back().term);
  for (const NodeId node : cluster_.others(leader)) EXPECT_EQ(read_all(node, Index(1)), entries);
}

TEST_F(EntriesForAClient, NotCommitted_AreWithheld) {
  write(1);
  const NodeId leader = cluster_.leader();
  const Index commit = core_of(leader).commit_index();
  for (const NodeId node : cluster_.others(leader)) cluster_.crash(node, false);
  const CommandCall lost(cluster_, leader, {"SET", "k", "lost"},
                         [](const std::optional<Value>&) {});
  ASSERT_TRUE(cluster_.run_until([&] { return core_of(leader).log().last_index() > commit; }, 1s));
  EXPECT_EQ(read(leader, commit).entries.size(), 1U);
  EXPECT_TRUE(read(leader, commit.next()).entries.empty());
}

TEST_F(EntriesForAClient, ClientPausesDuringSnapshots_LogIsKeptAtItsNodeUpToALimit) {
  const NodeId node = cluster_.leader();
  const NodeId other = cluster_.others(node).front();
  write(1);
  ASSERT_FALSE(read(node, Index(1)).entries.empty());
  write(50);
  ASSERT_GT(core_of(node).snapshot().index, Index(30));
  EXPECT_EQ(core_of(node).log().first_index(), Index(1));
  const Answer elsewhere = read(other, Index(1));
  EXPECT_TRUE(elsewhere.entries.empty());
  EXPECT_GT(elsewhere.first_in_log, Index(30));
  write(100);
  EXPECT_LT(core_of(node).log().bytes(), 2 * kSnapshotLogBytes);
}

TEST_F(EntriesForAClient, IndexThatIsNoNumber_IsRefused) {
  EXPECT_TRUE(
      std::holds_alternative<Value::Error>(ask(NodeId(1), {"RAFT", "ENTRIES", "-1"}).value));
}

}  // namespace
}  // namespace holdfast::sim
