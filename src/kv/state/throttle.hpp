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
  std::uint64_t work_max = 0;  // the setting max-work-ms, converted to work (about nanoseconds)

  std::uint64_t library_checksum() const;  // zero for a script
  std::uint64_t checksum_of_names() const;
};

// Wildcard names, used to throttle a user whose script text varies, or a script that many users
// call. They can't collide with real names, which have no spaces.
inline constexpr std::string_view kAnyScript = "any script";
inline constexpr std::string_view kAnyUser = "any user";
// Throttling never lowers a script's work limit below min(kHarmlessWork, a tenth of max-work-ms).
inline constexpr std::uint64_t kHarmlessWork = 500'000;

// A script and user whose calls are throttled. They may be kAnyScript and kAnyUser.
struct ThrottledCalls {
  std::string script;
  std::string user;
  std::uint64_t left_ms = 0;
};

// Throttles scripts that keep reaching the work limit, so that other clients get 90% of the time. A
// throttled script gets a lower limit; see docs/scripts.md.
//
// The class is a leaky bucket:
// - Each aborted run (a stop) is added to the bucket.
// - Scripts are throttled while the bucket is full.
// - Whenever a certain period (the pause) passes without a new stop, the oldest stop is removed.
//
// The pause is proportional to the measured duration of the last aborted run, because counted work
// only approximates time; see set_duration(). The class is deterministic and part of the replicated
// state, so changing any of its constants needs a new feature in rules.hpp.
class Throttle {
 public:
  // Removes the oldest stop from the bucket, once for each pause that has elapsed by `now_ms`. All
  // calls must use the same clock.
  void advance(std::uint64_t now_ms);
  // Returns the (script, user) pair under which the run is throttled, or nullopt if there is none.
  // The pair may have wildcards, and its left_ms is not set.
  std::optional<ThrottledCalls> find(const ScriptRun& run) const;
  std::uint64_t work_for(const ScriptRun& throttled) const;

  void note_stop(const ScriptRun& run);  // an unthrottled run was stopped at a limit
  void note_throttled_stop() { ++throttled_stops_; }
  // Records that a run finished within its limits, after more than kHarmlessWork.
  void note_long_success(const ScriptRun& run);
  void forget_stops();

  // Returns the sequence number of the last stopped run if its duration is not known yet, and
  // otherwise zero. No stop leaves the bucket until that duration is known.
  std::uint64_t unmeasured_stop() const { return stops_.empty() || pause_ms_ != 0 ? 0 : counted_; }
  // Records that the last stopped run took `took_ms`, and starts a pause proportional to that time.
  // `stop` is the run's sequence number. The call is ignored unless `stop` == unmeasured_stop().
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

  // Returns one (script, user) pair that covers all of stops_. It has kAnyScript if the scripts
  // differ, and kAnyUser if the users differ. Returns nullopt if stops_ has fewer than
  // kStopsThatThrottle different elements.
  std::optional<ThrottledCalls> find_wide_name() const;

  std::vector<Stop> stops_;            // the oldest first
  std::uint64_t counted_ = 0;          // total number of note_stop() calls
  std::uint64_t throttled_stops_ = 0;  // number of note_throttled_stop() calls since note_stop()
  std::uint64_t pause_ms_ = 0;         // the pause's length; zero while the last stop is unmeasured
  std::uint64_t pause_end_ms_ = 0;
  // Checksums of the (script, user) pairs whose last long run succeeded, oldest first. These pairs
  // are not throttled when other scripts or users reach limits.
  std::vector<std::uint64_t> proven_;
};

}  // namespace holdfast::kv
