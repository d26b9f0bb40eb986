#include "kv/store/table.hpp"

#include <algorithm>
#include <bit>
#include <span>

namespace holdfast::kv {
namespace {

constexpr std::size_t kCacheLineBytes = 64;

// Prefetches one cache line. The empty assembler statement keeps GCC from removing the calls of
// this function, which would otherwise have no visible effect.
void prefetch_line(const void* address) {
  __builtin_prefetch(address);
  asm volatile("");
}

// Prefetches the entry's first two cache lines, which cover a typical key and short string value.
void prefetch_lines(const Entry& entry) {
  prefetch_line(&entry);
  prefetch_line(reinterpret_cast<const char*>(&entry) + kCacheLineBytes);
}

}  // namespace

Lookahead::Lookahead(Table::Iterator first) : next_(first) {
  constexpr int kAhead = 8;
  for (int i = 0; i < kAhead; ++i) advance();
}

void Lookahead::advance() {
  if (next_ == Table::end()) return;
  prefetch_lines(**next_);
  ++next_;
}

// Returns a bitmask of the bucket's positions that have this tag. It avoids branches, because the
// processor could not predict which position matches.
inline unsigned Table::Bucket::matches(Tag tag) const {
  const auto bit = [&](std::size_t i) { return static_cast<unsigned>(tags[i] == tag) << i; };
  return bit(0) | bit(1) | bit(2) | bit(3) | bit(4) | bit(5);
}

Table::Iterator Table::Iterator::first_from(Bucket* bucket, int index) {
  constexpr unsigned kAllEntries = (1U << kBucketEntries) - 1;
  for (;; ++bucket, index = 0) {
    const unsigned used = (bucket->matches(kFree) ^ kAllEntries) >> index;
    if (used != 0) return {bucket, index + std::countr_zero(used)};
    if (bucket->is_last) return {};
  }
}

Table::Iterator& Table::Iterator::operator++() {
  return *this = first_from(bucket_, index_ + 1);
}

template <class IsWanted>
Table::Iterator Table::search(Tag tag, const IsWanted& is_wanted) const {
  Bucket* bucket = buckets_.get() + home_of(tag);
  for (std::uint32_t left = bucket_count_; left > 0; --left, bucket = after(bucket)) {
    for (unsigned found = bucket->matches(tag); found != 0; found &= found - 1) {
      const Iterator at(bucket, std::countr_zero(found));
      if (is_wanted(**at)) return at;
    }
    if (bucket->passed == 0) break;
  }
  return end();
}

Table::Iterator Table::find(std::uint64_t position, std::string_view key) const {
  return search(tag_of(position), [&](const Entry& entry) { return entry.key() == key; });
}

void Table::prefetch_bucket(std::uint64_t position) const {
  prefetch_line(buckets_.get() + home_of(tag_of(position)));
}

const Entry* Table::prefetch_entry(std::uint64_t position) const {
  const Iterator at = search(tag_of(position), [](const Entry&) { return true; });
  if (at == end()) return nullptr;
  prefetch_lines(**at);
  return &**at;
}

void prefetch_value(const Entry& entry) {
  const auto prefetch_block = [](const void* block) {
    for (std::size_t line = 0; block != nullptr && line < 3; ++line)
      prefetch_line(static_cast<const char*>(block) + line * kCacheLineBytes);
  };
  if (entry.is_cold()) return;
  const Content& content = entry.content();
  if (std::holds_alternative<ShortString>(content)) {
    prefetch_line(entry.view().end());
  } else if (const auto* text = std::get_if<Value::Shared>(&content)) {
    prefetch_line(text->get());
  } else if (const auto* hash = std::get_if<collection::Hash>(&content)) {
    prefetch_block(hash->root());
  } else if (const auto* sorted = std::get_if<collection::SortedSet>(&content)) {
    prefetch_block(sorted->root());
  }
}

Table::Iterator Table::place(Tag tag, EntryHandle entry) {
  for (Bucket* bucket = &buckets_[home_of(tag)];; bucket = after(bucket)) {
    if (const unsigned free = bucket->matches(kFree); free != 0) {
      const int index = std::countr_zero(free);
      bucket->tags[static_cast<std::size_t>(index)] = tag;
      bucket->entries[static_cast<std::size_t>(index)] = std::move(entry);
      ++size_;
      return {bucket, index};
    }
    ++bucket->passed;
  }
}

Table::Iterator Table::insert(std::uint64_t position, EntryHandle entry) {
  if (size_ == capacity()) reserve(size() + 1);
  return place(tag_of(position), std::move(entry));
}

void Table::erase(Iterator at) {
  const auto index = static_cast<std::size_t>(at.index_);
  const Tag tag = std::exchange(at.bucket_->tags[index], kFree);
  at.bucket_->entries[index] = EntryHandle();
  --size_;
  for (Bucket* bucket = &buckets_[home_of(tag)]; bucket != at.bucket_; bucket = after(bucket)) {
    --bucket->passed;
  }
}

void Table::reserve(std::size_t count) {
  if (count > capacity()) rebuild(count);
}

// Shrinks a table that is at most one eighth full. The new table is at most half full, so that it
// need not grow again soon.
bool Table::maybe_shrink() {
  if (size() > capacity() / 8 || bucket_count_ <= 2) return false;
  rebuild(2 * size());
  return true;
}

void Table::compact(collection::Compaction& compaction) {
  if (empty()) return;
  const bool is_oversized = bucket_count_ > 1 && size() < capacity() / 2;
  if (is_oversized || compaction.should_move(buckets_.get())) rebuild(size());
}

// Rehashes into the smallest table that holds `count` entries. The possible bucket counts are 1, 2,
// 3, 4, 6, 8, 12, 16 …, which match the allocator's size classes, so that no memory is wasted.
void Table::rebuild(std::size_t count) {
  Table larger;
  std::uint32_t& buckets = larger.bucket_count_;
  for (buckets = 1; capacity_of(buckets) < count;) {
    buckets += std::max(std::bit_floor(buckets) / 2, 1U);
  }
  larger.buckets_ = std::make_unique<Bucket[]>(buckets);  // NOLINT(modernize-avoid-c-arrays)
  larger.buckets_[buckets - 1].is_last = true;
  for (Bucket& bucket : std::span(buckets_.get(), bucket_count_)) {
    for (std::size_t i = 0; i < kBucketEntries; ++i) {
      if (bucket.tags[i] != kFree) larger.place(bucket.tags[i], std::move(bucket.entries[i]));
    }
  }
  *this = std::move(larger);
}

}  // namespace holdfast::kv
