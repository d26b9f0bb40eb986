#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "kv/core/call.hpp"
#include "kv/store/index_definitions.hpp"
#include "kv/store/keyspace.hpp"
#include "kv/store/rooms.hpp"

namespace holdfast::kv {

// The keyspaces of all databases, by the number of the database. Those that were never used take
// little memory, and equal those that do not exist.
//
// Each request needs sums over all keyspaces, and may have to undo its changes in them. So a
// keyspace is either active or at rest. It becomes active when it is handed out to be changed.
// The sums of those at rest are kept, and a request pays only for the active ones.
class Databases {
 public:
  Databases() : keyspaces_(1), active_{0}, is_active_(1) { keyspaces_[0].keep_up(*holds_); }

  // Changes of keys in all databases are reported to `notifier` from now on. It must outlive them.
  void report_to(const Notifier& notifier);
  // Caches leave out the streams of these feeds. REQUIRES: no cache is declared yet.
  void spare_streams_of(const Feeds& feeds) { feeds_ = &feeds; }

  // Creates the keyspace if it does not exist. The reference may be used until rest(), but swap()
  // exchanges what two references show. REQUIRES: number < kDatabasesMax.
  Keyspace& operator[](std::uint32_t number) {
    return number == 0 ? keyspaces_.front() : find_or_add(number);
  }
  // Returns an empty keyspace if there is none with this number.
  const Keyspace& operator[](std::uint32_t number) const {
    return number == 0 ? keyspaces_.front() : find(number);
  }
  std::deque<Keyspace>& activate_all();
  // Puts the keyspaces to rest if many are active. REQUIRES: no step is in progress.
  void rest() {
    if (active_.size() > kActiveMax) put_to_rest();
  }
  auto begin() const { return keyspaces_.begin(); }
  auto end() const { return keyspaces_.end(); }
  std::uint32_t count() const { return static_cast<std::uint32_t>(keyspaces_.size()); }

  // Sets the time and removes up to `count` expired keys, counted over all databases. Returns their
  // number. REQUIRES: the time does not go back.
  std::size_t advance(std::uint64_t now_ms, std::size_t count);
  void report_expired(std::uint64_t after_ms) const;  // see Keyspace; must follow advance()
  void hold_expiry(bool holds);                       // see Keyspace::expired_until_ms()
  void set_clock_offset(std::uint64_t ms);            // see Keyspace::clock_offset_ms()
  // All further revisions are above `floor`, also in databases that are not in use yet.
  void set_revision_floor(std::uint64_t floor);
  std::uint64_t revision_floor() const { return revision_floor_; }
  // Declares the caches. If only their budgets or policies change, they keep what they know about
  // their keys. Otherwise they begin empty; see Keyspace::index_caches().
  void declare(CacheSettings settings);
  const CacheSettings& cache_settings() const { return cache_settings_; }
  std::span<Cache> caches() { return caches_; }
  std::span<const Cache> caches() const { return caches_; }
  // The definitions stay with their database's number, also after swap() and clear().
  const IndexDefinitions& indexes() const { return indexes_; }
  void set_indexes(IndexDefinitions indexes);
  Holds& holds() { return *holds_; }
  const Holds& holds() const { return *holds_; }
  const Tiering& tiering() const { return tiering_; }
  std::uint64_t disk_bytes_max() const { return disk_bytes_max_; }  // that of tiering()
  // Visits all keys if that turns tiering on or off. With tiering, set_indexes() and swap() may
  // also visit those of a database that gets a new indexed prefix; see KeyTables::set_cold_rule().
  void set_tiering(Tiering tiering);
  void set_rules(std::uint32_t rules);  // those in force
  std::uint32_t rules() const { return rules_; }
  void set_feed_streams(ColdRule::Names names);
  // Exchanges the contents of two databases, in constant time except as noted at set_tiering().
  // This counts as a change of each of their keys.
  void swap(std::uint32_t first, std::uint32_t second);
  void clear(StagedKeys staged = StagedKeys::kKeep);
  // See Keyspace::begin_step(). A step may also create and exchange databases.
  void begin_step();
  void commit_step();
  void undo_step();

  std::vector<DroppedKeys> take_dropped();
  void sweep(std::uint64_t members);  // see StoredKeys::sweep()

  // These are the sums of what the keyspaces tell. The revision grows with each change.
  std::size_t size() const { return sum_of(&Sums::size, &Keyspace::size); }
  std::size_t lasting() const { return sum_of(&Sums::lasting, &Keyspace::lasting); }
  std::uint64_t expiries() const { return sum_of(&Sums::expiries, &Keyspace::expiries); }
  std::uint64_t expired() const { return sum_of(&Sums::expired, &Keyspace::expired); }
  std::uint64_t expired_fields() const {
    return sum_of(&Sums::expired_fields, &Keyspace::expired_fields);
  }
  std::uint64_t revision() const { return sum_of(&Sums::revision, &Keyspace::revision); }
  std::size_t bytes() const { return sum_of(&Sums::bytes, &Keyspace::bytes); }
  std::uint64_t footprint() const { return sum_of(&Sums::footprint, &Keyspace::footprint); }
  std::uint64_t memory() const { return sum_of(&Sums::memory, &Keyspace::memory); }
  // The bytes that all keys and values take in cold files and snapshots, equal on all replicas.
  std::uint64_t disk_bytes(std::uint32_t rules) const {
    if (!has(rules, feature::kRecordBytes)) return footprint();
    return sum_of(&Sums::disk_bytes, &Keyspace::disk_bytes);
  }
  // The part of the footprint that must stay in memory.
  std::uint64_t pinned_footprint() const {
    return footprint() - (tiering_.is_on ? cold().covered_weight : 0);
  }
  bool has_cold_values() const { return cold().keys > 0; }
  ColdTotals cold() const {
    ColdTotals sum = resting_.cold;
    for (const std::uint32_t number : active_) sum.add(keyspaces_[number].cold(), 1);
    return sum;
  }
  // With data tiering, counts the values that commands need. The count is not replicated.
  void count_lookup() const { ++lookups_; }
  std::uint64_t take_lookups() { return std::exchange(lookups_, 0); }
  // See StoredKeys::changes().
  std::uint64_t changes() const { return sum_of(&Sums::changes, changes_of); }
  std::size_t unswept() const { return sum_of(&Sums::unswept, &Keyspace::unswept); }
  bool is_indexing_caches() const {
    return sum_of(&Sums::indexing, &Keyspace::is_indexing_caches) > 0;
  }
  bool has_snapshot() const { return sum_of(&Sums::snapshots, snapshots_of) > 0; }
  std::uint64_t held_bytes() const;
  std::optional<std::uint64_t> next_expiry_ms() const;
  std::uint64_t digest(std::uint32_t rules = kRules);
  std::uint64_t digest_of_removed_keys() const;  // see RemovedKeys
  // See Keyspace::weight(). Older rules used bytes() instead. The growth is never negative.
  std::uint64_t weight(std::uint32_t rules) const;
  std::uint64_t growth_since(std::uint64_t earlier_weight, std::uint32_t rules) const {
    return std::max(weight(rules), earlier_weight) - earlier_weight;
  }

 private:
  static constexpr std::size_t kActiveMax = 8;

  struct Sums {
    std::uint64_t size = 0, lasting = 0, expiries = 0, expired = 0, expired_fields = 0;
    std::uint64_t revision = 0, bytes = 0, weight = 0, footprint = 0, memory = 0;
    std::uint64_t indexing = 0, snapshots = 0, unswept = 0, changes = 0, disk_bytes = 0;
    ColdTotals cold = {};

    // `sign` is 1, or -1 to take the keyspace out again.
    void add(const Keyspace& keyspace, int sign);
  };

  static std::uint64_t snapshots_of(const Keyspace& keyspace) {
    return keyspace.stored().snapshot() == nullptr ? 0 : 1;
  }
  static std::uint64_t changes_of(const Keyspace& keyspace) { return keyspace.stored().changes(); }
  template <class Of>
  std::uint64_t sum_of(std::uint64_t Sums::*field, const Of& of) const {
    std::uint64_t sum = resting_.*field;
    for (const std::uint32_t number : active_)
      sum += std::uint64_t{std::invoke(of, keyspaces_[number])};
    return sum;
  }
  void activate(std::uint32_t number);
  void put_to_rest();
  void collect_dropped();
  ColdRule cold_rule_of(std::uint32_t number) const;
  void follow_cold_rules();
  Keyspace& find_or_add(std::uint32_t number);
  void exchange(std::uint32_t first, std::uint32_t second);
  const Keyspace& find(std::uint32_t number) const;

  std::deque<Keyspace> keyspaces_;     // never empty
  std::vector<std::uint32_t> active_;  // sorted; always has database 0
  std::bitset<kDatabasesMax> is_active_;
  std::bitset<kDatabasesMax> is_used_in_step_;  // unlike is_active_, equal on all replicas
  Sums resting_;
  std::set<std::pair<std::uint64_t, std::uint32_t>> resting_expiries_;  // the next ones, and where
  std::vector<DroppedKeys> dropped_;
  const Notifier* notifier_ = nullptr;
  const Feeds* feeds_ = nullptr;
  std::uint64_t revision_floor_ = 0;
  CacheSettings cache_settings_;
  std::vector<Cache> caches_;                                 // the keyspaces point to them
  std::unique_ptr<Holds> holds_ = std::make_unique<Holds>();  // the keyspaces point to it
  IndexDefinitions indexes_;
  std::optional<IndexDefinitions> indexes_before_;  // their first change in the current step
  Tiering tiering_;
  std::uint32_t rules_ = kFirstRules;
  std::uint64_t disk_bytes_max_ = 0;
  std::shared_ptr<const ColdRule::Names> feed_streams_ = std::make_shared<ColdRule::Names>();
  mutable std::uint64_t lookups_ = 0;
  bool is_in_step_ = false;
  std::vector<std::pair<std::uint32_t, std::uint32_t>> swaps_;  // of the current step
};

}  // namespace holdfast::kv
