#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>

// Estimates the CPU time ("work") of a command: each operation reports itself to count_work().
//
// The counts decide where a script is stopped, so they must be equal on all replicas. They may
// depend on the data. They must not depend on the layout of a tree or table, on whether values
// share memory, or on a library's algorithm. Adding or changing a count needs a new version of the
// rules for log entries.

namespace holdfast {

// The operations whose work is counted. Each has a fixed price and a price per unit, and its
// comment says what the `units` of count_work() are. A tree depth is not the real depth, but an
// estimate from the number of elements, such as depth_of().
enum class Effort : std::uint8_t {
  // Keys
  kKeySearch,  // bytes of the key
  kKeyChange,  // tree depth of the keyspace
  kKeyCopy,    // units: consumer groups, if the key is a stream
  kKeyVisit,   // keys
  kSlotVisit,  // slots
  // Counted when a request changes a key for the first time. The units add up the depths of two
  // trees: the keyspace, and the index of expiry times.
  kFirstChange,
  kUndoCopy,    // bytes
  kFeedSearch,  // tree depth
  kEvent,
  kDatabaseSwap,  // units: change feeds
  kDatabaseSums,  // units: databases
  // Collections
  kVisit,          // elements
  kPick,           // tree depth
  kComparison,     // elements that a linear search passes
  kHashSearch,     // tree depth
  kHashChange,     // tree depth
  kIntegerSearch,  // tree depth
  kIntegerChange,  // members
  kScoreSearch,    // tree depth
  kScoreChange,    // tree depth
  kIndexChange,    // members of a sorted set
  kIdSearch,       // tree depth
  kIdChange,       // tree depth
  kGroupSearch,    // tree depth
  kGroupChange,    // tree depth of the consumer group's pending entries
  kListChange,     // tree depth
  kLeafDigest,     // elements of a list
  kCut,            // tree depth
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
  kRegisters,  // units: registers of a HyperLogLog, or runs in its sparse encoding
  kPlace,
  kRoughDistance,
  kDistance,
  kAccessRules,  // ACL rules or users
  kOwnReply,
  kCompilation,  // bytes of the source
  kCodeIndex,    // units: functions
  // JSON
  kJsonStep,     // bytes that a search reads
  kJsonNames,    // object members that a search skips
  kJsonParsing,  // bytes; also counted once, with zero units, for each name and value parsed
  kJsonDouble,   // digits
  kJsonPath,     // bytes
  kJsonChange,   // bytes of new blocks
};
inline constexpr std::size_t kEffortCount = std::to_underlying(Effort::kJsonChange) + 1;

// Both prices are in picoseconds on a typical processor.
struct EffortPrice {
  std::uint32_t fixed;
  std::uint32_t per_unit;
};
extern const std::array<EffortPrice, kEffortCount> kEffortPrices;

// Measures the work that this thread counts during the meter's lifetime. Meters nest, and an inner
// meter hides its work from the outer ones. Code whose work differs between replicas must be hidden
// in this way, by giving it a meter of its own.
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

// Tells whether this thread's work since the object's creation has reached a limit. Commands whose
// work can't be estimated in advance poll it as they go. All amounts are nanoseconds.
// REQUIRES: this object is not polled inside the scope of a WorkMeter that was created after it.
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

// Estimates the height of a tree with this many elements, and thus the cache misses of a lookup.
constexpr std::uint64_t depth_of(std::uint64_t elements) {
  return std::bit_width(elements / 64);
}

inline void count_sorting(std::uint64_t elements) {
  count_work(Effort::kSorting, elements * std::bit_width(elements));
}

}  // namespace holdfast
