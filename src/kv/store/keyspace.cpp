#include "kv/store/keyspace.hpp"

#include <algorithm>
#include <array>
#include <ranges>
#include <tuple>
#include <utility>

#include "base/check.hpp"
#include "base/planted.hpp"
#include "kv/core/command.hpp"
#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::kv {
namespace {

std::uint64_t digest_of_removal(std::uint16_t slot, std::uint64_t revision) {
  return checksum({}, revision * kSlotCount + slot);
}

std::size_t bytes_of(const Entry& entry) {
  return kPairBytes + entry.key().size() + entry.value_bytes();
}

std::uint64_t weight_of(const Entry& entry) {
  if (entry.type() == Type::kString) return bytes_of(entry);
  return kPairBytes + entry.key().size() + kv::weight_of(entry.content());
}

// Zero if no field expires.
std::uint64_t field_expiry_ms(const Entry& entry) {
  const auto* hash = find_in<collection::Hash>(entry.content());
  return hash == nullptr ? 0 : hash->next_expiry_ms().value_or(0);
}

// The memory of a small key besides its weight: its place in the tables, its deadlines, and the
// empty structure of its type. The numbers are measured, and part of the rules.
std::uint64_t overhead_of(const Entry& entry) {
  constexpr std::array<std::uint64_t, kTypeCount> kByType = {48, 72, 72, 136, 72, 216};
  constexpr std::uint64_t kExpiryBytes = 32, kFieldExpiryBytes = 80;
  return kByType[static_cast<std::size_t>(entry.type())] +
         (entry.expires_ms != 0 ? kExpiryBytes : 0) +
         (field_expiry_ms(entry) != 0 ? kFieldExpiryBytes : 0);
}

}  // namespace

void Keyspace::mark_changed(std::uint16_t slot) {
  if (is_dirty_[slot]) return;
  is_dirty_.set(slot);
  dirty_.push_back(slot);
}

SlotTable& Keyspace::entries_for_insertion(std::uint16_t slot) {
  if (slots_.empty()) slots_ = std::vector<Slot>(kSlotCount);
  return slots_[slot].entries;
}

// Removals are part of the digest, because they decide whether a transaction is executed.
void Keyspace::note_removal(std::uint16_t slot, std::uint64_t revision) {
  if (removals_.empty()) removals_.resize(kSlotCount);
  journal_.before_removal(slot, removals_[slot]);
  removals_sum_ += digest_of_removal(slot, revision) - digest_of_removal(slot, removals_[slot]);
  removals_[slot] = revision;
}

std::size_t Keyspace::advance(std::uint64_t now_ms, std::size_t count) {
  CHECK(now_ms >= now_ms_);
  now_ms_ = now_ms;
  std::size_t removed = 0;
  for (; removed < count && deadlines_.has_due(now_ms); ++removed) {
    erase_at(locate(deadlines_.next_key()));
  }
  while (removed < count && field_deadlines_.has_due(now_ms)) {
    removed += erase_expired_fields(field_deadlines_.next_key(), count - removed);
  }
  return removed;
}

std::size_t Keyspace::erase_expired_fields(std::string_view key, std::size_t count) {
  if (const Location location = locate(key); has_expired(***location.entry)) {
    erase_at(location);
    return 1;
  }
  const std::string copy(key);  // the entry may be erased
  std::size_t erased = 0;
  edit(copy, Type::kHash, [&](Content& content) {
    erased = find_in<collection::Hash>(content)->erase_expired(now_ms_, count);
    report(EventClass::kHash, "hexpired", copy);
    return true;
  });
  return erased;
}

void Keyspace::forget(const Entry& entry) {
  deadlines_.remove(entry.expires_ms, entry);
  field_deadlines_.remove(field_expiry_ms(entry), entry);
  bytes_ -= bytes_of(entry);
  weight_ -= weight_of(entry);
  overhead_ -= overhead_of(entry);
}

void Keyspace::remember(const Entry& entry) {
  deadlines_.add(entry.expires_ms, entry);
  field_deadlines_.add(field_expiry_ms(entry), entry);
  bytes_ += bytes_of(entry);
  weight_ += weight_of(entry);
  overhead_ += overhead_of(entry);
}

Keyspace::Location Keyspace::locate(std::string_view key) {
  const HashedKey hashed(key);
  Location location{key_slot(key), position_of(hashed), std::nullopt};
  if (slots_.empty()) return location;
  Table& part = slots_[location.slot].entries.part_of(location.position);
  if (const auto at = part.find(hashed); at != part.end()) location.entry = at;
  return location;
}

Keyspace::Location Keyspace::locate_unexpired(std::string_view key) {
  Location location = locate(key);
  if (location.entry && has_expired(***location.entry)) {
    erase_at(location);
    location.entry.reset();
  }
  return location;
}

template <class Change>
void Keyspace::change(std::uint16_t slot, const EntryHandle& entry, const Change& change) {
  mark_changed(slot);
  report_change_of(*entry);
  if (snapshot_ != nullptr) snapshot_->before_change(entry);
  journal_.before_change(entry);
  forget(*entry);
  change();
  entry->revision = ++revision_;
  remember(*entry);
}

const EntryHandle& Keyspace::insert(const Location& location, EntryHandle entry) {
  report_change(entry->key());
  report(EventClass::kNew, "new", entry->key());
  journal_.before_insert(entry->key());
  entry->revision = ++revision_;
  return attach(location, std::move(entry));
}

const EntryHandle& Keyspace::attach(const Location& location, EntryHandle entry) {
  mark_changed(location.slot);
  SlotTable& entries = entries_for_insertion(location.slot);
  if (snapshot_ != nullptr && !entries.has_room(location.position))
    snapshot_->forget_entry(location.slot);
  entry->done_snapshot = snapshots_begun_;
  remember(*entry);
  count(location.slot, *entry, 1);
  return *entries.insert(location.position, std::move(entry)).first;
}

void Keyspace::set(std::string_view key, std::string_view value, std::uint64_t expires_ms) {
  const Location location = locate_unexpired(key);
  if (!location.entry) {
    EntryHandle entry(key, value);
    entry->expires_ms = expires_ms;
    insert(location, std::move(entry));
    return;
  }
  const EntryHandle& entry = **location.entry;
  change(location.slot, entry, [&] {
    entry.discard_large(garbage());
    entry.assign(value);
    entry->expires_ms = expires_ms;
  });
}

void Keyspace::put(EntryHandle entry) {
  const Location location = locate_unexpired(entry->key());
  if (!location.entry) {
    insert(location, std::move(entry));
    return;
  }
  const EntryHandle& old = **location.entry;
  change(location.slot, old, [&] {
    entry->done_snapshot = old->done_snapshot;
    old.swap(entry);
  });
  entry.discard_large(garbage());
}

void Keyspace::edit(std::string_view key, Type type, absl::FunctionRef<bool(Content&)> change) {
  const Location location = locate_unexpired(key);
  const auto is_empty = [&](const Content& content) {
    return type != Type::kStream && count_in(content) == 0;
  };
  if (!location.entry) {
    Content content = make_content(type);
    if (change(content) && !is_empty(content)) {
      insert(location, EntryHandle(key, std::move(content)));
    }
    return;
  }
  const EntryHandle& entry = **location.entry;
  CHECK(entry->type() == type);
  if (snapshot_ != nullptr) snapshot_->before_change(entry);
  journal_.before_change(entry);
  const bool was_reported = journal_.has_changed(*entry);
  forget(*entry);
  const bool has_changed = change(entry.edit());
  if (has_changed) entry->revision = ++revision_;
  remember(*entry);
  if (!has_changed) return;
  if (is_empty(entry->content())) {
    erase_at(location);
    report(EventClass::kGeneric, "del", key);
  } else {
    mark_changed(location.slot);
    if (!was_reported) report_change(key);
  }
}

std::size_t Keyspace::append(std::string_view key, std::string_view bytes) {
  const Location location = locate_unexpired(key);
  if (!location.entry) return insert(location, EntryHandle(key, bytes))->view().size();
  const EntryHandle& entry = **location.entry;
  change(location.slot, entry, [&] { entry.append(bytes, journal_.before_patch(*entry, 0, 0)); });
  return entry->view().size();
}

std::span<char> Keyspace::edit(std::string_view key, std::size_t size, std::size_t offset,
                               std::size_t length) {
  const Location location = locate_unexpired(key);
  const EntryHandle& entry =
      location.entry ? **location.entry : insert(location, EntryHandle(key, std::string_view()));
  std::span<char> bytes;
  change(location.slot, entry,
         [&] { bytes = entry.edit(size, journal_.before_patch(*entry, offset, length)); });
  return bytes;
}

bool Keyspace::set_expiry(std::string_view key, std::uint64_t expires_ms) {
  const Location location = locate_unexpired(key);
  if (!location.entry) return false;
  const EntryHandle& entry = **location.entry;
  change(location.slot, entry, [&] { entry->expires_ms = expires_ms; });
  return true;
}

bool Keyspace::erase(std::string_view key) {
  const Location location = locate_unexpired(key);
  if (location.entry) erase_at(location);
  return location.entry.has_value();
}

void Keyspace::erase_at(const Location& location) {
  journal_.before_erase(**location.entry);
  const Entry& entry = ***location.entry;
  // An expired key counts as deleted from its expiry on, whether or not it has been removed. So its
  // removal is not a change and gets no new revision.
  const bool is_due = has_expired(entry);
  note_removal(location.slot,
               is_due ? std::max(last_removal(location.slot), entry.revision) : ++revision_);
  report_change(entry.key());
  if (is_due) {
    ++expired_;
    if (entry.expires_ms != 0 && entry.expires_ms <= now_ms_) {
      report(EventClass::kExpired, "expired", entry.key());
    } else {
      report(EventClass::kHash, "hexpired", entry.key());
      report(EventClass::kGeneric, "del", entry.key());
    }
  }
  detach(location);
}

void Keyspace::detach(const Location& location) {
  mark_changed(location.slot);
  if (snapshot_ != nullptr) snapshot_->before_erase(location.slot, *location.entry);
  const Entry& entry = ***location.entry;
  forget(entry);
  count(location.slot, entry, -1);
  (*location.entry)->discard_large(garbage());
  const bool ends_part = slots_[location.slot].entries.erase(location.position, *location.entry);
  if (ends_part && snapshot_ != nullptr) snapshot_->forget_entry(location.slot);
}

void Keyspace::clear() {
  if (size_ == 0) return;
  report_change(std::nullopt);
  for (std::uint16_t slot = 0; slot < kSlotCount; ++slot) {
    if (!slots_[slot].entries.empty()) note_removal(slot, ++revision_);
  }
  auto cleared = std::make_unique<Keyspace>();
  swap_keys(*cleared);
  if (!journal_.is_open()) return drop_keys(*cleared);
  // After the first clear() of a step, all keys are the step's own, and are destroyed at once.
  if (cleared_ == nullptr) cleared_ = std::move(cleared);
  journal_.stop_saving_keys();
}

void Keyspace::swap_keys(Keyspace& other) {
  const auto fields = [](Keyspace& k) {
    return std::tie(k.slots_, k.deadlines_, k.field_deadlines_, k.dirty_, k.is_dirty_,
                    k.digest_sum_, k.size_, k.key_bytes_, k.block_sizes_, k.bytes_, k.weight_,
                    k.overhead_);
  };
  auto own = fields(*this), others = fields(other);
  own.swap(others);
}

void Keyspace::drop_keys(Keyspace& cleared) {
  Dropped dropped{.slots = std::move(cleared.slots_),
                  .deadlines = std::move(cleared.deadlines_),
                  .field_deadlines = std::move(cleared.field_deadlines_)};
  const bool has_snapshot = snapshot_ != nullptr && snapshot_->needs_tables();
  if (has_snapshot) snapshot_->take_tables(std::exchange(dropped.slots, {}), cleared.bytes_);
  // A few keys are destroyed now. One log entry can contain thousands of FLUSHALLs, and tables in
  // dropped_ take memory until the whole entry is applied.
  const bool has_little = cleared.size_ < kSlotCount && cleared.bytes_ < kSlotCount * sizeof(Slot);
  if (has_snapshot || !has_little) dropped_.push_back(std::move(dropped));
}

void Keyspace::commit_step() {
  journal_.commit(garbage_);
  if (cleared_ != nullptr) drop_keys(*std::exchange(cleared_, nullptr));
}

void Keyspace::remove_keys_of_step() {
  if (cleared_ != nullptr) swap_keys(*std::exchange(cleared_, nullptr));
  for (const EntryHandle& old : journal_.saved_entries()) {
    if (old->revision == 0 && planted(Bug::kUndoKeepsNewKeys)) continue;
    if (const Location location = locate(old->key()); location.entry) detach(location);
  }
}

// A snapshot in progress has kept the old version of every entry that the step has changed. So it
// does not need the entries that are put back.
void Keyspace::undo_step() {
  const KeyJournal::Saved saved = journal_.undo_patches();
  for (const EntryHandle& old : saved.entries) {
    if (old->revision == 0) continue;
    const Location location = locate(old->key());
    attach(location, old.take());
  }
  if (!planted(Bug::kUndoKeepsRemovals)) {
    for (const auto& [slot, revision] : saved.removals | std::views::reverse) {
      note_removal(slot, revision);
    }
  }
  revision_ = saved.counters.revision;
  all_changed_ = saved.counters.all_changed;
  expired_ = saved.counters.expired;
}

std::vector<Keyspace::Dropped> Keyspace::take_dropped() {
  // To destroy a few nodes takes less time than to hand them to another thread.
  constexpr std::size_t kFewNodes = 16;
  garbage_.destroy_part(kFewNodes);
  if (!garbage_.empty()) {
    dropped_.push_back({.garbage = std::exchange(garbage_, {})});
  }
  return std::exchange(dropped_, {});
}

void Keyspace::end_snapshot() {
  if (snapshot_bytes_waiting() > 0 || is_inside_collection()) {
    dropped_.push_back({.snapshot = std::move(snapshot_)});
  }
  snapshot_ = nullptr;
}

void Keyspace::prefetch(std::span<const std::string_view> keys) const {
  if (slots_.empty()) return;
  struct Search {
    const SlotTable* slot;
    HashedKey key;
  };
  std::array<Search, kPrefetchMax> searches;
  keys = keys.first(std::min(keys.size(), kPrefetchMax));
  for (std::size_t i = 0; i < keys.size(); ++i) {
    searches[i] = {&slots_[key_slot(keys[i])].entries, HashedKey(keys[i])};
    __builtin_prefetch(searches[i].slot);
  }
  for (const Search& search : std::span(searches).first(keys.size())) {
    // This is so short that the processor begins the next lookups while this one waits for memory.
    const bool found = search.slot->part_of(position_of(search.key)).contains(search.key);
    asm volatile("" : : "r"(found));
  }
}

const Entry* Keyspace::find(std::string_view key) const {
  const Entry* entry = find_any(key_slot(key), key);
  return entry == nullptr || has_expired(*entry) ? nullptr : entry;
}

Keyspace Keyspace::excerpt(std::span<const Entry* const> entries) const {
  Keyspace copy;
  copy.now_ms_ = now_ms_;
  for (const Entry* entry : entries) copy.excerpt_.insert(EntryHandle(entry->key(), *entry));
  return copy;
}

const Entry* Keyspace::find_any(std::uint16_t slot, std::string_view key) const {
  const HashedKey hashed(key);
  const Table& part = slots_.empty() ? excerpt_ : slots_[slot].entries.part_of(position_of(hashed));
  const auto at = part.find(hashed);
  return at == part.end() ? nullptr : &**at;
}

// The version of an existing key is even, that of a missing one odd. An expired key counts as
// missing, whether or not it has been removed.
std::uint64_t Keyspace::version_of(std::string_view key) const {
  const std::uint16_t slot = key_slot(key);
  const std::uint64_t removal = std::max(last_removal(slot), all_changed_);
  const Entry* entry = find_any(slot, key);
  if (entry == nullptr) return removal * 2 + 1;
  return has_expired(*entry) ? std::max(removal, entry->revision) * 2 + 1 : revision_of(*entry) * 2;
}

std::uint64_t Keyspace::digest() {
  for (const std::uint16_t number : dirty_) {
    Slot& slot = slots_[number];
    std::uint64_t sum = 0;
    slot.entries.for_each([&](const Entry& entry) { sum += digest_of(entry); });
    digest_sum_ += sum - slot.digest;
    slot.digest = sum;
  }
  dirty_.clear();
  is_dirty_.reset();
  const std::uint64_t changes = checksum({}, checksum({}, revision_) + all_changed_);
  return checksum({}, checksum({}, digest_sum_ + changes) + removals_sum_);
}

void Keyspace::restore_revisions(const Revisions& revisions) {
  revision_ = revisions.last;
  all_changed_ = revisions.all_changed;
  for (std::size_t slot = 0; slot < revisions.removals.size(); ++slot) {
    note_removal(static_cast<std::uint16_t>(slot), revisions.removals[slot]);
  }
}

void Keyspace::reserve(std::uint16_t slot, std::size_t more) {
  entries_for_insertion(slot).reserve(more);
}

// Adds to the digest while the bytes are in the cache. Otherwise the first call of digest() would
// have to read the whole keyspace.
bool Keyspace::restore(std::uint16_t slot, EntryHandle entry) {
  CHECK(!is_dirty_[slot] && snapshot_ == nullptr);
  if (entry->revision == 0 || entry->revision > revision_) return false;
  const std::uint64_t position = position_of(HashedKey(entry->key()));
  const auto [at, is_new] = entries_for_insertion(slot).insert(position, std::move(entry));
  if (!is_new) return false;
  const std::uint64_t digest = digest_of(**at);
  slots_[slot].digest += digest;
  digest_sum_ += digest;
  remember(**at);
  count(slot, **at, 1);
  return true;
}

}  // namespace holdfast::kv
