#include "kv/index/indexer.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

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
  return has_own_work_ || !retired_.empty() || needs_definitions() ||
         std::ranges::any_of(by_database_, [&](const auto& indexed) {
           return indexed.second.is_scanning() || keyspace(indexed.first).dirty_keys().size() > 0;
         });
}

void Indexer::step(std::uint64_t work_max, Instant now) {
  ++turn_;
  now_ = now;
  step_work_ = work_max;
  if (!has_work()) {
    catch_up_ = CatchUp::kNone;
    return;
  }
  if (needs_definitions()) take_definitions();
  free_retired();
  std::uint64_t for_dirty_keys = work_max;
  std::uint64_t for_scans = retired_.empty() ? work_max / 8 + 1 : 0;
  for (auto& [database, indexes] : by_database_) {
    Keyspace& keys = databases_[database];
    for_dirty_keys -= std::min(for_dirty_keys, indexes.pass_dirty_keys(keys, for_dirty_keys));
    for_scans -= std::min(for_scans, indexes.scan(keys, turn_, for_scans));
  }
  let_indexes_read(work_max);
  for (DatabaseIndexes& indexes : by_database_ | std::views::values) indexes.notice_built();
  recount();
  if (backlog_work() < backlog_work_max()) catch_up_ = CatchUp::kNone;
  if (backlog_work() > 2 * backlog_work_max() && catch_up_ == CatchUp::kLate)
    catch_up_ = CatchUp::kFarBehind;
}

// Lets the indexes process their queued keys and collect their garbage. There are three budgets:
//  - Updates of complete indexes get `work_max`.
//  - Builds get their own budget, so that steady writes can't stall them. It is small, so that
//    builds hardly delay clients.
//  - Garbage collection gets at least the work that the updates took, as updates create garbage.
// Each call starts with a different index, so a slow index can't starve the others.
void Indexer::let_indexes_read(std::uint64_t work_max) {
  struct Reader {
    std::uint32_t database;
    QueuedIndex& index;
    std::uint64_t& share;
  };
  std::uint64_t for_changes = work_max;
  std::uint64_t for_builds = work_max / 4 + 1;
  std::vector<Reader> readers;
  const auto add = [&](std::uint32_t database, std::optional<QueuedIndex>& index, bool is_built) {
    if (!index || !(index->has_changes() || index->postings().has_garbage())) return;
    index->note_time(now_);
    readers.push_back({database, *index, is_built ? for_changes : for_builds});
  };
  for (auto& [database, indexes] : by_database_) {
    for (DerivedIndex& index : indexes.all() | std::views::values) {
      add(database, index.queued, index.is_built);
      add(database, index.previous, true);
    }
  }
  const auto reader_at = [&, first = ++next_index_](std::size_t i) -> Reader& {
    return readers[(first + i) % readers.size()];
  };
  for (std::size_t i = 0; i < readers.size(); ++i) {
    auto& [database, index, share] = reader_at(i);
    if (share > 0) share -= std::min(share, read_changes(database, index, share));
  }
  std::uint64_t for_garbage = std::max(work_max - for_changes, work_max / 4 + 1);
  has_own_work_ = false;
  for (std::size_t i = 0; i < readers.size(); ++i) {
    QueuedIndex& index = reader_at(i).index;
    for_garbage -= std::min(for_garbage, index.clean_up(for_garbage));
    has_own_work_ |= index.has_changes() || index.postings().has_garbage();
  }
}

// Lets the index process queued changes, and returns the work done. It stops at the end of a batch
// even if budget is left, because searches can run only between batches.
std::uint64_t Indexer::read_changes(std::uint32_t database, QueuedIndex& index,
                                    std::uint64_t work_max) {
  if (!index.is_in_batch() && keyspace(database).dirty_keys().size() == 0)
    index.begin_batch(present(database));
  return index.read_batch(work_max);
}

bool Indexer::is_rebuilding() const {
  if (catch_up_ == CatchUp::kFarBehind || (!has_caught_up_ && needs_definitions())) return true;
  return std::ranges::any_of(by_database_, [](const auto& indexed) {
    return std::ranges::any_of(indexed.second.all() | std::views::values,
                               &DerivedIndex::is_rebuilding);
  });
}

void Indexer::note_caught_up() {
  if (has_caught_up_) return;
  ++turn_;
  if (needs_definitions()) take_definitions();
  has_caught_up_ = true;
}

void Indexer::take_definitions() {
  std::map<std::uint32_t, std::vector<IndexDefinitions::Defined>> wanted;
  for (const auto& [name, defined] : databases_.indexes().all()) {
    wanted[name.first].push_back(defined);
    by_database_.try_emplace(name.first, retired_);
  }
  for (auto& [database, indexes] : by_database_)
    indexes.define(wanted[database], databases_[database], !has_caught_up_);
  std::erase_if(by_database_, [](const auto& indexed) { return indexed.second.all().empty(); });
  definitions_digest_ = databases_.indexes().digest();
  definitions_turn_ = turn_;
  script_costs_ = {};
}

void Indexer::free_retired() {
  constexpr std::size_t kPartsAtOnce = 4;
  constexpr std::size_t kPartsMax = 16;
  for (std::size_t left = std::min(kPartsAtOnce + retired_.size(), kPartsMax);
       left > 0 && !retired_.empty(); --left) {
    if (!retired_.back().destroy_part()) retired_.pop_back();
  }
}

void Indexer::recount() {
  totals_ = {};
  for (const DatabaseIndexes& indexes : by_database_ | std::views::values) {
    for (const DerivedIndex& index : indexes.all() | std::views::values) {
      totals_.bytes += index.bytes();
      if (!index.is_built) ++totals_.incomplete;
      index.for_each_copy([&](const QueuedIndex& copy) {
        totals_.backlog_work += copy.backlog_work();
        totals_.weight_max = std::max(totals_.weight_max, copy.weight_max());
      });
    }
  }
}

void Indexer::script_begins() {
  dirty_before_script_.clear();
  for (const std::uint32_t database : by_database_ | std::views::keys)
    dirty_before_script_.push_back(keyspace(database).dirty_keys().size());
}

// A script may select another database, or copy keys there.
void Indexer::script_ended(std::uint32_t database, Args args) {
  if (by_database_.empty()) return;
  std::uint64_t work = 0;
  for (const auto& [indexed, before] : std::views::zip(by_database_, dirty_before_script_)) {
    const Keyspace& keys = keyspace(indexed.first);
    for (std::size_t i = before; i < keys.dirty_keys().size(); ++i) {
      const std::string_view key = keys.dirty_keys()[i];
      indexed.second.for_each_covering(key, [&](std::string_view, const QueuedIndex& index) {
        work += index.work_to_put(key, indexed_weight(keys, key));
      });
    }
  }
  script_costs_.note(ScriptCosts::id_of(database, args), work);
}

// Does nothing while dropped indexes (retired_) are still being freed, because the memory usage is
// about to fall.
std::string Indexer::limit_memory(const Memory& memory) {
  if (!retired_.empty()) return {};
  const std::uint64_t used_bytes = std::max(memory.data_bytes, memory.heap_bytes);
  if (used_bytes > memory.limit_bytes) {
    const bool is_tolerated = used_bytes <= memory.kept_bytes_max && is_rebuilding();
    return is_tolerated ? std::string() : give_up_largest(memory);
  }
  if (!is_any_incomplete()) return {};
  for (auto& [database, indexes] : by_database_)
    indexes.maybe_retry(keyspace(database), memory.limit_bytes - used_bytes);
  return {};
}

// Drops the largest index to free memory, preferring indexes that are still being built. A complete
// index is dropped only if the data and indexes alone exceed the limit, never because of temporary
// buffers on the heap.
std::string Indexer::give_up_largest(const Memory& memory) {
  const bool does_data_fit =
      memory.data_bytes <= std::max(memory.limit_bytes, memory.kept_bytes_max);
  std::vector<IndexStatus> held = status();
  std::erase_if(held, [&](const IndexStatus& index) {
    return index.lacks_memory || (index.percent == 100 && does_data_fit);
  });
  if (held.empty()) return {};
  const IndexStatus& largest = *std::ranges::max_element(held, {}, [](const IndexStatus& index) {
    return std::pair(index.percent < 100, index.bytes);
  });
  DatabaseIndexes& indexes = by_database_.at(largest.database);
  indexes.give_up(largest.name, keyspace(largest.database));
  recount();
  if (indexes.all().at(largest.name).queued) {
    return "the index '" + printable(largest.name, 128) + "' of database " +
           std::to_string(largest.database) +
           " does not fit into --memory-limit twice, so its searches wait at this node until it "
           "has been built with its new fields";
  }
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

IndexedMoment Indexer::present(std::uint32_t database) const {
  return {turn_, keyspace(database).expired_until_ms(), keyspace(database).moving().hidden};
}

bool Indexer::is_current(std::uint32_t database, const QueuedIndex& index) const {
  return !index.has_changes() && keyspace(database).dirty_keys().size() == 0;
}

bool Indexer::has_read(std::uint32_t database, const QueuedIndex& index, std::uint64_t turn) const {
  return is_current(database, index) || index.read_turn() >= turn;
}

// Calls visit(database, copy) for each copy of the indexes at the place.
void Indexer::for_each_at(const IndexPlace& place, const auto& visit) const {
  for (const auto& [database, indexes] : by_database_) {
    if (place.database.value_or(database) != database) continue;
    const auto visit_copy = [&](const QueuedIndex& copy) { visit(database, copy); };
    if (place.prefix) {
      indexes.for_each_covering(*place.prefix, [&](auto&&, const auto& copy) { visit_copy(copy); });
    } else {
      for (const DerivedIndex& index : indexes.all() | std::views::values)
        index.for_each_copy(visit_copy);
    }
  }
}

bool Indexer::have_read(const IndexPlace& place, std::uint64_t turn) const {
  // A turn in the future is that of an Indexer which a snapshot has replaced.
  if (turn > turn_) return true;
  bool have_all = true;
  for_each_at(place, [&](std::uint32_t database, const QueuedIndex& copy) {
    have_all &= has_read(database, copy, turn);
  });
  return have_all;
}

std::uint64_t Indexer::backlog_work(const IndexPlace& place) const {
  std::uint64_t work = 0;
  for_each_at(place, [&](std::uint32_t, const QueuedIndex& copy) { work += copy.backlog_work(); });
  return work;
}

// A lagging index is usable only if it has caught up both to `turn` and to the last change of the
// index definitions. Without the second condition, a search through a new alias could return
// documents as they were before that alias existed.
std::optional<IndexedMoment> Indexer::moment_of(std::uint32_t database, const QueuedIndex& index,
                                                std::uint64_t turn) const {
  if (is_current(database, index)) return present(database);
  const bool is_new_enough = index.moment().turn >= std::max(turn, definitions_turn_);
  if (index.is_in_batch() || !is_new_enough) return std::nullopt;
  return index.moment();
}

std::vector<IndexStatus> Indexer::status() const {
  std::vector<IndexStatus> all;
  for (const auto& [database, indexes] : by_database_) {
    for (const auto& [name, index] : indexes.all()) {
      // While FT.ALTER rebuilds an index, report the previous version, because only it is complete.
      const std::optional<QueuedIndex>& shown = index.previous ? index.previous : index.queued;
      const bool serves = index.previous || index.is_built;
      const Duration age = serves ? shown->backlog_age(now_) : Duration();
      all.push_back({.database = database,
                     .name = name,
                     .documents = shown ? shown->postings().size() : 0,
                     .failures = shown ? shown->postings().failures().count : 0,
                     .bytes = index.bytes(),
                     .percent = index.percent(),
                     .lacks_memory = !index.queued,
                     .backlog = serves ? shown->backlog_keys() : 0,
                     .backlog_ms = static_cast<std::uint64_t>(age / std::chrono::milliseconds(1))});
    }
  }
  return all;
}

}  // namespace holdfast::kv
