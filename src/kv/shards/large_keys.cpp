#include "kv/shards/large_keys.hpp"

#include <algorithm>
#include <utility>

namespace holdfast::kv {
namespace {

bool is_large(const Entry* entry) {
  return entry != nullptr && entry->value_weight() >= Value::kSharedFrom;
}

}  // namespace

bool LargeKeys::wants(const Keyspace& keyspace, const Entry& entry) const {
  constexpr std::uint64_t kWholeStringBytesMax = 16 << 10;  // only a sender can split a string
  if (!is_large(&entry)) return false;
  if (!keyspace.tables().cold_rule().covers(entry) || strings_.contains(entry.key())) return true;
  if (entry.type() == Type::kString)
    return !is_first_round_ || entry.value_weight() > kWholeStringBytesMax;
  return collections_.contains(entry.key()) ||
         (!is_first_round_ && entry.value_weight() <= kept_bytes_left_);
}

void LargeKeys::note_change(std::string_view key, ChangedBytes bytes) {
  if (collections_.contains(key) && !stale_.contains(key)) stale_.emplace(key);
  const auto string = strings_.find(key);
  if (string == strings_.end()) return;
  if (bytes) {
    for (const ByteRange range : *bytes) string->second.note_change(range);
  } else {
    strings_.erase(string);
  }
}

void LargeKeys::send(const Keyspace& keyspace, const Entry& entry) {
  const std::string& key = current_.emplace(entry.key());
  if (entry.type() == Type::kString) {
    forget(keyspace, key);
    strings_[key].begin_pass(entry);
  } else {
    stale_.erase(key);
    const auto [sender, is_new] = collections_.try_emplace(key, entry);
    sender->second.update(entry);
    if (is_new && keyspace.tables().cold_rule().covers(entry))
      kept_bytes_left_ -= entry.value_weight();
  }
}

// Drops the key's CollectionSender, if any. StringSenders need no handling here, because
// note_change() drops them when their key is replaced.
void LargeKeys::forget(const Keyspace& keyspace, const std::string& key) {
  const auto found = collections_.find(key);
  if (found == collections_.end()) return;
  found->second.discard(keyspace.stored().garbage());
  collections_.erase(found);
  stale_.erase(key);
}

void LargeKeys::maybe_refresh(std::size_t chunk_bytes) {
  // Send at most this many chunks of changes (refreshes) for each chunk of unsent keys. Otherwise
  // heavy writes could keep the copy from ever finishing.
  constexpr std::size_t kRefreshesPerChunkMax = 8;
  if (is_refreshing()) {
    owed_bytes_ += chunk_bytes / kRefreshesPerChunkMax;
  } else if (owed_bytes_ > 0) {
    owed_bytes_ -= std::min(owed_bytes_, chunk_bytes);
  } else {
    refreshing_ = std::exchange(stale_, {});
    owed_bytes_ = chunk_bytes;
  }
}

void LargeKeys::put_next(const Keyspace& keyspace, ChunkWriter& chunk) {
  constexpr std::uint64_t kRefreshEffort = 500;
  if (refreshed_) {
    if (collections_.at(*refreshed_).put_changes(chunk, keyspace.stored().garbage()))
      refreshed_.reset();
  } else if (!refreshing_.empty()) {
    refresh_next(keyspace, chunk);
    chunk.add_effort(kRefreshEffort);
  } else if (current_ && put_current(keyspace, *current_, chunk)) {
    current_.reset();
  }
}

void LargeKeys::fetch_parts(std::size_t bytes, ValueHold& parts) const {
  const auto found = current_ ? collections_.find(*current_) : collections_.end();
  if (found != collections_.end()) found->second.fetch_rest(bytes, parts);
}

void LargeKeys::refresh_next(const Keyspace& keyspace, ChunkWriter& chunk) {
  std::string key = std::move(refreshing_.extract(refreshing_.begin()).value());
  const Entry* entry = keyspace.tables().find(key);
  if (!is_large(entry) || entry->type() == Type::kString) return forget(keyspace, key);
  chunk.count_load(*entry);
  collections_.at(key).update(*entry);
  refreshed_ = std::move(key);
}

// Continues to send `key`, and returns true if nothing is left to send. Also returns true if the
// key is in neither strings_ nor collections_. Such a key was replaced or removed meanwhile, and
// SlotCopier's next round deals with it.
bool LargeKeys::put_current(const Keyspace& keyspace, const std::string& key, ChunkWriter& chunk) {
  if (const auto string = strings_.find(key); string != strings_.end())
    return string->second.put(*keyspace.tables().find(key), chunk);
  const auto found = collections_.find(key);
  if (found == collections_.end()) return true;
  CollectionSender& sender = found->second;
  return sender.put_changes(chunk, keyspace.stored().garbage()) && sender.put_rest(chunk);
}

std::uint64_t LargeKeys::backlog(const Entry& entry, std::uint64_t& effort_left) const {
  if (const auto string = strings_.find(entry.key()); string != strings_.end())
    return string->second.backlog(entry);
  const auto found = collections_.find(entry.key());
  if (found == collections_.end() || !is_large(&entry)) return weight_of(entry);
  return found->second.backlog(entry, effort_left);
}

void LargeKeys::discard(const Keyspace& keyspace) {
  for (auto& [key, sender] : collections_) sender.discard(keyspace.stored().garbage());
}

}  // namespace holdfast::kv
