#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "kv/shards/move_records.hpp"
#include "kv/store/loaded_values.hpp"

namespace holdfast::kv {

// Sends a large collection to the target shard of a slot move, and then the collection's changes.
//
// The sender keeps a copy-on-write version of the collection. The target has a prefix of that
// version, and the unsent tail is called the rest. The target advances to a newer version in steps:
// 1. Erase elements.
// 2. Take the new metadata (VersionPair::head).
// 3. Insert elements.
// This order keeps the collection valid throughout, so the target can write a snapshot at any time.
//
// The kept version is never cold as a whole, but may have parts. If the key was cooled since, the
// two share no nodes, so comparing them takes longer.
class CollectionSender {
 public:
  explicit CollectionSender(const Entry& entry);
  CollectionSender(const CollectionSender&) = delete;
  CollectionSender& operator=(const CollectionSender&) = delete;
  CollectionSender(CollectionSender&&) = delete;
  CollectionSender& operator=(CollectionSender&&) = delete;
  ~CollectionSender();

  // Makes `entry` the version to send, so that put_changes() sends its differences from the
  // previous version. Does nothing while put_changes() still has something to send.
  // REQUIRES: the entry is a collection.
  void update(const Entry& entry);
  // put_changes() and put_rest() return false if the chunk fills up before they are done.
  bool put_changes(ChunkWriter& chunk, collection::Garbage& garbage);
  // Sends the elements that the target lacks, and then a digest for the target to check. Call this
  // repeatedly until it returns true, which happens once it has sent as many elements as were
  // missing at the first call. If the collection has grown meanwhile, the remaining elements and
  // the digest may need another round of calls.
  // REQUIRES: put_changes() has returned true.
  bool put_rest(ChunkWriter& chunk);

  // Adds the parts that put_rest() needs for its next `bytes`.
  void fetch_rest(std::size_t bytes, ValueHold& parts) const;
  // Estimates the bytes needed to bring the target up to date with `entry`. If the comparison
  // exhausts `effort_left`, returns the size of the whole key.
  std::uint64_t backlog(const Entry& entry, std::uint64_t& effort_left) const;
  // Hands the sender's copies of the collection to `garbage`. Afterwards, the only valid operation
  // is destruction.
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

// Whether change_collection() may divide a stub of this entry.
bool may_load_parts(const Entry& entry, std::string_view change);
// Applies a change from a CollectionSender at the target shard. Returns false if the change is
// invalid for the entry, or if it carries a digest that the collection does not match.
bool change_collection(const EntryHandle& entry, std::string_view change,
                       collection::Garbage& garbage);

}  // namespace holdfast::kv
