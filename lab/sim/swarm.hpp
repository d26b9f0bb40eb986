#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/run.hpp"

namespace holdfast::sim {

struct SwarmOptions {
  std::uint64_t first_seed = 1;
  std::uint64_t seeds = 1;
  unsigned threads = 1;
  std::function<Plan(std::uint64_t)> plan_of = [](std::uint64_t seed) { return Plan::draw(seed); };
  // If set, it gets each violation, one at a time, and all seeds are run.
  std::function<void(std::uint64_t seed, const std::string& violation)> on_violation;
};

struct SwarmProgress {
  std::uint64_t seeds_done = 0;
  std::uint64_t events = 0;
};

struct SwarmResult {
  std::uint64_t seeds_done = 0;
  std::uint64_t events = 0;
  Duration virtual_time{};
  std::uint64_t hash = 0;  // of all runs; does not depend on their order
  Counters counters;
  // The lowest seed that led to a violation. Higher seeds are no longer started then.
  std::optional<std::uint64_t> broken_seed;
  std::string violation;  // found by `broken_seed`
};

// Runs many seeds, each with a world of its own, on several threads. `progress` is called
// regularly on the caller's thread.
SwarmResult swarm(const SwarmOptions& options,
                  const std::function<void(const SwarmProgress&)>& progress = {});

// Returns the events that never happened although a long swarm must meet them: faults of every
// kind, and rare code paths that only faults lead to.
std::vector<std::string> never_happened(const Counters& counters);

}  // namespace holdfast::sim
