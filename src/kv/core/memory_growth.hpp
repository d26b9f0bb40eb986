#pragma once

#include <cstdint>
#include <optional>

#include "kv/core/bookkeeping.hpp"
#include "kv/core/command.hpp"
#include "kv/core/memory_budget.hpp"

namespace holdfast::kv {

// Decides whether one request has made the data larger than its MemoryBudget allows.
//
// Only a request that increases the footprint (the estimated memory of the data) can be refused. As
// in Redis, the normal limit applies only if the request has a command with flag::kDenyOom. But
// some commands without that flag, such as XREADGROUP, can also add data without bound. If
// memory-limit is set, they are refused at a second, higher limit: end_of_reserves().
class MemoryGrowth {
 public:
  MemoryGrowth(const MemoryBudget& budget, std::uint64_t footprint,
               std::uint32_t rules = kFirstRules)
      : budget_(budget),
        first_(footprint),
        now_(footprint),
        exhausted_at_(has_last_reserve(budget, rules) ? end_of_reserves(budget) : UINT64_MAX),
        discounts_coolable_(budget.is_tiered && has(rules, feature::kPassingValues)) {
    // A request that begins further below the limit is too large for any reserve if it ends above.
    if (footprint + budget.maxmemory / kTakingDivisor >= budget.footprint_max &&
        budget.maxmemory >= kRealMaxmemoryMin && has(rules, feature::kWorkerReserve))
      bookkeeping_.emplace();
  }

  // Whether the command can be refused for growing the data.
  static bool concerns(const Command& spec, const MemoryBudget& budget, std::uint32_t rules) {
    return budget.is_set() &&
           (grows(spec, budget) || (has_last_reserve(budget, rules) && may_add_data(spec)));
  }

  // Whether the command may force any number of cold values into memory. Unlike other single
  // commands, it is refused if it would cross the limit, and not only if the memory was full
  // before.
  static bool pins(const Command& spec, const MemoryBudget& budget) {
    return budget.is_tiered && spec.has(flag::kPinsValues);
  }

  const MemoryBudget& budget() const { return budget_; }
  bool is_limited() const { return budget_.is_set(); }
  bool was_full() const { return is_limited() && first_ >= budget_.footprint_max; }
  // Whether a standalone command (not in a transaction or script) may turn out to add too much
  // data. If so, the caller must be prepared to undo the command. That can happen even if the store
  // was not full, because a command such as COPY can add any amount of data.
  bool may_refuse(const Command& spec) const {
    if (pins(spec, budget_)) return true;
    if (!spec.has(flag::kDenyOom)) return first_ >= exhausted_at_;
    return was_full() || (exhausted_at_ != UINT64_MAX &&
                          (spec.has(flag::kMovesValue) || spec.work.may_be_long()));
  }

  struct Write {
    std::uint64_t footprint = 0;   // after the write
    std::uint64_t held_bytes = 0;  // size of the old values kept for an undo
    bool has_changed_keys = false;
    bool has_added_lasting_key = false;  // a lasting key has no expiry
  };
  // Must be called after each write command of the request.
  void note_write(const Command& spec, const Write& write);
  // Whether the WriteEffect of this command must be reported, before note_write() is called.
  bool needs_effect(const Command& spec) const {
    return bookkeeping_ || (discounts_coolable_ && spec.takes_out());
  }
  // Returns null unless the store is nearly full.
  Bookkeeping* bookkeeping() { return bookkeeping_ ? &*bookkeeping_ : nullptr; }
  // The request has removed values that may be cold. The footprint does not fall by their bytes, so
  // these must not count either while the journal holds them.
  void note_removed_coolable(std::uint64_t bytes) {
    if (discounts_coolable_) removed_coolable_ += bytes;
  }
  // Lets the request exceed the limit. Called for a script with the flag allow-oom.
  void allow_excess() { may_exceed_ = true; }

  // Whether the request has grown so much that it must be stopped now, even though its later
  // commands might free memory.
  bool is_running_away() const {
    return has_growing_command_ ? now_ + held_ > ceiling()
                                : has_grown_beyond_reserves() && now_ > ceiling();
  }
  std::uint64_t ceiling() const;  // the footprint above which is_running_away() is true
  std::uint64_t room() const { return ceiling() - first_; }
  // Whether a finished standalone command has grown the data so much that it must be undone.
  bool is_too_much_for_one(const Command& spec) const;
  // Whether a finished transaction or script has grown the data so much that it must be undone.
  bool is_too_much() const;

 private:
  // Requests that begin by removing an element may exceed the memory limit by `maxmemory` divided
  // by this number; see is_too_much().
  static constexpr std::uint64_t kTakingDivisor = 8;

  static bool has_last_reserve(const MemoryBudget& budget, std::uint32_t rules) {
    return (budget.request_bytes_max != 0 || budget.is_tiered) &&
           budget.maxmemory >= kRealMaxmemoryMin && has(rules, feature::kStateMemory);
  }
  static bool grows(const Command& spec, const MemoryBudget& budget) {
    return spec.has(flag::kDenyOom) || pins(spec, budget);
  }
  static std::uint64_t end_of_reserves(const MemoryBudget& budget);
  static bool may_add_data(const Command& spec);
  bool has_grown_beyond_limit() const;
  bool has_grown_beyond_reserves() const {
    return may_have_added_ && now_ > std::max(first_, exhausted_at_);
  }

  MemoryBudget budget_;
  std::uint64_t first_;
  std::uint64_t now_;
  std::uint64_t exhausted_at_;
  // The latest Write::held_bytes. It stays zero if MemoryBudget::request_bytes_max is not set.
  std::uint64_t held_ = 0;
  std::uint64_t removed_coolable_ = 0;
  std::optional<Bookkeeping> bookkeeping_;
  bool discounts_coolable_;
  bool has_growing_command_ = false;
  bool may_have_added_ = false;
  bool has_changed_keys_ = false;
  // The request's first change removed something from a key, such as a job from a queue.
  bool has_taken_first_ = false;
  bool has_added_lasting_key_ = false;
  bool may_exceed_ = false;
};

}  // namespace holdfast::kv
