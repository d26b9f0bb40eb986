#pragma once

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
// A larger collection stays in memory, because each command would have to read all of it.
inline constexpr std::uint64_t kColdCollectionBytesMax = 1 << 20;
// A collection above this size is close to that limit.
inline constexpr std::uint64_t kLargeCollectionBytes = kColdCollectionBytesMax / 3 * 2;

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

  // Whether the value may be cold, however small it is. Hashes with expiring fields and keys that a
  // search index covers must stay in memory. So must the stream of a feed, because it is written
  // when its request can no longer be undone.
  bool allows(const Entry& entry) const { return is_on && allows(entry, entry.value_size()); }
  bool allows(const Entry& entry, const ValueSize& size) const {
    return is_on && fits_into_record(entry, size) &&
           (indexed_prefixes.empty() || !is_indexed(entry.key(), entry.type())) &&
           (entry.type() != Type::kStream || !feed_streams || !feed_streams->contains(entry.key()));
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
  std::map<std::string, IndexedTypes, std::less<>> indexed_prefixes = {};
  std::shared_ptr<const Names> feed_streams = {};  // of all databases; may be null
};

}  // namespace holdfast::kv
