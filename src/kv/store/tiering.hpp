#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "kv/store/entry.hpp"
#include "kv/store/index_definitions.hpp"

namespace holdfast::kv {

// A smaller value is not worth a stub and a read of the disk.
inline constexpr std::uint64_t kColdBytesMin = 128;
// A larger collection is never cold as a whole, because each command would have to read all of it.
inline constexpr std::uint64_t kColdCollectionBytesMax = collection::kLongWeight;
// A collection above this size is close to that limit.
inline constexpr std::uint64_t kLargeCollectionBytes = kColdCollectionBytesMax / 3 * 2;

// A cold list or stream comes into memory when it is changed, unless it has at least the weight of
// a part divided by this number. Its record then becomes a part.
inline constexpr std::uint64_t kSmallPartDivisor = 16;
inline constexpr std::uint64_t kSmallPartWeight = collection::kPartWeight / kSmallPartDivisor;
// While a long list or stream is in use, this much stays in memory at each of its ends.
inline constexpr std::uint64_t kKeptEndWeight = 2 * collection::kPartWeight;

// Returns the weight of the cells if the value is a long list or stream, and otherwise zero.
inline std::uint64_t long_weight_of(const Entry& entry) {
  const std::uint64_t weight = collection::weight_before(entry.cells(), UINT64_MAX);
  return weight > collection::kLongWeight ? weight : 0;
}
// The stubs of a long list or stream take a byte of memory for this much weight.
inline constexpr std::uint64_t kWeightPerStubByte = 640;
// Estimates the memory that the stubs of so many cells take, equally on all replicas.
constexpr std::uint64_t stub_memory_for(std::uint64_t weight) {
  return 2048 + weight / kWeightPerStubByte;
}

constexpr bool may_be_indexed(Type type) {
  return type == Type::kHash || type == Type::kJson;
}

// Decides which values of one database may be cold. All replicas have the same rule, so they agree
// on how much data must stay in memory, whatever each of them has really cooled.
struct ColdRule {
  using Names = std::set<std::string, std::less<>>;
  struct IndexedTypes {
    bool hashes = false;
    bool documents = false;

    bool operator==(const IndexedTypes&) const = default;
  };

  // Returns the rule that a database has while tiering is on, but without the streams of feeds.
  static ColdRule with_indexes(const IndexDefinitions& indexes, std::uint32_t database,
                               std::uint32_t rules);

  // Whether the value may be cold as a whole, however small it is. Hashes with expiring fields and
  // keys that a search index covers must stay in memory. So must the stream of a feed, because it
  // is written when its request can no longer be undone.
  bool allows(const Entry& entry) const { return is_on && allows(entry, entry.value_size()); }
  bool allows(const Entry& entry, const ValueSize& size) const {
    return is_on && fits_into_record(entry, size) &&
           (indexed_prefixes.empty() || !is_indexed(entry.key(), entry.type())) && !is_feed(entry);
  }
  bool allows_parts(const Entry& entry) const {
    return has_parts && may_have_parts(entry.type()) && !is_feed(entry);
  }
  bool is_feed(const Entry& entry) const {
    return entry.type() == Type::kStream && feed_streams && feed_streams->contains(entry.key());
  }
  // The most weight that a command brings into memory when it uses a few elements of the value, or
  // that is written again after it, apart from a stream's groups. It is zero if the value is always
  // in memory.
  std::uint64_t warmed_weight(const Entry& entry) const {
    if (!is_on) return 0;
    if (allows_parts(entry)) {
      const std::uint64_t weight = entry.value_weight();
      return weight < kColdBytesMin ? 0 : std::min(weight, kSmallPartWeight);
    }
    const ValueSize size = entry.value_size();
    return covers(entry, size) ? size.weight : 0;
  }
  // Whether the value may be cold and is large enough to be worth it. The replicated memory limit
  // counts only the stub of such a value, even while the value is in memory.
  bool covers(const Entry& entry) const { return is_on && covers(entry, entry.value_size()); }
  bool covers(const Entry& entry, const ValueSize& size) const {
    return size.weight >= kColdBytesMin && allows(entry, size);
  }
  static bool fits_into_record(const Entry& entry, const ValueSize& size) {
    if (entry.is_cold() || entry.type() == Type::kString) return true;
    const auto* hash = entry.resident<collection::Hash>();
    return size.weight <= kColdCollectionBytesMax && size.count <= ValueSummary::kCountMax &&
           (hash == nullptr || hash->expiring() == 0);
  }
  bool is_indexed(std::string_view key, Type type) const;
  bool operator==(const ColdRule&) const = default;

  bool is_on = false;
  bool has_parts = false;  // it is on, and feature::kParts is in force
  std::map<std::string, IndexedTypes, std::less<>> indexed_prefixes = {};
  std::shared_ptr<const Names> feed_streams = {};  // of all databases; may be null
};

// Sums over the entries that are cold, or may be. Only `covered_weight` is equal on all replicas.
struct ColdTotals {
  std::uint64_t covered_weight = 0;  // of the values that the ColdRule covers, less their stubs
  std::uint64_t keys = 0;            // the number of values that are cold, or have parts
  std::uint64_t saved_memory = 0;    // the memory that their stubs save
  // Cooling all other values that the rule covers would free this much memory.
  std::uint64_t coolable_memory = 0;
  // The cold values that the rule does not allow need this much memory.
  std::uint64_t misplaced_memory = 0;
  // The part of `saved_memory` and `coolable_memory` that belongs to collections above
  // kLargeCollectionBytes. It must stay in memory if they grow a little more.
  std::uint64_t large_collection_memory = 0;

  // The part of `coolable_memory` that is freed only if values with parts become cold as a whole.
  std::uint64_t collapsible_memory = 0;
  // The cells in memory between the kept ends of lists and streams, if they are many.
  std::uint64_t middle_weight = 0;

  // `factor` is 1, or -1 to subtract.
  void add(const ColdTotals& other, std::uint64_t factor) {
    covered_weight += factor * other.covered_weight;
    keys += factor * other.keys;
    saved_memory += factor * other.saved_memory;
    coolable_memory += factor * other.coolable_memory;
    misplaced_memory += factor * other.misplaced_memory;
    large_collection_memory += factor * other.large_collection_memory;
    collapsible_memory += factor * other.collapsible_memory;
    middle_weight += factor * other.middle_weight;
  }
  bool operator==(const ColdTotals&) const = default;
};
ColdTotals cold_totals_of(const Entry& entry, const ColdRule& rule);
// The same for a caller that has ColdRule::allows(), the value's size, and memory_of(entry).
ColdTotals cold_totals_of(const Entry& entry, const ColdRule& rule, bool is_allowed,
                          const ValueSize& size, std::uint64_t memory);
// The same for a value that can't have parts, if a rule does or does not allow it to be cold.
ColdTotals cold_totals_of(const Entry& entry, bool is_allowed, const ValueSize& size,
                          std::uint64_t memory);

}  // namespace holdfast::kv
