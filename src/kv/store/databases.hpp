#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "kv/store/keyspace.hpp"

namespace holdfast::kv {

// The keyspaces of all databases, by the number of the database. Those that were never used take
// little memory, and equal those that do not exist.
class Databases {
 public:
  Databases() : keyspaces_(1) {}

  // Changes of keys in all databases are reported to `notifier` from now on. It must outlive them.
  void report_to(const Notifier& notifier);

  // Creates the keyspace if it does not exist. The reference stays valid, but swap() exchanges what
  // two references show. REQUIRES: number < kDatabasesMax.
  Keyspace& operator[](std::uint32_t number) {
    return number == 0 ? keyspaces_.front() : find_or_add(number);
  }
  // Returns an empty keyspace if there is none with this number.
  const Keyspace& operator[](std::uint32_t number) const {
    return number == 0 ? keyspaces_.front() : find(number);
  }
  auto begin() { return keyspaces_.begin(); }
  auto end() { return keyspaces_.end(); }
  auto begin() const { return keyspaces_.begin(); }
  auto end() const { return keyspaces_.end(); }
  std::uint32_t count() const { return static_cast<std::uint32_t>(keyspaces_.size()); }

  // Sets the time and removes up to `count` expired keys, counted over all databases.
  // REQUIRES: the time does not go back.
  void advance(std::uint64_t now_ms, std::size_t count);
  void hold_expiry(bool holds);  // see Keyspace::expired_until_ms()
  // All further revisions are above `floor`, also in databases that are not in use yet.
  void set_revision_floor(std::uint64_t floor);
  std::uint64_t revision_floor() const { return revision_floor_; }
  // Declares the caches. If only their budgets or policies change, they keep what they know about
  // their keys. Otherwise they begin empty; see Keyspace::index_caches().
  void declare(CacheSettings settings);
  const CacheSettings& cache_settings() const { return cache_settings_; }
  std::span<Cache> caches() { return caches_; }
  std::span<const Cache> caches() const { return caches_; }
  // Exchanges the contents of two databases, in constant time. This counts as a change of each of
  // their keys.
  void swap(std::uint32_t first, std::uint32_t second);
  void clear();
  // See Keyspace::begin_step(). A step may also create and exchange databases.
  void begin_step();
  void commit_step();
  void undo_step();

  std::size_t size() const { return sum_of(&Keyspace::size); }            // including expired keys
  std::uint64_t revision() const { return sum_of(&Keyspace::revision); }  // grows with each change
  std::optional<std::uint64_t> next_expiry_ms() const;
  std::uint64_t digest();
  std::uint64_t digest_of_removed_keys() const;  // see RemovedKeys
  std::size_t bytes() const { return sum_of(&Keyspace::bytes); }
  // See Keyspace::weight(). Older rules used bytes() instead. The growth is never negative.
  std::uint64_t weight(std::uint32_t rules) const;
  std::uint64_t growth_since(std::uint64_t earlier_weight, std::uint32_t rules) const {
    return std::max(weight(rules), earlier_weight) - earlier_weight;
  }

 private:
  template <class Number>
  Number sum_of(Number (Keyspace::*number)() const) const {
    Number sum = 0;
    for (const Keyspace& keyspace : keyspaces_) sum += (keyspace.*number)();
    return sum;
  }
  Keyspace& find_or_add(std::uint32_t number);
  void exchange(std::uint32_t first, std::uint32_t second);
  const Keyspace& find(std::uint32_t number) const;

  std::deque<Keyspace> keyspaces_;  // never empty
  const Notifier* notifier_ = nullptr;
  std::uint64_t revision_floor_ = 0;
  CacheSettings cache_settings_;
  std::vector<Cache> caches_;  // the keyspaces point to them
  bool is_in_step_ = false;
  std::vector<std::pair<std::uint32_t, std::uint32_t>> swaps_;  // of the current step
};

}  // namespace holdfast::kv
