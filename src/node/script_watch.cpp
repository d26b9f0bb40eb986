#include "node/script_watch.hpp"

#include <algorithm>
#include <utility>

#include "health/busy.hpp"
#include "kv/request/transaction.hpp"
#include "kv/state/script_guard.hpp"

namespace holdfast::node {

namespace {

constexpr Duration kScriptWatchPause = std::chrono::seconds(1);

// Returns the time for throttling scripts that run as reads. They use the monotonic clock because,
// unlike the cluster time, it advances even while there is no leader.
std::uint64_t monotonic_ms(Instant time) {
  return static_cast<std::uint64_t>((time - Instant()) / std::chrono::milliseconds(1));
}

}  // namespace

ScriptWatch::ScriptWatch(Context& node) : node_(node), topic_(node.own_writes.add()) {}

void ScriptWatch::before_requests(Instant now) {
  node_.replica.machine().throttle_of_reads().advance(monotonic_ms(now));
  // Loading a snapshot resets full_stops(), the count of stopped scripts. logged_stops_ must then
  // drop too, or the next stops would seem to be logged already.
  stops_before_ = guard().full_stops();
  logged_stops_ = std::min(logged_stops_, stops_before_);
}

// If a script was stopped at its work limit in this turn, records how long it took to run and to
// roll back. The whole time since `begin` is attributed to the script. That is close enough,
// because a turn ends right after a long script.
void ScriptWatch::measure_requests(Instant begin) {
  const std::uint64_t stops = guard().full_stops();
  if (stops <= stops_before_) return;
  const std::uint64_t end_ms = monotonic_ms(node_.now());
  took_ms_ = (end_ms - monotonic_ms(begin)) / (stops - stops_before_);
  kv::Throttle& of_reads = node_.replica.machine().throttle_of_reads();
  of_reads.set_duration(of_reads.unmeasured_stop(), *took_ms_, end_ms);
}

void ScriptWatch::end_turn(Instant now) {
  write_duration(now);
  log_stops(now);
}

// Returns the run time of the last stopped script. A node that learned of the stop from a snapshot
// has no measurement, and returns max-work-ms as an estimate.
std::uint64_t ScriptWatch::estimate_ms() const {
  return took_ms_.value_or(node_.replica.machine().request_limits().work_ms);
}

void ScriptWatch::write_duration(Instant now) {
  const std::uint64_t stop = guard().logged().unmeasured_stop();
  if (stop == 0 || !node_.raft().is_leader() || !node_.replica.is_current() || now < next_write_ ||
      node_.own_writes.under_way(topic_) > 0)
    return;
  node_.own_writes.submit(
      topic_,
      {std::string(kv::kSetRunDuration), std::to_string(stop), std::to_string(estimate_ms())},
      [this](const kv::Reply& reply) {
        if (reply.is_error()) next_write_ = node_.now() + kScriptWatchPause;
      });
}

void ScriptWatch::log_stops(Instant now) {
  if (guard().full_stops() == logged_stops_ || now < next_log_) return;
  next_log_ = now + kScriptWatchPause;
  const std::uint64_t logged = std::exchange(logged_stops_, guard().full_stops());
  const std::vector<health::ScriptFacts> scripts = facts(node_.replica.status());
  for (const kv::ScriptGuard::Stops& stops : guard().stops()) {
    if (stops.last_full_stop <= logged) continue;
    const auto throttles_it = [&](const health::ScriptFacts& one) {
      return one.throttled_ms > 0 && (one.script == stops.script || one.script == kv::kAnyScript) &&
             (one.user == stops.user || one.user == kv::kAnyUser);
    };
    node_.log(LogLevel::kWarning,
              "{} was stopped at a limit, while other clients waited (stops={}).{} See "
              "docs/scripts.md, \"An endless script\"",
              health::script_text(stops.script, stops.user), stops.count,
              std::ranges::any_of(scripts, throttles_it) ? " It is throttled." : "");
  }
}

std::vector<health::ScriptFacts> ScriptWatch::facts(const replica::Status& status) const {
  constexpr std::uint64_t kShownMs = 600'000;
  // Derive the cluster time from the wall clock. The cluster time in the state machine may be old,
  // because it advances only on writes.
  const std::uint64_t now_ms = node_.replica.machine().keyspace(0).from_unix()(
      node_.unix_ms() - static_cast<std::uint64_t>(status.wall_ahead_ms));
  const kv::Throttle& of_reads = node_.replica.machine().throttle_of_reads();
  std::vector<health::ScriptFacts> all;
  for (const auto& some : {guard().logged().throttled(now_ms, estimate_ms()),
                           of_reads.throttled(monotonic_ms(node_.now()), estimate_ms())}) {
    for (const kv::ThrottledCalls& one : some)
      health::add_script({one.script, one.user, one.left_ms}, all);
  }
  for (const kv::ScriptGuard::Stops& one : guard().stops()) {
    if (one.last_ms + kShownMs > now_ms) health::add_script({one.script, one.user}, all);
  }
  return all;
}

}  // namespace holdfast::node
