#pragma once

#include <map>
#include <optional>
#include <string>

#include "kv/core/command.hpp"
#include "kv/shards/collection_sender.hpp"
#include "kv/shards/string_sender.hpp"

namespace holdfast::kv {

// The senders for the keys of one step that are large enough to move by their changes.
//
// Each write to a collection copies a leaf that the kept version has, too. In a long round, that
// would double its memory. So the versions are refreshed between the chunks of a round.
// A refresh does not finish a key: the next round must still send it.
class LargeKeys {
 public:
  static bool is_large(const Entry* entry);  // null is a missing key

  void note_change(std::string_view key, ChangedBytes bytes);

  // Begins to send the present state of a key. REQUIRES: is_large(), and !is_sending().
  void send(const Keyspace& keyspace, const Entry& entry);
  // Must be called if a key is sent in another way.
  void forget(const Keyspace& keyspace, const std::string& key);
  bool is_refreshing() const { return refreshed_ || !refreshing_.empty(); }
  bool is_sending() const { return current_ || is_refreshing(); }
  // Adds some records, or at least makes progress. REQUIRES: is_sending().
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
  KeyNames stale_;                        // collections that have changed since their versions
  KeyNames refreshing_;                   // those that wait in the present refresh
  std::optional<std::string> refreshed_;  // the one whose changes are being sent
  std::size_t owed_bytes_ = 0;            // the round gets so many before the next refresh
};

}  // namespace holdfast::kv
