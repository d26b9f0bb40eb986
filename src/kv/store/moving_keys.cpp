#include "kv/store/moving_keys.hpp"

#include <utility>

#include "base/work_meter.hpp"
#include "kv/store/databases.hpp"
#include "kv/store/feeds.hpp"
#include "kv/store/key_scan.hpp"
#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {
namespace {

// The arrival of a value is not a use of it, so it is cooled before the values that clients use.
void note_staged(Keyspace& keyspace, std::uint16_t slot, const Entry& entry) {
  entry.set_used(false);
  keyspace.stored().tables().arrived_slots().set(slot);
}

}  // namespace

std::uint64_t memory_of_slot(const Keyspace& keyspace, std::uint16_t slot) {
  const std::size_t indexed = keyspace.cache_index().size() > 0 ? keyspace.size_of_slot(slot) : 0;
  return keyspace.tables().memory_of_slot(slot) + kCacheIndexBytes * indexed;
}

std::uint64_t memory_of_slots(const Keyspace& keyspace, const SlotSet& slots) {
  std::uint64_t sum = 0;
  for (const SlotSpan span : slots.spans()) {
    if (keyspace.tables().size_of(span) == 0) continue;
    for (std::uint16_t slot = span.first; slot <= span.last; ++slot)
      sum += memory_of_slot(keyspace, slot);
  }
  return sum;
}

std::size_t size_of_slots(const Keyspace& keyspace, const SlotSet& slots) {
  std::size_t sum = 0;
  for (const SlotSpan span : slots.spans()) sum += keyspace.tables().size_of(span);
  return sum;
}

void warm_staged_key(Databases& databases, std::uint32_t database, std::string_view key) {
  const WorkMeter hidden;
  const Entry* entry = std::as_const(databases)[database].tables().find(key);
  if (entry == nullptr || !entry->is_cold()) return;
  StoredKeys& stored = databases[database].stored();
  stored.warm(**stored.tables().locate(key).entry);
}

void warm_staged_streams(Databases& databases, std::string_view encoded_feeds) {
  Feeds feeds;
  if (!feeds.restore(encoded_feeds)) return;
  for (const Feed& feed : feeds) {
    warm_staged_key(databases, feed.database, feed.stream);
    const Entry* entry = std::as_const(databases)[feed.database].tables().find(feed.stream);
    if (entry == nullptr || !entry->has_parts()) continue;
    StoredKeys& stored = databases[feed.database].stored();
    stored.warm_parts(**stored.tables().locate(feed.stream).entry);
  }
}

// A large collection arrives in several pieces, one per call. It is a valid collection after each
// piece, so a snapshot may begin between any two calls.
bool stage_key(Keyspace& keyspace, const Pair& pair) {
  if (pair.revision == 0 || pair.revision > Entry::kRevisionMax) return false;
  const bool is_string = pair.type == Type::kString;
  if (pair.piece == 0) {
    Content content = is_string ? Content() : make_content(pair.type);
    if (!is_string && !add_piece(content, pair.value)) return false;
    if (!is_string && is_void(content)) return false;
    EntryHandle entry = is_string ? EntryHandle(pair.key, pair.value, pair.expires_ms)
                                  : EntryHandle(pair.key, std::move(content), pair.expires_ms);
    entry->set_revision(pair.revision);
    const auto location = keyspace.stored().tables().locate(pair.key);
    if (location.entry) keyspace.stored().detach(location, keyspace.garbage());
    const EntryHandle& staged = keyspace.stored().attach(location, std::move(entry));
    note_staged(keyspace, location.slot, *staged);
    return true;
  }
  return change_staged_key(keyspace, pair, [&](const EntryHandle& entry) {
    return entry->type() == pair.type && add_piece(entry.edit(), pair.value);
  });
}

bool change_staged_key(Keyspace& keyspace, const Pair& pair,
                       absl::FunctionRef<bool(const EntryHandle&)> change) {
  const auto location = keyspace.stored().tables().locate(pair.key);
  if (!location.entry || pair.revision == 0 || pair.revision > Entry::kRevisionMax) return false;
  const EntryHandle& entry = **location.entry;
  keyspace.stored().warm(entry);
  bool fits = false;
  keyspace.stored().modify(location.slot, entry, [&] {
    fits = change(entry);
    entry.set_expiry(pair.expires_ms);
    entry->set_revision(pair.revision);
    return true;
  });
  note_staged(keyspace, location.slot, *entry);
  return fits;
}

void unstage_key(Keyspace& keyspace, std::string_view key) {
  if (const auto location = keyspace.stored().tables().locate(key); location.entry)
    keyspace.stored().detach(location, keyspace.garbage());
}

// Removes about `count` keys that a move has left behind in slots that this shard does not serve.
// They are taken in the order of their hash positions, so all replicas remove the same keys.
void drop_leftovers(Keyspace& keyspace, std::size_t count) {
  SlotSet left = keyspace.moving().hidden;
  left.remove(keyspace.moving().staged);
  std::vector<PositionedKey> keys;
  for (const SlotSpan span : left.spans()) {
    for (std::uint16_t slot = span.first; slot <= span.last && keys.size() < count; ++slot) {
      if (keyspace.size_of_slot(slot) > 0)
        add_keys(keyspace, slot, 0, count - keys.size(), keys, true);
    }
  }
  for (const PositionedKey& key : keys) unstage_key(keyspace, key.key);
}

void raise_revisions(Keyspace& keyspace, std::uint64_t last, std::uint64_t all_changed) {
  keyspace.numbering().set(
      std::max({keyspace.revision(), last, all_changed, keyspace.numbering().floor()}),
      std::max(keyspace.revisions().all_changed, all_changed));
}

void note_arrival(Keyspace& keyspace, SlotSpan span) {
  const std::uint64_t arrival = keyspace.numbering().next();
  for (std::uint16_t slot = span.first; slot <= span.last; ++slot)
    keyspace.numbering().set_last_removal(slot, arrival);
  keyspace.numbering().removed_keys().add_unnamed(arrival);
}

std::uint64_t mark_of_slots(const Keyspace& keyspace, SlotSpan span) {
  std::uint64_t last_removal = 0;
  for (std::uint16_t slot = span.first; slot <= span.last; ++slot)
    last_removal = std::max(last_removal, keyspace.numbering().last_removal(slot));
  return checksum(std::to_string(keyspace.tables().size_of(span)), last_removal);
}

}  // namespace holdfast::kv
