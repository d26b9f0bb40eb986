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

#include "kv/store/cache_index.hpp"
#include "kv/store/key_journal.hpp"
#include "kv/store/key_revisions.hpp"
#include "kv/store/key_tables.hpp"
#include "kv/store/keyspace_snapshot.hpp"
#include "kv/store/notifier.hpp"

namespace holdfast::kv {

// A key and its hash position (see position_of()). Valid until the next change of the keyspace.
struct PositionedKey {
  std::uint64_t position;
  std::string_view key;
  bool has_expired = false;
  auto operator<=>(const PositionedKey&) const = default;
};

// The place at which Keyspace::compact() goes on.
struct CompactionCursor {
  std::size_t slot = 0;
  std::uint64_t position = 0;                                     // in the slot
  std::vector<std::pair<std::string, std::uint64_t>> unfinished;  // collections, with positions
  Deadlines::Cursor deadlines;
  Deadlines::Cursor field_deadlines;
  std::size_t cache = 0;
  BtreeCursor<CacheIndex::Member> members;
};

struct Pair;

// The slots whose keys are on their way from one shard to another. None of them is expired or
// evicted, so that its event happens once, at the shard that serves it.
struct MovingSlots {
  SlotSet hidden;  // this shard does not serve them, so no command sees their keys
  SlotSet staged;  // those of the hidden ones whose keys arrive; the others' keys are left over
  SlotSet frozen;  // their keys are read, but not changed
};

// The keys of one database and their values, grouped by Redis Cluster slot.
//
// All times are cluster time, so what commands see depends on the log alone. A key counts as
// deleted once its expiry is reached; advance() gives its memory back later.
//
// This class decides what a change means, and tells its parts: KeyTables holds the entries,
// KeyRevisions numbers the changes, KeyJournal can undo them, KeyspaceSnapshot keeps old versions,
// and CacheIndex knows the keys of caches. No entry has a `done_snapshot` after snapshots_begun_ or
// a revision above revision().
class Keyspace {
 public:
  // Sets the time and removes up to `count` expired keys, those with the earliest expiry first, and
  // then expired fields of hashes. Returns how many it has removed.
  // REQUIRES: the time does not go back.
  std::size_t advance(std::uint64_t now_ms, std::size_t count);
  // Cluster time, in milliseconds of Unix time.
  std::uint64_t now_ms() const { return now_ms_; }
  // Keys and fields whose expiry is at or before this time count as deleted. It is now_ms(), or
  // zero while expiry is held for an import; see ImportState.
  std::uint64_t expired_until_ms() const { return holds_expiry_ ? 0 : now_ms_; }
  void hold_expiry(bool holds) { holds_expiry_ = holds; }
  bool holds_expiry() const { return holds_expiry_; }
  // The earliest expiry of any key or field; nullopt if none expires. It is in the past if not all
  // of them have been removed yet.
  std::optional<std::uint64_t> next_expiry_ms() const {
    if (holds_expiry_) return std::nullopt;
    const auto key_ms = keys_.deadlines().next_ms(), field_ms = keys_.field_deadlines().next_ms();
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
  // for report(). If the collection is empty then, the key is deleted, except for a stream.
  // REQUIRES: the key is missing or has this type. See also edit_typed().
  //
  // An `inverse` takes back exactly this change, and spares an undo its copy; see KeyJournal. It
  // may be given only if takes_inverse(), and if `change` is sure to return true.
  void edit(std::string_view key, Type type, absl::FunctionRef<bool(Content&)> change,
            KeyJournal::Inverse inverse = {});
  bool takes_inverse() const { return journal_.takes_inverse(); }
  // Appends to a string; a missing key counts as empty. Returns the new length in bytes.
  std::size_t append(std::string_view key, std::string_view bytes);
  // Returns the bytes of a string, to be changed in place before any other call. A value shorter
  // than `size` is first extended with zeros; a missing key counts as empty. The caller may
  // change only `length` bytes from `offset` on.
  std::span<char> edit(std::string_view key, std::size_t size, std::size_t offset = 0,
                       std::size_t length = SIZE_MAX);
  // Zero means that the key never expires. Returns false if there is no such key.
  bool set_expiry(std::string_view key, std::uint64_t expires_ms);
  bool erase(std::string_view key);
  void clear();
  // Removed keys and large collections. Destroying them takes long, so they can be taken and
  // destroyed on another thread. The keyspace holds them until then.
  struct Dropped {
    std::unique_ptr<KeyTables> keys = nullptr;
    collection::Garbage garbage = {};
    std::unique_ptr<KeyspaceSnapshot> snapshot = nullptr;
    std::vector<CacheIndex::Members> cached = {};
  };
  std::vector<Dropped> take_dropped();
  // For elements that are removed from collections in bulk. They become part of take_dropped().
  collection::Garbage& garbage() { return journal_.is_open() ? journal_.garbage() : garbage_; }
  void keep_dropped(std::vector<Dropped> dropped) { dropped_ = std::move(dropped); }

  // undo_step() takes back all changes since begin_step(), and reports nothing; see Journal.
  // REQUIRES: during a step, advance(), digest() and the functions for snapshots are not called.
  void begin_step() {
    journal_.open({revision(), revisions().all_changed, expired_});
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
  // Reports an event of a key by its name in Redis. Commands call this, because only they know it.
  void report(EventClass kind, std::string_view name, std::string_view key) const {
    if (notifier_ != nullptr) notifier_->happened(kind, name, database_, key);
  }

  // The keys belong to these caches from now on, as far as those are in this keyspace's database.
  // The caches must stay where they are until the next call.
  void follow_caches(std::span<Cache> caches, const Feeds* feeds = nullptr);
  const CacheIndex& cache_index() const { return cached_; }
  // Adds about `count` keys that are older than their caches to the index. Returns how many it has
  // looked at.
  std::size_t index_caches(std::size_t count);
  bool is_indexing_caches() const {
    return cached_.has_caches() && cached_.cursor.slot < kSlotCount;
  }
  // Counts a command as a use of its keys. `is_own`: it is executed at this node only.
  void note_use(const Command& command, Args args, bool is_own) const {
    if (cached_.has_caches()) note_cached_use(command, args, is_own);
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
  void prefetch(std::span<const std::string_view> keys) const { keys_.prefetch(keys); }
  // Returns null if there is no such key. The entry is valid until the next change.
  const Entry* find(std::string_view key) const;
  // Returns a keyspace with copies of these entries, which share the memory of their collections.
  // It must not be changed or read slot by slot.
  Keyspace excerpt(std::span<const Entry* const> entries) const;
  // Includes expired keys that have not been removed yet.
  std::size_t size() const { return keys_.totals().size; }
  std::size_t key_bytes() const { return keys_.totals().key_bytes; }  // without the values
  std::size_t size_of_slot(std::uint16_t slot) const { return keys_.slot(slot).size(); }
  // Calls visit(entry) for every key of the slot that has not expired, in an unspecified order.
  template <class Visit>
  void for_each_in_slot(std::uint16_t slot, const Visit& visit) const {
    if (is_hidden(slot)) return;
    keys_.slot(slot).for_each([&](const Entry& entry) {
      if (!has_expired(entry, expired_until_ms())) visit(entry);
    });
  }
  // Calls visit(entry) for all keys, also expired ones.
  template <class Visit>
  void for_each(const Visit& visit) const {
    for (std::uint16_t slot = 0; slot < kSlotCount && size() > 0; ++slot) {
      if (!keys_.slot(slot).empty()) keys_.slot(slot).for_each(visit);
    }
  }
  // Visits `count` keys of the slot (at least one) in the order of their hash positions, beginning
  // at `position`, and further keys that share the hash position of the last one. Appends those
  // that have not expired to `keys`. The run time depends on `count`, not on the size of the slot.
  struct ScanStep {
    std::size_t count;                  // keys visited, including expired ones
    std::optional<std::uint64_t> next;  // hash position for the next call; nullopt: no more keys
  };
  ScanStep add_keys(std::uint16_t slot, std::uint64_t position, std::size_t count,
                    std::vector<PositionedKey>& keys, bool with_expired = false) const;
  // Returns the first `count` keys that have not expired, in the order of their hash positions and
  // beginning at `position`, and further ones that share the hash position of the last one.
  // Skipping expired keys takes time as well.
  std::vector<PositionedKey> keys_from(std::uint16_t slot, std::uint64_t position,
                                       std::size_t count) const;
  // If the keys were numbered slot by slot, returns the slot of the key with this number, and its
  // index within the slot. REQUIRES: number < size().
  std::pair<std::uint16_t, std::size_t> slot_of(std::size_t number) const {
    return keys_.slot_of(number);
  }
  // Returns null if that key has expired or the slot has fewer keys. The order of the keys is
  // unspecified.
  const Entry* nth_of_slot(std::uint16_t slot, std::size_t nth) const;
  std::size_t expiring() const { return keys_.deadlines().size(); }  // keys that have an expiry
  std::size_t lasting() const { return size() - expiring(); }
  std::uint64_t expiries() const { return expiring() + keys_.totals().expiring_fields; }
  std::size_t hashes_expiring() const { return keys_.field_deadlines().size(); }
  std::uint64_t mean_expiry_ms() const { return keys_.deadlines().mean_ms(); }
  std::uint64_t expired() const { return expired_; }  // keys removed because they had expired

  const Revisions& revisions() const { return revisions_.get(); }
  std::uint64_t revision() const { return revisions().last; }
  void set_revision_floor(std::uint64_t floor) { revisions_.set_floor(floor); }
  // The revision of the last change of an entry in this keyspace.
  std::uint64_t revision_of(const Entry& entry) const {
    return std::max(entry.revision(), revisions().all_changed);
  }
  // Counts as a change of all keys, also of missing ones. REQUIRES: `revision` is above revision().
  void change_all(std::uint64_t revision) {
    revisions_.set(revision, revision);
    report_change(std::nullopt);
  }
  // The version of a key for WATCH. It changes whenever the key is changed, deleted or expires, and
  // never takes an earlier value again. The version of a missing key may also change when another
  // key of its slot is deleted.
  std::uint64_t version_of(std::string_view key) const;
  // With feature::kWatchOfMissingKeys, WATCH takes this version instead. For a missing key, it
  // tells the present revision.
  std::uint64_t exact_version_of(std::string_view key) const;
  // Whether a key may have changed since it had a version of either kind. If it has been missing
  // all the time, this is true only after change_all() or beyond the limits of RemovedKeys. Adds to
  // `work`.
  bool may_have_changed(std::string_view key, std::uint64_t version, std::uint64_t& work) const;
  // Gives all replicas the same RemovedKeys, whichever snapshots they have started from.
  void forget_removed_keys();

  // A digest of everything that influences replies, whatever the layout of the tables. Reads only
  // the slots that have changed since the last call.
  std::uint64_t digest() { return revisions_.digest_with(keys_.digest()); }
  // The approximate size of a snapshot of the keys. It includes the memory of collections, which
  // depends on their history. So it differs between replicas, and must not influence a reply.
  std::size_t bytes() const { return keys_.totals().bytes; }
  // The same with the contents of collections instead of their memory. It is equal on all replicas.
  std::uint64_t weight() const { return keys_.totals().weight; }
  // An estimate of the memory of the keys that is equal on all replicas; see
  // kv/core/memory_budget.hpp.
  std::uint64_t footprint() const { return weight() + keys_.totals().overhead; }
  // A closer estimate, which differs between replicas; see memory_of().
  std::uint64_t memory() const { return keys_.totals().memory + kCacheIndexBytes * cached_.size(); }
  // Moves memory until `compaction` is spent. Returns true when the whole keyspace is done.
  // REQUIRES: neither a snapshot nor a step is in progress.
  bool compact(CompactionCursor& cursor, collection::Compaction& compaction);
  // The sorted sets that still hold the memory of erased members. Their number differs between
  // replicas. sweep() visits about `count` members, and changes nothing that a command can see.
  // REQUIRES: no step is in progress.
  std::size_t unswept() const { return keys_.unswept().size(); }
  void sweep(std::uint64_t count);

  // These serve the moves of slots; see docs/internals/shards.md. None of them reports a change, or
  // may be called in a step. size(), find() and add_keys() include hidden keys.
  void set_moving(MovingSlots moving);
  bool is_hidden(std::uint16_t slot) const { return moving_.hidden.contains(slot); }
  bool is_moving(std::string_view key) const;  // its slot is hidden or frozen
  std::size_t size_of(const SlotSet& slots) const;
  std::size_t hidden_size() const { return size_of(moving_.hidden); }
  std::size_t leftovers() const { return hidden_size() - size_of(moving_.staged); }
  const Entry* find_even_if_expired(std::string_view key) const {
    return keys_.find(key_slot(key), key);
  }
  // Sets a key with its revision, or adds a piece to it. Returns false if the pair is malformed.
  bool stage(const Pair& pair);
  void unstage(std::string_view key);
  void drop_leftovers(std::size_t count);
  // Takes over the counters of the keyspace from which keys come.
  void raise_revisions(std::uint64_t last, std::uint64_t all_changed);
  // Any missing key of these slots may have been removed while another shard had it.
  void note_arrival(SlotSpan span);
  // Changes whenever a key of these slots is added or removed.
  std::uint64_t mark_of(SlotSpan span) const;
  // `watcher` is called with each key that changes, or with nullopt if all do. It is no part of the
  // state, and an undo is not reported. An empty function ends this.
  using Watcher = std::function<void(std::optional<std::string_view>)>;
  void watch(Watcher watcher) const { watcher_ = std::move(watcher); }

  // Begins a snapshot of the current keys, and abandons an earlier one that is not finished.
  // `database` is the number that this keyspace has now; another one may have it later.
  void begin_snapshot(std::uint32_t database = 0);
  void end_snapshot();
  const KeyspaceSnapshot* snapshot() const { return snapshot_.get(); }  // null: there is none
  // Appends the next pairs of the snapshot to a chunk, about `bytes`. Appends nothing and returns
  // false if the snapshot is complete. REQUIRES: there is one.
  bool put_snapshot(std::size_t bytes, std::string& chunk);

  // These functions build a keyspace from a snapshot. restore_revisions() comes first, then
  // restore() for each entry; reserve() makes room for entries of a slot. restore() returns false
  // if the key is there already or its revision is impossible.
  void restore_revisions(const Revisions& revisions);
  void reserve(std::uint16_t slot, std::size_t more) { keys_.reserve(slot, more); }
  bool restore(std::uint16_t slot, EntryHandle entry);

 private:
  using Location = KeyTables::Location;

  // Like KeyTables::locate(), but removes the entry if it has expired.
  Location locate_unexpired(std::string_view key);
  template <class Change>
  void change(std::uint16_t slot, const EntryHandle& entry, const Change& change);
  const EntryHandle& insert(const Location& location, EntryHandle entry);
  void erase_at(const Location& location);
  // These two only put an entry into the tables, or take it out: they change no revision.
  const EntryHandle& attach(const Location& location, EntryHandle entry);
  void detach(const Location& location);
  // Disposes of the keys that clear() has taken out.
  void drop_keys(std::unique_ptr<KeyTables> cleared);
  std::size_t erase_expired_fields(std::string_view key, std::size_t count);
  void report_change(std::optional<std::string_view> key,
                     KeyChange change = KeyChange::kWritten) const {
    if (watcher_) watcher_(key);
    if (notifier_ != nullptr) notifier_->changed(database_, key, change);
  }
  void note_removal(std::uint16_t slot, std::uint64_t revision);
  void note_removal_of_all();
  void note_cached_use(const Command& command, Args args, bool is_own) const;
  void keep_staged_keys(const KeyTables& cleared);
  void empty_cache_index();
  void move_entry(const EntryHandle& entry);

  std::uint64_t now_ms_ = 0;
  bool holds_expiry_ = false;
  std::uint64_t expired_ = 0;
  const Notifier* notifier_ = nullptr;  // see report_to()
  std::uint32_t database_ = 0;
  std::uint16_t snapshots_begun_ = 0;
  std::uint16_t last_complete_snapshot_ = 0;    // no entry has an earlier `done_snapshot`
  std::unique_ptr<KeyspaceSnapshot> snapshot_;  // null: no snapshot is in progress
  mutable std::optional<std::uint64_t> noted_work_;
  KeyRevisions revisions_;
  KeyTables keys_;
  KeyJournal journal_;
  CacheIndex cached_;
  MovingSlots moving_;
  mutable Watcher watcher_;
  std::unique_ptr<KeyTables> cleared_;  // the keys at the first clear() of the current step
  std::vector<Dropped> dropped_;
  collection::Garbage garbage_;
};

// Erases a key because a command asked for it. Returns false if there is no such key.
inline bool delete_key(Keyspace& keyspace, std::string_view key) {
  const bool existed = keyspace.erase(key);
  if (existed) keyspace.report(EventClass::kGeneric, "del", key);
  return existed;
}

}  // namespace holdfast::kv
