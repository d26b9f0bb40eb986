#include "kv/index/database_indexes.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/prefixes.hpp"
#include "collection/hash.hpp"
#include "json/document.hpp"
#include "kv/store/key_scan.hpp"

namespace holdfast::kv {
namespace {

std::uint64_t update_postings(search::Index& postings, std::string_view key, const Entry* entry) {
  if (entry != nullptr && entry->type() == Type::kHash)
    return postings.put(key, *find_in<collection::Hash>(entry->content()), entry->expires_ms());
  if (entry != nullptr && entry->type() == Type::kJson)
    return postings.put(key, *find_in<json::Document>(entry->content()), entry->expires_ms());
  return postings.erase(key);
}

}  // namespace

std::uint64_t DerivedIndex::percent() const {
  if (!postings || slots_left >= kSlotCount) return 0;
  return 100 * (kSlotCount - slots_left) / kSlotCount;
}

void DatabaseIndexes::define(const std::vector<IndexDefinitions::Defined>& wanted,
                             const Keyspace& keyspace) {
  DirtyKeys& dirty = keyspace.dirty_keys();
  ByName old = std::exchange(indexes_, {});
  std::vector<std::string> prefixes;
  by_prefix_.clear();
  for (const IndexDefinitions::Defined& defined : wanted) {
    DerivedIndex& index = indexes_[defined.definition->name];
    const auto kept = old.find(defined.definition->name);
    if (dirty.is_following() && kept != old.end() &&
        kept->second.defined.digest == defined.digest) {
      index = std::move(old.extract(kept).mapped());
    } else {
      index.defined = defined;
      begin(index);
    }
    for (const std::string& prefix : defined.definition->prefixes) {
      by_prefix_[prefix].push_back(&index);
      prefixes.push_back(prefix);
    }
  }
  for (DerivedIndex& index : old | std::views::values) retire(index);
  if (wanted.empty()) return dirty.note_all();
  dirty.follow(std::move(prefixes));
}

// If the scan is inside a slot, the index needs that slot a second time.
void DatabaseIndexes::begin(DerivedIndex& index) {
  index.postings.emplace(*index.defined.definition);
  slots_left_ = index.slots_left = kSlotCount + (position_ == 0 ? 0U : 1U);
}

void DatabaseIndexes::retire(DerivedIndex& index) {
  if (index.postings) retired_.push_back(std::move(*index.postings));
  index.postings.reset();
  index.slots_left = 0;
}

void DatabaseIndexes::give_up(const std::string& name, const Keyspace& keyspace) {
  constexpr std::uint64_t kMarginBytes = 4 << 20;
  DerivedIndex& index = indexes_.at(name);
  index.retry_room_bytes = 2 * index.bytes() + kMarginBytes;
  index.retry_data_bytes = keyspace.memory() - keyspace.memory() / 8;
  retire(index);
}

void DatabaseIndexes::maybe_retry(const Keyspace& keyspace, std::uint64_t room_bytes) {
  for (DerivedIndex& index : indexes_ | std::views::values) {
    if (index.postings) continue;
    if (room_bytes >= index.retry_room_bytes || keyspace.memory() < index.retry_data_bytes)
      begin(index);
  }
}

// Expired and hidden keys are indexed too, because they may become visible without a change.
std::uint64_t DatabaseIndexes::read_key(const Keyspace& keyspace, std::string_view key,
                                        Receivers receivers) {
  constexpr std::uint64_t kKeyWork = 300;
  std::uint64_t work = kKeyWork;
  for_each_prefix_of(key, by_prefix_, [&](const auto& covering) {
    const Entry* entry = keyspace.tables().find(key);
    for (DerivedIndex* index : covering.second) {
      if (index->postings && (receivers == Receivers::kAll || index->slots_left > 0))
        work += update_postings(*index->postings, key, entry);
    }
    return true;
  });
  return work;
}

// Searches wait until no key is dirty. So a backlog must shrink in each turn, however many keys
// the turn has changed.
std::uint64_t DatabaseIndexes::read_dirty_keys(const Keyspace& keyspace, std::uint64_t work_max) {
  DirtyKeys& dirty = keyspace.dirty_keys();
  while (backlog_ > 0 && dirty.size() >= backlog_)
    read_key(keyspace, dirty.take_oldest(), Receivers::kAll);
  std::uint64_t work = 0;
  while (dirty.size() > 0 && work < work_max)
    work += read_key(keyspace, dirty.take_oldest(), Receivers::kAll);
  backlog_ = dirty.size();
  return work;
}

std::uint64_t DatabaseIndexes::scan(const Keyspace& keyspace, std::uint64_t work_max) {
  std::uint64_t work = 0;
  while (is_scanning() && work < work_max) {
    std::size_t empty = keyspace.size() == 0 ? slots_left_ : 0;
    while (empty < slots_left_ &&
           keyspace.size_of_slot(static_cast<std::uint16_t>((slot_ + empty) % kSlotCount)) == 0)
      ++empty;
    if (empty > 0) {
      pass_slots(empty);
    } else {
      work += scan_in_slot(keyspace, work_max - work);
    }
  }
  return work;
}

std::uint64_t DatabaseIndexes::scan_in_slot(const Keyspace& keyspace, std::uint64_t work_max) {
  constexpr std::size_t kScannedAtOnce = 256;
  std::vector<PositionedKey> keys;
  const ScanStep step = add_keys(keyspace, slot_, position_, kScannedAtOnce, keys, true);
  std::uint64_t work = 0;
  for (const PositionedKey& key : keys) {
    if (work >= work_max && key.position != keys.front().position) {
      position_ = key.position;
      return work;
    }
    work += read_key(keyspace, key.key, Receivers::kIncomplete);
  }
  position_ = step.next.value_or(0);
  if (!step.next) pass_slots(1);
  return work;
}

void DatabaseIndexes::pass_slots(std::size_t count) {
  slot_ = static_cast<std::uint16_t>((slot_ + count) % kSlotCount);
  position_ = 0;
  slots_left_ = 0;
  for (DerivedIndex& index : indexes_ | std::views::values) {
    index.slots_left -= std::min(index.slots_left, count);
    slots_left_ = std::max(slots_left_, index.slots_left);
  }
}

}  // namespace holdfast::kv
