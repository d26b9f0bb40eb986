#include "kv/store/key_tables.hpp"

#include <algorithm>
#include <array>
#include <ranges>

#include "base/check.hpp"
#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {
namespace {

std::uint64_t expiring_fields(const Entry& entry) {
  const auto* hash = entry.resident<collection::Hash>();
  return hash == nullptr ? 0 : hash->expiring();
}

// Zero if no field expires.
std::uint64_t field_expiry_ms(const Entry& entry) {
  const auto* hash = entry.resident<collection::Hash>();
  return hash == nullptr ? 0 : hash->next_expiry_ms().value_or(0);
}

bool is_unswept(const Entry& entry) {
  const auto* set = entry.resident<collection::SortedSet>();
  return set != nullptr && set->is_worth_sweeping();
}

// The memory of a small key besides its weight: its place in the tables, its deadlines, and the
// empty structure of its type. The numbers are generous estimates, and part of the rules.
std::uint64_t overhead_of(const Entry& entry, bool has_expiring_field) {
  constexpr std::uint64_t kExpiryBytes = 32, kFieldExpiryBytes = 80;
  return row_of(entry.type()).overhead_bytes + (entry.expires_ms() != 0 ? kExpiryBytes : 0) +
         (has_expiring_field ? kFieldExpiryBytes : 0);
}

// The memory that an index with this effect keeps from being freed; see PrefixTotals.
std::uint64_t memory_kept_by(const ColdTotals& effect) {
  return effect.misplaced_memory - effect.coolable_memory;
}

struct KeyHashes {
  std::uint16_t slot = 0;
  std::uint64_t position = 0;
};

// A request looks its key up several times: to estimate its work, to find a cold value, and to
// execute. So each thread keeps the hashes of its last key.
KeyHashes hashes_of(std::string_view key) {
  struct LastKey {
    std::array<char, 128> bytes{};
    std::size_t size = SIZE_MAX;
    KeyHashes hashes;
  };
  static thread_local constinit LastKey last;
  if (key.size() == last.size && key == std::string_view(last.bytes.data(), last.size))
    return last.hashes;
  const KeyHashes hashes{key_slot(key), position_of(key)};
  if (key.size() > last.bytes.size()) return hashes;
  last.size = key.copy(last.bytes.data(), key.size());
  return last.hashes = hashes;
}

}  // namespace

std::uint64_t weight_of(const Entry& entry) {
  return kPairBytes + entry.key().size() + entry.value_weight();
}

std::size_t snapshot_bytes_of(const Entry& entry) {
  const std::size_t value =
      entry.is_cold() ? kStubBytes : entry.value_bytes() - entry.parts().weight;
  return kPairBytes + entry.key().size() + value;
}

std::uint64_t disk_bytes_of(const Entry& entry) {
  return disk_bytes_of(entry.key().size(), entry.value_weight(), entry.record_bytes());
}

std::uint64_t disk_bytes_of(std::uint64_t key_bytes, std::uint64_t value_weight,
                            std::uint64_t record_bytes) {
  constexpr std::uint64_t kColdBytes = kStubBytes + ColdFile::kRecordHeadBytes;
  return kPairBytes + key_bytes + record_bytes + (value_weight >= kColdBytesMin ? kColdBytes : 0);
}

KeyTables KeyTables::of_copies(std::span<const Entry* const> entries) {
  KeyTables tables;
  tables.slots_ = std::vector<Slot>(1);
  tables.slot_totals_.resize(1);
  for (const Entry* entry : entries) {
    if (tables.find(0, entry->key()) != nullptr) continue;
    tables.add(0, position_of(entry->key()), resident_copy(*entry));
  }
  return tables;
}

const Entry* KeyTables::find(std::uint16_t number, std::string_view key) const {
  const auto at = slot(number).find(position_of(key), key);
  return at == Table::end() ? nullptr : &**at;
}

const Entry* KeyTables::find(std::string_view key) const {
  const auto [number, position] = hashes_of(key);
  const auto at = slot(number).find(position, key);
  return at == Table::end() ? nullptr : &**at;
}

// Each loop reads what the loop before it has begun to load.
void KeyTables::prefetch(std::span<const std::string_view> keys) const {
  if (slots_.empty()) return;
  struct Search {
    const SlotTable* slot;
    const Table* part;
    std::uint64_t position;
    const Entry* entry;
  };
  std::array<Search, kPrefetchMax> all;
  const auto searches = std::span(all).first(std::min(keys.size(), kPrefetchMax));
  for (std::size_t i = 0; i < searches.size(); ++i) {
    searches[i] = {&slot(key_slot(keys[i])), nullptr, position_of(keys[i]), nullptr};
    __builtin_prefetch(searches[i].slot);
  }
  for (Search& search : searches) {
    search.part = &search.slot->part_of(search.position);
    search.part->prefetch_bucket(search.position);
  }
  for (Search& search : searches) search.entry = search.part->prefetch_entry(search.position);
  for (const Search& search : searches) {
    if (search.entry != nullptr) prefetch_value(*search.entry);
  }
}

std::pair<std::uint16_t, std::size_t> KeyTables::slot_of(std::size_t number) const {
  CHECK(number < totals_.size);
  std::size_t block = 0;
  for (; number >= block_sizes_[block]; ++block) number -= block_sizes_[block];
  std::size_t slot = block * kBlockSlots;
  for (; number >= slots_[slot].entries.size(); ++slot) number -= slots_[slot].entries.size();
  return {static_cast<std::uint16_t>(slot), number};
}

std::size_t KeyTables::size_of(SlotSpan span) const {
  std::size_t sum = 0;
  for (std::size_t at = span.first; at <= span.last && !slots_.empty();) {
    const bool is_whole_block = at % kBlockSlots == 0 && span.contains(at + kBlockSlots - 1);
    sum += is_whole_block ? block_sizes_[at / kBlockSlots] : slots_[at].entries.size();
    at += is_whole_block ? kBlockSlots : 1;
  }
  return sum;
}

void KeyTables::forget(std::uint16_t slot, const Entry& entry) {
  const std::uint64_t field_expires_ms = field_expiry_ms(entry);
  deadlines_.remove(entry.expires_ms(), entry);
  field_deadlines_.remove(field_expires_ms, entry);
  if (is_unswept(entry)) unswept_.remove(1, entry);
  count_sizes(slot, entry, field_expires_ms != 0, -std::uint64_t{1});
}

void KeyTables::remember(std::uint16_t slot, const Entry& entry) {
  const std::uint64_t field_expires_ms = field_expiry_ms(entry);
  deadlines_.add(entry.expires_ms(), entry);
  field_deadlines_.add(field_expires_ms, entry);
  if (is_unswept(entry)) unswept_.add(1, entry);
  count_sizes(slot, entry, field_expires_ms != 0, 1);
}

// This is on the path of each write, so it measures the value only once. It adds what
// snapshot_bytes_of() and weight_of() return.
void KeyTables::count_sizes(std::uint16_t slot, const Entry& entry, bool has_expiring_field,
                            std::uint64_t factor) {
  const ValueSize size = entry.value_size();
  const std::uint64_t key_bytes = kPairBytes + entry.key().size();
  const std::uint64_t memory = memory_of(entry, size.bytes);
  totals_.bytes +=
      factor * (key_bytes + (entry.is_cold() ? kStubBytes : size.bytes - size.in_parts));
  totals_.weight += factor * (key_bytes + size.weight);
  totals_.overhead += factor * overhead_of(entry, has_expiring_field);
  totals_.memory += factor * memory;
  slot_totals_[slot].memory += factor * memory;
  const std::uint64_t record = entry.type() == Type::kString ? size.weight : entry.record_bytes();
  const std::uint64_t disk_bytes = disk_bytes_of(entry.key().size(), size.weight, record);
  totals_.disk_bytes += factor * disk_bytes;
  slot_totals_[slot].disk_bytes += factor * disk_bytes;
  totals_.expiring_fields += factor * expiring_fields(entry);
  if (size.weight >= kColdBytesMin &&
      (ColdRule::fits_into_record(entry, size) || may_have_parts(entry.type())))
    totals_.tierable_memory += factor * memory_beyond_stub(entry, memory);
  if (entry.is_cold() || size.in_parts > 0 || (cold_rule_.is_on && size.weight >= kColdBytesMin)) {
    count_cold(slot, entry, size, memory, factor);
  } else if (cold_rule_.is_on && factor == 1) {
    warm_slots_.set(slot);  // tests cool even tiny values
  }
}

void KeyTables::count_cold(std::uint16_t slot, const Entry& entry, const ValueSize& size,
                           std::uint64_t memory, std::uint64_t factor) {
  const bool is_allowed = cold_rule_.allows(entry, size);
  const ColdTotals own = cold_totals_of(entry, cold_rule_, is_allowed, size, memory);
  if (own.middle_weight > 0 && factor == 1 && !long_keys_.contains(entry.key()))
    long_keys_.emplace(entry.key());
  totals_.cold.add(own, factor);
  if (factor == 1 && !entry.is_cold()) warm_slots_.set(slot);
  const bool is_indexable =
      cold_rule_.is_on && may_be_indexed(entry.type()) && ColdRule::fits_into_record(entry, size);
  if (!is_indexable && own.covered_weight == 0) return;
  if (slot_tiered_memory_.empty()) slot_tiered_memory_.resize(kSlotCount);
  if (!is_indexable) {
    slot_tiered_memory_[slot].others += factor * (own.saved_memory + own.coolable_memory);
    return;
  }
  const ColdTotals effect = PrefixTotals::effect_on(entry, size, memory);
  prefix_totals_.count(slot, entry, effect, factor);
  slot_tiered_memory_[slot].indexable += factor * memory_kept_by(effect);
  if (!is_allowed) totals_.indexed_memory += factor * memory_kept_by(effect);
}

std::uint64_t KeyTables::tiered_memory_of_slot(std::uint16_t number) const {
  if (number >= slot_tiered_memory_.size()) return 0;
  const auto [indexable, others] = slot_tiered_memory_[number];
  if (totals_.indexed_memory == 0) return indexable + others;
  const std::uint64_t all = memory_kept_by(prefix_totals_.effect_of_all());
  __extension__ using Product = unsigned __int128;
  return static_cast<std::uint64_t>(Product{indexable} * (all - totals_.indexed_memory) / all) +
         others;
}

void KeyTables::set_cold_rule(ColdRule rule) {
  if (rule == cold_rule_) return;
  if (rule.is_on && cold_rule_.is_on && rule.has_parts == cold_rule_.has_parts) {
    set_feed_streams(rule.feed_streams);
    return set_indexed_prefixes(std::move(rule));
  }
  cold_rule_ = {};
  prefix_totals_ = {};
  set_indexed_prefixes(std::move(rule));  // there are no sums yet, so it visits no entry
  totals_.cold = {};
  totals_.indexed_memory = 0;
  slot_tiered_memory_ = {};
  long_keys_ = {};
  for (std::uint16_t slot = 0; slot < slots_.size(); ++slot)
    slots_[slot].entries.for_each([&](const Entry& entry) { count_cold(slot, entry, 1); });
}

void KeyTables::set_indexed_prefixes(ColdRule rule) {
  const ColdRule old = std::exchange(cold_rule_, std::move(rule));
  if (old.indexed_prefixes == cold_rule_.indexed_prefixes) return;
  const auto keys = cold_rule_.indexed_prefixes | std::views::keys;
  count_prefixes(std::vector<std::string_view>(keys.begin(), keys.end()), SIZE_MAX);
  const ColdTotals effect = prefix_totals_.effect_of(cold_rule_);
  totals_.cold.add(prefix_totals_.effect_of(old), -std::uint64_t{1});
  totals_.cold.add(effect, 1);
  totals_.indexed_memory = memory_kept_by(effect);
  prefix_totals_.note_change(old, cold_rule_);
  warm_slots_.set();  // the old prefixes may have kept values in any slot
}

void KeyTables::set_feed_streams(std::shared_ptr<const ColdRule::Names> names) {
  std::vector<std::string> changed;
  if (totals_.size > 0) {
    std::ranges::set_symmetric_difference(*cold_rule_.feed_streams, *names,
                                          std::back_inserter(changed));
  }
  const auto count_changed = [&](std::uint64_t factor) {
    for (const std::string& name : changed) {
      if (const Entry* entry = find(name)) count_cold(key_slot(name), *entry, factor);
    }
  };
  count_changed(-std::uint64_t{1});
  cold_rule_.feed_streams = std::move(names);
  count_changed(1);
}

KeyTables::Location KeyTables::locate(std::string_view key) {
  const KeyHashes hashes = hashes_of(key);
  Location location{hashes.slot, hashes.position, std::nullopt};
  const auto at = slot(location.slot).find(location.position, key);
  if (at != Table::end()) location.entry = at;
  return location;
}

SlotTable& KeyTables::for_insertion(std::uint16_t slot) {
  if (slots_.empty()) {
    slots_ = std::vector<Slot>(kSlotCount);
    slot_totals_.assign(kSlotCount, {});
  }
  return slots_[slot].entries;
}

const EntryHandle& KeyTables::add(std::uint16_t slot, std::uint64_t position, EntryHandle entry) {
  const auto at = for_insertion(slot).insert(position, std::move(entry));
  remember(slot, **at);
  count(slot, **at, 1);
  return *at;
}

const EntryHandle& KeyTables::insert(const Location& location, EntryHandle entry) {
  mark_changed(location.slot);
  return add(location.slot, location.position, std::move(entry));
}

bool KeyTables::erase(const Location& location, collection::Garbage& garbage) {
  mark_changed(location.slot);
  const EntryHandle& entry = **location.entry;
  forget(location.slot, *entry);
  count(location.slot, *entry, -1);
  entry.discard_large(garbage);
  SlotTable& entries = slots_[location.slot].entries;
  return entries.erase(location.position, *location.entry) ||
         entries.part_of(location.position).maybe_shrink();
}

// Adds to the digest while the bytes are in the cache. Otherwise the first call of digest() would
// have to read the whole keyspace.
bool KeyTables::restore(std::uint16_t slot, EntryHandle entry, std::uint32_t rules) {
  const std::uint64_t position = position_of(entry->key());
  if (for_insertion(slot).find(position, entry->key()) != Table::end()) return false;
  digests_.add(slots_[slot], *add(slot, position, std::move(entry)), rules);
  return true;
}

}  // namespace holdfast::kv
