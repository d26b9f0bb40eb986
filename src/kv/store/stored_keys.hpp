#pragma once

#include <absl/cleanup/cleanup.h>
#include <absl/functional/function_ref.h>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "kv/store/cache_index.hpp"
#include "kv/store/dirty_keys.hpp"
#include "kv/store/key_tables.hpp"
#include "kv/store/keyspace_snapshot.hpp"

namespace holdfast::kv {

// The position at which StoredKeys::compact() resumes.
struct CompactionCursor {
  std::size_t slot = 0;
  std::uint64_t position = 0;  // hash position within the slot
  // The keys of partly compacted collections, each with the position at which to resume.
  std::vector<std::pair<std::string, std::uint64_t>> unfinished;
  Deadlines::Cursor deadlines;
  Deadlines::Cursor field_deadlines;
  std::size_t cache = 0;
  BtreeCursor<CacheIndex::Member> members;
};

// Removed keys and large collections. Destroying them takes long, so another thread does that.
struct DroppedKeys {
  std::unique_ptr<KeyTables> keys = nullptr;
  collection::Garbage garbage = {};
  std::unique_ptr<KeyspaceSnapshot> snapshot = nullptr;
  std::vector<CacheIndex::Members> cached = {};
};

// The entries of a Keyspace, and the node-local structures that must stay in sync with them: a
// snapshot in progress, the index of the caches, and the keys that search indexes must read again.
// Every insertion, change and removal goes through this class. It does not deal with time,
// revisions, events or undo.
class StoredKeys {
 public:
  using Location = KeyTables::Location;

  const KeyTables& tables() const { return tables_; }
  // REQUIRES: the caller does not add, change or erase entries in the tables.
  KeyTables& tables() { return tables_; }

  const EntryHandle& attach(const Location& location, EntryHandle entry);
  void detach(const Location& location, collection::Garbage& garbage);
  // Calls change() to modify the entry in place, and updates the structures that track the entry.
  // change() must return whether it has changed anything, and modify() returns the same. If it
  // throws, the request must be undone.
  template <class Change>
  bool modify(std::uint16_t slot, const EntryHandle& entry, const Change& change) {
    if (snapshot_ != nullptr) snapshot_->before_change(entry);
    const bool was_searchable = is_searchable(*entry);
    const Usage usage = cached_.remove(*entry);
    tables_.forget(slot, *entry);
    const absl::Cleanup track_again = [&] {
      entry->set_used(true);
      ++changes_;
      tables_.remember(slot, *entry);
      cached_.add(*entry, usage);
    };
    const bool has_changed = change();
    if (has_changed) {
      tables_.mark_changed(slot);
      if (was_searchable || is_searchable(*entry)) dirty_.note(entry->key());
    }
    return has_changed;
  }
  // Counts the calls of attach(), detach(), modify() and exchange_tables().
  std::uint64_t changes() const { return changes_; }
  // These functions change where a value is, which no command can see. warm() does nothing unless
  // the value is cold. It throws UnreadableValue if the value can't be read.
  void cool(const EntryHandle& entry, const ColdValue& value);
  void warm(const EntryHandle& entry) {
    if (entry->is_cold()) warm_cold(entry);
  }
  // Whether warm() would leave the cells on the disk, as one part. It then reads no list.
  // REQUIRES: the entry is cold.
  bool becomes_part(const Entry& entry) const;
  // Calls change(), which may exchange the leaves and stubs of a list or stream.
  void move_cells(const EntryHandle& entry, absl::FunctionRef<void(Content&)> change);
  // Brings the parts with these cells into memory. Throws UnreadableValue.
  void warm_parts(const EntryHandle& entry, collection::CellRange cells = kAllCells);
  // REQUIRES: the entry is cold, and has this value.
  void warm(const EntryHandle& entry, Content value);
  // Replaces all keys and returns the old tables. A snapshot in progress may still need the old
  // tables. In that case the caller must not destroy them, but put them back or pass them to
  // drop_tables().
  KeyTables exchange_tables(KeyTables tables);
  void drop_tables(std::unique_ptr<KeyTables> cleared);

  DirtyKeys& dirty_keys() const { return dirty_; }
  // Sets the caches whose keys the CacheIndex tracks. Caches that don't cover `database` are
  // ignored. The Cache objects must stay at their addresses until the next call.
  void follow_caches(std::span<Cache> caches, const Feeds* feeds, std::uint32_t database);
  const CacheIndex& cache_index() const { return cached_; }
  CacheIndex& cache_index() { return cached_; }

  // Returns the container for memory that is to be freed later, such as a slot move's old copy of a
  // collection. During a request that may still be undone, use Keyspace::garbage() instead.
  collection::Garbage& garbage() const { return garbage_; }
  std::vector<DroppedKeys> take_dropped();
  void keep_dropped(std::vector<DroppedKeys> dropped) { dropped_ = std::move(dropped); }

  // The functions below must not be called during an undoable request (Keyspace::begin_step()).

  // Begins a snapshot of the current keys, and abandons an earlier one that is not finished.
  // `database` is the keyspace's current number, which SWAPDB may change later.
  void begin_snapshot(std::uint32_t database = 0);
  void end_snapshot();
  const KeyspaceSnapshot* snapshot() const { return snapshot_.get(); }  // null if there is none
  // Appends about `bytes` of the snapshot's next key-value pairs to `chunk`. Appends nothing and
  // returns false if the snapshot is complete. REQUIRES: a snapshot is in progress.
  // The files of the stubs in the chunk are added to `files`.
  bool put_snapshot(std::size_t bytes, std::string& chunk, ColdFiles& files);
  // Adds an entry of a snapshot that is being loaded. Returns false if the key is there already.
  bool restore(std::uint16_t slot, EntryHandle entry, std::uint32_t rules);

  // Defragments until the budget of `compaction` is spent; see node::Defragmenter. Returns true
  // when all keys are done. REQUIRES: no snapshot is in progress.
  bool compact(CompactionCursor& cursor, collection::Compaction& compaction);
  // Sorted sets free some memory of erased members lazily. This continues that cleanup for about
  // `count` members, and changes nothing that a command can see.
  void sweep(std::uint64_t count);

 private:
  bool is_searchable(const Entry& entry) const {
    return dirty_.is_following() && may_be_indexed(entry.type());
  }
  void empty_cache_index();
  void warm_cold(const EntryHandle& entry);
  // Calls change(), which may move the entry or its value, but must not change what it holds.
  template <class Change>
  void relocate(const EntryHandle& entry, const Change& change);

  // The numbers of the last snapshot that began, and of the last that was completed. Each
  // Entry::done_snapshot lies in the range between these two.
  std::uint16_t snapshots_begun_ = 0;
  std::uint16_t last_complete_snapshot_ = 0;
  std::uint64_t changes_ = 0;
  std::unique_ptr<KeyspaceSnapshot> snapshot_;  // null: no snapshot is in progress
  KeyTables tables_;
  CacheIndex cached_;
  mutable DirtyKeys dirty_;
  std::vector<DroppedKeys> dropped_;
  mutable collection::Garbage garbage_;
};

}  // namespace holdfast::kv
