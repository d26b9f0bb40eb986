#include "kv/cold/cooler.hpp"

#include <algorithm>
#include <utility>

#include "base/checksum.hpp"
#include "base/integer.hpp"

namespace holdfast::kv {
namespace {

constexpr std::uint64_t kWalkedInStepMax = 8000;  // entries, which take about a millisecond
constexpr std::uint64_t kBatchBytesNow = 4 << 20;

void add_to_batch(CoolingBatch& batch, const Keyspace& keyspace, const Entry& entry) {
  CoolingBatch::Item item{keyspace.database(), std::string(entry.key()), entry.revision(), {}};
  if (entry.is_cold()) {
    item.value = entry.cold();
  } else {
    item.value.summary = summary_of(entry);
    if (entry.has_parts()) {
      item.with_parts = clone(entry.content());
    } else {
      item.record = record_of(entry);
    }
  }
  batch.bytes += sizeof(item) + item.key.size() + entry.record_bytes();
  batch.items.push_back(std::move(item));
}

std::uint64_t part_weight_for(const Content& value, std::uint64_t least) {
  return std::clamp(weight_of(value) / 64, least, collection::kPartWeight);
}

bool has_suspect_part(const Entry& entry) {
  bool is_suspect = false;
  for_each_part(entry.cells(), kAllCells, [&](const PartStub& part, collection::CellRange) {
    is_suspect = part.file().is_suspect();
    return !is_suspect;
  });
  return is_suspect;
}

// Returns the record that has the whole value already, as its only part.
std::optional<ColdValue> record_with_all_of(const Entry& entry) {
  std::optional<ColdValue> record;
  for_each_part(entry.cells(), {0, 1}, [&](const PartStub& part, collection::CellRange) {
    if (part.record().summary == summary_of(entry)) record = part.record();
    return false;
  });
  return record;
}

enum class Way : std::uint8_t { kStays, kWhole, kInParts };

// A value that is larger than a part is cooled in parts, so that no command needs all of it. Its
// stubs stay in memory. If it `collapses`, it is written once more, as a whole.
Way way_to_cool(const ColdRule& rule, const Entry& entry, const CoolingChoice& choice,
                std::uint64_t part_weight, bool collapses) {
  if (entry.is_cold() || (entry.value_weight() < choice.weight_min && !entry.has_parts()))
    return Way::kStays;
  if (choice.sparing_seed != 0) {
    const std::uint64_t lot = checksum(entry.key(), choice.sparing_seed) % 4;
    if (lot == 0) return Way::kStays;
    collapses = lot == 1;
  }
  if (!rule.allows_parts(entry)) return rule.allows(entry) ? Way::kWhole : Way::kStays;
  if (!rule.allows(entry) || has_suspect_part(entry)) return Way::kInParts;
  const std::uint64_t all = collection::weight_before(entry.cells(), UINT64_MAX);
  const std::uint64_t hot = all - entry.parts().weight;
  if (all < part_weight / kSmallPartDivisor) return Way::kWhole;
  if (4 * hot >= all) return collapses || all <= part_weight ? Way::kWhole : Way::kInParts;
  return collapses && hot == 0 ? Way::kWhole : Way::kInParts;
}

bool has_value(const Entry& entry, const ValueSummary& summary) {
  return entry.type() == summary.type && entry.value_weight() == summary.weight &&
         summary_of(entry) == summary;
}

}  // namespace

bool Cooler::has_candidates() const {
  return databases_.tiering().is_on &&
         std::ranges::any_of(std::as_const(databases_), [&](const Keyspace& keyspace) {
           return keyspace.size() > 0 &&
                  (keyspace.tables().warm_slots().any() || (should_collapse() && !collapses_));
         });
}

bool Cooler::has_middles() const {
  return std::ranges::any_of(std::as_const(databases_), [](const Keyspace& keyspace) {
    return !keyspace.tables().long_keys().empty();
  });
}

// Writing values again is worth it only if little else can be freed.
bool Cooler::should_collapse() const {
  const ColdTotals totals = databases_.cold();
  return 2 * totals.collapsible_memory > totals.coolable_memory;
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

std::uint64_t Cooler::collect_runs(const Keyspace& keyspace, const Entry& entry,
                                   std::uint64_t begin, RunChoice::Kind kind, std::uint64_t bytes,
                                   CoolingBatch& batch) {
  const RunChoice choice{kind, part_weight_for(entry.content(), part_weight_),
                         std::max<std::uint64_t>(minus_or_zero(bytes, batch.bytes), part_weight_)};
  const auto is_under_way = [&](const collection::Node& node) {
    return under_way_.contains(&node);
  };
  return find_runs(entry.content(), begin, choice, is_under_way, [&](PartRun run) {
    for (const NodeRef& node : run.nodes()) under_way_.insert(node.get());
    batch.bytes += sizeof(CoolingBatch::Item) + entry.key().size() + run.weight();
    batch.items.push_back({.database = keyspace.database(),
                           .key = std::string(entry.key()),
                           .value = {},
                           .run = std::move(run)});
  });
}

// A key leaves the list when it has nothing to give. Its next change adds it again.
void Cooler::collect_middles(std::uint64_t bytes, CoolingBatch& batch) {
  for (std::uint32_t number = 0; number < databases_.count(); ++number) {
    if (std::as_const(databases_)[number].tables().long_keys().empty()) continue;
    Keyspace& keyspace = databases_[number];
    ColdRule::Names& keys = keyspace.stored().tables().long_keys();
    Middles& last = middles_[number];
    while (!keys.empty() && batch.bytes < bytes) {
      auto key = last.next_cell == 0 ? keys.upper_bound(last.key) : keys.lower_bound(last.key);
      if (key == keys.end()) key = keys.begin();
      const std::uint64_t begin = *key == last.key ? last.next_cell : 0;
      last = {*key, 0};
      const Entry* entry = keyspace.tables().find(*key);
      if (entry != nullptr &&
          cold_totals_of(*entry, keyspace.tables().cold_rule()).middle_weight > 0) {
        const std::size_t items = batch.items.size();
        last.next_cell =
            collect_runs(keyspace, *entry, begin, RunChoice::Kind::kMiddle, bytes, batch);
        if (last.next_cell != 0) return;
        if (batch.items.size() > items) continue;
      }
      keys.erase(key);
    }
  }
}

bool Cooler::collect_unused(const CoolingChoice& choice, std::uint64_t bytes, CoolingBatch& batch) {
  collect_middles(bytes, batch);
  if (choice.only_middles || batch.bytes >= bytes) return batch.bytes < bytes;
  if (!std::exchange(collapses_, should_collapse()) && collapses_) {
    for (Keyspace& keyspace : databases_.activate_all())
      keyspace.stored().tables().warm_slots().set();
  }
  const bool takes_arrived = arrived_memory() > choice.arrived_bytes_min;
  const auto visit = [&](Keyspace& keyspace, std::uint16_t slot, const EntryHandle& entry,
                         std::uint64_t& next_cell) {
    const std::uint64_t begin = std::exchange(next_cell, 0);
    const Way way =
        way_to_cool(keyspace.tables().cold_rule(), *entry, choice, part_weight_, collapses_);
    if (way == Way::kStays) return false;
    const bool is_spared = choice.spares_used && entry->was_used();
    if (!takes_arrived) entry->set_used(false);
    const std::size_t items = batch.items.size();
    if (!is_spared && way == Way::kInParts) {
      next_cell = collect_runs(keyspace, *entry, begin, RunChoice::Kind::kAll, bytes, batch);
    } else if (const auto record = is_spared ? std::nullopt : record_with_all_of(*entry)) {
      keyspace.stored().cool(entry, *record);
    } else if (!is_spared) {
      add_to_batch(batch, keyspace, *entry);
    }
    // The next pass must visit this slot again, because writing the batch may fail.
    if (is_spared || batch.items.size() > items) keyspace.stored().tables().warm_slots().set(slot);
    return batch.bytes >= bytes;
  };
  if (takes_arrived) return walk(arrived_, Slots::kArrived, visit);
  return walk(unused_, Slots::kWarm, visit);
}

bool Cooler::collect_misplaced(bool warms, std::uint64_t bytes, CoolingBatch& batch) {
  // The fixed cost of a read of the disk, expressed as bytes that take as long.
  constexpr std::uint64_t kBytesPerRead = 16 << 10;
  std::uint64_t read_bytes = 0;
  // Returns the cell at which to go on. A part that can't be read is skipped.
  const auto warm_parts = [&](StoredKeys& stored, const EntryHandle& entry, std::uint64_t next) {
    for (const std::uint64_t end = entry->count(); next < end;) {
      collection::CellRange cells{end, end};
      for_each_part(entry->cells(), {next, end}, [&](const PartStub& part, auto own) {
        cells = own;
        read_bytes += kBytesPerRead + part.record().summary.weight;
        return false;
      });
      read_or([&] { return (stored.warm_parts(entry, cells), true); }, false);
      next = cells.end;
      if (read_bytes >= bytes && next < end) return next;
    }
    return std::uint64_t{0};
  };
  const auto visit = [&](Keyspace& keyspace, std::uint16_t /*slot*/, const EntryHandle& entry,
                         std::uint64_t& next_cell) {
    const std::uint64_t begin = std::exchange(next_cell, 0);
    const ColdRule& rule = keyspace.tables().cold_rule();
    if (entry->has_parts()) {
      next_cell =
          warms && !rule.allows_parts(*entry)
              ? warm_parts(keyspace.stored(), entry, begin)
              : collect_runs(keyspace, *entry, begin, RunChoice::Kind::kEmptied, bytes, batch);
    } else if (!entry->is_cold()) {
      return false;
    } else if (warms && !rule.allows(*entry)) {
      read_bytes += kBytesPerRead + entry->value_weight();
      if (entry->is_readable()) keyspace.stored().warm(entry);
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
    if (cursor.next_cell != 0) {
      const KeyTables::Location last = tables.locate(cursor.key);
      if (!last.entry) cursor.next_cell = 0;
      if (last.entry &&
          (visit(keyspace, last.slot, **last.entry, cursor.next_cell) || cursor.next_cell != 0))
        return false;
    }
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
    is_full = visit(keyspace, number, *at, cursor.next_cell) || cursor.next_cell != 0;
    if (cursor.next_cell != 0) cursor.key = (*at)->key();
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
  abandon(written);
  for (const CoolingBatch::Item& item : written.items) {
    if (item.run) {
      finish_run(item);
      continue;
    }
    // If a part can't be read, its file is suspect now, and collect_misplaced() will name it.
    if (item.read_failure && item.value.place.file()) {
      item.value.place.file()->loaded_values().note_damage(
          {item.key, item.value.summary, *item.read_failure});
    }
    if (item.read_failure) continue;
    Keyspace& keyspace = databases_[item.database];
    const auto found = keyspace.stored().tables().locate(item.key).entry;
    if (!found || !has_value(***found, item.value.summary)) continue;
    const EntryHandle& entry = **found;
    const bool is_unchanged = entry->revision() == item.revision;
    if (entry->is_cold() || (is_unchanged && keyspace.tables().cold_rule().allows(*entry)))
      keyspace.stored().cool(entry, item.value);
  }
}

void Cooler::finish_run(const CoolingBatch::Item& item) {
  const PartRun& run = *item.run;
  const auto is_cold = [](const NodeRef& node) { return is_stub(*node); };
  if (item.read_failure) {
    if (run.nodes().size() > 1) return;
    const PartStub& part = as_part(*run.nodes().front());
    return part.file().loaded_values().note_damage(
        {item.key, part.summary(), *item.read_failure, run.nodes().front(), run.first_index()});
  }
  Keyspace& keyspace = databases_[item.database];
  const auto found = keyspace.stored().tables().locate(item.key).entry;
  if (!found || (**found)->cells() == nullptr) return;
  const EntryHandle& entry = **found;
  const auto cells = run.find_in(entry->content());
  if (cells && (keyspace.tables().cold_rule().allows_parts(*entry) ||
                std::ranges::all_of(run.nodes(), is_cold)))
    keyspace.stored().move_cells(entry, [&](Content& value) { run.put_stubs(*cells, value); });
}

void Cooler::abandon(const CoolingBatch& batch) {
  for (const CoolingBatch::Item& item : batch.items) {
    if (!item.run) continue;
    for (const NodeRef& node : item.run->nodes()) under_way_.erase(node.get());
  }
}

std::expected<void, std::string> Cooler::cool_now(ColdStorage& storage,
                                                  std::uint64_t memory_bytes) {
  const auto excess = [&] {
    const std::uint64_t used = databases_.memory() - databases_.cold().saved_memory;
    return used - std::min(used, memory_bytes);
  };
  while (excess() > 0 && has_candidates()) {
    CoolingBatch batch;
    const std::uint64_t bytes = std::min(kBatchBytesNow, 2 * excess());
    while (!collect_unused({.spares_used = false}, bytes, batch) && batch.bytes < bytes) continue;
    if (auto written = batch.write(storage); !written) {
      abandon(batch);
      return written;
    }
    finish(batch);
  }
  return {};
}

std::expected<void, std::string> Cooler::cool_now(ColdStorage& storage, Content& value) const {
  const RunChoice choice{.part_weight = part_weight_for(value, part_weight_),
                         .weight_max = kBatchBytesNow};
  std::uint64_t next = 0;
  do {
    CoolingBatch batch;
    next = find_runs(
        value, next, choice, [](const collection::Node& /*node*/) { return false; },
        [&](PartRun run) {
          batch.items.push_back({.key = {}, .value = {}, .run = std::move(run)});
        });
    if (auto written = batch.write(storage); !written) return written;
    for (const CoolingBatch::Item& item : batch.items) {
      const auto cells = item.read_failure ? std::nullopt : item.run->find_in(value);
      if (cells) item.run->put_stubs(*cells, value);
    }
  } while (next != 0);
  return {};
}

}  // namespace holdfast::kv
