#pragma once

#include <optional>
#include <string>

#include "lincheck/history.hpp"
#include "sim/faults.hpp"
#include "sim/plan.hpp"

namespace holdfast::sim {

class SettingsDrift;

struct RunResult {
  std::optional<std::string> violation;
  std::uint64_t events = 0;
  std::uint64_t hash = 0;
  Duration virtual_time{};
  Instant ended_at{};
  Counters counters;
  lincheck::History history;  // the operations of all clients
};

// Carries out a plan. Clients send requests while the plan's faults happen. Then all faults end,
// and the cluster must pass these checks:
//
//  - A write of a new client succeeds within kProgressTime.
//  - All clients get their answers within kAnswerTime.
//  - Nodes that lost their data are added again within kRepairTime.
//  - All running members have equal states within kConvergeTime.
//  - Each acknowledged append is in the data exactly once, one of unknown outcome at most once, and
//    a refused one never.
//  - Keys with a time to live have expired.
//  - No job of a queue is lost or given to two workers.
//  - The history of all operations is linearizable.
//
// The Monitor checks its invariants during the whole run.
RunResult run(const Plan& plan, Observer* observer = nullptr);

// REQUIRES: `plan` lives as long as the cluster.
ClusterOptions cluster_options(const Plan& plan, Observer* observer, SettingsDrift* drift = nullptr,
                               ShardPlace place = {});

// Longer than the 15 s after which a Clerk gives up.
inline constexpr Duration kAnswerTime = std::chrono::seconds(40);
inline constexpr Duration kProgressTime = std::chrono::seconds(5);
inline constexpr Duration kRepairTime = std::chrono::seconds(20);
inline constexpr Duration kConvergeTime = std::chrono::seconds(10);
// Longer than the longest time to live of a key, measured by the slowest clock.
inline constexpr Duration kExpiryTime = std::chrono::seconds(3);

}  // namespace holdfast::sim
