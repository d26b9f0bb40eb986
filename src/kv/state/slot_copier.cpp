#include "kv/state/slot_copier.hpp"

#include <utility>

#include "base/planted.hpp"
#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {

void SlotCopier::note_change(std::optional<std::string_view> key) {
  was_flushed_ |= !key;
  if (!key) return;
  const std::uint16_t slot = key_slot(*key);
  if (span_.contains(slot) && slot <= next_slot_ && !changed_.contains(*key))
    changed_.emplace(*key);
}

std::string SlotCopier::next_chunk(const Keyspace& keyspace, const Scripts& scripts,
                                   std::size_t bytes) {
  std::string chunk;
  while (chunk.size() < bytes) {
    if (unfinished_) {
      put_next_piece(bytes - chunk.size(), chunk);
      continue;
    }
    if (due_.empty() && !find_more_keys(keyspace)) break;
    put_key(keyspace, due_.front(), chunk);
    due_.pop_front();
  }
  // Some clients send EVALSHA to any shard to which they have once sent the script.
  Writer out(chunk);
  for (const auto& [hash, kept] : scripts.all()) {
    if (chunk.size() >= bytes) break;
    if (!kept.used || !sent_scripts_.insert(hash).second) continue;
    out.put(kScriptRecord);
    out.put_bytes(kept.source);
  }
  return chunk;
}

// Keys that have expired are copied, too. The shard that removes them reports their expiry.
bool SlotCopier::find_more_keys(const Keyspace& keyspace) {
  constexpr std::size_t kKeysFound = 1000;
  std::vector<PositionedKey> keys;
  while (keys.empty() && next_slot_ <= span_.last) {
    next_position_ = keyspace.size_of_slot(next_slot_) == 0
                         ? 0
                         : keyspace.add_keys(next_slot_, next_position_, kKeysFound, keys, true)
                               .next.value_or(0);
    if (next_position_ == 0) ++next_slot_;
  }
  for (const PositionedKey& key : keys) due_.emplace_back(key.key);
  return !keys.empty();
}

void SlotCopier::put_key(const Keyspace& keyspace, std::string_view key, std::string& chunk) {
  Writer out(chunk);
  const Entry* entry = keyspace.find_even_if_expired(key);
  if (entry == nullptr) {
    if (planted(Bug::kDeletionNotSent)) return;
    out.put(kRemovalRecord);
    out.put_bytes(key);
  } else if (entry->type() == Type::kString) {
    out.put(std::to_underlying(Type::kString));
    put_pair({key, entry->view(), entry->expires_ms(), entry->revision()}, out);
  } else {
    unfinished_ = {EntryHandle(key, *entry)};
  }
}

void SlotCopier::put_next_piece(std::size_t bytes, std::string& chunk) {
  auto& [entry, number, next] = unfinished_.value();
  std::string piece;
  next = put_piece(entry->content(), next, bytes, piece);
  Writer out(chunk);
  out.put(std::to_underlying(entry->type()));
  put_pair({entry->key(), piece, entry->expires_ms(), entry->revision()}, out);
  out.put(number++);
  if (next == 0) unfinished_.reset();
}

void SlotCopier::begin_round() {
  while (!changed_.empty()) due_.push_back(std::move(changed_.extract(changed_.begin()).value()));
}

SlotCopier::Backlog SlotCopier::backlog(const Keyspace& keyspace) const {
  Backlog backlog;
  for (const std::string& key : changed_) {
    const Entry* entry = keyspace.find_even_if_expired(key);
    const std::uint64_t bytes = entry == nullptr ? key.size() + kPairBytes : weight_of(*entry);
    backlog.bytes += bytes;
    if (bytes <= backlog.largest_bytes) continue;
    backlog.largest_key = key;
    backlog.largest_bytes = bytes;
  }
  return backlog;
}

}  // namespace holdfast::kv
