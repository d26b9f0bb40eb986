// How a keyspace gives memory back between requests; see node::Defragmenter.

#include "kv/store/keyspace.hpp"

namespace holdfast::kv {

bool Keyspace::compact(CompactionCursor& cursor, collection::Compaction& compaction) {
  constexpr std::size_t kEmptySlotsPerBlock = 32;
  CHECK(snapshot_ == nullptr && !journal_.is_open());
  for (auto& unfinished = cursor.unfinished; !unfinished.empty() && !compaction.is_spent();) {
    auto& [key, position] = unfinished.back();
    const Location location = keys_.locate(key);
    position = location.entry ? (*location.entry)->compact_value(compaction, position) : 0;
    if (position == 0) unfinished.pop_back();
  }
  if (size() == 0) cursor.slot = kSlotCount;
  while (cursor.slot < kSlotCount && !compaction.is_spent()) {
    SlotTable& slot = keys_.slots()[cursor.slot].entries;
    Table& part = slot.part_of(cursor.position);
    if (cursor.slot % kEmptySlotsPerBlock == 0) compaction.skip_block();
    part.compact(compaction);
    for_each_at(part, [&](Table::Iterator at) {
      if (compaction.should_move(&**at)) move_entry(*at);
      if (const std::uint64_t position = at->compact_value(compaction, 0)) {
        cursor.unfinished.emplace_back((*at)->key(), position);
      }
    });
    cursor.position = slot.next_part(cursor.position).value_or(0);
    if (cursor.position == 0) ++cursor.slot;
  }
  return cursor.slot == kSlotCount && cursor.unfinished.empty() &&
         keys_.compact_deadlines(cursor.deadlines, cursor.field_deadlines, compaction) &&
         cached_.compact(cursor.cache, cursor.members, compaction);
}

void Keyspace::sweep(std::uint64_t count) {
  constexpr std::uint64_t kAtOnce = 500;
  CHECK(!journal_.is_open());
  for (std::uint64_t visited = 0; visited < count && unswept() > 0; visited += kAtOnce) {
    const Location location = keys_.locate(keys_.unswept().next_key());
    const EntryHandle& entry = **location.entry;
    const Usage usage = cached_.remove(*entry);
    keys_.forget(*entry);
    find_in<collection::SortedSet>(entry.edit())->sweep(kAtOnce);
    keys_.remember(*entry);
    cached_.add(*entry, usage);
  }
}

void Keyspace::move_entry(const EntryHandle& entry) {
  const CacheIndex::Member* member = cached_.member_of(*entry);
  keys_.forget(*entry);
  entry.move_block();
  keys_.remember(*entry);
  if (member != nullptr) member->entry = &*entry;
}

}  // namespace holdfast::kv
