#include "kv/store/feeds.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/codec.hpp"
#include "base/work_meter.hpp"
#include "kv/core/call.hpp"
#include "kv/store/databases.hpp"
#include "kv/store/typed.hpp"

namespace holdfast::kv {
namespace {

// This bit is set in a feed's encoded database number if the feed's encoding ends with maxbytes.
constexpr std::uint32_t kHasMaxbytes = 1U << 31;

std::optional<EntryHandle> take_key(Keyspace& keyspace, std::string_view key) {
  const Entry* entry = keyspace.find(key);
  if (entry == nullptr) return std::nullopt;
  EntryHandle taken(key, *entry);
  keyspace.erase(key);
  return taken;
}

}  // namespace

std::optional<std::size_t> Feeds::index_of(std::uint32_t database, std::string_view stream) const {
  const auto named = by_stream_.find(stream);
  if (named == by_stream_.end()) return std::nullopt;
  const auto found = named->second.find(database);
  return found == named->second.end() ? std::nullopt : std::optional(found->second);
}

Feed* Feeds::find(std::uint32_t database, std::string_view stream) {
  const auto index = index_of(database, stream);
  return index ? &feeds_[*index] : nullptr;
}

Feed& Feeds::append(Feed feed) {
  has_changed_ = true;
  by_stream_[feed.stream][feed.database] = feeds_.size();
  by_prefix_[feed.database][feed.prefix].push_back(feeds_.size());
  none_ends_before_ms_ = 0;
  return feeds_.emplace_back(std::move(feed));
}

Feed& Feeds::add(FeedSettings settings, Databases& databases) {
  Keyspace& keyspace = databases[settings.database];
  // An expired key with the stream's name may still be stored, and other feeds must report its
  // expiry. Feeds never report changes to a key that is a feed's stream, so erase the old key
  // before append() registers its name as a stream.
  keyspace.erase(settings.stream);
  Feed& feed = append(Feed{std::move(settings), above_dropped_, 0});
  collection::Stream stream;
  stream.last_id = {feed.last, 0};
  set_typed(keyspace, feed.stream, std::move(stream));
  return feed;
}

bool Feeds::drop(std::uint32_t database, std::string_view stream, Databases& databases) {
  const Feed* feed = find(database, stream);
  if (feed == nullptr) return false;
  delete_key(databases[database], stream);
  above_dropped_ = std::max(above_dropped_, feed->last + 1);
  feeds_.erase(feeds_.begin() + (feed - feeds_.data()));
  index_again();
  return true;
}

void Feeds::tell_streams(Databases& databases) const {
  ColdRule::Names names;
  for (const Feed& feed : feeds_) names.insert(feed.stream);
  databases.set_feed_streams(std::move(names));
}

void Feeds::index_again() {
  has_changed_ = true;
  by_stream_.clear();
  by_prefix_.clear();
  for (Feed& feed : std::exchange(feeds_, {})) append(std::move(feed));
}

std::string Feeds::encoded_of(SlotSpan span) const {
  Feeds part;
  part.above_dropped_ = above_dropped_;
  for (const Feed& feed : feeds_) {
    if (feed.database == 0 && span.contains(key_slot(feed.stream))) part.append(feed);
  }
  return part.encoded();
}

void Feeds::forget(SlotSpan span) {
  std::erase_if(feeds_, [&](const Feed& feed) {
    return feed.database == 0 && span.contains(key_slot(feed.stream));
  });
  index_again();
}

void Feeds::adopt(std::string_view encoded, std::uint64_t session_time_ms) {
  Feeds part;
  if (!part.restore(encoded)) return;
  above_dropped_ = std::max(above_dropped_, part.above_dropped_);
  for (Feed& feed : part.feeds_) {
    feed.renewed_ms = session_time_ms;
    if (!is_stream(feed.database, feed.stream)) append(std::move(feed));
  }
}

void Feeds::drop_expired(std::uint64_t session_time_ms, Databases& databases) {
  if (session_time_ms < none_ends_before_ms_) return;
  std::uint64_t first_end_ms = UINT64_MAX;
  for (std::size_t index = feeds_.size(); index-- > 0;) {
    const Feed& feed = feeds_[index];
    if (feed.ttl_s == 0) continue;
    if (feed.end_ms() <= session_time_ms) {
      drop(feed.database, feed.stream, databases);
    } else {
      first_end_ms = std::min(first_end_ms, feed.end_ms());
    }
  }
  none_ends_before_ms_ = first_end_ms;
}

void Feeds::keep_streams(std::uint32_t first, std::uint32_t second, Databases& databases) const {
  if (first == second) return;
  count_work(Effort::kDatabaseSwap, size());
  std::set<std::string_view> keys;
  for (const Feed& feed : feeds_) {
    if (feed.database == first || feed.database == second) keys.insert(feed.stream);
  }
  for (const std::string_view key : keys) {
    count_work(Effort::kKeyCopy);
    auto in_first = take_key(databases[first], key);
    auto in_second = take_key(databases[second], key);
    if (in_first) databases[second].put(std::move(*in_first));
    if (in_second) databases[first].put(std::move(*in_second));
  }
}

void Feeds::skip_to(std::uint64_t floor) {
  above_dropped_ = std::max(above_dropped_, floor);
  for (Feed& feed : feeds_) feed.last = std::max(feed.last, floor);
}

std::string Feeds::encoded() const {
  std::string bytes;
  if (feeds_.empty() && above_dropped_ == 0) return bytes;
  Writer out(bytes);
  out.put(above_dropped_);
  for (const Feed& feed : feeds_) {
    out.put(feed.maxbytes == 0 ? feed.database : feed.database | kHasMaxbytes);
    out.put_bytes(feed.stream);
    out.put_bytes(feed.prefix);
    out.put(feed.maxlen);
    out.put(feed.value_bytes);
    out.put(feed.ttl_s);
    out.put(feed.last);
    out.put(feed.renewed_ms);
    if (feed.maxbytes != 0) out.put(feed.maxbytes);
  }
  return bytes;
}

bool Feeds::restore(std::string_view encoded) {
  *this = Feeds();
  if (encoded.empty()) return true;
  Reader in(encoded);
  above_dropped_ = in.u64();
  while (in.ok() && !in.at_end()) {
    Feed feed{{.database = in.u32(),
               .stream = std::string(in.bytes()),
               .prefix = std::string(in.bytes()),
               .maxlen = in.u32(),
               .value_bytes = in.u32(),
               .ttl_s = in.u32()},
              in.u64(),
              in.u64()};
    if ((feed.database & kHasMaxbytes) != 0) feed.maxbytes = in.u64();
    feed.database &= ~kHasMaxbytes;
    if (feed.database >= kDatabasesMax || feed.maxlen == 0 || feed.last > INT64_MAX ||
        size() == kCountMax * kShardsMax || is_stream(feed.database, feed.stream)) {
      return false;
    }
    append(std::move(feed));
  }
  return in.ok();
}

}  // namespace holdfast::kv
