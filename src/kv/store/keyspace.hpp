#pragma once

#include <absl/functional/function_ref.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time_shift.hpp"
#include "kv/store/holds.hpp"
#include "kv/store/key_journal.hpp"
#include "kv/store/key_revisions.hpp"
#include "kv/store/notifier.hpp"
#include "kv/store/stored_keys.hpp"

namespace holdfast::kv {

// The slots whose keys are on their way from one shard to another. None of them is expired or
// evicted, so that its event happens once, at the shard that serves it.
struct MovingSlots {
  SlotSet hidden;  // this shard does not serve them, so no command sees their keys
  SlotSet staged;  // those of the hidden ones whose keys arrive; the others' keys are left over
  SlotSet frozen;  // their keys are read, but not changed
};

// A flush spares the staged keys only before feature::kMovedChanges.
enum class StagedKeys : bool { kKeep, kDrop };

struct ByteRange {
  std::size_t offset = 0;
  std::size_t length = 0;
};
// The bytes of a string that a change overwrites, besides those that it appends. It is nullopt for
// all other changes of a value.
using ChangedBytes = std::optional<std::span<const ByteRange>>;

// The keys of one database and their values, grouped by Redis Cluster slot.
//
// All times are cluster time, so what commands see depends on the log alone. A key counts as
// deleted once its expiry is reached; advance() gives its memory back later.
//
// This class decides what a change means, and tells its parts: StoredKeys holds the entries,
// KeyRevisions numbers the changes, and KeyJournal can undo them. No entry has a revision above
// revision(). Scans (key_scan.hpp), WATCH (key_versions.hpp) and moves (moving_keys.hpp) build on
// it.
class Keyspace {
 public:
  // Commands must not change these parts, because that could be neither undone nor reported.
  StoredKeys& stored() { return stored_; }
  const StoredKeys& stored() const { return stored_; }
  KeyRevisions& numbering() { return revisions_; }
  const KeyRevisions& numbering() const { return revisions_; }
  const KeyTables& tables() const { return stored_.tables(); }  // also has the expired keys
  DirtyKeys& dirty_keys() const { return stored_.dirty_keys(); }

  // Sets the time and removes up to `count` expired keys, those with the earliest expiry first, and
  // then expired fields of hashes. Returns how many it has removed.
  // REQUIRES: the time does not go back.
  std::size_t advance(std::uint64_t now_ms, std::size_t count);
  // Cluster time, in milliseconds.
  std::uint64_t now_ms() const { return now_ms_; }
  // How far the cluster time is ahead of Unix time. It is zero unless the clocks were once ahead.
  // Commands translate each absolute time that they take from a client, or give to one.
  std::uint64_t clock_offset_ms() const { return clock_offset_ms_; }
  void set_clock_offset(std::uint64_t ms) { clock_offset_ms_ = ms; }
  TimeShift from_unix() const { return {0, clock_offset_ms_}; }
  TimeShift to_unix() const { return {clock_offset_ms_, 0}; }
  std::uint64_t unix_ms() const { return to_unix()(now_ms_); }
  // Keys and fields whose expiry is at or before this time count as deleted. It is now_ms(), or
  // zero while expiry is held for an import; see ImportState.
  std::uint64_t expired_until_ms() const { return holds_expiry_ ? 0 : now_ms_; }
  void hold_expiry(bool holds) { holds_expiry_ = holds; }
  bool holds_expiry() const { return holds_expiry_; }
  // The earliest expiry of any key or field; nullopt if none expires. It is in the past if not all
  // of them have been removed yet.
  std::optional<std::uint64_t> next_expiry_ms() const {
    if (holds_expiry_) return std::nullopt;
    const auto key_ms = tables().deadlines().next_ms(),
               field_ms = tables().field_deadlines().next_ms();
    return key_ms && field_ms ? std::min(key_ms, field_ms) : std::max(key_ms, field_ms);
  }
  // Reports a change of the keys that have expired after `after_ms`, or have such fields, and that
  // advance() has not removed yet.
  void report_expired(std::uint64_t after_ms) const;

  // Sets the value to a string, and sets the expiry; zero means that the key never expires.
  void set(std::string_view key, std::string_view value, std::uint64_t expires_ms = 0);
  // Sets the value and the expiry of a key to those of this new entry.
  void put(EntryHandle entry);
  // Changes a collection in place. If there is no such key, `change` gets an empty collection of
  // this type. It returns whether it has changed anything, and must not call the keyspace except
  // for report(). If the collection is empty then, the key is deleted, unless may_be_empty().
  // REQUIRES: the key is missing or has this type. See also edit_typed().
  //
  // An `inverse` takes back exactly this change, and spares an undo its copy; see KeyJournal. It
  // may be given only if takes_inverse(), and if `change` is sure to return true.
  void edit(std::string_view key, Type type, absl::FunctionRef<bool(Content&)> change,
            KeyJournal::Inverse inverse = {});
  bool takes_inverse() const { return journal_.takes_inverse(); }
  void note_copied(std::uint64_t bytes) { journal_.note_copied(bytes); }  // see KeyJournal
  void note_no_leaf_copied() { journal_.note_no_leaf_copied(); }
  // Appends to a string; a missing key counts as empty. Returns the new length in bytes.
  std::size_t append(std::string_view key, std::string_view bytes);
  // Returns the bytes of a string, to be changed in place before any other call. A value shorter
  // than `size` is first extended with zeros; a missing key counts as empty. The caller may
  // change only `length` bytes from `offset` on, and of these only the `parts`, if any are given.
  std::span<char> edit(std::string_view key, std::size_t size, std::size_t offset = 0,
                       std::size_t length = SIZE_MAX, std::span<const ByteRange> parts = {});
  // Zero means that the key never expires. Returns false if there is no such key.
  bool set_expiry(std::string_view key, std::uint64_t expires_ms);
  bool erase(std::string_view key);
  void clear(StagedKeys staged = StagedKeys::kKeep);
  // Takes elements that are removed from collections in bulk; see DroppedKeys.
  collection::Garbage& garbage() {
    return journal_.is_open() ? journal_.garbage() : stored_.garbage();
  }

  // undo_step() takes back all changes since begin_step(), and reports nothing; see Journal.
  // REQUIRES: during a step, advance(), digest() and the functions for snapshots are not called.
  void begin_step() {
    journal_.open({revision(), revisions().all_changed, expired_, expired_fields_},
                  tables().cold_rule().has_parts);
    revisions_.removed_keys().begin_step();
  }
  void commit_step();
  std::uint64_t held_bytes() const { return journal_.is_open() ? journal_.held_bytes() : 0; }
  // An undo has two phases. The first one must be done for all keyspaces before the second one,
  // which changes long strings that entries of other keyspaces may share.
  void remove_keys_of_step();
  void undo_step();

  // Changes of keys are reported to `notifier` from now on, as those of this database.
  void report_to(const Notifier* notifier, std::uint32_t database) {
    notifier_ = notifier;
    database_ = database;
  }
  std::uint32_t database() const { return database_; }
  // From now on, a key's holds follow its expiry, and are dropped when it is erased or replaced,
  // even if the key is missing.
  void keep_up(Holds& holds) { holds_ = &holds; }
  // Reports an event of a key by its name in Redis. Commands call this, because only they know it.
  void report(EventClass kind, std::string_view name, std::string_view key) const {
    if (notifier_ != nullptr) notifier_->happened(kind, name, database_, key);
  }

  void follow_caches(std::span<Cache> caches, const Feeds* feeds = nullptr) {
    stored_.follow_caches(caches, feeds, database_);
  }
  const CacheIndex& cache_index() const { return stored_.cache_index(); }
  // Adds about `count` keys that are older than their caches to the index. Returns how many it has
  // looked at.
  std::size_t index_caches(std::size_t count);
  bool is_indexing_caches() const {
    return cache_index().has_caches() && cache_index().cursor.slot < kSlotCount;
  }
  // Counts a command as a use of its keys. `is_own`: it is executed at this node only.
  void note_use(const Command& command, Args args, bool is_own) const {
    if (cache_index().has_caches()) note_cached_use(command, args, is_own);
  }

  // A read that may stop early tells here how much work it has really done; see
  // kv/core/work.hpp. take_noted_work() returns the last such number once.
  void note_work(std::uint64_t work) const {
    if (size() > 0) noted_work_ = work;  // an empty keyspace may be shared by threads
  }
  std::optional<std::uint64_t> take_noted_work() const {
    return noted_work_ ? std::exchange(noted_work_, std::nullopt) : std::nullopt;
  }

  // Loads the memory that find() will read for these keys into the processor's caches, for all keys
  // at the same time. Without this, each find() waits for memory up to three times.
  void prefetch(std::span<const std::string_view> keys) const { tables().prefetch(keys); }
  // Returns null if there is no such key. The entry is valid until the next change.
  const Entry* find(std::string_view key) const;
  // Returns a keyspace with copies of these entries, which share the memory of their collections.
  // It must not be changed or read slot by slot.
  Keyspace excerpt(std::span<const Entry* const> entries) const;
  // Includes expired keys that have not been removed yet.
  std::size_t size() const { return tables().totals().size; }
  std::size_t key_bytes() const { return tables().totals().key_bytes; }  // without the values
  std::size_t size_of_slot(std::uint16_t slot) const { return tables().slot(slot).size(); }
  // Calls visit(entry) for all keys, also expired ones.
  template <class Visit>
  void for_each(const Visit& visit) const {
    for (std::uint16_t slot = 0; slot < kSlotCount && size() > 0; ++slot) {
      if (!tables().slot(slot).empty()) tables().slot(slot).for_each(visit);
    }
  }
  std::size_t expiring() const { return tables().deadlines().size(); }  // keys that have an expiry
  std::size_t lasting() const { return size() - expiring(); }
  std::uint64_t expiries() const { return expiring() + tables().totals().expiring_fields; }
  std::size_t hashes_expiring() const { return tables().field_deadlines().size(); }
  std::uint64_t mean_expiry_ms() const { return tables().deadlines().mean_ms(); }
  std::uint64_t expired() const { return expired_; }  // keys removed because they had expired
  // The same for fields of hashes, also if the key was removed with its last field.
  std::uint64_t expired_fields() const { return expired_fields_; }

  const Revisions& revisions() const { return revisions_.get(); }
  std::uint64_t revision() const { return revisions().last; }
  // The revision of the last change of an entry in this keyspace.
  std::uint64_t revision_of(const Entry& entry) const {
    return std::max(entry.revision(), revisions().all_changed);
  }
  // Counts as a change of all keys, also of missing ones. REQUIRES: `revision` is above revision().
  void change_all(std::uint64_t revision) {
    revisions_.set(revision, revision);
    report_change(std::nullopt);
  }

  // A digest of everything that influences replies, whatever the layout of the tables. Reads only
  // the slots that have changed since the last call.
  std::uint64_t digest(std::uint32_t rules = kRules) {
    return revisions_.digest_with(stored_.tables().digest(rules));
  }
  // The approximate size of a snapshot of the keys. It includes the memory of collections, which
  // depends on their history. So it differs between replicas, and must not influence a reply.
  std::size_t bytes() const { return tables().totals().bytes; }
  // The same with the contents of collections instead of their memory. It is equal on all replicas.
  std::uint64_t weight() const { return tables().totals().weight; }
  // An estimate of the memory of the keys that is equal on all replicas; see
  // kv/core/memory_budget.hpp.
  std::uint64_t footprint() const { return weight() + tables().totals().overhead; }
  // A closer estimate, which differs between replicas; see memory_of(). Both estimates count cold
  // values as if they were in memory.
  std::uint64_t memory() const {
    return tables().totals().memory + kCacheIndexBytes * cache_index().size();
  }
  std::uint64_t disk_bytes() const { return tables().totals().disk_bytes; }  // see disk_bytes_of()
  const ColdTotals& cold() const { return tables().totals().cold; }
  // False if no value is cold, and none may become cold.
  bool is_tiered() const { return tables().cold_rule().is_on || cold().keys > 0; }
  // The sorted sets that still hold the memory of erased members. Their number differs between
  // replicas.
  std::size_t unswept() const { return tables().unswept().size(); }

  // size() and find() include hidden keys.
  void set_moving(MovingSlots moving);
  const MovingSlots& moving() const { return moving_; }
  bool is_hidden(std::uint16_t slot) const { return moving_.hidden.contains(slot); }
  bool is_moving(std::string_view key) const;  // its slot is hidden or frozen
  // `watcher` is called with each key that changes, or with nullopt if all do. It is no part of the
  // state, and an undo is not reported. An empty function ends this.
  using Watcher = std::function<void(std::optional<std::string_view>, ChangedBytes)>;
  void watch(Watcher watcher) const { watcher_ = std::move(watcher); }

 private:
  using Location = KeyTables::Location;

  Location locate(std::string_view key) { return stored_.tables().locate(key); }
  // Like locate(), but removes the entry if it has expired.
  Location locate_unexpired(std::string_view key);
  template <class Change>
  void change(std::uint16_t slot, const EntryHandle& entry, const Change& change,
              ChangedBytes bytes = {});
  const EntryHandle& insert(const Location& location, EntryHandle entry);
  void erase_at(const Location& location);
  std::size_t erase_expired_fields(std::string_view key, std::size_t count);
  void report_change(std::optional<std::string_view> key, KeyChange change = KeyChange::kWritten,
                     ChangedBytes bytes = {}) const {
    if (watcher_) watcher_(key, bytes);
    if (notifier_ != nullptr) notifier_->changed(database_, key, change);
  }
  bool has_holds() const { return holds_ != nullptr && !holds_->empty(); }
  void note_removal(std::uint16_t slot, std::uint64_t revision);
  void note_removal_of_all();
  void note_cached_use(const Command& command, Args args, bool is_own) const;
  void keep_staged_keys(const KeyTables& cleared);

  std::uint64_t now_ms_ = 0;
  std::uint64_t clock_offset_ms_ = 0;
  bool holds_expiry_ = false;
  std::uint64_t expired_ = 0;
  std::uint64_t expired_fields_ = 0;
  const Notifier* notifier_ = nullptr;  // see report_to()
  std::uint32_t database_ = 0;
  Holds* holds_ = nullptr;  // see keep_up()
  mutable std::optional<std::uint64_t> noted_work_;
  KeyRevisions revisions_;
  StoredKeys stored_;
  KeyJournal journal_;
  MovingSlots moving_;
  mutable Watcher watcher_;
  std::unique_ptr<KeyTables> cleared_;  // the keys at the first clear() of the current step
};

// Erases a key because a command asked for it. Returns false if there is no such key.
inline bool delete_key(Keyspace& keyspace, std::string_view key) {
  const bool existed = keyspace.erase(key);
  if (existed) keyspace.report(EventClass::kGeneric, "del", key);
  return existed;
}

}  // namespace holdfast::kv
