#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "kv/store/slot_table.hpp"

namespace holdfast::kv {

class KeyRuns;

using ColdFiles = std::map<std::uint64_t, ColdFileRef>;  // by id

// The place to which a snapshot writes its next entries.
struct ChunkTarget {
  std::string& chunk;
  std::size_t bytes;  // about this many are appended
  ColdFiles& files;   // gets the files of the stubs
};

// A snapshot of the keyspace at the time when the snapshot began, written while the keyspace keeps
// changing.
//
// The snapshot goes through the tables and writes one entry after another. Entry::done_snapshot is
// the number of the last snapshot that does not need the entry any more. So a change can tell
// whether the snapshot still needs the old version of its entry, and if so, copies that one entry
// first. A change never waits for more than this, however large the slot is, and beginning a
// snapshot takes no time.
//
// A collection is copied in constant time, because the copy shares all elements. If it is too large
// for one chunk, the next chunks continue it.
//
// Only entries that existed at the beginning are copied, each at most once, and long values are
// shared. The extra memory is therefore at most the size of the keyspace at the beginning. It stays
// far below that if chunks are taken faster than keys change, because the next chunk contains the
// copies.
class KeyspaceSnapshot {
 public:
  // REQUIRES: no entry of the keyspace has `number` as its done_snapshot.
  KeyspaceSnapshot(std::uint16_t number, std::uint32_t database)
      : number_(number), database_(database) {}

  // The number of the keyspace's database when the snapshot began.
  std::uint32_t database() const { return database_; }

  // Must be called before an entry is changed or erased.
  void before_change(const EntryHandle& entry);
  void before_erase(std::uint16_t slot, Table::Iterator at);
  // Forgets the entry at which the snapshot will continue. Must be called before an insertion that
  // moves handles of the slot, and after one of its parts has been deleted.
  void forget_entry(std::uint16_t slot);

  // If needs_tables() is true, live tables may hold entries that the snapshot still needs. A caller
  // that deletes all keys must then hand over the tables with take_tables(), because writing all
  // these entries at once would take too long. The snapshot destroys the tables chunk by chunk.
  // `bytes` is the size of their contents.
  bool needs_tables() const;
  void take_tables(std::vector<Slot> slots, std::size_t bytes);

  // Appends the requested bytes to a chunk, or one string or element if that is longer. The run
  // time depends on their number. Appends nothing and returns false if the snapshot is complete.
  // `live` are the keyspace's slots, or nothing if it has not had a key since the snapshot began.
  // Large collections that nobody needs any more become garbage.
  bool put_next(std::vector<Slot>& live, const ChunkTarget& target, collection::Garbage& garbage);
  // If a collection is in the chunks only in part, the next chunk of the state must continue it.
  bool is_inside_collection() const { return unfinished_.has_value(); }
  // Size of the old versions and of the tables that were handed over, as far as no chunk has them.
  std::size_t bytes_waiting() const { return old_version_bytes_ + taken_bytes_; }

 private:
  // Does nothing if the snapshot does not need the entry.
  void keep_old_version(const EntryHandle& entry);
  bool is_walking(std::uint16_t slot) const { return slot == slot_ && taken_.empty(); }
  bool can_begin_entry(const KeyRuns& out) const;
  void put(const EntryHandle& entry, KeyRuns& out);
  void continue_collection(KeyRuns& out, collection::Garbage& garbage);
  void put_old_versions(KeyRuns& out, collection::Garbage& garbage);
  void put_part(SlotTable& slot, KeyRuns& out, collection::Garbage& garbage);
  void destroy(SlotTable& slot, Table::Iterator at, collection::Garbage& garbage);

  std::uint16_t number_;
  std::uint32_t database_;
  std::deque<EntryHandle> old_versions_;  // of entries that have changed since the snapshot began
  std::size_t old_version_bytes_ = 0;
  std::vector<Slot> taken_;  // see take_tables(); empty: the snapshot reads the live tables
  std::size_t taken_bytes_ = 0;
  // The snapshot continues at this slot and hash position. It is done with all slots before slot_,
  // and in that slot with all hash positions before position_.
  std::size_t slot_ = 0;
  std::uint64_t position_ = 0;
  std::optional<Table::Iterator> at_;  // next entry of the part with position_; nullopt: the first

  // A collection that the next chunk continues.
  struct Unfinished {
    EntryHandle copy;
    std::uint32_t piece;  // number of the next piece
    std::uint64_t next;   // see List::put_piece()
  };
  std::optional<Unfinished> unfinished_;
};

}  // namespace holdfast::kv
