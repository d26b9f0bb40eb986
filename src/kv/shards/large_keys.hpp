#pragma once

#include <map>
#include <optional>
#include <string>

#include "kv/core/command.hpp"
#include "kv/shards/collection_sender.hpp"
#include "kv/shards/string_sender.hpp"

namespace holdfast::kv {

// Holds the senders for the large keys of a slot move. A large key is sent once, and after that
// only its changes are sent.
//
// Each write to a collection copies a leaf that it shares with the sender's kept version. During a
// long round of SlotCopier, this could double the collection's memory. So the kept versions are
// refreshed between chunks, by sending their changes early. The next round must still send a
// refreshed key.
class LargeKeys {
 public:
  static bool is_large(const Entry* entry);  // `entry` is null for a missing key

  void note_change(std::string_view key, ChangedBytes bytes);

  // Begins to send the present state of a key. REQUIRES: is_large(), and !is_sending().
  void send(const Keyspace& keyspace, const Entry& entry);
  // Drops the key's CollectionSender. Must be called if the key is sent without it.
  void forget(const Keyspace& keyspace, const std::string& key);
  bool is_refreshing() const { return refreshed_ || !refreshing_.empty(); }
  bool is_sending() const { return current_ || is_refreshing(); }
  // Continues sending. A call may only compare versions and add no record. REQUIRES: is_sending().
  void put_next(const Keyspace& keyspace, ChunkWriter& chunk);
  // Must be called before each chunk of a round that has more keys to send.
  void maybe_refresh(std::size_t chunk_bytes);
  // A new round sends all keys that have changed, so these need no refresh.
  void begin_round() { stale_.clear(); }

  // See CollectionSender::backlog().
  std::uint64_t backlog(const Entry& entry, std::uint64_t& effort_left) const;
  void discard(const Keyspace& keyspace);

 private:
  bool put_current(const Keyspace& keyspace, const std::string& key, ChunkWriter& chunk);
  void refresh_next(const Keyspace& keyspace);

  std::map<std::string, CollectionSender, std::less<>> collections_;
  std::map<std::string, StringSender, std::less<>> strings_;
  std::optional<std::string> current_;    // the key of the last send(), until it is done
  KeyNames stale_;                        // collections that differ from their senders' versions
  KeyNames refreshing_;                   // collections queued for the current refresh
  std::optional<std::string> refreshed_;  // the collection being refreshed now
  std::size_t owed_bytes_ = 0;            // bytes of normal chunks due before the next refresh
};

}  // namespace holdfast::kv
