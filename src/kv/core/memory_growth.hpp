#pragma once

#include <cstdint>

#include "kv/core/command.hpp"
#include "kv/core/memory_budget.hpp"

namespace holdfast::kv {

// Decides whether one request has made the data larger than its MemoryBudget allows.
//
// A request that leaves the footprint as it was, or smaller, is always allowed. So is one that
// consists of commands without flag::kDenyOom, as in Redis.
class MemoryGrowth {
 public:
  MemoryGrowth(const MemoryBudget& budget, std::uint64_t footprint)
      : budget_(budget), first_(footprint), now_(footprint) {}

  const MemoryBudget& budget() const { return budget_; }
  bool is_limited() const { return budget_.is_set(); }
  bool was_full() const { return is_limited() && first_ >= budget_.footprint_max; }

  struct Write {
    std::uint64_t footprint = 0;   // after it
    std::uint64_t held_bytes = 0;  // of old values, for an undo
    bool has_changed_keys = false;
    bool has_added_lasting_key = false;  // one without an expiry
  };
  // A write of the request was executed.
  void note_write(const Command& spec, const Write& write);
  // The request has a script with the flag allow-oom.
  void allow_excess() { may_exceed_ = true; }

  // Whether the request must be stopped before its end, although it may still delete something.
  bool is_running_away() const { return has_growing_command_ && now_ + held_ > ceiling(); }
  std::uint64_t ceiling() const;  // the footprint above which it is
  std::uint64_t room() const { return ceiling() - first_; }
  bool has_grown_beyond_limit() const;
  // Whether its first change has removed something from a key, such as a job from a queue.
  bool has_taken_first() const { return has_taken_first_; }
  // Whether a transaction or script must be undone at its end.
  bool is_too_much() const;

 private:
  MemoryBudget budget_;
  std::uint64_t first_;
  std::uint64_t now_;
  std::uint64_t held_ = 0;  // counts only with MemoryBudget::request_bytes_max
  bool has_growing_command_ = false;
  bool has_changed_keys_ = false;
  bool has_taken_first_ = false;
  bool has_added_lasting_key_ = false;
  bool may_exceed_ = false;
};

}  // namespace holdfast::kv
