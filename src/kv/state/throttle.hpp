#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::kv {

// One run of a script or function.
struct ScriptRun {
  std::string_view script;  // its SHA-1 hash, or the name of the function
  std::string_view user;
  // The source of a function's library. If it changes, the function counts as a different script.
  std::string_view library = {};
  std::uint64_t now_ms = 0;    // cluster time
  std::uint64_t work_max = 0;  // the setting max-work-ms, in the unit of kv/core/work.hpp

  std::uint64_t library_checksum() const;  // zero for a script
  std::uint64_t checksum_of_names() const;
};

// Wildcard names, used to throttle a user whose script text varies, or a script that many users
// call. They can't collide with real names, which have no spaces.
inline constexpr std::string_view kAnyScript = "any script";
inline constexpr std::string_view kAnyUser = "any user";
// A throttled script may do at least this much work, or a tenth of max-work-ms if that is less.
inline constexpr std::uint64_t kHarmlessWork = 500'000;

// A script and user whose calls are throttled. They may be kAnyScript and kAnyUser.
struct ThrottledCalls {
  std::string script;
  std::string user;
  std::uint64_t left_ms = 0;
};

// Lowers the work limit of scripts that keep reaching it, so that other clients get 90% of the
// time; see docs/scripts.md. It is a leaky bucket. Each aborted run (a stop) is added to the
// bucket, and scripts are throttled while it is full. Whenever a certain period (the pause) passes
// without a new stop, the oldest stop is removed.
//
// The pause is proportional to the measured duration of the last aborted run, because counted work
// only approximates time; see set_duration(). The class is deterministic and part of the replicated
// state, so changing any of its constants needs a new feature in rules.hpp.
class Throttle {
 public:
  // Removes the oldest stop from the bucket, once for each pause that has elapsed by `now_ms`. All
  // calls must use the same clock.
  void advance(std::uint64_t now_ms);
  // Returns nullopt if the run is not throttled. Otherwise returns the throttled (script, user)
  // pair that matches the run, which may have wildcards. Its left_ms is not set.
  std::optional<ThrottledCalls> find(const ScriptRun& run) const;
  std::uint64_t work_for(const ScriptRun& throttled) const;

  void note_stop(const ScriptRun& run);  // an unthrottled run was stopped at a limit
  void note_throttled_stop() { ++throttled_stops_; }
  // Records that a run finished within its limits, after more than kHarmlessWork.
  void note_long_success(const ScriptRun& run);
  void forget_stops();

  // Returns the sequence number of the last stopped run if its duration is not known yet, and
  // otherwise zero. advance() drops nothing until the duration is known.
  std::uint64_t unmeasured_stop() const { return stops_.empty() || pause_ms_ != 0 ? 0 : counted_; }
  // Records that the last stopped run took `took_ms`, and starts a pause proportional to that time.
  // `stop` is the run's sequence number. Does nothing unless it equals unmeasured_stop().
  void set_duration(std::uint64_t stop, std::uint64_t took_ms, std::uint64_t now_ms);

  // Lists the throttled calls. If the last stopped run is not measured yet, `estimate_ms` is used
  // as its duration.
  std::vector<ThrottledCalls> throttled(std::uint64_t now_ms, std::uint64_t estimate_ms) const;

  // For snapshots and digests. restore() returns false if the bytes are malformed.
  std::string encoded() const;
  bool restore(std::string_view encoded);

 private:
  struct Stop {
    std::string script;
    std::string user;
    std::uint64_t library = 0;  // the checksum of a function's library; zero for a script

    auto operator<=>(const Stop&) const = default;
  };

  // Returns one (script, user) pair that covers all of stops_, with kAnyScript or kAnyUser where
  // they differ. Returns nullopt if stops_ has fewer than kStopsThatThrottle different elements.
  std::optional<ThrottledCalls> find_wide_name() const;

  std::vector<Stop> stops_;            // the oldest first
  std::uint64_t counted_ = 0;          // total number of note_stop() calls
  std::uint64_t throttled_stops_ = 0;  // throttled runs stopped since the last note_stop()
  std::uint64_t pause_ms_ = 0;         // zero until set_duration() for the last aborted run
  std::uint64_t pause_end_ms_ = 0;
  // Checksums of the (script, user) pairs whose last long run succeeded, oldest first. These pairs
  // are not throttled when other scripts or users reach limits.
  std::vector<std::uint64_t> proven_;
};

}  // namespace holdfast::kv
