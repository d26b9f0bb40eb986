#include "kv/store/stored_keys.hpp"

#include <algorithm>

#include "kv/store/loaded_values.hpp"

namespace holdfast::kv {

template <class Change>
void StoredKeys::relocate(const EntryHandle& entry, const Change& change) {
  const std::uint16_t slot = key_slot(entry->key());
  const CacheIndex::Member* member = cached_.member_of(*entry);
  const std::uint64_t bytes_before = cached_bytes_of(*entry);
  tables_.forget(slot, *entry);
  const absl::Cleanup track_again = [&] {
    tables_.remember(slot, *entry);
    if (member != nullptr) cached_.relocated(*member, *entry, bytes_before);
  };
  change();
}

void StoredKeys::cool(const EntryHandle& entry, const ColdValue& value) {
  if (entry->is_cold())
    value.place.file()->loaded_values().relocate(entry->cold().place, value.place);
  relocate(entry, [&] { entry.cool(value); });
}

void StoredKeys::warm(const EntryHandle& entry, Content value) {
  const ColdPlace& place = entry->cold().place;
  place.file()->loaded_values().forget(place);
  relocate(entry, [&] { entry.warm(std::move(value)); });
}

bool StoredKeys::becomes_part(const Entry& entry) const {
  const std::uint64_t part_weight = entry.cold().place.file()->loaded_values().part_weight();
  return tables_.cold_rule().allows_parts(entry) && entry.count() > 0 &&
         entry.value_weight() >= part_weight / kSmallPartDivisor;
}

// The copy of the record stays in the LoadedValues if it becomes that of a part.
void StoredKeys::warm_cold(const EntryHandle& entry) {
  if (!becomes_part(*entry)) return warm(entry, loaded_copy(*entry));
  const Content* copy = entry->type() == Type::kList ? nullptr : &entry->content();
  Content value = as_one_part(entry->cold(), copy);
  relocate(entry, [&] { entry.warm(std::move(value)); });
}

void StoredKeys::move_cells(const EntryHandle& entry, absl::FunctionRef<void(Content&)> change) {
  relocate(entry, [&] { change(entry.edit()); });
}

void StoredKeys::warm_parts(const EntryHandle& entry, collection::CellRange cells) {
  if (!entry->has_parts()) return;
  loaded_values_of_parts(*entry).note_user(entry->key());
  move_cells(entry, [&](Content& content) {
    with_sequence(content, [&](auto& value) { value.cells().warm(cells); });
  });
}

const EntryHandle& StoredKeys::attach(const Location& location, EntryHandle entry) {
  if (snapshot_ != nullptr && !tables_.slot(location.slot).has_room(location.position))
    snapshot_->forget_entry(location.slot);
  entry->done_snapshot = snapshots_begun_;
  entry->set_used(true);
  ++changes_;
  const EntryHandle& attached = tables_.insert(location, std::move(entry));
  cached_.add(*attached);
  if (is_searchable(*attached)) dirty_.note(attached->key());
  return attached;
}

void StoredKeys::detach(const Location& location, collection::Garbage& garbage) {
  if (is_searchable(***location.entry)) dirty_.note((**location.entry)->key());
  cached_.remove(***location.entry);
  ++changes_;
  if (snapshot_ != nullptr) snapshot_->before_erase(location.slot, *location.entry);
  const bool has_moved = tables_.erase(location, garbage);
  if (has_moved && snapshot_ != nullptr) snapshot_->forget_entry(location.slot);
}

KeyTables StoredKeys::exchange_tables(KeyTables tables) {
  empty_cache_index();
  dirty_.note_all();
  ++changes_;
  tables.set_cold_rule(tables_.cold_rule());
  return std::exchange(tables_, std::move(tables));
}

void StoredKeys::drop_tables(std::unique_ptr<KeyTables> cleared) {
  const KeyTables::Totals& totals = cleared->totals();
  const bool has_snapshot = snapshot_ != nullptr && snapshot_->needs_tables();
  if (has_snapshot) snapshot_->take_tables(std::exchange(cleared->slots(), {}), totals.bytes);
  // Destroy small tables right away instead of queuing them in dropped_. That queue is not emptied
  // during a log entry, so an entry with thousands of FLUSHALLs would pile up tables there.
  const bool has_little = totals.size < kSlotCount && totals.bytes < kSlotCount * sizeof(Slot);
  if (has_snapshot || !has_little) dropped_.push_back({.keys = std::move(cleared)});
}

void StoredKeys::empty_cache_index() {
  constexpr std::size_t kFewKeys = 10'000;  // an index up to this size is destroyed on this thread
  auto all = cached_.take_members();
  if (std::ranges::any_of(all, [](const auto& members) { return members.size() > kFewKeys; })) {
    dropped_.push_back({.cached = std::move(all)});
  }
}

void StoredKeys::follow_caches(std::span<Cache> caches, const Feeds* feeds,
                               std::uint32_t database) {
  CacheIndex index(caches, database);
  if (!index.has_same_caches(cached_)) {
    empty_cache_index();
    cached_ = std::move(index);
  }
  cached_.spare_streams(feeds, database);
}

std::vector<DroppedKeys> StoredKeys::take_dropped() {
  // Destroy a few tree nodes right here. For so little garbage, this is faster than a handover to
  // another thread.
  constexpr std::size_t kFewNodes = 16;
  garbage_.destroy_part(kFewNodes);
  if (!garbage_.empty()) {
    dropped_.push_back({.garbage = std::exchange(garbage_, {})});
  }
  return std::exchange(dropped_, {});
}

// A snapshot stamps its number on each entry that it has written. So a new snapshot needs a number
// that no entry has yet. But the numbers have only 16 bits. After 65,535 abandoned snapshots in a
// row, the number of the last complete snapshot comes up again, so all stamps must be reset.
void StoredKeys::begin_snapshot(std::uint32_t database) {
  end_snapshot();
  if (static_cast<std::uint16_t>(snapshots_begun_ + 1) == last_complete_snapshot_) {
    for (const Slot& slot : tables_.slots()) {
      slot.entries.for_each([&](Entry& entry) { entry.done_snapshot = snapshots_begun_; });
    }
    last_complete_snapshot_ = snapshots_begun_;
  }
  snapshot_ = std::make_unique<KeyspaceSnapshot>(++snapshots_begun_, database);
}

bool StoredKeys::put_snapshot(std::size_t bytes, std::string& chunk, ColdFiles& files) {
  const bool has_more = snapshot_->put_next(tables_.slots(), {chunk, bytes, files}, garbage_);
  if (!has_more) last_complete_snapshot_ = snapshots_begun_;
  return has_more;
}

void StoredKeys::end_snapshot() {
  if (snapshot_ != nullptr &&
      (snapshot_->bytes_waiting() > 0 || snapshot_->is_inside_collection())) {
    dropped_.push_back({.snapshot = std::move(snapshot_)});
  }
  snapshot_ = nullptr;
}

bool StoredKeys::restore(std::uint16_t slot, EntryHandle entry, std::uint32_t rules) {
  CHECK(snapshot_ == nullptr);
  return tables_.restore(slot, std::move(entry), rules);
}

bool StoredKeys::compact(CompactionCursor& cursor, collection::Compaction& compaction) {
  constexpr std::size_t kEmptySlotsPerBlock = 32;
  CHECK(snapshot_ == nullptr);
  for (auto& unfinished = cursor.unfinished; !unfinished.empty() && !compaction.is_spent();) {
    auto& [key, position] = unfinished.back();
    const Location location = tables_.locate(key);
    position = location.entry ? (*location.entry)->compact_value(compaction, position) : 0;
    if (position == 0) unfinished.pop_back();
  }
  if (tables_.totals().size == 0) cursor.slot = kSlotCount;
  while (cursor.slot < kSlotCount && !compaction.is_spent()) {
    SlotTable& slot = tables_.slots()[cursor.slot].entries;
    Table& part = slot.part_of(cursor.position);
    if (cursor.slot % kEmptySlotsPerBlock == 0) compaction.skip_block();
    part.compact(compaction);
    for_each_at(part, [&](Table::Iterator at) {
      if (compaction.should_move(&**at)) relocate(*at, [&] { at->move_block(); });
      if (const std::uint64_t position = at->compact_value(compaction, 0)) {
        cursor.unfinished.emplace_back((*at)->key(), position);
      }
    });
    cursor.position = slot.next_part(cursor.position).value_or(0);
    if (cursor.position == 0) ++cursor.slot;
  }
  return cursor.slot == kSlotCount && cursor.unfinished.empty() &&
         tables_.compact_deadlines(cursor.deadlines, cursor.field_deadlines, compaction) &&
         cached_.compact(cursor.cache, cursor.members, compaction);
}

void StoredKeys::sweep(std::uint64_t count) {
  constexpr std::uint64_t kAtOnce = 500;
  for (std::uint64_t visited = 0; visited < count && tables_.unswept().size() > 0;
       visited += kAtOnce) {
    const Location location = tables_.locate(tables_.unswept().next_key());
    const EntryHandle& entry = **location.entry;
    const Usage usage = cached_.remove(*entry);
    tables_.forget(location.slot, *entry);
    find_in<collection::SortedSet>(entry.edit())->sweep(kAtOnce);
    tables_.remember(location.slot, *entry);
    cached_.add(*entry, usage);
  }
}

}  // namespace holdfast::kv
