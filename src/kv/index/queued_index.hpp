#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/slot_set.hpp"
#include "base/time.hpp"
#include "search/index.hpp"
#include "search/source.hpp"

namespace holdfast::kv {

// Estimates the nanoseconds for indexing a value that no index has read yet. It assumes that all of
// the value is text, which is the most expensive content.
constexpr std::uint64_t work_of_bytes(std::uint64_t bytes) {
  constexpr std::uint64_t kBytesMin = 256;
  constexpr std::uint64_t kWorkPerByte = 400;
  return std::max(bytes, kBytesMin) * kWorkPerByte;
}

// A point in time between two requests. It records which keys had expired then, and which slots the
// shard did not serve, so that a search can skip those keys.
struct IndexedMoment {
  std::uint64_t turn = 0;  // the logical clock Indexer::turn() at this moment
  std::uint64_t expired_until_ms = 0;
  SlotSet hidden;
};

// A snapshot of one key's value, which shares its memory with the keyspace.
struct KeyVersion {
  search::Source source;  // empty unless the key is a hash or a JSON document
  std::uint64_t expires_ms = 0;
};

// A search index, and a queue of the key versions that are not indexed yet.
//
// Keys are indexed in batches. A batch holds all keys changed since the previous batch, with their
// values as of begin_batch(). Later changes wait for the next batch. So after each batch, the index
// matches one past state of the keyspace, and can be searched even if writes never pause.
class QueuedIndex {
 public:
  explicit QueuedIndex(const search::Definition& definition) : postings_(definition) {}

  // Queues a key's version for the next batch, replacing any version queued for that batch before.
  // A version from the scan of a build does not count as backlog, because no search waits for it.
  void add(std::string_view key, KeyVersion version, bool is_scanned);
  // Estimates the work of replacing the key's document by one with this weight.
  std::uint64_t work_to_put(std::string_view key, std::uint64_t weight) const;
  std::uint64_t weight_max() const { return weight_max_; }  // of all versions so far
  bool has_changes() const { return is_in_batch() || !gathered_.empty(); }
  bool is_in_batch() const { return !batch_.empty() || postings_.is_busy(); }
  // REQUIRES: !is_in_batch(), and all changes up to `moment` were passed to add().
  void begin_batch(const IndexedMoment& moment);
  // These two functions stop after about `work_max`, and return the work done.
  std::uint64_t read_batch(std::uint64_t work_max);
  std::uint64_t clean_up(std::uint64_t work_max) { return postings_.clean_up(work_max); }

  const IndexedMoment& moment() const { return moment_; }  // as passed to the last begin_batch()
  // The Indexer::turn() at which the last completed batch began.
  std::uint64_t read_turn() const { return is_in_batch() ? earlier_turn_ : moment_.turn; }
  // The backlog consists of the versions that are not completely indexed yet.
  std::uint64_t backlog_work() const { return backlog_work_; }
  std::uint64_t backlog_keys() const {
    return batch_.size() + gathered_.size() + (postings_.is_busy() ? 1 : 0);
  }
  // Must be called after add(), so that backlog_age() knows since when the versions have waited.
  void note_time(Instant now);
  Duration backlog_age(Instant now) const;

  const search::Index& postings() const { return postings_; }
  std::uint64_t bytes() const;
  bool destroy_part();  // frees a part of the index; returns false when nothing is left

 private:
  struct Queued {
    KeyVersion version;
    std::uint64_t work = 0;  // its part of the backlog
  };
  using Versions = std::map<std::string, Queued, std::less<>>;

  search::Index postings_;
  Versions batch_;
  Versions gathered_;
  IndexedMoment moment_;
  std::uint64_t earlier_turn_ = 0;
  std::uint64_t weight_max_ = 0;
  std::uint64_t backlog_work_ = 0;
  std::uint64_t current_work_ = 0;  // the part of it for the version that postings_ is reading
  std::optional<Instant> gathered_since_;
  std::optional<Instant> batch_since_;
};

}  // namespace holdfast::kv
