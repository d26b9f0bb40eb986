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
// To find the changes, a CollectionSender keeps a copy-on-write version of its collection. So a
// client's write duplicates a leaf of the collection's tree. During a long round (one pass of
// SlotCopier over the keys), the collection's memory could double.
//
// To prevent that, senders are "refreshed" between chunks: they send the changes so far, and
// release the old version. SlotCopier still visits a refreshed key in the next round.
//
// With data tiering, a kept version stays in memory even if its key is cooled. So a value that may
// be cold usually gets a sender only when it must be sent for the second time.
class LargeKeys {
 public:
  // The collections that may be cold get senders up to a total weight of `kept_bytes_max`.
  explicit LargeKeys(std::uint64_t kept_bytes_max) : kept_bytes_left_(kept_bytes_max) {}

  // Whether the key must go to send(). Otherwise, the caller sends it whole.
  bool wants(const Keyspace& keyspace, const Entry& entry) const;

  void note_change(std::string_view key, ChangedBytes bytes);

  // Begins to send the present state of a key. REQUIRES: wants(), and !is_sending().
  void send(const Keyspace& keyspace, const Entry& entry);
  // Drops the key's CollectionSender. Must be called if the key is sent in any other way, because
  // the sender then no longer knows what the target has.
  void forget(const Keyspace& keyspace, const std::string& key);
  bool is_refreshing() const { return refreshed_ || !refreshing_.empty(); }
  bool is_sending() const { return current_ || is_refreshing(); }
  // Continues sending. Some calls add no record to `chunk`, because they spend their time on
  // comparing versions. REQUIRES: is_sending().
  void put_next(const Keyspace& keyspace, ChunkWriter& chunk);
  void fetch_parts(std::size_t bytes,
                   ValueHold& parts) const;  // see CollectionSender::fetch_rest()
  // Starts a refresh (see the class comment) if one is due. Must be called before each chunk, as
  // long as the current round has more keys to send.
  void maybe_refresh(std::size_t chunk_bytes);
  // Called when SlotCopier starts a new round. The round sends all changed keys anyway, so they
  // need no refresh.
  void begin_round() {
    stale_.clear();
    is_first_round_ = false;
  }

  // Estimates the bytes that must still be sent for the key. For a collection, this compares the
  // sent version with the current one, within the budget `effort_left`. If the budget runs out,
  // returns the size of the whole key.
  std::uint64_t backlog(const Entry& entry, std::uint64_t& effort_left) const;
  void discard(const Keyspace& keyspace);

 private:
  bool put_current(const Keyspace& keyspace, const std::string& key, ChunkWriter& chunk);
  void refresh_next(const Keyspace& keyspace, ChunkWriter& chunk);

  std::map<std::string, CollectionSender, std::less<>> collections_;
  std::map<std::string, StringSender, std::less<>> strings_;
  std::optional<std::string> current_;    // the key of the last send(), until it is done
  KeyNames stale_;                        // collections changed since their last send or refresh
  KeyNames refreshing_;                   // collections queued for the current refresh
  std::optional<std::string> refreshed_;  // the collection being refreshed now
  std::size_t owed_bytes_ = 0;            // bytes of normal chunks due before the next refresh
  std::uint64_t kept_bytes_left_;
  bool is_first_round_ = true;
};

}  // namespace holdfast::kv
