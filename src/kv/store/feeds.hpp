#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/prefixes.hpp"
#include "base/slot_set.hpp"

namespace holdfast::kv {

class Databases;

// The arguments of FEED CREATE.
struct FeedSettings {
  static constexpr std::size_t kNameBytesMax = 4096;  // limits both `stream` and `prefix`
  static constexpr std::uint32_t kValueBytesMax = 64 << 10;

  std::uint32_t database = 0;
  std::string stream = {};
  std::string prefix = {};
  std::uint32_t maxlen = 10'000;
  std::uint32_t value_bytes = 0;  // entries include string values up to this size; zero: none
  std::uint32_t ttl_s = 0;        // zero: the feed lasts until FEED DROP
  std::uint64_t maxbytes = 0;     // maximum total bytes of the stream's entries; zero: no limit

  bool operator==(const FeedSettings&) const = default;
};

struct Feed : FeedSettings {
  std::uint64_t last = 0;        // the number of its newest entry
  std::uint64_t renewed_ms = 0;  // State::session_time_ms at the last FEED CREATE

  std::uint64_t end_ms() const { return renewed_ms + std::uint64_t{ttl_s} * 1000; }
};

// The change feeds of all databases, which are part of the replicated state; see docs/messages.md.
// A feed is stored apart from its stream, so its entry numbers continue if the stream is deleted.
// FeedWriter makes the entries.
class Feeds {
 public:
  static constexpr std::size_t kCountMax = 1024;

  bool empty() const { return feeds_.empty(); }
  std::size_t size() const { return feeds_.size(); }
  Feed& operator[](std::size_t index) { return feeds_[index]; }
  const Feed& operator[](std::size_t index) const { return feeds_[index]; }
  auto begin() const { return feeds_.begin(); }
  auto end() const { return feeds_.end(); }

  // Returns null if no feed has this stream. The pointer is valid until a feed is added or dropped.
  Feed* find(std::uint32_t database, std::string_view stream);
  // Whether this key is the stream of a feed. Changes of such a key are not reported in any feed,
  // and the key must never be evicted.
  bool is_stream(std::uint32_t database, std::string_view key) const {
    return index_of(database, key).has_value();
  }
  std::optional<std::size_t> index_of(std::uint32_t database, std::string_view stream) const;
  bool is_stream_anywhere(std::string_view key) const { return by_stream_.contains(key); }
  // Calls visit(index) for each feed whose prefix matches `key`. If `key` is nullopt, visits all
  // feeds of the database.
  template <class Visit>
  void for_each_covering(std::uint32_t database, std::optional<std::string_view> key,
                         const Visit& visit) const {
    const auto prefixes = by_prefix_.find(database);
    if (prefixes == by_prefix_.end()) return;
    const auto visit_all = [&](const auto& prefix) {
      for (const std::size_t index : prefix.second) visit(index);
      return true;
    };
    if (key) return for_each_prefix_of(*key, prefixes->second, visit_all);
    for (const auto& prefix : prefixes->second) visit_all(prefix);
  }

  // Adds a feed with an empty stream. REQUIRES: the stream's key does not exist, and no feed uses
  // it.
  Feed& add(FeedSettings settings, Databases& databases);
  // Removes a feed and its stream. Returns false if there is no such feed.
  bool drop(std::uint32_t database, std::string_view stream, Databases& databases);
  void drop_expired(std::uint64_t session_time_ms, Databases& databases);
  // Called after SWAPDB. Feeds are not swapped with the keys, so this moves each feed's stream back
  // to the database number that the feed was created in.
  void keep_streams(std::uint32_t first, std::uint32_t second, Databases& databases) const;
  // Must be called after feeds were added or removed, so that their streams count as memory that
  // data tiering can't free.
  void pin_streams(Databases& databases) {
    if (std::exchange(has_changed_, false)) tell_streams(databases);
  }
  // All further entries, also those of new feeds, get numbers above `floor`.
  void skip_to(std::uint64_t floor);

  // When slots of database 0 move to another shard, feeds move with their streams. The source calls
  // encoded_of() and forget(), and the target passes the bytes to adopt(). adopt() takes all feeds,
  // even if that exceeds kCountMax.
  std::string encoded_of(SlotSpan span) const;
  void forget(SlotSpan span);
  void adopt(std::string_view encoded, std::uint64_t session_time_ms);

  // encoded() serializes all feeds for snapshots and digests. It returns "" if there has never been
  // a feed. restore() returns false if the bytes are malformed.
  std::string encoded() const;
  bool restore(std::string_view encoded);

 private:
  template <class T>
  using ByName = std::map<std::string, T, std::less<>>;

  Feed& append(Feed feed);
  void index_again();
  void tell_streams(Databases& databases) const;

  std::vector<Feed> feeds_;  // in the order of their creation
  // Both maps hold indexes into feeds_. Their uint32_t keys are database numbers.
  ByName<std::map<std::uint32_t, std::size_t>> by_stream_;
  std::map<std::uint32_t, ByName<std::vector<std::size_t>>> by_prefix_;
  std::uint64_t none_ends_before_ms_ = 0;
  // A new feed starts its entry numbers here, above those of all dropped feeds. So if a feed is
  // dropped and created again, its readers see a gap, and know that they may have missed changes.
  std::uint64_t above_dropped_ = 0;
  bool has_changed_ = true;  // since the last call of pin_streams()
};

}  // namespace holdfast::kv
