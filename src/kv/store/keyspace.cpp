#include "kv/store/keyspace.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/check.hpp"
#include "base/planted.hpp"
#include "base/work_meter.hpp"

namespace holdfast::kv {
namespace {

// Sorts the keys from index `begin` on. Keeps the first `count` of them and those that share the
// hash position of the last one, and removes the others.
void keep_first(std::vector<PositionedKey>& keys, std::size_t begin, std::size_t count) {
  const auto at = [&](std::size_t i) { return keys.begin() + static_cast<std::ptrdiff_t>(i); };
  if (keys.size() - begin > count) {
    const auto last = at(begin + count - 1);
    std::nth_element(at(begin), last, keys.end());
    const std::uint64_t end = last->position;
    keys.erase(std::remove_if(last, keys.end(),
                              [&](const PositionedKey& key) { return key.position > end; }),
               keys.end());
  }
  std::sort(at(begin), keys.end());
}

enum class ExpiredKeys : bool { kSkip, kInclude };

// Appends the first `count` keys in the order of their hash positions, beginning at `position`, and
// further ones that share the hash position of the last one. The result does not depend on where
// the parts of the slot begin, because keys with the same hash position are in the same part.
void add_first(const SlotTable& entries, std::uint64_t position, std::size_t count,
               std::uint64_t now_ms, ExpiredKeys expired_keys, std::vector<PositionedKey>& keys) {
  const std::size_t begin = keys.size();
  std::optional<std::uint64_t> part = position;
  for (; part && keys.size() - begin < count; part = entries.next_part(*part)) {
    const std::size_t old = keys.size();
    for_each_entry(entries.part_of(*part), [&](const Entry& entry) {
      const bool expired = has_expired(entry, now_ms);
      if (expired && expired_keys == ExpiredKeys::kSkip) return;
      const PositionedKey key{position_of(entry.key()), entry.key(), expired};
      if (key.position >= position) keys.push_back(key);
    });
    keep_first(keys, old, count - (old - begin));
  }
}

// Counts the work of add_first() between two hash positions; without `end`, up to the last one. It
// reads whole parts, whose borders differ between replicas, so half of a full part stands for them.
void count_search_in_slot(const Keyspace& keyspace, std::uint16_t slot, std::uint64_t begin,
                          std::optional<std::uint64_t> end) {
  constexpr std::uint64_t kInPart = 400, kPositions = std::uint64_t{1} << kHashPositionBits;
  const std::uint64_t size = keyspace.size_of_slot(slot);
  if (size == 0) return;
  const std::uint64_t keys =
      size <= kInPart ? size
                      : kInPart + (end.value_or(kPositions) - begin) / (kPositions / size) / 2;
  count_work(Effort::kKeyVisit, keys);
  count_work(Effort::kCopy, 2 * keys * (keyspace.key_bytes() / keyspace.size()));
}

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
  for (; const auto key = next_due(keys_.deadlines()); ++removed) erase_at(keys_.locate(*key));
  while (const auto key = next_due(keys_.field_deadlines()))
    removed += erase_expired_fields(*key, count - removed);
  return removed;
}

void Keyspace::report_expired(std::uint64_t after_ms) const {
  const std::uint64_t until_ms = expired_until_ms();
  if (until_ms <= after_ms) return;
  const auto report_visible = [&](const Entry& entry) {
    if (!is_hidden(key_slot(entry.key()))) notifier_->changed(entry.key());
  };
  keys_.deadlines().for_each_between(after_ms, until_ms, report_visible);
  keys_.field_deadlines().for_each_between(0, until_ms, [&](const Entry& entry) {
    const auto& hash = *find_in<collection::Hash>(entry.content());
    if (hash.expired(until_ms) > hash.expired(after_ms)) report_visible(entry);
  });
}

std::size_t Keyspace::erase_expired_fields(std::string_view key, std::size_t count) {
  if (const Location location = keys_.locate(key);
      has_expired(***location.entry, expired_until_ms())) {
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
  return erased;
}

KeyTables::Location Keyspace::locate_unexpired(std::string_view key) {
  count_work(Effort::kKeySearch, key.size());
  Location location = keys_.locate(key);
  if (location.entry && has_expired(***location.entry, expired_until_ms())) {
    erase_at(location);
    location.entry.reset();
  }
  return location;
}

template <class Change>
void Keyspace::change(std::uint16_t slot, const EntryHandle& entry, const Change& change) {
  count_work(Effort::kKeyChange, depth_of(size()));
  if (!journal_.has_changed(*entry)) count_first_change(*this, *entry);
  keys_.mark_changed(slot);
  report_change(entry->key(),
                journal_.has_changed(*entry) ? KeyChange::kWrittenAgain : KeyChange::kWritten);
  if (snapshot_ != nullptr) snapshot_->before_change(entry);
  journal_.before_change(entry);
  const Usage usage = cached_.remove(*entry);
  keys_.forget(*entry);
  change();
  entry->set_revision(revisions_.next());
  keys_.remember(*entry);
  cached_.add(*entry, usage);
}

const EntryHandle& Keyspace::insert(const Location& location, EntryHandle entry) {
  count_work(Effort::kKeyChange, depth_of(size()));
  report_change(entry->key());
  report(EventClass::kNew, "new", entry->key());
  journal_.before_insert(entry->key());
  entry->set_revision(revisions_.next());
  return attach(location, std::move(entry));
}

const EntryHandle& Keyspace::attach(const Location& location, EntryHandle entry) {
  if (snapshot_ != nullptr && !keys_.slot(location.slot).has_room(location.position))
    snapshot_->forget_entry(location.slot);
  entry->done_snapshot = snapshots_begun_;
  const EntryHandle& attached = keys_.insert(location, std::move(entry));
  cached_.add(*attached);
  return attached;
}

void Keyspace::set(std::string_view key, std::string_view value, std::uint64_t expires_ms) {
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
}

void Keyspace::put(EntryHandle entry) {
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
  entry.discard_large(garbage());
}

void Keyspace::edit(std::string_view key, Type type, absl::FunctionRef<bool(Content&)> change,
                    KeyJournal::Inverse inverse) {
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
  const bool has_inverse = static_cast<bool>(inverse);
  if (has_inverse) {
    journal_.before_change(entry, std::move(inverse));
  } else {
    journal_.before_change(entry);
  }
  const bool was_reported = journal_.has_changed(*entry);
  const Usage usage = cached_.remove(*entry);
  keys_.forget(*entry);
  const bool has_changed = change(entry.edit());
  if (has_changed) entry->set_revision(revisions_.next());
  keys_.remember(*entry);
  cached_.add(*entry, usage);
  if (!has_changed) return;
  if (!was_reported && journal_.is_open()) {
    count_first_change(*this, *entry);
    const std::uint64_t leaf_bytes = type == Type::kList ? 12 << 10 : 2 << 10;
    if (!has_inverse) count_work(Effort::kUndoCopy, std::min(weight_of(*entry), leaf_bytes));
  }
  if (is_empty(entry->content())) {
    erase_at(location);
    report(EventClass::kGeneric, "del", key);
  } else {
    keys_.mark_changed(location.slot);
    report_change(key, was_reported ? KeyChange::kWrittenAgain : KeyChange::kWritten);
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
  change(location.slot, entry, [&] { entry.set_expiry(expires_ms); });
  return true;
}

bool Keyspace::erase(std::string_view key) {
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
      report(EventClass::kHash, "hexpired", entry.key());
      report(EventClass::kGeneric, "del", entry.key());
    }
  }
  detach(location);
}

void Keyspace::detach(const Location& location) {
  cached_.remove(***location.entry);
  if (snapshot_ != nullptr) snapshot_->before_erase(location.slot, *location.entry);
  const bool has_moved = keys_.erase(location, garbage());
  if (has_moved && snapshot_ != nullptr) snapshot_->forget_entry(location.slot);
}

// Many keys are not named one by one, so that the time does not depend on their number.
void Keyspace::note_removal_of_all() {
  count_work(Effort::kSlotVisit, 2 * kSlotCount);
  const bool names_keys = size() <= RemovedKeys::kKept;
  if (!names_keys) revisions_.removed_keys().add_unnamed(revision());
  std::vector<RemovedKeys::Key> named;
  for (std::uint16_t slot = 0; slot < kSlotCount; ++slot) {
    if (keys_.slot(slot).empty()) continue;
    note_removal(slot, revisions_.next());
    if (!names_keys) continue;
    keys_.slot(slot).for_each([&](const Entry& entry) {
      named.push_back(RemovedKeys::key_of(entry.key(), entry.revision()));
    });
  }
  std::ranges::sort(named, {}, &RemovedKeys::Key::revision);  // the order of tables may differ
  for (const RemovedKeys::Key& key : named) revisions_.removed_keys().add(key);
}

void Keyspace::clear() {
  if (size() == 0) return;
  report_change(std::nullopt);
  note_removal_of_all();
  empty_cache_index();
  const std::uint64_t cleared_bytes = footprint();
  auto cleared = std::make_unique<KeyTables>(std::exchange(keys_, {}));
  keep_staged_keys(*cleared);
  if (!journal_.is_open()) return drop_keys(std::move(cleared));
  // After the first clear() of a step, all keys are the step's own, and are destroyed at once.
  if (cleared_ == nullptr) cleared_ = std::move(cleared);
  journal_.stop_saving_keys(cleared_bytes);
}

void Keyspace::drop_keys(std::unique_ptr<KeyTables> cleared) {
  const KeyTables::Totals& totals = cleared->totals();
  const bool has_snapshot = snapshot_ != nullptr && snapshot_->needs_tables();
  if (has_snapshot) snapshot_->take_tables(std::exchange(cleared->slots(), {}), totals.bytes);
  // A few keys are destroyed now. One log entry can contain thousands of FLUSHALLs, and tables in
  // dropped_ take memory until the whole entry is applied.
  const bool has_little = totals.size < kSlotCount && totals.bytes < kSlotCount * sizeof(Slot);
  if (has_snapshot || !has_little) dropped_.push_back({.keys = std::move(cleared)});
}

void Keyspace::commit_step() {
  journal_.commit(garbage_);
  revisions_.removed_keys().commit_step();
  if (cleared_ != nullptr) drop_keys(std::move(cleared_));
}

void Keyspace::remove_keys_of_step() {
  if (cleared_ != nullptr) {
    empty_cache_index();
    keys_ = std::move(*std::exchange(cleared_, nullptr));
  }
  journal_.apply_inverses(keys_);
  for (const EntryHandle& old : journal_.saved_entries()) {
    if (old->revision() == 0 && planted(Bug::kUndoKeepsNewKeys)) continue;
    if (const Location location = keys_.locate(old->key()); location.entry) detach(location);
  }
}

// A snapshot in progress has kept the old version of every entry that the step has changed. So it
// does not need the entries that are put back.
void Keyspace::undo_step() {
  const KeyJournal::Saved saved = journal_.undo_patches();
  for (const EntryHandle& old : saved.entries) {
    if (old->revision() == 0) continue;
    const Location location = keys_.locate(old->key());
    attach(location, old.take());
  }
  if (!planted(Bug::kUndoKeepsRemovals)) {
    for (const auto& [slot, revision] : saved.removals | std::views::reverse) {
      revisions_.set_last_removal(slot, revision);
    }
  }
  revisions_.removed_keys().undo_step();
  revisions_.set(saved.counters.revision, saved.counters.all_changed);
  expired_ = saved.counters.expired;
}

void Keyspace::empty_cache_index() {
  constexpr std::size_t kFewKeys = 10'000;  // these are destroyed at once
  auto all = cached_.take_members();
  if (std::ranges::any_of(all, [](const auto& members) { return members.size() > kFewKeys; })) {
    dropped_.push_back({.cached = std::move(all)});
  }
}

void Keyspace::follow_caches(std::span<Cache> caches, const Feeds* feeds) {
  CacheIndex index(caches, database_);
  if (!index.has_same_caches(cached_)) {
    empty_cache_index();
    cached_ = std::move(index);
  }
  cached_.spare_streams(feeds, database_);
}

// The uses of older keys are not known, so their last changes stand for them.
std::size_t Keyspace::index_caches(std::size_t count) {
  constexpr std::size_t kSlotsPerKey = 32;  // a key takes as long as this many empty slots
  auto& [next_slot, position] = cached_.cursor;
  if (size() == 0) next_slot = kSlotCount;
  std::size_t done = 0;
  std::vector<PositionedKey> keys;
  while (is_indexing_caches() && done < count) {
    const auto slot = static_cast<std::uint16_t>(next_slot);
    ScanStep step{.count = slot % kSlotsPerKey == 0 ? 1U : 0U, .next = std::nullopt};
    keys.clear();
    if (size_of_slot(slot) > 0) step = add_keys(slot, position, count, keys);
    for (const PositionedKey& key : keys) {
      const Entry& entry = *keys_.find(slot, key.key);
      // The revisions up to the floor were skipped, so they don't stand for any time.
      const std::uint64_t changes = std::max<std::uint64_t>(revision() - revisions_.floor(), 1);
      const std::uint64_t age = std::min(revision() - entry.revision(), changes);
      cached_.add_old(entry,
                      static_cast<std::uint32_t>(age * UsageClock::kTicksPerRound / changes));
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
    cached_.note_read(args[at], database_, is_own);
  });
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

// The numbers of snapshots wrap around. Every complete snapshot leaves its number in all entries.
// So an entry can have the next number only if 65,535 snapshots in a row were abandoned.
void Keyspace::begin_snapshot(std::uint32_t database) {
  end_snapshot();
  if (static_cast<std::uint16_t>(snapshots_begun_ + 1) == last_complete_snapshot_) {
    for (const Slot& slot : keys_.slots()) {
      slot.entries.for_each([&](Entry& entry) { entry.done_snapshot = snapshots_begun_; });
    }
    last_complete_snapshot_ = snapshots_begun_;
  }
  snapshot_ = std::make_unique<KeyspaceSnapshot>(++snapshots_begun_, database);
}

bool Keyspace::put_snapshot(std::size_t bytes, std::string& chunk) {
  const bool has_more = snapshot_->put_next(keys_.slots(), bytes, chunk, garbage_);
  if (!has_more) last_complete_snapshot_ = snapshots_begun_;
  return has_more;
}

void Keyspace::end_snapshot() {
  if (snapshot_ != nullptr &&
      (snapshot_->bytes_waiting() > 0 || snapshot_->is_inside_collection())) {
    dropped_.push_back({.snapshot = std::move(snapshot_)});
  }
  snapshot_ = nullptr;
}

const Entry* Keyspace::find(std::string_view key) const {
  count_work(Effort::kKeySearch, key.size());
  const Entry* entry = keys_.find(key_slot(key), key);
  return entry == nullptr || has_expired(*entry, expired_until_ms()) ? nullptr : entry;
}

Keyspace Keyspace::excerpt(std::span<const Entry* const> entries) const {
  Keyspace copy;
  copy.now_ms_ = now_ms_;
  copy.holds_expiry_ = holds_expiry_;
  copy.keys_ = KeyTables::of_copies(entries);
  return copy;
}

Keyspace::ScanStep Keyspace::add_keys(std::uint16_t slot, std::uint64_t position, std::size_t count,
                                      std::vector<PositionedKey>& keys, bool with_expired) const {
  CHECK(count > 0);
  const std::size_t begin = keys.size();
  add_first(keys_.slot(slot), position, count, expired_until_ms(), ExpiredKeys::kInclude, keys);
  ScanStep step{.count = keys.size() - begin, .next = std::nullopt};
  if (step.count >= count) step.next = keys.back().position + 1;
  count_search_in_slot(*this, slot, position, step.next);
  count_work(Effort::kKeyVisit, 3 * step.count);
  if (with_expired) return step;
  const auto added =
      std::ranges::subrange(keys.begin() + static_cast<std::ptrdiff_t>(begin), keys.end());
  const auto expired = std::ranges::remove_if(added, &PositionedKey::has_expired);
  keys.erase(expired.begin(), expired.end());
  return step;
}

std::vector<PositionedKey> Keyspace::keys_from(std::uint16_t slot, std::uint64_t position,
                                               std::size_t count) const {
  std::vector<PositionedKey> keys;
  if (is_hidden(slot)) return keys;
  add_first(keys_.slot(slot), position, count, expired_until_ms(), ExpiredKeys::kSkip, keys);
  if (count == 0) return keys;
  count_search_in_slot(*this, slot, position,
                       keys.size() < count ? std::nullopt : std::optional(keys.back().position));
  return keys;
}

const Entry* Keyspace::nth_of_slot(std::uint16_t slot, std::size_t nth) const {
  if (nth >= size_of_slot(slot) || is_hidden(slot)) return nullptr;
  const Entry& entry = keys_.slot(slot).nth(nth);
  return has_expired(entry, expired_until_ms()) ? nullptr : &entry;
}

// The version of an existing key is even, that of a missing one odd. An expired key counts as
// missing, whether or not it has been removed.
std::uint64_t Keyspace::version_of(std::string_view key) const {
  const std::uint16_t slot = key_slot(key);
  const std::uint64_t removal = std::max(revisions_.last_removal(slot), revisions().all_changed);
  const Entry* entry = keys_.find(slot, key);
  if (entry == nullptr) return removal * 2 + 1;
  return has_expired(*entry, expired_until_ms()) ? std::max(removal, entry->revision()) * 2 + 1
                                                 : revision_of(*entry) * 2;
}

std::uint64_t Keyspace::exact_version_of(std::string_view key) const {
  return find(key) == nullptr ? revision() * 2 + 1 : version_of(key);
}

// If a missing key was created since, it got a revision above `watched_at`.
bool Keyspace::may_have_changed(std::string_view key, std::uint64_t version,
                                std::uint64_t& work) const {
  const std::uint64_t present = version_of(key);
  if (version % 2 == 0 || present % 2 == 0) return present != version;
  const std::uint64_t watched_at = version / 2;
  if (watched_at > revision()) return true;  // the version is from before a restore
  if (present <= version) return false;      // nothing was removed from the slot
  const Entry* expired = keys_.find(key_slot(key), key);
  if (expired != nullptr && expired->revision() > watched_at) return true;
  work += revisions().removed_keys.size();
  return revisions().all_changed > watched_at || revisions().removed_keys.may_have(key, watched_at);
}

void Keyspace::forget_removed_keys() {
  revisions_.removed_keys() = {};
  revisions_.removed_keys().add_unnamed(revision());
}

void Keyspace::restore_revisions(const Revisions& revisions) {
  revisions_.removed_keys() = revisions.removed_keys;
  revisions_.set(revisions.last, revisions.all_changed);
  for (std::size_t slot = 0; slot < revisions.removals.size(); ++slot) {
    revisions_.set_last_removal(static_cast<std::uint16_t>(slot), revisions.removals[slot]);
  }
}

bool Keyspace::restore(std::uint16_t slot, EntryHandle entry) {
  CHECK(snapshot_ == nullptr);
  if (entry->revision() == 0 || entry->revision() > revision()) return false;
  return keys_.restore(slot, std::move(entry));
}

}  // namespace holdfast::kv
