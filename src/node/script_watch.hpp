#pragma once

#include "health/facts.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Measures how long a script ran before it was stopped at its work limit, and passes that time to
// kv::Throttle, which has no clock. It also reports stopped scripts to the operator.
//
// The leader writes its measurement to the log. So a throttle ends at the same cluster time on all
// nodes, whichever of them leads or restarts meanwhile.
class ScriptWatch {
 public:
  explicit ScriptWatch(Context& node);

  // In each event-loop turn, the replica executes all requests between these two calls.
  void before_requests(Instant now);
  void measure_requests(Instant begin);
  void end_turn(Instant now);

  std::vector<health::ScriptFacts> facts(const replica::Status& status) const;

 private:
  void write_duration(Instant now);
  void log_stops(Instant now);
  std::uint64_t estimate_ms() const;
  const kv::ScriptGuard& guard() const { return node_.replica.machine().script_guard(); }

  Context& node_;
  OwnWrites::TopicId topic_;
  std::optional<std::uint64_t> took_ms_;  // the run time of the last script stopped in this process
  // Two earlier counts of stopped scripts (kv::ScriptGuard::full_stops()): the count before this
  // turn's requests, and the count when stops were last reported to the operator.
  std::uint64_t stops_before_ = 0;
  std::uint64_t logged_stops_ = 0;
  Instant next_write_;
  Instant next_log_;
};

}  // namespace holdfast::node
