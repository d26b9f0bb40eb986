#include "tools/backup/damaged_keys.hpp"

#include <fmt/format.h>

#include <utility>

#include "health/text.hpp"
#include "kv/store/keyspace.hpp"
#include "kv/store/moving_keys.hpp"

namespace holdfast::tools {
namespace {

bool is_unreadable(const kv::Entry& entry) {
  if (!entry.is_cold()) return false;
  entry.cold().place.file()->loaded_values().trim();
  return !entry.is_readable();
}

// Calls offer(keyspace, take) for each database. `take` removes an entry if it can't be read.
template <class Offer>
std::vector<DamagedKey> take_offered_keys(kv::StateMachine& state, const Offer& offer) {
  std::vector<DamagedKey> taken;
  for (std::uint32_t database = 0; database < kv::kDatabasesMax; ++database) {
    offer(state.keyspace(database), [&](const kv::Entry& entry) {
      if (is_unreadable(entry)) taken.push_back({database, kv::EntryHandle(entry.key(), entry)});
    });
  }
  for (const DamagedKey& key : taken)
    kv::unstage_key(state.keyspace_to_change(key.database), key.stub->key());
  return taken;
}

}  // namespace

std::string DamagedKey::name() const {
  return fmt::format("the key '{}' in database {}", health::as_text(stub->key()), database);
}

std::vector<DamagedKey> take_damaged_keys(kv::StateMachine& state) {
  return take_offered_keys(
      state, [](const kv::Keyspace& keyspace, const auto& take) { keyspace.for_each(take); });
}

std::vector<DamagedKey> take_damaged_keys(kv::StateMachine& state, const kv::DamagedValue& value) {
  const auto has_value = [&](const kv::Entry* entry) {
    return entry != nullptr && entry->is_cold() && entry->cold().summary == value.summary;
  };
  auto taken = take_offered_keys(state, [&](const kv::Keyspace& keyspace, const auto& take) {
    if (const kv::Entry* entry = keyspace.tables().find(value.key); has_value(entry)) take(*entry);
  });
  if (!taken.empty()) return taken;
  // A transaction has renamed or copied the key before it read the value, and was then undone.
  return take_offered_keys(state, [&](const kv::Keyspace& keyspace, const auto& take) {
    keyspace.for_each([&](const kv::Entry& entry) {
      if (has_value(&entry)) take(entry);
    });
  });
}

void put_back(kv::StateMachine& state, DamagedKey key) {
  kv::Keyspace& keyspace = state.keyspace_to_change(key.database);
  kv::unstage_key(keyspace, key.stub->key());
  const auto location = keyspace.stored().tables().locate(key.stub->key());
  keyspace.stored().attach(location, std::move(key.stub));
}

}  // namespace holdfast::tools
