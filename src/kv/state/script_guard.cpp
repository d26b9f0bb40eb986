#include "kv/state/script_guard.hpp"

#include <algorithm>
#include <utility>

#include "script/sha1.hpp"

namespace holdfast::kv {
namespace {

bool is_guarded(const Reading& reading) {
  return has(reading.rules, feature::kRunawayScripts) && reading.request_limits.guards_scripts;
}

ScriptRun script_run_of(const Reading& reading, std::string_view script, std::string_view library) {
  constexpr std::size_t kShownNameMax = 128;
  return {.script = script.substr(0, kShownNameMax),
          .user = reading.sender.substr(0, kShownNameMax),
          .library = library,
          .now_ms = std::max(reading.context.now_ms, reading.databases[0].now_ms()),
          .work_max = reading.request_limits.work()};
}

bool is_blameless(Limit limit) {
  return limit == Limit::kOfCommand || limit == Limit::kUnreadable;
}

// Whether the script itself did much work. A short script is not blamed when the rest of its
// transaction has used up the budget.
bool was_long(const ScriptRun& run, std::uint64_t work) {
  return work > std::max(kHarmlessWork, run.work_max / 1000);
}

// Whether a run that was aborted at `limit` is a reason to throttle the script:
// - The work limit always is.
// - kMemory and kOfCommand never are. Their cause, such as a full store or a moved slot, need not
//   be the fault of the script.
// - Any other limit is if the run did much work. An endless loop may fill Lua's memory or a reply
//   before it reaches the work limit.
bool is_stop_for_work(Limit limit, const ScriptRun& run, std::uint64_t work) {
  if (limit == Limit::kMemory || limit == Limit::kOfCommand) return false;
  return limit == Limit::kWork || work >= run.work_max / 10;
}

}  // namespace

Reply ScriptGuard::run(const Reading& reading, std::string_view script, std::string_view library,
                       absl::FunctionRef<Reply()> execute) {
  // Rules older than feature::kUndo have no budget, and throttle no script.
  if (reading.budget == nullptr) return execute();
  const ScriptRun run = script_run_of(reading, script, library);
  const bool is_logged = reading.context.is_replicated;
  if (is_logged && !has(reading.rules, feature::kMeasuredThrottle))
    return run_by_earlier_rules(reading, run, execute);
  Throttle& throttle = is_logged ? logged_ : of_reads_;
  if (is_logged) throttle.advance(run.now_ms);
  const auto throttled = throttle.find(run);
  auto [reply, work] =
      watch(*reading.budget, run, throttled ? throttle.work_for(run) : UINT64_MAX, execute);
  const std::optional<Limit> limit = reading.budget->reached();
  if (!limit) {
    if (work > kHarmlessWork && is_guarded(reading)) throttle.note_long_success(run);
  } else if (throttled && !is_blameless(*limit)) {
    throttle.note_throttled_stop();
    count_stop(throttled->script, throttled->user, run.now_ms);
  } else if (was_long(run, work) && !is_blameless(*limit)) {
    Stops& stops = count_stop(run.script, run.user, run.now_ms);
    if (!is_stop_for_work(*limit, run, work)) return std::move(reply);
    stops.last_full_stop = ++full_stops_;
    if (is_guarded(reading)) throttle.note_stop(run);
  }
  return std::move(reply);
}

Reply ScriptGuard::run_by_earlier_rules(const Reading& reading, const ScriptRun& run,
                                        absl::FunctionRef<Reply()> execute) {
  const Runaways::Record* throttle = earlier_.find_throttle(run);
  auto [reply, work] =
      watch(*reading.budget, run,
            throttle != nullptr ? Runaways::work_for(run, *throttle) : UINT64_MAX, execute);
  const std::optional<Limit> limit = reading.budget->reached();
  if (!limit) {
    if (work > kHarmlessWork && is_guarded(reading)) earlier_.note_long_success(run);
  } else if (throttle != nullptr && !is_blameless(*limit)) {
    earlier_.note_throttled_stop(run, *throttle);
    count_stop(throttle->script, throttle->user, run.now_ms);
  } else if (was_long(run, work) && !is_blameless(*limit)) {
    if (is_guarded(reading)) earlier_.note_stop(run);
    count_stop(run.script, run.user, run.now_ms).last_full_stop = ++full_stops_;
  }
  return std::move(reply);
}

ScriptGuard::Outcome ScriptGuard::watch(RequestBudget& budget, const ScriptRun& run,
                                        std::uint64_t work_max,
                                        absl::FunctionRef<Reply()> execute) {
  const std::uint64_t work_before = budget.work_left();
  budget.begin_throttle(work_max);
  activity().begin_script(run.script, run.user);
  Outcome outcome{execute()};
  activity().end_script();
  budget.end_throttle();
  outcome.work = work_before - std::min(work_before, budget.work_left());
  return outcome;
}

// Returns false if this particular library is throttled. A throttle on all of the user's scripts
// (kAnyScript) does not prevent loading, so that the user can still load a corrected library.
bool ScriptGuard::may_load(const Execution& execution, std::string_view source) {
  const script::Sha1Hex hash(source);
  const ScriptRun run = script_run_of(reading_of(execution, {}), hash.view(), {});
  if (!has(execution.rules, feature::kMeasuredThrottle)) {
    const Runaways::Record* throttle = earlier_.find_throttle(run);
    return throttle == nullptr || throttle->script == kAnyScript;
  }
  logged_.advance(run.now_ms);
  const auto throttled = logged_.find(run);
  return !throttled || throttled->script == kAnyScript;
}

void ScriptGuard::note_stopped_load(const Execution& execution, std::string_view source) {
  const script::Sha1Hex hash(source);
  const Reading reading = reading_of(execution, {});
  const ScriptRun run = script_run_of(reading, hash.view(), {});
  count_stop(run.script, run.user, run.now_ms).last_full_stop = ++full_stops_;
  if (!is_guarded(reading)) return;
  if (has(execution.rules, feature::kMeasuredThrottle)) {
    logged_.note_stop(run);
  } else {
    earlier_.note_stop(run);
  }
}

void ScriptGuard::limits_change(const RequestLimits& before, const RequestLimits& after) {
  const auto rises = [&](const LimitSetting& one) { return after.*one.field > before.*one.field; };
  if (after.guards_scripts && std::ranges::none_of(limit_settings(), rises)) return;
  earlier_.forget_stops();
  logged_.forget_stops();
  of_reads_.forget_stops();
}

std::string ScriptGuard::encoded(std::uint32_t rules) const {
  return has(rules, feature::kMeasuredThrottle) ? logged_.encoded() : earlier_.encoded();
}

bool ScriptGuard::restore(std::uint32_t rules, std::string_view encoded) {
  return has(rules, feature::kMeasuredThrottle) ? logged_.restore(encoded)
                                                : earlier_.restore(encoded);
}

ScriptGuard::Stops& ScriptGuard::count_stop(std::string_view script, std::string_view user,
                                            std::uint64_t now_ms) {
  constexpr std::size_t kCountedScriptsMax = 16;
  const auto found = std::ranges::find_if(
      stops_, [&](const Stops& one) { return one.script == script && one.user == user; });
  if (found != stops_.end()) {
    std::rotate(found, found + 1, stops_.end());
  } else {
    if (stops_.size() == kCountedScriptsMax) stops_.erase(stops_.begin());
    stops_.push_back({std::string(script), std::string(user)});
  }
  ++stops_.back().count;
  stops_.back().last_ms = now_ms;
  return stops_.back();
}

}  // namespace holdfast::kv
