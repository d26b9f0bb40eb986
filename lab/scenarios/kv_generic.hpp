#pragma once

#include "scenarios/kv_suite.hpp"

namespace holdfast::sim {

// The parameters of run_generic_test(), as in the course.
struct GenericTest {
  std::size_t clients = 1;
  std::size_t servers = 5;
  bool unreliable = false;
  bool crash = false;
  bool partitions = false;
  bool random_keys = false;
  std::optional<std::size_t> max_raft_state = {};
};

// The course's GenericTest. It has three rounds. In each round, the clients append and read for
// five seconds, one operation after the other, while the network may be partitioned. Then all
// servers may be stopped and started again.
//
// Without random keys, each client has a key of its own and knows what each Get must return. After
// each round, its key must contain each of its appends once and in order. The servers' logs must be
// short, as KvSetting::max_raft_state requires, or there must be no snapshots. With random keys,
// the clients share the keys, and they also use Put.
void run_generic_test(ScenarioRun& run, const GenericTest& test);
// Executes a thousand appends one after the other. They must not wait for heartbeats.
void run_speed_test(ScenarioRun& run, std::optional<std::size_t> max_raft_state);

}  // namespace holdfast::sim
