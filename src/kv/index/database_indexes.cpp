#include "kv/index/database_indexes.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "collection/hash.hpp"
#include "json/document.hpp"
#include "kv/store/key_scan.hpp"

namespace holdfast::kv {

KeyVersion indexed_version(const Keyspace& keyspace, std::string_view key) {
  const Entry* entry = keyspace.tables().find(key);
  if (entry != nullptr && entry->type() == Type::kHash)
    return {search::Source(*find_in<collection::Hash>(entry->content())), entry->expires_ms()};
  if (entry != nullptr && entry->type() == Type::kJson)
    return {search::Source(*find_in<json::Document>(entry->content())), entry->expires_ms()};
  return {};
}

std::uint64_t indexed_weight(const Keyspace& keyspace, std::string_view key) {
  const Entry* entry = keyspace.tables().find(key);
  const bool is_document =
      entry != nullptr && (entry->type() == Type::kHash || entry->type() == Type::kJson);
  return is_document ? entry->value_weight() : 0;
}

std::uint64_t work_to_reread(const QueuedIndex& index, const Keyspace& keyspace,
                             std::string_view key) {
  if (const auto measured = index.postings().work_to_replace(key)) return *measured;
  const std::uint64_t unread = indexed_weight(keyspace, key);
  return unread == 0 ? 0 : work_of_bytes(unread);
}

std::uint64_t DerivedIndex::bytes() const {
  return (queued ? queued->bytes() : 0) + (previous ? previous->bytes() : 0);
}

std::uint64_t DerivedIndex::percent() const {
  if (is_built) return 100;
  if (!queued || slots_left >= kSlotCount) return 0;
  return 99 * (kSlotCount - slots_left) / kSlotCount;
}

void DatabaseIndexes::define(const std::vector<IndexDefinitions::Defined>& wanted,
                             const Keyspace& keyspace, bool is_rebuild) {
  DirtyKeys& dirty = keyspace.dirty_keys();
  ByName old = std::exchange(indexes_, {});
  std::vector<std::string> prefixes;
  by_prefix_.clear();
  for (const IndexDefinitions::Defined& defined : wanted) {
    DerivedIndex& index = indexes_[defined.definition->name];
    const auto kept = old.find(defined.definition->name);
    DerivedIndex* former = dirty.is_following() && kept != old.end() ? &kept->second : nullptr;
    if (former != nullptr && former->defined.digest == defined.digest) {
      index = std::move(old.extract(kept).mapped());
    } else {
      index.defined = defined;
      index.is_rebuilding = is_rebuild;
      begin(index);
      if (former != nullptr && defined.definition->extends(*former->defined.definition)) {
        index.previous.swap(former->is_built ? former->queued : former->previous);
        index.is_rebuilding |= former->is_rebuilding;
      }
    }
    for (const std::string& prefix : defined.definition->prefixes) {
      by_prefix_[prefix].push_back(&index);
      prefixes.push_back(prefix);
    }
  }
  for (DerivedIndex& index : old | std::views::values) {
    retire(index.queued);
    retire(index.previous);
  }
  if (wanted.empty()) return dirty.note_all();
  dirty.follow(std::move(prefixes));
}

// Starts to build an index. All indexes share one scan, which cycles through the slots, and a new
// index takes part for one full cycle. If the index joins in the middle of a slot, it has missed
// some keys there, so that slot is visited again at the end.
void DatabaseIndexes::begin(DerivedIndex& index) {
  index.queued.emplace(*index.defined.definition);
  slots_left_ = index.slots_left = kSlotCount + (position_ == 0 ? 0U : 1U);
}

void DatabaseIndexes::retire(std::optional<QueuedIndex>& index) {
  if (index) retired_.push_back(std::move(*index));
  index.reset();
}

void DatabaseIndexes::notice_built() {
  if (lacks_unreadable_key_) return;
  for (DerivedIndex& index : indexes_ | std::views::values) {
    if (index.is_built || !index.queued || index.slots_left > 0 ||
        (index.queued->has_changes() && index.queued->read_turn() < index.scanned_turn))
      continue;
    index.is_built = true;
    index.is_rebuilding = false;
    retire(index.previous);
  }
}

void DatabaseIndexes::give_up(const std::string& name, const Keyspace& keyspace) {
  constexpr std::uint64_t kMarginBytes = 4 << 20;
  DerivedIndex& index = indexes_.at(name);
  if (index.previous) return retire(index.previous);
  index.retry_room_bytes = 2 * index.bytes() + kMarginBytes;
  index.retry_data_bytes = keyspace.memory() - keyspace.memory() / 8;
  retire(index.queued);
  index.slots_left = 0;
  index.scanned_turn = 0;
  index.is_built = index.is_rebuilding = false;
}

void DatabaseIndexes::maybe_retry(const Keyspace& keyspace, std::uint64_t room_bytes) {
  for (DerivedIndex& index : indexes_ | std::views::values) {
    if (index.queued) continue;
    if (room_bytes >= index.retry_room_bytes || keyspace.memory() < index.retry_data_bytes)
      begin(index);
  }
}

// Reads a document that was cold when an index came to cover it. If that fails, the key stays
// dirty, so searches wait until it is repaired, and never miss it.
bool DatabaseIndexes::warm(Keyspace& keyspace, std::string_view key, std::uint64_t& work) {
  constexpr std::uint64_t kDiskReadWork = 20'000;
  const auto found = keyspace.stored().tables().locate(key).entry;
  if (!found || !(**found)->is_cold() || indexed_weight(keyspace, key) == 0) return true;
  work += kDiskReadWork;
  if (!(**found)->is_readable()) {
    keyspace.dirty_keys().note(key);
    lacks_unreadable_key_ = true;
    return false;
  }
  keyspace.stored().warm(**found);
  return true;
}

// Queues the key's current value for the indexes that cover the key, and returns the work done.
// This includes expired keys, and keys of slots that this shard does not serve, because both may
// become visible later without any write.
//
// `scan_turn` is nonzero if the key comes from the scan that builds new indexes. The document's
// size then counts as work too, so that the scan queues little at a time. A long queue could make
// writers wait.
std::uint64_t DatabaseIndexes::pass_key(Keyspace& keyspace, std::string_view key,
                                        std::uint64_t scan_turn) {
  constexpr std::uint64_t kKeyWork = 500;
  constexpr std::uint64_t kScannedByteWork = 2;
  std::uint64_t work = kKeyWork;
  for_each_prefix_of(key, by_prefix_, [&](const auto& covering) {
    if (keyspace.cold().keys > 0 && !warm(keyspace, key, work)) return false;
    const KeyVersion version = indexed_version(keyspace, key);
    const auto pass = [&](QueuedIndex& index) {
      index.add(key, version, scan_turn != 0);
      work += kKeyWork;
    };
    for (DerivedIndex* index : covering.second) {
      if (scan_turn == 0) {
        if (index->queued) pass(*index->queued);
        if (index->previous) pass(*index->previous);
      } else if (index->slots_left > 0 && !version.source.empty()) {
        pass(*index->queued);
        index->scanned_turn = scan_turn;
        work += version.source.weight() * kScannedByteWork;
      }
    }
    return true;
  });
  return work;
}

std::uint64_t DatabaseIndexes::pass_dirty_keys(Keyspace& keyspace, std::uint64_t work_max) {
  DirtyKeys& dirty = keyspace.dirty_keys();
  std::uint64_t work = 0;
  while (dirty.size() > 0 && work < work_max) work += pass_key(keyspace, dirty.take_oldest(), 0);
  if (dirty.size() == 0) lacks_unreadable_key_ = false;
  return work;
}

// Continues the scan that queues existing keys for the indexes being built. To keep the queues
// short, it does nothing until the indexes have begun to process the keys of the previous call.
std::uint64_t DatabaseIndexes::scan(Keyspace& keyspace, std::uint64_t turn,
                                    std::uint64_t work_max) {
  const auto is_ahead = [](const DerivedIndex& index) {
    return index.slots_left > 0 && index.scanned_turn > index.queued->moment().turn;
  };
  if (!is_scanning() || std::ranges::any_of(indexes_ | std::views::values, is_ahead)) return 0;
  std::uint64_t work = 0;
  while (is_scanning() && work < work_max) {
    std::size_t empty = keyspace.size() == 0 ? slots_left_ : 0;
    while (empty < slots_left_ &&
           keyspace.size_of_slot(static_cast<std::uint16_t>((slot_ + empty) % kSlotCount)) == 0)
      ++empty;
    if (empty > 0) {
      pass_slots(empty, turn);
    } else {
      work += scan_in_slot(keyspace, turn, work_max - work);
    }
  }
  return work;
}

std::uint64_t DatabaseIndexes::scan_in_slot(Keyspace& keyspace, std::uint64_t turn,
                                            std::uint64_t work_max) {
  constexpr std::size_t kScannedAtOnce = 256;
  std::vector<PositionedKey> keys;
  const ScanStep step = add_keys(keyspace, slot_, position_, kScannedAtOnce, keys, true);
  std::uint64_t work = 0;
  for (const PositionedKey& key : keys) {
    if (work >= work_max && key.position != keys.front().position) {
      position_ = key.position;
      return work;
    }
    work += pass_key(keyspace, key.key, turn);
  }
  position_ = step.next.value_or(0);
  if (!step.next) pass_slots(1, turn);
  return work;
}

void DatabaseIndexes::pass_slots(std::size_t count, std::uint64_t turn) {
  slot_ = static_cast<std::uint16_t>((slot_ + count) % kSlotCount);
  position_ = 0;
  slots_left_ = 0;
  for (DerivedIndex& index : indexes_ | std::views::values) {
    if (index.slots_left > 0 && index.slots_left <= count) index.scanned_turn = turn;
    index.slots_left -= std::min(index.slots_left, count);
    slots_left_ = std::max(slots_left_, index.slots_left);
  }
}

}  // namespace holdfast::kv
