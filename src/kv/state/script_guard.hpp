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

// Watches each run of a script: lowers its budget if Runaways throttles it, and keeps the names of
// running and stopped scripts for the operator. Only logged() is part of the replicated state.
class ScriptGuard {
 public:
  // How often this object has seen a script being stopped at a limit.
  struct Stops {
    std::string script;
    std::string user;
    std::uint64_t count = 0;
    std::uint64_t last_ms = 0;         // cluster time
    std::uint64_t last_full_stop = 0;  // the value of full_stops() after it
  };

  // Returns the reply of `execute`, which runs the script within the budget of `reading`. The names
  // are those of ScriptRun.
  Reply run(const Reading& reading, std::string_view script, std::string_view library,
            absl::FunctionRef<Reply()> execute);
  // The top-level code of a library has fixed limits, and the same result each time. So it is not
  // run at all while it is throttled.
  bool may_load(const Execution& execution, std::string_view source);
  void note_stopped_load(const Execution& execution, std::string_view source);
  // A higher limit ends all throttling, and so does turning the guard off.
  void limits_change(const RequestLimits& before, const RequestLimits& after);

  Activity& activity() { return shown_ != nullptr ? *shown_ : unseen_; }
  void show_activity_in(Activity* activity) { shown_ = activity; }

  Runaways& logged() { return logged_; }
  const Runaways& logged() const { return logged_; }
  const Runaways& of_reads() const { return of_reads_; }      // that bypass the log at this node
  const std::vector<Stops>& stops() const { return stops_; }  // of the latest scripts
  std::uint64_t full_stops() const { return full_stops_; }    // of runs that were not throttled

 private:
  Stops& count_stop(std::string_view script, std::string_view user, std::uint64_t now_ms);

  Runaways logged_;
  Runaways of_reads_;
  std::vector<Stops> stops_;
  std::uint64_t full_stops_ = 0;
  Activity* shown_ = nullptr;
  Activity unseen_;
};

}  // namespace holdfast::kv
