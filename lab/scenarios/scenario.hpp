#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>

#include "sim/observer.hpp"

namespace holdfast::sim {

// The settings of one run of a scenario, and its results.
struct ScenarioRun {
  std::uint64_t seed = 1;
  Observer* observer = nullptr;
  std::optional<Duration> duration = {};  // for scenarios that can take any time
  // Results for people, such as "rpcs" -> 12. The scenario fills them in.
  std::map<std::string, std::uint64_t> figures = {};
  std::uint64_t events = 0;
  std::uint64_t hash = 0;
};

// A requirement of a scenario was not met.
struct ScenarioFailure : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// A test on the simulator with a fixed sequence of steps. Scenarios of the MIT 6.5840 course have
// the same names as there.
struct Scenario {
  std::string_view name;
  std::string_view suite;  // "raft", "kv" or "shard": from the course; others are our own
  std::string_view about;  // one line
  void (*run)(ScenarioRun&) = nullptr;  // throws ScenarioFailure or Monitor::Violation
};

// The scenarios of a suite are in the files <suite>*.cpp.
std::span<const Scenario> raft_scenarios();
std::span<const Scenario> kv_scenarios();
std::span<const Scenario> shard_scenarios();

}  // namespace holdfast::sim
