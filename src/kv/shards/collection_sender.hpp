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
// target has a prefix of that version, and the unsent tail is called the rest. To advance to a
// newer version, the target erases elements, takes the new VersionPair::head, and inserts elements.
// So it always holds part of one version, which is a valid collection for its snapshots.
class CollectionSender {
 public:
  explicit CollectionSender(const Entry& entry);
  CollectionSender(const CollectionSender&) = delete;
  CollectionSender& operator=(const CollectionSender&) = delete;
  CollectionSender(CollectionSender&&) = delete;
  CollectionSender& operator=(CollectionSender&&) = delete;
  ~CollectionSender();

  // Advances to the version in `entry`, unless the changes of an earlier update are still being
  // sent.
  // REQUIRES: the entry is a collection.
  void update(const Entry& entry);
  // put_changes() and put_rest() return false if the chunk fills up before they are done.
  bool put_changes(ChunkWriter& chunk, collection::Garbage& garbage);
  // Sends the unsent tail, and then a digest that the target checks. If update() has extended the
  // tail since the first call, stops early without a digest. REQUIRES: put_changes() is done.
  bool put_rest(ChunkWriter& chunk);

  // Estimates the bytes needed to bring the target up to date with `entry`. If the comparison
  // exhausts `effort_left`, returns the size of the whole key.
  std::uint64_t backlog(const Entry& entry, std::uint64_t& effort_left) const;
  // Hands the kept versions to `garbage`. Afterwards, the only valid operation is destruction.
  void discard(collection::Garbage& garbage);

 private:
  class Update;

  void put_start(ChunkWriter& chunk);

  EntryHandle version_;
  // How many elements the target has (see moved_count()); nullopt if sending must start over.
  std::optional<std::uint64_t> held_;
  std::optional<std::uint64_t> rest_left_;  // the elements that put_rest() may still send
  std::unique_ptr<Update> update_;          // null if there are no changes to be sent
};

// Applies a change at the target. Returns false if it is invalid for the entry, or a digest
// differs.
bool change_collection(const EntryHandle& entry, std::string_view change,
                       collection::Garbage& garbage);

}  // namespace holdfast::kv
