// How a keyspace takes in the keys of slots that come from another shard, and drops those that
// left.

#include "base/planted.hpp"
#include "kv/store/keyspace.hpp"
#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {

void Keyspace::set_moving(MovingSlots moving) {
  SlotSet resumed = std::move(moving_.frozen);
  resumed.add(moving_.hidden);
  moving_ = std::move(moving);
  resumed.remove(moving_.hidden);
  resumed.remove(moving_.frozen);
  if (resumed.empty()) return;
  keys_.deadlines().unpark();
  keys_.field_deadlines().unpark();
}

bool Keyspace::is_moving(std::string_view key) const {
  if (moving_.hidden.empty() && moving_.frozen.empty()) return false;
  const std::uint16_t slot = key_slot(key);
  return is_hidden(slot) || moving_.frozen.contains(slot);
}

std::size_t Keyspace::size_of(const SlotSet& slots) const {
  std::size_t sum = 0;
  for (const SlotSpan span : slots.spans()) sum += keys_.size_of(span);
  return sum;
}

// The first pieces of a collection make a valid collection, so a snapshot may begin at any time.
bool Keyspace::stage(const Pair& pair) {
  if (pair.revision == 0 || pair.revision > Entry::kRevisionMax) return false;
  const bool is_string = pair.type == Type::kString;
  if (pair.piece == 0) {
    Content content = is_string ? Content() : make_content(pair.type);
    if (!is_string && !add_piece(content, pair.value)) return false;
    if (!is_string && pair.type != Type::kStream && count_in(content) == 0) return false;
    EntryHandle entry = is_string ? EntryHandle(pair.key, pair.value, pair.expires_ms)
                                  : EntryHandle(pair.key, std::move(content), pair.expires_ms);
    entry->set_revision(pair.revision);
    Location location = keys_.locate(pair.key);
    if (location.entry) detach(location);
    attach(location, std::move(entry));
    if (planted(Bug::kStagedKeysRaiseEvents)) report(EventClass::kNew, "new", pair.key);
    return true;
  }
  const Location location = keys_.locate(pair.key);
  if (!location.entry || (**location.entry)->type() != pair.type) return false;
  const EntryHandle& entry = **location.entry;
  keys_.mark_changed(location.slot);
  if (snapshot_ != nullptr) snapshot_->before_change(entry);
  const Usage usage = cached_.remove(*entry);
  keys_.forget(*entry);
  const bool is_added = add_piece(entry.edit(), pair.value);
  keys_.remember(*entry);
  cached_.add(*entry, usage);
  return is_added;
}

void Keyspace::unstage(std::string_view key) {
  if (const Location location = keys_.locate(key); location.entry) detach(location);
}

// The order of hash positions is the same on all replicas.
void Keyspace::drop_leftovers(std::size_t count) {
  SlotSet left = moving_.hidden;
  left.remove(moving_.staged);
  std::vector<PositionedKey> keys;
  for (const SlotSpan span : left.spans()) {
    for (std::uint16_t slot = span.first; slot <= span.last && keys.size() < count; ++slot) {
      if (size_of_slot(slot) > 0) add_keys(slot, 0, count - keys.size(), keys, true);
    }
  }
  for (const PositionedKey& key : keys) unstage(key.key);
}

// FLUSHALL concerns the slots that this shard serves. It may be too late to send the others again.
void Keyspace::keep_staged_keys(const KeyTables& cleared) {
  for (const SlotSpan span : moving_.staged.spans()) {
    for (std::uint16_t slot = span.first; slot <= span.last; ++slot) {
      cleared.slot(slot).for_each([&](const Entry& entry) {
        attach(keys_.locate(entry.key()), EntryHandle(entry.key(), entry));
      });
    }
  }
}

void Keyspace::raise_revisions(std::uint64_t last, std::uint64_t all_changed) {
  if (planted(Bug::kRevisionsNotRaised)) return;
  revisions_.set(std::max({revision(), last, all_changed, revisions_.floor()}),
                 std::max(revisions().all_changed, all_changed));
}

void Keyspace::note_arrival(SlotSpan span) {
  const std::uint64_t arrival = revisions_.next();
  for (std::uint16_t slot = span.first; slot <= span.last; ++slot)
    revisions_.set_last_removal(slot, arrival);
  revisions_.removed_keys().add_unnamed(arrival);
}

std::uint64_t Keyspace::mark_of(SlotSpan span) const {
  std::uint64_t last_removal = 0;
  for (std::uint16_t slot = span.first; slot <= span.last; ++slot)
    last_removal = std::max(last_removal, revisions_.last_removal(slot));
  return checksum(std::to_string(keys_.size_of(span)), last_removal);
}

}  // namespace holdfast::kv
