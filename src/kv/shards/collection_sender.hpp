#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "kv/shards/move_records.hpp"

namespace holdfast::kv {

// Sends a large collection to the target of a move, and then its changes.
//
// The sender keeps a version of the collection, which shares its unchanged memory with the key. The
// target has that version, except for some elements at its end: the rest. To go on to a newer
// version, the target erases elements, takes the new head, and inserts elements. So it always has
// a part of one version, which is a valid collection for its snapshots.
class CollectionSender {
 public:
  explicit CollectionSender(const Entry& entry);
  CollectionSender(const CollectionSender&) = delete;
  CollectionSender& operator=(const CollectionSender&) = delete;
  CollectionSender(CollectionSender&&) = delete;
  CollectionSender& operator=(CollectionSender&&) = delete;
  ~CollectionSender();

  // Goes on to this version, unless the changes for an earlier one are still being sent.
  // REQUIRES: the entry is a collection.
  void update(const Entry& entry);
  // These two return false if the chunk is full before they are done.
  bool put_changes(ChunkWriter& chunk, collection::Garbage& garbage);
  // Ends with a digest, which the target checks. If update() has made the rest longer since the
  // first call, it ends earlier and without one. REQUIRES: put_changes() is done.
  bool put_rest(ChunkWriter& chunk);

  // Estimates the bytes that bring the target to this version. If `effort_left` does not suffice
  // to find out, the whole key counts.
  std::uint64_t backlog(const Entry& entry, std::uint64_t& effort_left) const;
  // The sender may only be destroyed after this.
  void discard(collection::Garbage& garbage);

 private:
  class Update;

  void put_start(ChunkWriter& chunk);

  EntryHandle version_;
  // The elements of the main section that the target has; nullopt if it must start anew.
  std::optional<std::uint64_t> held_;
  std::optional<std::uint64_t> rest_left_;  // the elements that put_rest() may still send
  std::unique_ptr<Update> update_;          // null if there are no changes to be sent
};

// Applies a change at the target. Returns false if it does not fit, or if a digest differs.
bool change_collection(const EntryHandle& entry, std::string_view change,
                       collection::Garbage& garbage);

}  // namespace holdfast::kv
