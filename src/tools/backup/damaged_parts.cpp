#include "tools/backup/damaged_parts.hpp"

#include <fmt/format.h>

#include <ranges>
#include <utility>
#include <vector>

#include "health/text.hpp"
#include "kv/cold/damage.hpp"
#include "kv/store/moving_keys.hpp"
#include "kv/store/snapshot_chunk.hpp"

namespace holdfast::tools {
namespace {

constexpr std::string_view kPlaceholder = "holdfast: this element was lost with a damaged file";

// Returns the databases and names of the keys for which `is_wanted` is true.
template <class IsWanted>
std::vector<std::pair<std::uint32_t, std::string>> find_keys(const kv::StateMachine& state,
                                                             const IsWanted& is_wanted) {
  std::vector<std::pair<std::uint32_t, std::string>> keys;
  for (std::uint32_t database = 0; database < kv::kDatabasesMax; ++database) {
    state.keyspace(database).for_each([&](const kv::Entry& entry) {
      if (is_wanted(entry)) keys.emplace_back(database, entry.key());
    });
  }
  return keys;
}

// Keeps the key's revision, and removes a list that becomes empty.
template <class Change>
void change_silently(kv::Keyspace& keyspace, const std::string& key, const Change& change) {
  const kv::Entry& entry = *keyspace.tables().find(key);
  const kv::Pair pair{key, {}, entry.expires_ms(), entry.revision()};
  const bool is_left = kv::change_staged_key(keyspace, pair, [&](const kv::EntryHandle& handle) {
    change(handle.edit());
    return !kv::is_void(handle->content());
  });
  if (!is_left) kv::unstage_key(keyspace, key);
}

}  // namespace

bool DamagedParts::remove(const kv::DamagedValue& damaged) {
  const auto keys = find_keys(
      state_, [&](const kv::Entry& entry) { return kv::find_part(&entry, damaged).has_value(); });
  for (const auto& [database, key] : keys) {
    const kv::Entry* entry = state_.keyspace(database).tables().find(key);
    remove(database, key, kv::find_part(entry, damaged).value(), true);
  }
  return !keys.empty();
}

void DamagedParts::remove_all() {
  const kv::DirectReads reads;
  const auto has_parts = [](const kv::Entry& entry) { return entry.has_parts(); };
  for (const auto& [database, key] : find_keys(state_, has_parts)) {
    std::vector<collection::CellRange> damaged;
    kv::for_each_part(state_.keyspace(database).tables().find(key)->cells(), kv::kAllCells,
                      [&](const kv::PartStub& part, collection::CellRange cells) {
                        if (!kv::read_or([&] { return part.load(); }, {})) damaged.push_back(cells);
                        return true;
                      });
    for (const collection::CellRange cells : damaged | std::views::reverse)
      remove(database, key, cells, false);
  }
}

void DamagedParts::remove(std::uint32_t database, const std::string& key,
                          collection::CellRange cells, bool keeps_places) {
  std::string lost;
  change_silently(state_.keyspace_to_change(database), key, [&](kv::Content& content) {
    collection::Garbage garbage;
    if (auto* list = kv::find_in<collection::List>(content)) {
      lost = fmt::format("{} elements from the index {} on", cells.size(), cells.begin);
      list->cells().erase(cells, garbage);
      for (std::uint64_t i = 0; keeps_places && i < cells.size(); ++i)
        list->insert(cells.begin, kPlaceholder);
      return;
    }
    collection::Stream& stream = *kv::find_in<collection::Stream>(content);
    const collection::StreamId first = stream.id_at(cells.begin),
                               last = stream.id_at(cells.end - 1);
    lost = fmt::format("{} entries from {}-{} to {}-{}", cells.size(), first.ms, first.seq, last.ms,
                       last.seq);
    stream.trim(cells.begin, cells.size(), garbage);
    stream.max_deleted_id = std::max(stream.max_deleted_id, last);
  });
  report_(
      fmt::format("lost {} of the key '{}' in database {}", lost, health::as_text(key), database));
}

void DamagedParts::remove_placeholders(kv::StateMachine& state) {
  const kv::DirectReads reads;
  const auto has_placeholder = [](const kv::Entry& entry) {
    const auto* list = entry.resident<collection::List>();
    if (entry.is_cold() && entry.type() == kv::Type::kList) {
      entry.cold().place.file()->loaded_values().trim();
      list = kv::find_in<collection::List>(entry.content());
    }
    return list != nullptr &&
           list->find(kPlaceholder, 0, list->count(), collection::Direction::kForward);
  };
  for (const auto& [database, key] : find_keys(state, has_placeholder)) {
    change_silently(state.keyspace_to_change(database), key, [](kv::Content& content) {
      kv::find_in<collection::List>(content)->erase_equal(kPlaceholder, UINT64_MAX,
                                                          collection::Direction::kForward);
    });
  }
}

}  // namespace holdfast::tools
