#pragma once

#include <absl/container/btree_set.h>

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "kv/core/cache_settings.hpp"
#include "kv/store/btree_compaction.hpp"
#include "kv/store/entry.hpp"
#include "kv/store/feeds.hpp"

// Tracks which keys are in a cache, how much memory they take, and how they were used. Reads are
// not logged, so this data differs between nodes, and no logged command's reply may depend on it.
// Only CacheIndex::cache_of() is the same on all replicas.

namespace holdfast::kv {

inline constexpr std::uint64_t kCacheIndexBytes = 24;  // memory overhead of the index per key
inline std::uint64_t cached_bytes_of(const Entry& entry) {
  return memory_of(entry) + kCacheIndexBytes;
}

// When a key was last used, and how often.
struct Usage {
  static constexpr std::uint32_t kTickMask = (1 << 24) - 1;
  std::uint32_t tick : 24 = 0;
  std::uint32_t count : 8 = 0;  // zero: the key is new, or was chosen for eviction
};

// A logical clock for the age of cached keys. It advances with accesses and not with time, so it
// tells recent keys from old ones equally well at any request rate.
class UsageClock {
 public:
  // The clock advances by about this many ticks per round. For a cache of N keys, a round is N
  // accesses.
  static constexpr std::uint32_t kTicksPerRound = 256;

  // Records a use of a key in a cache of `keys` keys. Returns false if `usage` needs no update.
  bool use(Usage& usage, std::uint64_t keys);
  Usage used_before(std::uint32_t ticks) const { return {(now_ - ticks) & Usage::kTickMask, 1}; }
  std::uint32_t age(Usage usage) const { return (now_ - usage.tick) & Usage::kTickMask; }
  // The key's use count, which is halved every 16 rounds (see kTicksPerRound).
  std::uint32_t frequency(Usage usage) const;

 private:
  std::uint32_t now_ = 0;
  std::uint64_t uses_in_tick_ = 0;
};

// A read of a cached key, in the form in which nodes report it to each other.
struct CacheRead {
  std::uint16_t database = 0;
  std::uint16_t cache = 0;  // Cache::number
  std::uint32_t hash = 0;   // hash of the key
};

// A declared cache. Its keys may be in several databases.
struct Cache {
  CacheRule rule;
  std::uint16_t number = 0;
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;  // the keys' memory, including the overhead of the index
  UsageClock clock = {};
  std::uint32_t next_sample = 0;          // the key hash at which the next eviction sample starts
  std::vector<CacheRead> own_reads = {};  // local reads not yet reported to the other nodes
};

// Indexes the keys of one keyspace that belong to caches, so that the time to find keys to evict
// does not depend on the number of other keys. The index points to entries, so an entry must be
// removed from it before being changed, moved or destroyed. The streams of feeds are never evicted,
// so they are left out.
class CacheIndex {
 public:
  struct Member {
    std::uint32_t hash = 0;
    mutable Usage usage = {};
    mutable const Entry* entry = nullptr;
    bool operator<(const Member& other) const { return hash < other.hash; }
  };
  // Members are sorted by hash, so any range of them is a random sample of the keys. They are in a
  // B-tree because a hash table would stall the node when it rehashes.
  using Members = absl::btree_multiset<Member>;
  // The progress of indexing existing keys. Keys from this position on may not be indexed yet.
  struct Cursor {
    std::uint32_t slot = 0;
    std::uint64_t position = 0;
  };

  CacheIndex() = default;
  // Makes an empty index. Caches that can't have keys in `database` are ignored.
  CacheIndex(std::span<Cache> caches, std::uint32_t database);
  // Keeps the streams that `feeds` has in `database` out of the index. `feeds` may be null.
  void spare_streams(const Feeds* feeds, std::uint32_t database) {
    feeds_ = feeds;
    database_ = database;
  }
  // Empties the index and updates the caches' totals. Returns the members for the caller to
  // destroy.
  std::vector<Members> take_members();

  bool has_caches() const { return !parts_.empty(); }
  bool has_same_caches(const CacheIndex& other) const;
  const Cache* cache_of(const Entry& entry) const;  // null: the key must not be evicted
  // Returns the cache whose prefix matches `key`, or null. Unlike cache_of(), this does not check
  // whether the cache requires its keys to have a TTL.
  const Cache* cache_for(std::string_view key) const;
  const Members* members_of(const Cache& cache) const;
  const Member* member_of(const Entry& entry) const;  // null if the index does not have the key
  std::uint64_t size() const { return size_; }        // number of keys
  // Returns the key's use count, which decays with age, or nullopt if the key is not indexed.
  std::optional<std::uint32_t> frequency_of(const Entry& entry) const;

  // Adds a key, which counts as a use. For a changed key, pass the Usage that remove() returned.
  void add(const Entry& entry, Usage usage = {}) {
    if (has_caches()) add_used(entry, usage);
  }
  Usage remove(const Entry& entry) { return has_caches() ? take(entry) : Usage(); }
  // Must be called after the member's entry has moved, or its value has been cooled or warmed. That
  // does not count as a use of the key.
  void relocated(const Member& member, const Entry& entry, std::uint64_t bytes_before);
  // Adds a key that existed before the index, unless it is indexed already. The key counts as last
  // used `age` ticks of the UsageClock ago.
  void add_old(const Entry& entry, std::uint32_t age);

  // Records a read. `is_own` means that the reader is a client of this node. If such a read changes
  // the key's Usage, the read is also queued in Cache::own_reads for the other nodes.
  void note_read(std::string_view key, std::uint32_t database, bool is_own) const;
  void note_read(const CacheRead& read) const;

  // Continues defragmenting at position `at` of parts_[part]. Returns true when all parts are done.
  bool compact(std::size_t& part, BtreeCursor<Member>& at, collection::Compaction& compaction);

  Cursor cursor;

 private:
  struct Part {
    Cache* cache = nullptr;
    Members members = {};
    std::uint64_t bytes = 0;

    Members::const_iterator find(std::uint32_t hash, const Entry& entry) const;
    bool use(std::uint32_t hash) const;
  };

  const Part* part_of(std::string_view key) const;
  const Part* part_numbered(std::uint16_t cache) const;
  Part* part_for(const Entry& entry);  // null if the key must not be in the index
  void insert(Part& part, const Member& member);
  void add_used(const Entry& entry, Usage usage);
  Usage take(const Entry& entry);

  std::vector<Part> parts_;                                    // sorted by Cache::number
  std::map<std::string, std::size_t, std::less<>> by_prefix_;  // values are indexes into parts_
  std::uint64_t size_ = 0;
  const Feeds* feeds_ = nullptr;
  std::uint32_t database_ = 0;
};

}  // namespace holdfast::kv
