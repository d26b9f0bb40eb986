#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kv/commands/execution.hpp"
#include "kv/core/activity.hpp"
#include "kv/state/runaways.hpp"

namespace holdfast::kv {

// Watches each run of a script. Gives throttled scripts a lower budget, and records the names of
// running and stopped scripts for the operator. Only the state in encoded() is replicated.
class ScriptGuard {
 public:
  // Counts how often a script was aborted at a limit on this node.
  struct Stops {
    std::string script;
    std::string user;
    std::uint64_t count = 0;
    std::uint64_t last_ms = 0;  // cluster time
    // The sequence number of this script's latest stop among those that full_stops() counts. The
    // node uses it to log only new stops.
    std::uint64_t last_full_stop = 0;
  };

  // Runs a script by calling `execute`, within the budget of `reading`. `script` is a script's
  // SHA-1 hash or a function's name. `library` is the source of a function's library.
  Reply run(const Reading& reading, std::string_view script, std::string_view library,
            absl::FunctionRef<Reply()> execute);
  // Returns false while this library is throttled because earlier attempts to load it reached a
  // limit. Loading is deterministic and has fixed limits, so another attempt would fail again.
  bool may_load(const Execution& execution, std::string_view source);
  void note_stopped_load(const Execution& execution, std::string_view source);
  // Called when the limits change. Raising a limit or turning the guard off ends all throttling.
  void limits_change(const RequestLimits& before, const RequestLimits& after);

  Activity& activity() { return shown_ != nullptr ? *shown_ : unseen_; }
  void show_activity_in(Activity* activity) { shown_ = activity; }

  // To be called when feature::kMeasuredThrottle comes into force. The earlier counts are dropped.
  void begin_measuring() { earlier_ = {}; }

  Throttle& logged() { return logged_; }
  const Throttle& logged() const { return logged_; }
  // The throttle for scripts that this node runs as reads, outside the log. ScriptGuard does not
  // advance this throttle's clock, so the caller must call Throttle::advance().
  Throttle& of_reads() { return of_reads_; }
  const std::vector<Stops>& stops() const { return stops_; }  // the most recently stopped scripts
  // The number of unthrottled runs that were stopped for doing too much work.
  std::uint64_t full_stops() const { return full_stops_; }

  // For snapshots and digests. restore() returns false if the bytes are malformed.
  std::string encoded(std::uint32_t rules) const;
  bool restore(std::uint32_t rules, std::string_view encoded);

 private:
  struct Outcome {
    Reply reply;
    std::uint64_t work = 0;
  };

  Outcome watch(RequestBudget& budget, const ScriptRun& run, std::uint64_t work_max,
                absl::FunctionRef<Reply()> execute);
  Reply run_by_earlier_rules(const Reading& reading, const ScriptRun& run,
                             absl::FunctionRef<Reply()> execute);
  Stops& count_stop(std::string_view script, std::string_view user, std::uint64_t now_ms);

  Runaways earlier_;  // takes the place of logged_ before feature::kMeasuredThrottle
  Throttle logged_;
  Throttle of_reads_;
  std::vector<Stops> stops_;
  std::uint64_t full_stops_ = 0;
  Activity* shown_ = nullptr;
  Activity unseen_;
};

}  // namespace holdfast::kv
