#pragma once

#include <deque>
#include <optional>
#include <set>
#include <string>

#include "kv/shards/large_keys.hpp"
#include "kv/state/scripts.hpp"
#include "kv/store/loaded_values.hpp"

namespace holdfast::kv {

// Encodes the keys of moving slots as chunks of MoveRecords, while clients keep writing to them. It
// works in rounds. The first round sends all keys, and each later round sends the keys that changed
// during the previous one. A small key is sent whole each time. For a large key, later rounds send
// only the changes; see LargeKeys.
//
// next_chunk() and backlog() load cold values, and may throw UnreadableValue. Records are then
// lost, so the caller must discard() the copier and abort the step.
class SlotCopier {
 public:
  // See LargeKeys for `kept_bytes_max`. `shift` translates the source's cluster time into the
  // target's.
  explicit SlotCopier(SlotSpan span, std::uint64_t kept_bytes_max = UINT64_MAX,
                      TimeShift shift = {})
      : span_(span), shift_(shift), next_slot_(span.first), large_(kept_bytes_max) {}

  // Records that `key` has changed, so that the next round sends it again. nullopt means that the
  // database was flushed. To be called by the watcher given to Keyspace::watch().
  void note_change(std::optional<std::string_view> key, ChangedBytes bytes);
  bool was_flushed() const { return was_flushed_; }
  TimeShift shift() const { return shift_; }

  // Starts background reads of the cold values in the next `bytes`. Returns true when they have
  // ended, so that next_chunk() need not wait for the disk.
  bool fetch_values(const Keyspace& keyspace, std::size_t bytes);
  // Returns the next records, up to a total size of about `bytes`. The result is empty only if the
  // current round is complete, or if FLUSHDB or FLUSHALL has emptied the database.
  std::string next_chunk(const Keyspace& keyspace, const Scripts& scripts, std::size_t bytes);
  void begin_round();
  // Whether the changes of large keys did not fit into the last chunk. If so, send the next chunk
  // soon. Until then LargeKeys holds old copy-on-write versions, so each write costs extra memory.
  bool is_behind() const { return large_.is_refreshing(); }

  // The size of the changes that the next round would send. Computing it may take milliseconds.
  struct Backlog {
    std::uint64_t bytes = 0;
    std::string largest_key = {};
    std::uint64_t largest_bytes = 0;
  };
  Backlog backlog(const Keyspace& keyspace) const;

  // Lets another thread free the old versions of large keys. Afterwards, this object may only be
  // destroyed.
  void discard(const Keyspace& keyspace) { large_.discard(keyspace); }

 private:
  struct Unfinished {
    EntryHandle entry;  // a resident copy, which may share its memory with the key
    std::uint32_t piece = 0;
    std::uint64_t next = 0;
  };

  bool find_more_keys(const Keyspace& keyspace);
  void put_key(const Keyspace& keyspace, const std::string& key, ChunkWriter& chunk);
  void put_next_piece(ChunkWriter& chunk);

  SlotSpan span_;
  TimeShift shift_;
  std::uint16_t next_slot_;  // with next_position_, the scan cursor of the first round
  std::uint64_t next_position_ = 0;
  std::deque<std::string> due_;  // keys still to be sent in this round
  std::set<std::string, std::less<>> changed_;
  std::optional<Unfinished> unfinished_;
  std::optional<ValueHold> fetched_;  // see fetch_values()
  int refetches_ = 0;
  LargeKeys large_;
  std::set<std::string> sent_scripts_;  // SHA-1 hashes
  bool was_flushed_ = false;
};

}  // namespace holdfast::kv
