#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kv/state/throttle.hpp"

namespace holdfast::kv {

// Throttles scripts exactly as release 0.5.0 did, so the behavior must not change. This class is
// needed to replay old logs. Throttle replaces it from feature::kMeasuredThrottle on.
class Runaways {
 public:
  struct Record {
    std::string script;
    std::string user;
    std::uint64_t library = 0;  // the checksum of a function's library; zero for a script
    // The number of runs that were aborted at a limit. A wildcard record (kAnyScript or kAnyUser)
    // instead counts how many different scripts or users had such a run.
    std::uint32_t stops = 0;
    std::uint32_t stops_in_a_row = 0;
    std::uint64_t throttled_until_ms = 0;  // zero: never throttled
    std::uint64_t kept_until_ms = 0;
    // Limits the total work of throttled runs, however many clients send them. Each throttled run
    // that is aborted pushes this timestamp further into the future. While the timestamp is at
    // least one throttling period later than now, runs get only the minimal budget kHarmlessWork.
    std::uint64_t debt_until_ms = 0;
  };

  // Returns the record that throttles this run, or null. It is valid until the records next change.
  const Record* find_throttle(const ScriptRun& run);
  static std::uint64_t work_for(const ScriptRun& run, const Record& throttle);
  void note_throttled_stop(const ScriptRun& run, const Record& throttle);
  // Records that an unthrottled run was stopped at a limit.
  void note_stop(const ScriptRun& run);
  // Records that a run did more work than kHarmlessWork, but finished within its limits.
  void note_long_success(const ScriptRun& run);
  void forget_stops() { records_.clear(); }

  // For snapshots and digests. restore() returns false if the bytes are malformed.
  std::string encoded() const;
  bool restore(std::string_view encoded);

 private:
  std::vector<Record>::iterator find(const ScriptRun& run);
  void forget_expired(std::uint64_t now_ms);

  // Both vectors are ordered from the least to the most recently changed element.
  std::vector<Record> records_;
  // Checksums of the (script, user) pairs whose last long run succeeded. These pairs are not
  // throttled when other scripts or users reach limits.
  std::vector<std::uint64_t> proven_;
};

}  // namespace holdfast::kv
