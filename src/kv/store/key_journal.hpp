#pragma once

#include <algorithm>
#include <boost/unordered/unordered_flat_set.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/store/key_tables.hpp"
#include "kv/store/tiering.hpp"

namespace holdfast::kv {

// Records the old state of the keys that a request changes in one keyspace, so that the request can
// be undone; see Journal.
//
// Normally the journal copies an entry before its first change. That is cheap, because the copy
// shares a collection's elements or a long string's bytes. Two cases get special treatment:
//
// - A long string is changed in place, and the journal saves the overwritten bytes as a Patch. So a
//   SETBIT in a script does not copy a bitmap of many megabytes.
// - A push or pop records its Inverse instead of a copy, because changing a shared list would copy
//   a tree leaf and the path to it. An undo applies the inverses to the current entry. If a later
//   change does copy the list, recording stops, and an undo applies the inverses to that copy.
class KeyJournal {
 public:
  // The counters of the keyspace when the request began.
  struct Counters {
    std::uint64_t revision = 0;
    std::uint64_t all_changed = 0;
    std::uint64_t expired = 0;
    std::uint64_t expired_fields = 0;
  };
  struct Removal {
    std::uint16_t slot;
    std::uint64_t revision;
  };
  struct Patch {
    LongString* string;  // is owned by a saved entry
    std::size_t size;    // the string's length before the change
    std::size_t offset;
    std::string bytes;
  };
  using Inverse = std::function<void(Content&)>;
  // Avoids the keyspace's Table, which is designed for far fewer keys than a request may change.
  using Entries = boost::unordered_flat_set<EntryHandle, KeyHash, KeyEqual>;
  // The things that an undo must put back. An entry with revision zero stands for a missing key.
  struct Saved {
    Counters counters;
    Entries entries;
    std::vector<Removal> removals;  // the arguments of before_removal(), oldest first
    std::vector<Patch> patches;
  };

  // With `has_parts`, the cells of long values are assumed to be on the disk.
  void open(const Counters& counters, bool has_parts = false) {
    saved_.counters = counters;
    has_parts_ = has_parts;
    is_open_ = saves_keys_ = true;
    saved_bytes_ = replaced_bytes_ = last_leaf_bytes_ = cleared_bytes_ = 0;
  }
  bool is_open() const { return is_open_; }
  // Called when the keyspace is cleared, as by FLUSHDB. An undo will put the keyspace's old tables
  // back as a whole, so keys that are written from now on need not be saved.
  void stop_saving_keys(std::uint64_t cleared_bytes) {
    if (std::exchange(saves_keys_, false)) cleared_bytes_ = cleared_bytes;
  }
  // An estimate of the memory that only the undo needs. It is equal on all replicas.
  std::uint64_t held_bytes() const {
    return cleared_bytes_ + std::min(saved_bytes_, replaced_bytes_);
  }
  // Whether the entry has changed since open().
  bool has_changed(const Entry& entry) const {
    return is_open_ && entry.revision() > saved_.counters.revision;
  }

  // Call the before_*() functions before a change. They do nothing unless the journal is open.
  void before_insert(std::string_view key) {
    if (saves_keys_) save_missing(key);
  }
  void before_change(const EntryHandle& entry) {
    if (saves_keys_) note_change(entry);
  }
  // Whether the next change may be recorded as an Inverse. The number of inverses is limited,
  // because a long script would otherwise use more memory with each push or pop.
  bool takes_inverse() const { return saves_keys_ && inverses_.size() < kInversesMax; }
  // Records `inverse` instead of copying the entry.
  // REQUIRES: takes_inverse(), and the change gives the entry a new revision.
  void before_change(const EntryHandle& entry, Inverse inverse);
  // Must be called after before_change() if the whole value is replaced.
  void before_replace(const Entry& entry) {
    if (saves_keys_) replaced_bytes_ += weight_of(entry) - (has_parts_ ? long_weight_of(entry) : 0);
  }
  // before_change() assumes that a change copies one tree leaf. If the change copied more, this
  // adds the extra bytes.
  void note_copied(std::uint64_t bytes) {
    if (saves_keys_) replaced_bytes_ += bytes;
  }
  // before_change() assumes that a change copies one tree leaf. If the change copied none, this
  // subtracts those bytes again.
  void note_no_leaf_copied() {
    if (saves_keys_) replaced_bytes_ -= std::exchange(last_leaf_bytes_, 0);
  }
  void before_erase(const EntryHandle& entry) {
    if (saves_keys_) save(entry);
    if (saves_keys_ && has_changed(*entry)) forget_if_new(entry->key());
    before_replace(*entry);
  }
  // Saves the revision of the slot's last key removal (KeyRevisions::last_removal()), before
  // another removal overwrites it.
  void before_removal(std::uint16_t slot, std::uint64_t revision) {
    if (is_open_ && revision <= saved_.counters.revision)
      saved_.removals.push_back({slot, revision});
  }
  // Called before `length` bytes are written at `offset` of a string, which may extend the string.
  // Returns kWithJournal if the journal has saved the old bytes. The caller may then change the
  // buffer in place, although the journal shares it. REQUIRES: before_change() was called.
  Sharing before_patch(const Entry& entry, std::size_t offset, std::size_t length) {
    return saves_keys_ ? save_patch(entry, offset, length) : Sharing::kWithNobody;
  }

  // Returns the container for elements that the request removes in bulk. Each call first empties
  // the container, so that a long request can't pile up garbage. That is safe, because the saved
  // entries hold their own references to the elements that an undo needs.
  collection::Garbage& garbage();

  // The first step of an undo. For each key that has inverses, rebuilds the old value and adds that
  // value to saved_entries(). Afterwards saved_entries() has all changed keys.
  void apply_inverses(KeyTables& keys);
  const Entries& saved_entries() const { return saved_.entries; }
  // Closes the journal. Saved entries that take long to destroy go to `garbage`.
  void commit(collection::Garbage& garbage);
  // Closes the journal, and writes the overwritten bytes back into the saved strings, in place.
  // REQUIRES: the live entries that share these strings have been removed from all keyspaces.
  [[nodiscard]] Saved undo_patches();

 private:
  static constexpr std::size_t kInversesMax = 32;

  struct InvertibleChange {
    std::string key;
    std::uint64_t revision;  // the entry's revision before the change
    Inverse inverse;
  };

  void note_change(const EntryHandle& entry);
  void count_copied_bytes(const Entry& entry);
  void save(const EntryHandle& entry);
  void save_missing(std::string_view key);
  void forget_if_new(std::string_view key);
  Sharing save_patch(const Entry& entry, std::size_t offset, std::size_t length);

  bool is_open_ = false;
  bool saves_keys_ = false;
  bool had_garbage_ = false;
  bool has_parts_ = false;
  Saved saved_;
  std::vector<InvertibleChange> inverses_;  // in the order of the changes
  std::size_t patch_bytes_ = 0;
  std::uint64_t saved_bytes_ = 0;      // sum of weight_of() over the saved entries
  std::uint64_t replaced_bytes_ = 0;   // at most this many old bytes are held only by the journal
  std::uint64_t last_leaf_bytes_ = 0;  // what the last before_change() added to replaced_bytes_
  std::uint64_t cleared_bytes_ = 0;
  collection::Garbage garbage_;
};

}  // namespace holdfast::kv
