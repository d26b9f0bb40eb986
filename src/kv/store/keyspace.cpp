#include "kv/store/keyspace.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/check.hpp"
#include "base/work_meter.hpp"
#include "kv/store/allowance.hpp"
#include "kv/store/key_scan.hpp"

namespace holdfast::kv {
namespace {

constexpr std::span<const ByteRange> kNoBytesOverwritten;

// The journal saves the key, which in a large keyspace is rarely in the processor's caches.
void count_first_change(const Keyspace& keyspace, const Entry& entry) {
  const std::uint64_t blocks = entry.type() == Type::kString ? 1 : 3;
  const std::uint64_t in_deadlines =
      entry.expires_ms() == 0 ? 0 : 4 * depth_of(keyspace.expiring());
  count_work(Effort::kFirstChange, blocks * depth_of(keyspace.size()) + in_deadlines);
}

}  // namespace

void Keyspace::note_removal(std::uint16_t slot, std::uint64_t revision) {
  journal_.before_removal(slot, revisions_.last_removal(slot));
  revisions_.set_last_removal(slot, revision);
}

std::size_t Keyspace::advance(std::uint64_t now_ms, std::size_t count) {
  CHECK(now_ms >= now_ms_);
  now_ms_ = now_ms;
  if (holds_expiry_) return 0;
  std::size_t removed = 0;
  const auto next_due = [&](Deadlines& deadlines) -> std::optional<std::string_view> {
    for (; removed < count && deadlines.has_due(now_ms); deadlines.park_next()) {
      if (const std::string_view key = deadlines.next_key(); !is_moving(key)) return key;
    }
    return std::nullopt;
  };
  for (; const auto key = next_due(stored_.tables().deadlines()); ++removed) erase_at(locate(*key));
  while (const auto key = next_due(stored_.tables().field_deadlines()))
    removed += erase_expired_fields(*key, count - removed);
  return removed;
}

void Keyspace::report_expired(std::uint64_t after_ms) const {
  const std::uint64_t until_ms = expired_until_ms();
  if (until_ms <= after_ms) return;
  const auto report_visible = [&](const Entry& entry) {
    if (!is_hidden(key_slot(entry.key()))) notifier_->changed(entry.key());
  };
  tables().deadlines().for_each_between(after_ms, until_ms, report_visible);
  tables().field_deadlines().for_each_between(0, until_ms, [&](const Entry& entry) {
    const auto& hash = *find_in<collection::Hash>(entry.content());
    if (hash.expired(until_ms) > hash.expired(after_ms)) report_visible(entry);
  });
}

std::size_t Keyspace::erase_expired_fields(std::string_view key, std::size_t count) {
  if (const Location location = locate(key); has_expired(***location.entry, expired_until_ms())) {
    erase_at(location);
    return 1;
  }
  const std::string copy(key);  // the entry may be erased
  std::size_t erased = 0;
  edit(copy, Type::kHash, [&](Content& content) {
    erased = find_in<collection::Hash>(content)->erase_expired(expired_until_ms(), count);
    report(EventClass::kHash, "hexpired", copy);
    return true;
  });
  expired_fields_ += erased;
  return erased;
}

KeyTables::Location Keyspace::locate_unexpired(std::string_view key) {
  count_work(Effort::kKeySearch, key.size());
  Location location = locate(key);
  if (location.entry && has_expired(***location.entry, expired_until_ms())) {
    erase_at(location);
    location.entry.reset();
  }
  return location;
}

template <class Change>
void Keyspace::change(std::uint16_t slot, const EntryHandle& entry, const Change& change,
                      ChangedBytes bytes) {
  count_work(Effort::kKeyChange, depth_of(size()));
  if (!journal_.has_changed(*entry)) count_first_change(*this, *entry);
  report_change(entry->key(),
                journal_.has_changed(*entry) ? KeyChange::kWrittenAgain : KeyChange::kWritten,
                bytes);
  stored_.modify(slot, entry, [&] {
    journal_.before_change(entry);
    change();
    entry->set_revision(revisions_.next());
    return true;
  });
}

const EntryHandle& Keyspace::insert(const Location& location, EntryHandle entry) {
  count_work(Effort::kKeyChange, depth_of(size()));
  report_change(entry->key());
  report(EventClass::kNew, "new", entry->key());
  journal_.before_insert(entry->key());
  entry->set_revision(revisions_.next());
  Allowance::note_write(*this, *entry);
  return stored_.attach(location, std::move(entry));
}

void Keyspace::set(std::string_view key, std::string_view value, std::uint64_t expires_ms) {
  if (has_holds()) holds_->drop(database_, key);
  const Location location = locate_unexpired(key);
  if (!location.entry) {
    insert(location, EntryHandle(key, value, expires_ms));
    return;
  }
  const EntryHandle& entry = **location.entry;
  change(location.slot, entry, [&] {
    journal_.before_replace(*entry);
    entry.discard_large(garbage());
    entry.assign(value, expires_ms);
  });
  Allowance::note_write(*this, *entry);
}

void Keyspace::put(EntryHandle entry) {
  if (has_holds()) holds_->drop(database_, entry->key());
  const Location location = locate_unexpired(entry->key());
  if (!location.entry) {
    insert(location, std::move(entry));
    return;
  }
  const EntryHandle& old = **location.entry;
  change(location.slot, old, [&] {
    journal_.before_replace(*old);
    entry->done_snapshot = old->done_snapshot;
    old.swap(entry);
  });
  Allowance::note_write(*this, *old);
  entry.discard_large(garbage());
}

void Keyspace::edit(std::string_view key, Type type, absl::FunctionRef<bool(Content&)> change,
                    KeyJournal::Inverse inverse) {
  const Location location = locate_unexpired(key);
  if (!location.entry) {
    Content content = make_content(type);
    if (change(content) && !is_void(content)) {
      insert(location, EntryHandle(key, std::move(content)));
    }
    return;
  }
  const EntryHandle& entry = **location.entry;
  CHECK(entry->type() == type);
  stored_.warm(entry);
  Allowance::note_write(*this, *entry);
  const bool has_inverse = static_cast<bool>(inverse);
  const bool was_reported = journal_.has_changed(*entry);
  const bool has_changed = stored_.modify(location.slot, entry, [&] {
    if (has_inverse) {
      journal_.before_change(entry, std::move(inverse));
    } else {
      journal_.before_change(entry);
    }
    if (!change(entry.edit())) return false;
    entry->set_revision(revisions_.next());
    return true;
  });
  if (!has_changed) return;
  Allowance::note_write(*this, *entry);
  if (!was_reported && journal_.is_open()) {
    count_first_change(*this, *entry);
    const std::uint64_t leaf_bytes = row_of(type).leaf_bytes;
    if (!has_inverse) count_work(Effort::kUndoCopy, std::min(weight_of(*entry), leaf_bytes));
  }
  if (is_void(entry->content())) {
    erase_at(location);
    report(EventClass::kGeneric, "del", key);
  } else {
    report_change(key, was_reported ? KeyChange::kWrittenAgain : KeyChange::kWritten);
  }
}

std::size_t Keyspace::append(std::string_view key, std::string_view bytes) {
  const Location location = locate_unexpired(key);
  if (!location.entry) return insert(location, EntryHandle(key, bytes))->view().size();
  const EntryHandle& entry = **location.entry;
  stored_.warm(entry);
  change(
      location.slot, entry, [&] { entry.append(bytes, journal_.before_patch(*entry, 0, 0)); },
      kNoBytesOverwritten);
  Allowance::note_write(*this, *entry);
  return entry->view().size();
}

std::span<char> Keyspace::edit(std::string_view key, std::size_t size, std::size_t offset,
                               std::size_t length, std::span<const ByteRange> parts) {
  const Location location = locate_unexpired(key);
  const EntryHandle& entry =
      location.entry ? **location.entry : insert(location, EntryHandle(key, std::string_view()));
  stored_.warm(entry);
  const ByteRange whole{offset, length};
  std::span<char> bytes;
  change(
      location.slot, entry,
      [&] { bytes = entry.edit(size, journal_.before_patch(*entry, offset, length)); },
      parts.empty() ? std::span(&whole, 1) : parts);
  Allowance::note_write(*this, *entry);
  return bytes;
}

bool Keyspace::set_expiry(std::string_view key, std::uint64_t expires_ms) {
  if (has_holds()) holds_->set_expiry(database_, key, expires_ms, expired_until_ms());
  const Location location = locate_unexpired(key);
  if (!location.entry) return false;
  const EntryHandle& entry = **location.entry;
  change(
      location.slot, entry, [&] { entry.set_expiry(expires_ms); }, kNoBytesOverwritten);
  return true;
}

bool Keyspace::erase(std::string_view key) {
  if (has_holds()) holds_->drop(database_, key);
  const Location location = locate_unexpired(key);
  if (location.entry) erase_at(location);
  return location.entry.has_value();
}

void Keyspace::erase_at(const Location& location) {
  count_work(Effort::kKeyChange, depth_of(size()));
  journal_.before_erase(**location.entry);
  const Entry& entry = ***location.entry;
  if (!journal_.has_changed(entry)) count_first_change(*this, entry);
  // An expired key counts as deleted from its expiry on, whether or not it has been removed. So its
  // removal is not a change and gets no new revision.
  const bool is_due = has_expired(entry, expired_until_ms());
  note_removal(location.slot,
               is_due ? std::max(revisions_.last_removal(location.slot), entry.revision())
                      : revisions_.next());
  revisions_.removed_keys().add(RemovedKeys::key_of(entry.key(), entry.revision()));
  report_change(entry.key(), KeyChange::kRemoved);
  if (is_due) {
    ++expired_;
    if (entry.expires_ms() != 0 && entry.expires_ms() <= expired_until_ms()) {
      report(EventClass::kExpired, "expired", entry.key());
    } else {
      expired_fields_ += find_in<collection::Hash>(entry.content())->count();
      report(EventClass::kHash, "hexpired", entry.key());
      report(EventClass::kGeneric, "del", entry.key());
    }
  }
  stored_.detach(location, garbage());
}

// Many keys are not named one by one, so that the time does not depend on their number.
void Keyspace::note_removal_of_all() {
  count_work(Effort::kSlotVisit, 2 * kSlotCount);
  const bool names_keys = size() <= RemovedKeys::kKept;
  if (!names_keys) revisions_.removed_keys().add_unnamed(revision());
  std::vector<RemovedKeys::Key> named;
  for (std::uint16_t slot = 0; slot < kSlotCount; ++slot) {
    if (tables().slot(slot).empty()) continue;
    note_removal(slot, revisions_.next());
    if (!names_keys) continue;
    tables().slot(slot).for_each([&](const Entry& entry) {
      named.push_back(RemovedKeys::key_of(entry.key(), entry.revision()));
    });
  }
  std::ranges::sort(named, {}, &RemovedKeys::Key::revision);  // the order of tables may differ
  for (const RemovedKeys::Key& key : named) revisions_.removed_keys().add(key);
}

void Keyspace::clear(StagedKeys staged) {
  if (has_holds()) {
    holds_->drop_keys_if(
        [this](std::uint32_t database, std::string_view /*key*/) { return database == database_; });
  }
  if (size() == 0) return;
  report_change(std::nullopt);
  note_removal_of_all();
  const std::uint64_t cleared_bytes = footprint();
  auto cleared = std::make_unique<KeyTables>(stored_.exchange_tables({}));
  if (staged == StagedKeys::kKeep) keep_staged_keys(*cleared);
  if (!journal_.is_open()) return stored_.drop_tables(std::move(cleared));
  // After the first clear() of a step, all keys are the step's own, and are destroyed at once.
  if (cleared_ == nullptr) cleared_ = std::move(cleared);
  journal_.stop_saving_keys(cleared_bytes);
}

void Keyspace::commit_step() {
  journal_.commit(stored_.garbage());
  revisions_.removed_keys().commit_step();
  if (cleared_ != nullptr) stored_.drop_tables(std::move(cleared_));
}

void Keyspace::remove_keys_of_step() {
  if (cleared_ != nullptr) {
    stored_.exchange_tables(std::move(*std::exchange(cleared_, nullptr)));
  }
  journal_.apply_inverses(stored_.tables());
  for (const EntryHandle& old : journal_.saved_entries()) {
    if (const Location location = locate(old->key()); location.entry)
      stored_.detach(location, garbage());
  }
}

// A snapshot in progress has kept the old version of every entry that the step has changed. So it
// does not need the entries that are put back.
void Keyspace::undo_step() {
  const KeyJournal::Saved saved = journal_.undo_patches();
  for (const EntryHandle& old : saved.entries) {
    if (old->revision() == 0) continue;
    const Location location = locate(old->key());
    stored_.attach(location, old.take());
  }
  for (const auto& [slot, revision] : saved.removals | std::views::reverse) {
    revisions_.set_last_removal(slot, revision);
  }
  revisions_.removed_keys().undo_step();
  revisions_.set(saved.counters.revision, saved.counters.all_changed);
  expired_ = saved.counters.expired;
  expired_fields_ = saved.counters.expired_fields;
}

// The uses of older keys are not known, so their last changes stand for them.
std::size_t Keyspace::index_caches(std::size_t count) {
  constexpr std::size_t kSlotsPerKey = 32;  // a key takes as long as this many empty slots
  auto& [next_slot, position] = stored_.cache_index().cursor;
  if (size() == 0) next_slot = kSlotCount;
  std::size_t done = 0;
  std::vector<PositionedKey> keys;
  while (is_indexing_caches() && done < count) {
    const auto slot = static_cast<std::uint16_t>(next_slot);
    ScanStep step{.count = slot % kSlotsPerKey == 0 ? 1U : 0U, .next = std::nullopt};
    keys.clear();
    if (size_of_slot(slot) > 0) step = add_keys(*this, slot, position, count, keys);
    for (const PositionedKey& key : keys) {
      const Entry& entry = *tables().find(slot, key.key);
      // The revisions up to the floor were skipped, so they don't stand for any time.
      const std::uint64_t changes = std::max<std::uint64_t>(revision() - revisions_.floor(), 1);
      const std::uint64_t age = std::min(revision() - entry.revision(), changes);
      stored_.cache_index().add_old(
          entry, static_cast<std::uint32_t>(age * UsageClock::kTicksPerRound / changes));
    }
    done += step.count;
    position = step.next.value_or(0);
    if (!step.next) ++next_slot;
  }
  return done;
}

// A write counts when it changes a key. One such as GETEX may also read without a change.
void Keyspace::note_cached_use(const Command& command, Args args, bool is_own) const {
  if (command.has(flag::kNoTouch | flag::kRunsScript)) return;
  for_each_key(command.keys, args, [&](std::size_t at) {
    if (command.is_write() && !traits_of(command.keys.use_at(at, args)).reads) return;
    stored_.cache_index().note_read(args[at], database_, is_own);
  });
}

const Entry* Keyspace::find(std::string_view key) const {
  count_work(Effort::kKeySearch, key.size());
  const Entry* entry = tables().find(key);
  return entry == nullptr || has_expired(*entry, expired_until_ms()) ? nullptr : entry;
}

Keyspace Keyspace::excerpt(std::span<const Entry* const> entries) const {
  Keyspace copy;
  copy.now_ms_ = now_ms_;
  copy.clock_offset_ms_ = clock_offset_ms_;
  copy.holds_expiry_ = holds_expiry_;
  copy.stored_.tables() = KeyTables::of_copies(entries);
  return copy;
}

void Keyspace::set_moving(MovingSlots moving) {
  SlotSet resumed = std::move(moving_.frozen);
  resumed.add(moving_.hidden);
  moving_ = std::move(moving);
  resumed.remove(moving_.hidden);
  resumed.remove(moving_.frozen);
  if (resumed.empty()) return;
  stored_.tables().deadlines().unpark();
  stored_.tables().field_deadlines().unpark();
}

bool Keyspace::is_moving(std::string_view key) const {
  if (moving_.hidden.empty() && moving_.frozen.empty()) return false;
  const std::uint16_t slot = key_slot(key);
  return is_hidden(slot) || moving_.frozen.contains(slot);
}

void Keyspace::keep_staged_keys(const KeyTables& cleared) {
  for (const SlotSpan span : moving_.staged.spans()) {
    for (std::uint16_t slot = span.first; slot <= span.last; ++slot) {
      cleared.slot(slot).for_each([&](const Entry& entry) {
        stored_.attach(locate(entry.key()), EntryHandle(entry.key(), entry));
      });
    }
  }
}

}  // namespace holdfast::kv
