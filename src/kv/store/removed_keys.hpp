#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/codec.hpp"

namespace holdfast::kv {

// The most recently removed keys of one keyspace. They let EXEC verify that a watched key which is
// missing was not created and removed again since WATCH.
//
// At least the last kKept keys are kept, and between requests fewer than twice as many. For older
// keys, only their highest revision is remembered.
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
  // Returns false only if the key was certainly not removed with a revision above `revision`.
  bool may_have(std::string_view name, std::uint64_t revision) const;
  std::size_t size() const { return keys_.size(); }

  // See Keyspace::begin_step().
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
