#pragma once

#include <optional>
#include <string>

#include "lincheck/history.hpp"
#include "sim/counters.hpp"
#include "sim/plan.hpp"

namespace holdfast::sim {

struct RunResult {
  std::optional<std::string> violation;
  std::uint64_t events = 0;
  std::uint64_t hash = 0;
  Duration virtual_time{};
  Instant ended_at{};
  Counters counters;
  lincheck::History history;  // the operations of all clients
};

// Runs the workloads of a plan in its World, until they have ended or a check has failed.
RunResult run(const Plan& plan, Observer* observer = nullptr);

}  // namespace holdfast::sim
