#include "kv/index/indexer.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/planted.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/text.hpp"
#include "kv/store/databases.hpp"

namespace holdfast::kv {

const Keyspace& Indexer::keyspace(std::uint32_t database) const {
  return std::as_const(databases_)[database];
}

bool Indexer::needs_definitions() const {
  return definitions_digest_ != databases_.indexes().digest() ||
         std::ranges::any_of(by_database_, [&](const auto& indexed) {
           return !keyspace(indexed.first).dirty_keys().is_following();
         });
}

bool Indexer::has_work() const {
  return !retired_.empty() || needs_definitions() ||
         std::ranges::any_of(by_database_, [&](const auto& indexed) {
           return indexed.second.is_scanning() || keyspace(indexed.first).dirty_keys().size() > 0;
         });
}

// The scan has a share of its own, so that a steady flow of writes can't stall it.
void Indexer::step(std::uint64_t work_max) {
  if (!has_work()) return;
  if (needs_definitions()) take_definitions();
  free_retired();
  std::uint64_t for_changes = work_max;
  std::uint64_t for_scans = retired_.empty() ? work_max / 4 + 1 : 0;
  for (auto& [database, indexes] : by_database_) {
    for_changes -= std::min(for_changes, indexes.read_dirty_keys(keyspace(database), for_changes));
    for_scans -= std::min(for_scans, indexes.scan(keyspace(database), for_scans));
  }
  recount();
}

void Indexer::take_definitions() {
  std::map<std::uint32_t, std::vector<IndexDefinitions::Defined>> wanted;
  for (const auto& [name, defined] : databases_.indexes().all()) {
    wanted[name.first].push_back(defined);
    by_database_.try_emplace(name.first, retired_);
  }
  for (auto& [database, indexes] : by_database_)
    indexes.define(wanted[database], databases_[database]);
  std::erase_if(by_database_, [](const auto& indexed) { return indexed.second.all().empty(); });
  definitions_digest_ = databases_.indexes().digest();
}

void Indexer::free_retired() {
  constexpr std::size_t kPartsAtOnce = 4;
  for (std::size_t left = kPartsAtOnce + retired_.size(); left > 0 && !retired_.empty(); --left) {
    if (!retired_.back().destroy_part()) retired_.pop_back();
  }
}

void Indexer::recount() {
  bytes_ = 0;
  incomplete_ = 0;
  for (const DatabaseIndexes& indexes : by_database_ | std::views::values) {
    for (const DerivedIndex& index : indexes.all() | std::views::values) {
      bytes_ += index.bytes();
      if (!index.postings || index.slots_left > 0) ++incomplete_;
    }
  }
}

// The memory of retired indexes will soon be free, so nothing is decided before that.
std::string Indexer::limit_memory(const Memory& memory) {
  if (!retired_.empty()) return {};
  const std::uint64_t used_bytes = std::max(memory.data_bytes, memory.heap_bytes);
  if (used_bytes > memory.limit_bytes) return give_up_largest(memory);
  if (!is_any_incomplete()) return {};
  for (auto& [database, indexes] : by_database_)
    indexes.maybe_retry(keyspace(database), memory.limit_bytes - used_bytes);
  return {};
}

// An index that already serves searches goes last, and never because of passing buffers.
std::string Indexer::give_up_largest(const Memory& memory) {
  std::vector<IndexStatus> held = status();
  std::erase_if(held, [&](const IndexStatus& index) {
    return index.lacks_memory || (index.percent == 100 && memory.data_bytes <= memory.limit_bytes);
  });
  if (held.empty()) return {};
  const IndexStatus& largest = *std::ranges::max_element(held, {}, [](const IndexStatus& index) {
    return std::pair(index.percent < 100, index.bytes);
  });
  by_database_.at(largest.database).give_up(largest.name, keyspace(largest.database));
  recount();
  return "the index '" + printable(largest.name, 128) + "' of database " +
         std::to_string(largest.database) +
         " does not fit into --memory-limit, so its searches get OOM at this node. Raise the "
         "limit, delete keys, or drop an index";
}

const DerivedIndex* Indexer::find(std::uint32_t database,
                                  const IndexDefinitions::Defined& defined) const {
  const auto indexed = by_database_.find(database);
  if (indexed == by_database_.end() || !keyspace(database).dirty_keys().is_following())
    return nullptr;
  const DatabaseIndexes::ByName& all = indexed->second.all();
  const auto found = all.find(defined.definition->name);
  if (found == all.end() || found->second.defined.digest != defined.digest) return nullptr;
  return &found->second;
}

bool Indexer::is_behind(std::uint32_t database, const IndexDefinitions::Defined& defined) const {
  const DerivedIndex* index = find(database, defined);
  if (index == nullptr) return true;
  if (!index->postings || planted(Bug::kSearchBeforeIndexed)) return false;
  return index->slots_left > 0 || keyspace(database).dirty_keys().size() > 0;
}

std::vector<IndexStatus> Indexer::status() const {
  std::vector<IndexStatus> all;
  for (const auto& [database, indexes] : by_database_) {
    for (const auto& [name, index] : indexes.all()) {
      all.push_back({.database = database,
                     .name = name,
                     .documents = index.postings ? index.postings->size() : 0,
                     .failures = index.postings ? index.postings->failures().count : 0,
                     .bytes = index.bytes(),
                     .percent = index.percent(),
                     .lacks_memory = !index.postings});
    }
  }
  return all;
}

}  // namespace holdfast::kv
