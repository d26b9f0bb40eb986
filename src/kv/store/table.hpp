#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "base/checksum.hpp"
#include "kv/store/entry.hpp"

namespace holdfast::kv {

inline std::string_view key_of(std::string_view key) {
  return key;
}
inline std::string_view key_of(const EntryHandle& entry) {
  return entry->key();
}

// These two are for general hash tables of keys or entries.
struct KeyHash {
  using is_transparent = void;
  using is_avalanching = void;
  std::size_t operator()(const auto& key) const { return checksum(key_of(key)); }
};
struct KeyEqual {
  using is_transparent = void;
  bool operator()(const auto& a, const auto& b) const { return key_of(a) == key_of(b); }
};

// The hash position of a key: the first bits of its hash. It orders the keys of a slot in a way
// that does not depend on a table's history. Two keys rarely have the same hash position.
inline constexpr int kHashPositionBits = 48;
inline std::uint64_t position_of(std::string_view key) {
  return checksum(key) >> (64 - kHashPositionBits);
}

// A hash table for up to some thousand entries; see SlotTable. A `position` is always the hash
// position of the key.
//
// A bucket is one cache line with six entries and a tag for each: the last 16 bits of its hash
// position. The tag also decides the entry's home bucket. If that is full, the entry goes into the
// next bucket with room. Compared with a general hash table, a lookup waits for memory only once
// before it has the entry's address, and the table grows without reading any entry.
//
// Handles move only when the table grows, shrinks or is compacted. Until then, iterators to them
// stay valid.
class Table {
  struct Bucket;

 public:
  // Visits the entries in an unspecified order.
  class Iterator {
   public:
    Iterator() = default;  // the end of every table
    const EntryHandle& operator*() const;
    const EntryHandle* operator->() const { return &**this; }
    Iterator& operator++();
    bool operator==(const Iterator&) const = default;

   private:
    friend class Table;
    Iterator(Bucket* bucket, int index) : bucket_(bucket), index_(index) {}
    // Returns the first entry at or after this index of the bucket.
    static Iterator first_from(Bucket* bucket, int index);

    Bucket* bucket_ = nullptr;
    int index_ = 0;
  };

  Table() = default;
  Table(Table&& other) noexcept { *this = std::move(other); }
  Table& operator=(Table&& other) noexcept {
    std::swap(buckets_, other.buckets_);
    std::swap(bucket_count_, other.bucket_count_);
    std::swap(size_, other.size_);
    return *this;
  }

  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  // The table grows if it gets more entries than this.
  std::size_t capacity() const { return capacity_of(bucket_count_); }
  void reserve(std::size_t count);
  bool maybe_shrink();  // returns whether it has
  // Moves the buckets if `compaction` asks for it, or if most of them are not needed any more.
  void compact(collection::Compaction& compaction);

  Iterator begin() const { return empty() ? end() : Iterator::first_from(buckets_.get(), 0); }
  static Iterator end() { return {}; }
  Iterator find(std::uint64_t position, std::string_view key) const;
  // REQUIRES: the key is not in the table.
  Iterator insert(std::uint64_t position, EntryHandle entry);
  void erase(Iterator at);

  // These two begin to load what find() will read. The second one reads what the first one loads.
  void prefetch_bucket(std::uint64_t position) const;
  const Entry* prefetch_entry(std::uint64_t position) const;  // returns the probable one, or null

 private:
  using Tag = std::uint16_t;
  static constexpr Tag kFree = 0;
  static constexpr int kBucketEntries = 6;

  struct alignas(64) Bucket {
    // Has bit i set if tags[i] is this tag.
    unsigned matches(Tag tag) const;

    std::array<Tag, kBucketEntries> tags{};
    // Counts the entries that are in later buckets because this one was full. A search ends at a
    // bucket without any.
    std::uint32_t passed : 31 = 0;
    bool is_last : 1 = false;
    std::array<EntryHandle, kBucketEntries> entries;
  };
  static_assert(sizeof(Bucket) == 64);

  // In a fuller table, searches would often have to read several buckets.
  static std::size_t capacity_of(std::size_t buckets) { return buckets * kBucketEntries * 3 / 4; }
  static Tag tag_of(std::uint64_t position) {
    const auto tag = static_cast<Tag>(position);
    return tag == kFree ? Tag{1} : tag;
  }
  // The order of the tags depends on the table's size. Otherwise a small table that is filled in
  // the order of a large one, as from a snapshot, would get all entries into its first buckets.
  std::size_t home_of(Tag tag) const {
    const auto shuffled = static_cast<Tag>(tag * (2 * bucket_count_ + 1));
    return (std::size_t{shuffled} * bucket_count_) >> 16;
  }
  Bucket* after(Bucket* bucket) const { return bucket->is_last ? buckets_.get() : bucket + 1; }
  template <class IsWanted>
  Iterator search(Tag tag, const IsWanted& is_wanted) const;
  Iterator place(Tag tag, EntryHandle entry);
  void rebuild(std::size_t count);  // with room for so many entries

  // NOLINTNEXTLINE(modernize-avoid-c-arrays): a vector would make each Slot twice as large.
  std::unique_ptr<Bucket[]> buckets_;
  std::uint32_t bucket_count_ = 0;
  std::uint32_t size_ = 0;
};

inline const EntryHandle& Table::Iterator::operator*() const {
  return bucket_->entries[static_cast<std::size_t>(index_)];
}

// Entries are anywhere in memory, so a walk through a table loads each of them while it visits the
// ones before it.
class Lookahead {
 public:
  explicit Lookahead(Table::Iterator first);
  void advance();  // to be called for each entry that is visited

 private:
  Table::Iterator next_;
};

// Calls visit(iterator) for each entry, in an unspecified order.
template <class Visit>
void for_each_at(const Table& table, const Visit& visit) {
  Lookahead ahead(table.begin());
  for (auto at = table.begin(); at != Table::end(); ++at) {
    ahead.advance();
    visit(at);
  }
}

template <class Visit>
void for_each_entry(const Table& table, const Visit& visit) {
  for_each_at(table, [&](Table::Iterator at) { visit(**at); });
}

// Begins to load the memory of a value that Table::prefetch_entry() has left out.
void prefetch_value(const Entry& entry);

}  // namespace holdfast::kv
