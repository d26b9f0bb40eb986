#include "kv/state/script_guard.hpp"

#include <algorithm>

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

}  // namespace

Reply ScriptGuard::run(const Reading& reading, std::string_view script, std::string_view library,
                       absl::FunctionRef<Reply()> execute) {
  if (reading.budget == nullptr) return execute();  // before feature::kUndo
  RequestBudget& budget = *reading.budget;
  const ScriptRun run = script_run_of(reading, script, library);
  Runaways& runaways = reading.context.is_replicated ? logged_ : of_reads_;
  const Runaways::Record* throttle = runaways.find_throttle(run);
  const std::uint64_t work_before = budget.work_left();
  if (throttle != nullptr) budget.begin_throttle(Runaways::work_for(run, *throttle));
  activity().begin_script(run.script, run.user);
  Reply reply = execute();
  activity().end_script();
  budget.end_throttle();

  const std::uint64_t work = work_before - std::min(work_before, budget.work_left());
  if (!budget.reached()) {
    if (work > Runaways::kHarmlessWork && is_guarded(reading)) runaways.note_long_success(run);
    return reply;
  }
  // A script is not to blame for a slot that has moved, or for the rest of its transaction.
  const bool was_long = work > std::max(Runaways::kHarmlessWork, run.work_max / 1000);
  if (budget.reached() == Limit::kOfCommand) return reply;
  if (throttle != nullptr) {
    runaways.note_throttled_stop(run, *throttle);
    count_stop(throttle->script, throttle->user, run.now_ms);
  } else if (was_long) {
    if (is_guarded(reading)) runaways.note_stop(run);
    count_stop(run.script, run.user, run.now_ms).last_full_stop = ++full_stops_;
  }
  return reply;
}

bool ScriptGuard::may_load(const Execution& execution, std::string_view source) {
  if (logged_.records().empty()) return true;
  const script::Sha1Hex hash(source);
  const Runaways::Record* throttle =
      logged_.find_throttle(script_run_of(reading_of(execution, {}), hash.view(), {}));
  return throttle == nullptr || throttle->script == Runaways::kAnyScript;
}

void ScriptGuard::note_stopped_load(const Execution& execution, std::string_view source) {
  const script::Sha1Hex hash(source);
  const Reading reading = reading_of(execution, {});
  const ScriptRun run = script_run_of(reading, hash.view(), {});
  if (is_guarded(reading)) logged_.note_stop(run);
  count_stop(run.script, run.user, run.now_ms).last_full_stop = ++full_stops_;
}

void ScriptGuard::limits_change(const RequestLimits& before, const RequestLimits& after) {
  const auto rises = [&](const LimitSetting& one) { return after.*one.field > before.*one.field; };
  if (after.guards_scripts && std::ranges::none_of(limit_settings(), rises)) return;
  logged_.forget_stops();
  of_reads_.forget_stops();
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
