#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "kv/request/command_table.hpp"
#include "replica/replica.hpp"

namespace holdfast::replica {
namespace {

// Submits five small writes, one log entry each. Returns the largest number of writes that are
// answered in a single event-loop turn.
std::size_t most_writes_in_a_turn(Duration between_readings) {
  Config config;
  config.raft.id = NodeId(1);
  config.raft.voters = {NodeId(1)};
  config.batch_bytes_max = 1;
  Instant watch;
  config.stopwatch = [&] { return watch += between_readings; };
  Instant now{std::chrono::seconds(1)};
  Replica replica(config, raft::Restored(), 7, now);
  replica.set_known_rules(kv::kRules);
  const auto turn = [&] {
    now += std::chrono::milliseconds(1);
    replica.tick(now);
    const Output output = replica.take_output(now);
    if (!output.persist.empty()) replica.persisted(now, output.persist.back().ticket);
    return output.completions.size();
  };
  for (int i = 0; i < 5000 && replica.machine().rules() < kv::kRules; ++i) turn();
  for (int i = 0; i < 20; ++i) turn();
  const std::array<std::string_view, 2> write{"INCR", "n"};
  for (std::uint64_t client = 1; client <= 5; ++client) {
    replica.submit_write(now, {client, 1}, kv::parse_logged_call(write));
  }
  std::size_t most = 0, all = 0;
  for (int i = 0; i < 20; ++i) {
    const std::size_t answered = turn();
    most = std::max(most, answered);
    all += answered;
  }
  EXPECT_EQ(all, 5U);
  return most;
}

TEST(LongTurn, EntriesThatAreSlowerThanTheirWork_WaitForTheNextOne) {
  EXPECT_EQ(most_writes_in_a_turn(Duration()), 5U);
  EXPECT_EQ(most_writes_in_a_turn(std::chrono::milliseconds(4)), 1U);
}

}  // namespace
}  // namespace holdfast::replica
