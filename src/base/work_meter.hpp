#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>

// Counts work where it is done, so that a command pays for all that it visits.
//
// The counts decide where a script is stopped, so they must be equal on all replicas. They may
// follow from contents, but never from the layout of a tree or table, from shared memory, or from
// the steps of a library's algorithm. A new or changed count needs new rules for log entries.

namespace holdfast {

// The operations that have a price. The comments name their units; see also depth_of().
enum class Effort : std::uint8_t {
  // Keys
  kKeySearch,    // bytes of the key
  kKeyChange,    // depth of the keyspace
  kKeyCopy,      // consumer groups
  kKeyVisit,     // keys
  kSlotVisit,    // slots
  kFirstChange,  // of a key in a request; depth of the keyspace, and of its deadlines
  kUndoCopy,     // bytes
  kFeedSearch,   // depth
  kEvent,
  kDatabaseSwap,  // feeds
  kDatabaseSums,  // databases
  // Collections
  kVisit,          // elements
  kPick,           // depth
  kComparison,     // elements that a linear search passes
  kHashSearch,     // depth
  kHashChange,     // depth
  kIntegerSearch,  // depth
  kIntegerChange,  // members
  kScoreSearch,    // depth
  kScoreChange,    // depth
  kIndexChange,    // members of a sorted set
  kIdSearch,       // depth
  kIdChange,       // depth
  kGroupSearch,    // depth
  kGroupChange,    // depth of its pending entries
  kListChange,     // depth
  kLeafDigest,     // elements of a list
  kCut,            // depth
  kSorting,        // comparisons
  // Strings; the units are bytes
  kCopy,
  kParsing,
  kChecksum,
  kBitOperation,
  kLongFloat,
  kGlobParsing,
  kGlobMatch,
  // Others
  kBitField,   // bits
  kRegisters,  // registers of a HyperLogLog, or runs of them
  kPlace,
  kRoughDistance,
  kDistance,
  kAccessRules,  // rules or users
  kOwnReply,
  kCompilation,  // bytes of the source
  kCodeIndex,    // functions
  // JSON
  kJsonStep,     // bytes that a search reads
  kJsonNames,    // members that it passes
  kJsonParsing,  // of one value; bytes with escapes
  kJsonDouble,   // digits
  kJsonPath,     // bytes
  kJsonChange,   // bytes of new blocks
};
inline constexpr std::size_t kEffortCount = std::to_underlying(Effort::kJsonChange) + 1;

// Both parts are in picoseconds of an ordinary processor.
struct EffortPrice {
  std::uint32_t fixed;
  std::uint32_t per_unit;
};
extern const std::array<EffortPrice, kEffortCount> kEffortPrices;

// Gets the work that its thread counts while it exists, and hides that from any outer meter. So
// code that differs between replicas must run under a meter of its own, which nobody reads.
class WorkMeter {
 public:
  WorkMeter() : outer_ps_(std::exchange(counted_ps_, 0)) {}
  ~WorkMeter() { counted_ps_ = outer_ps_; }
  WorkMeter(const WorkMeter&) = delete;
  WorkMeter& operator=(const WorkMeter&) = delete;

  // Returns nanoseconds. REQUIRES: this is the innermost meter.
  std::uint64_t work() const { return counted_ps_ / 1000; }

 private:
  friend class WorkLimit;
  friend void count_work(Effort effort, std::uint64_t units);

  static inline thread_local constinit std::uint64_t counted_ps_ = 0;
  std::uint64_t outer_ps_;
};

// Watches the work that its thread counts from now on, for a command whose work can't be estimated.
// All amounts are nanoseconds. REQUIRES: no younger WorkMeter exists when it is asked.
class WorkLimit {
 public:
  explicit WorkLimit(std::uint64_t most = UINT64_MAX) : most_(most) {}

  void set(std::uint64_t most) { most_ = most; }
  std::uint64_t work() const { return (WorkMeter::counted_ps_ - begin_ps_) / 1000; }
  bool is_reached() const { return work() > most_; }

 private:
  std::uint64_t begin_ps_ = WorkMeter::counted_ps_;
  std::uint64_t most_;
};

inline void count_work(Effort effort, std::uint64_t units = 0) {
  const EffortPrice& price = kEffortPrices[std::to_underlying(effort)];
  WorkMeter::counted_ps_ += price.fixed + price.per_unit * units;
}

// Stands for the height of a tree with so many elements, and for its cache misses.
constexpr std::uint64_t depth_of(std::uint64_t elements) {
  return std::bit_width(elements / 64);
}

inline void count_sorting(std::uint64_t elements) {
  count_work(Effort::kSorting, elements * std::bit_width(elements));
}

}  // namespace holdfast
