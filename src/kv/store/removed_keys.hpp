#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/codec.hpp"

namespace holdfast::kv {

// The most recently removed keys of one keyspace. If a key is missing both at WATCH and at EXEC,
// this list tells whether the key was created and removed in between.
//
// When the list reaches 2 * kKept keys, it is cut to the newest kKept, though not during an
// undoable request. All that remains of the dropped keys is the maximum of their revisions.
class RemovedKeys {
 public:
  static constexpr std::size_t kKept = 4096;

  struct Key {
    std::uint64_t hash;
    std::uint64_t revision;  // revision of the key's last change before its removal
  };
  static Key key_of(std::string_view name, std::uint64_t revision);

  void add(Key key);
  // Records that unknown keys with revisions up to `revision` may have been removed.
  void add_unnamed(std::uint64_t revision) { unnamed_revision_ = revision; }
  // Whether the key may have been written after `revision` and then removed. There can be false
  // positives, but no false negatives.
  bool may_have(std::string_view name, std::uint64_t revision) const;
  std::size_t size() const { return keys_.size(); }

  // These functions begin, commit and undo an undoable request; see Keyspace::begin_step().
  void begin_step() {
    size_before_step_ = keys_.size();
    unnamed_before_step_ = unnamed_revision_;
  }
  void commit_step() {
    size_before_step_ = 0;
    maybe_forget();
    if (keys_.capacity() > 8 * kKept) keys_.shrink_to_fit();
  }
  void undo_step();

  std::uint64_t digest() const;
  // The format is in snapshot_chunk.hpp. No revision may be above `last_revision`.
  void encode(Writer& out) const;
  static RemovedKeys decode(std::uint64_t last_revision, Reader& in);

 private:
  void maybe_forget();

  std::vector<Key> keys_;  // the oldest first
  std::uint64_t unnamed_revision_ = 0;
  std::size_t size_before_step_ = 0;  // the size that undo_step() restores; zero outside a step
  std::uint64_t unnamed_before_step_ = 0;
};

}  // namespace holdfast::kv
