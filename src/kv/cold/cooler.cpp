#include "kv/cold/cooler.hpp"

#include <algorithm>
#include <utility>

#include "base/checksum.hpp"

namespace holdfast::kv {
namespace {

constexpr std::uint64_t kWalkedInStepMax = 8000;  // entries, which take about a millisecond

void add_to_batch(CoolingBatch& batch, const Keyspace& keyspace, const Entry& entry) {
  CoolingBatch::Item item{keyspace.database(), std::string(entry.key()), entry.revision(), {}};
  if (entry.is_cold()) {
    item.value = entry.cold();
  } else {
    item.value.summary = summary_of(entry);
    item.record = record_of(entry);
  }
  batch.bytes += sizeof(item) + item.key.size() + item.record.size() + item.value.place.length();
  batch.items.push_back(std::move(item));
}

bool is_candidate(const Keyspace& keyspace, const Entry& entry, const CoolingChoice& choice) {
  if (entry.is_cold() || entry.value_weight() < choice.weight_min) return false;
  if (choice.sparing_seed != 0 && checksum(entry.key(), choice.sparing_seed) % 4 == 0) return false;
  return keyspace.tables().cold_rule().allows(entry);
}

bool has_value(const Entry* entry, const ValueSummary& summary) {
  return entry != nullptr && entry->type() == summary.type &&
         entry->value_weight() == summary.weight && summary_of(*entry) == summary;
}

}  // namespace

std::expected<void, std::string> CoolingBatch::write(ColdStorage& storage) {
  for (const Item& item : items) {
    if (const ColdPlace& old = item.value.place; old.file())
      old.file()->expect_read(old.offset(), old.length());
  }
  std::vector<std::string_view> records;
  for (Item& item : items) {
    if (const ColdPlace& old = item.value.place; old.file()) {
      auto copy = old.file()->read(old.offset(), old.length());
      if (!copy) {
        item.read_failure = std::move(copy.error());
        continue;
      }
      item.record = std::move(*copy);
    }
    records.push_back(item.record);
  }
  const auto places = storage.append(records);
  if (!places) return std::unexpected(places.error());
  auto place = places->begin();
  for (Item& item : items) {
    if (!item.read_failure) item.value.place = *place++;
    std::string().swap(item.record);
  }
  return {};
}

bool Cooler::has_candidates() const {
  return databases_.tiering().is_on &&
         std::ranges::any_of(std::as_const(databases_), [](const Keyspace& keyspace) {
           return keyspace.size() > 0 && keyspace.tables().warm_slots().any();
         });
}

// The result may be too high, because it includes the cold values of the same slots.
std::uint64_t Cooler::arrived_memory() const {
  std::uint64_t sum = 0;
  for (const Keyspace& keyspace : std::as_const(databases_)) {
    const KeyTables& tables = keyspace.tables();
    if (keyspace.size() == 0 || tables.arrived_slots().none()) continue;
    for (std::uint16_t slot = 0; slot < kSlotCount; ++slot)
      sum += tables.arrived_slots()[slot] ? tables.tiered_memory_of_slot(slot) : 0;
  }
  return sum;
}

bool Cooler::collect_unused(const CoolingChoice& choice, std::uint64_t bytes, CoolingBatch& batch) {
  const bool takes_arrived = arrived_memory() > choice.arrived_bytes_min;
  const auto visit = [&](Keyspace& keyspace, std::uint16_t slot, const EntryHandle& entry) {
    if (!is_candidate(keyspace, *entry, choice)) return false;
    // The next pass must visit this slot again, because writing the batch may fail.
    keyspace.stored().tables().warm_slots().set(slot);
    if (!choice.spares_used || !entry->was_used()) add_to_batch(batch, keyspace, *entry);
    if (!takes_arrived) entry->set_used(false);
    return batch.bytes >= bytes;
  };
  if (takes_arrived) return walk(arrived_, Slots::kArrived, visit);
  return walk(unused_, Slots::kWarm, visit);
}

bool Cooler::collect_misplaced(bool warms, std::uint64_t bytes, CoolingBatch& batch) {
  // The fixed cost of a read of the disk, expressed as bytes that take as long.
  constexpr std::uint64_t kBytesPerRead = 16 << 10;
  std::uint64_t read_bytes = 0;
  const auto visit = [&](Keyspace& keyspace, std::uint16_t /*slot*/, const EntryHandle& entry) {
    if (!entry->is_cold()) return false;
    if (warms && !keyspace.tables().cold_rule().allows(*entry)) {
      read_bytes += kBytesPerRead + entry->value_weight();
      if (!entry->is_readable()) return read_bytes >= bytes;
      keyspace.stored().warm(entry);
    } else if (entry->cold().place.file()->is_being_emptied()) {
      add_to_batch(batch, keyspace, *entry);
    }
    return batch.bytes >= bytes || read_bytes >= bytes;
  };
  return walk(misplaced_, Slots::kAll, visit);
}

bool Cooler::walk(Cursor& cursor, Slots slots, Visit visit) {
  std::uint64_t effort = 0;
  for (; cursor.database < databases_.count(); cursor = {.database = cursor.database + 1}) {
    if (std::as_const(databases_)[cursor.database].size() == 0) continue;
    Keyspace& keyspace = databases_[cursor.database];
    KeyTables& tables = keyspace.stored().tables();
    auto& chosen = slots == Slots::kArrived ? tables.arrived_slots() : tables.warm_slots();
    while (cursor.slot < kSlotCount) {
      const bool begins_slot = cursor.position == 0 && cursor.visited == 0;
      if (begins_slot && slots != Slots::kAll) {
        while (cursor.slot < kSlotCount && !chosen[cursor.slot]) ++cursor.slot;
        if (cursor.slot == kSlotCount) break;
        chosen.reset(cursor.slot);
      }
      if (!walk_part(keyspace, cursor, effort, visit)) continue;
      // The table may change before the next step, so this pass may miss some of its entries.
      if (slots == Slots::kWarm && cursor.slot < kSlotCount) chosen.set(cursor.slot);
      return false;
    }
  }
  cursor = {};
  return true;
}

// Returns true if the step must end.
bool Cooler::walk_part(Keyspace& keyspace, Cursor& cursor, std::uint64_t& effort, Visit visit) {
  const auto number = static_cast<std::uint16_t>(cursor.slot);
  const SlotTable& slot = keyspace.tables().slot(number);
  std::size_t index = 0;
  bool is_full = false;
  for_each_at(slot.part_of(cursor.position), [&](Table::Iterator at) {
    if (is_full || index++ < cursor.visited) return;
    cursor.visited = index;
    is_full = visit(keyspace, number, *at);
  });
  if (is_full) return true;
  cursor.visited = 0;
  cursor.position = slot.next_part(cursor.position).value_or(0);
  if (cursor.position == 0) ++cursor.slot;
  effort += index + 1;
  return effort >= kWalkedInStepMax;
}

// The summary decides whether the key still has the value. The revision alone can't: it stays the
// same while a moved key arrives in pieces, and after SWAPDB another key may have the same name
// and revision.
void Cooler::finish(const CoolingBatch& written) {
  for (const CoolingBatch::Item& item : written.items) {
    if (item.read_failure) {
      item.value.place.file()->loaded_values().note_damage(
          {item.key, item.value.summary, *item.read_failure});
      continue;
    }
    Keyspace& keyspace = databases_[item.database];
    const auto found = keyspace.stored().tables().locate(item.key).entry;
    if (!found || !has_value(&***found, item.value.summary)) continue;
    const EntryHandle& entry = **found;
    const bool is_unchanged = entry->revision() == item.revision;
    if (entry->is_cold() || (is_unchanged && is_candidate(keyspace, *entry, {.weight_min = 0})))
      keyspace.stored().cool(entry, item.value);
  }
}

std::expected<void, std::string> Cooler::cool_now(ColdStorage& storage,
                                                  std::uint64_t memory_bytes) {
  constexpr std::uint64_t kBatchBytes = 4 << 20;
  const auto excess = [&] {
    const std::uint64_t used = databases_.memory() - databases_.cold().saved_memory;
    return used - std::min(used, memory_bytes);
  };
  while (excess() > 0 && has_candidates()) {
    CoolingBatch batch;
    const std::uint64_t bytes = std::min(kBatchBytes, 2 * excess());
    while (!collect_unused({.spares_used = false}, bytes, batch) && batch.bytes < bytes) continue;
    if (auto written = batch.write(storage); !written) return written;
    finish(batch);
  }
  return {};
}

bool Cooler::is_in_doubt(std::string_view key, const ValueSummary& summary) const {
  return std::ranges::any_of(std::as_const(databases_), [&](const Keyspace& keyspace) {
    const Entry* entry = keyspace.tables().find(key);
    return entry != nullptr && entry->is_cold() && entry->cold().summary == summary &&
           entry->cold().place.file()->is_suspect();
  });
}

std::optional<std::string> Cooler::find_record(std::string_view key,
                                               const ValueSummary& summary) const {
  for (const Keyspace& keyspace : std::as_const(databases_)) {
    const Entry* entry = keyspace.tables().find(key);
    if (has_value(entry, summary) && entry->is_readable()) return record_of(*entry);
  }
  return std::nullopt;
}

bool Cooler::repair(std::string_view key, const ValueSummary& summary, std::string_view record) {
  for (std::uint32_t number = 0; number < databases_.count(); ++number) {
    const Entry* entry = std::as_const(databases_)[number].tables().find(key);
    if (entry == nullptr || !entry->is_cold() || entry->cold().summary != summary) continue;
    std::optional<Content> content = decode_record(record, summary);
    if (!content) return false;
    StoredKeys& stored = databases_[number].stored();
    stored.warm(**stored.tables().locate(key).entry, std::move(*content));
  }
  return true;
}

}  // namespace holdfast::kv
