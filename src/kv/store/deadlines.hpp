#pragma once

#include <absl/container/btree_set.h>
#include <absl/numeric/int128.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "kv/store/btree_compaction.hpp"
#include "kv/store/entry.hpp"

namespace holdfast::kv {

// Entries by the time at which they, or something in them, expire, and then by revision. All
// replicas have the same order, and comparing two elements does not read the entries. The object
// points to the entries in the keyspace. It uses a B-tree because that takes half the memory of a
// binary tree.
class Deadlines {
 public:
  struct Deadline {
    std::uint64_t ms;
    std::uint64_t revision;
    const Entry* entry;
    bool operator<(const Deadline& other) const {
      if (ms != other.ms) return ms < other.ms;
      return revision != other.revision ? revision < other.revision
                                        : std::less()(entry, other.entry);
    }
  };

  using Cursor = BtreeCursor<Deadline>;

  // Does nothing if `ms` is zero, which means never.
  void add(std::uint64_t ms, const Entry& entry) {
    if (ms == 0) return;
    order_.insert({ms, entry.revision(), &entry});
    sum_ms_ += ms;
  }
  // Must be called before an added entry is moved or destroyed, and before its revision changes.
  void remove(std::uint64_t ms, const Entry& entry) {
    if (ms == 0) return;
    if (order_.erase({ms, entry.revision(), &entry}) == 0)
      parked_.erase({ms, entry.revision(), &entry});
    sum_ms_ -= ms;
  }

  std::size_t size() const { return order_.size() + parked_.size(); }
  // The earliest expiry; nullopt if no entry expires.
  std::optional<std::uint64_t> next_ms() const {
    return order_.empty() ? std::nullopt : std::optional(order_.begin()->ms);
  }
  // The mean expiry of all entries; zero if there are none.
  std::uint64_t mean_ms() const {
    return size() == 0 ? 0 : static_cast<std::uint64_t>(sum_ms_ / size());
  }
  bool has_due(std::uint64_t now_ms) const {
    return !order_.empty() && order_.begin()->ms <= now_ms;
  }
  // The key with the earliest expiry. REQUIRES: has_due().
  std::string_view next_key() const { return next()->entry->key(); }
  // That key must not be removed now. It is left out of the order until unpark().
  void park_next() { parked_.insert(order_.extract(next())); }
  void unpark() { order_.merge(parked_); }
  // Calls visit(entry) for those whose time is above `after_ms`, and at most `until_ms`.
  template <class Visit>
  void for_each_between(std::uint64_t after_ms, std::uint64_t until_ms, const Visit& visit) const {
    for (const Order* order : {&order_, &parked_}) {
      auto at = order->upper_bound({after_ms, UINT64_MAX, nullptr});
      for (; at != order->end() && at->ms <= until_ms; ++at) visit(*at->entry);
    }
  }
  bool compact(Cursor& cursor, collection::Compaction& compaction) {
    return compact_btree(order_, cursor, compaction);
  }

 private:
  using Order = absl::btree_set<Deadline>;

  // Keys that come from different shards can have the same revision. Their addresses differ between
  // replicas, so their names decide.
  Order::const_iterator next() const {
    auto first = order_.begin();
    for (auto at = std::next(first);
         at != order_.end() && at->ms == first->ms && at->revision == first->revision; ++at) {
      if (at->entry->key() < first->entry->key()) first = at;
    }
    return first;
  }

  Order order_;
  Order parked_;
  absl::uint128 sum_ms_ = 0;
};

}  // namespace holdfast::kv
