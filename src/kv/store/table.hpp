#pragma once

#include <bit>
#include <boost/unordered/unordered_flat_set.hpp>
#include <cstdint>
#include <string_view>

#include "base/checksum.hpp"
#include "kv/store/entry.hpp"

namespace holdfast::kv {

inline std::string_view key_of(std::string_view key) {
  return key;
}
inline std::string_view key_of(const EntryHandle& entry) {
  return entry->key();
}

// A key with its hash, which is computed only once.
struct HashedKey {
  HashedKey() = default;
  explicit HashedKey(std::string_view bytes) : key(bytes), hash(checksum(bytes)) {}

  std::string_view key;
  std::uint64_t hash = 0;
};
inline std::string_view key_of(const HashedKey& hashed) {
  return hashed.key;
}

// The hash position of a key: the first bits of its hash. It orders the keys of a slot in a way
// that does not depend on a table's history. Two keys rarely have the same hash position.
inline constexpr int kHashPositionBits = 48;
inline std::uint64_t position_of(const HashedKey& key) {
  return key.hash >> (64 - kHashPositionBits);
}

// The table uses the first bits and the last eight bits of this value. The first bits of the
// checksum, which decide the hash position, are moved to the middle. So keys with neighbouring hash
// positions are not neighbours in a table.
struct KeyHash {
  using is_transparent = void;
  using is_avalanching = void;
  std::size_t operator()(const auto& key) const { return std::rotl(checksum(key_of(key)), 32); }
  std::size_t operator()(const HashedKey& key) const { return std::rotl(key.hash, 32); }
};
struct KeyEqual {
  using is_transparent = void;
  bool operator()(const auto& a, const auto& b) const { return key_of(a) == key_of(b); }
};

using Table = boost::unordered_flat_set<EntryHandle, KeyHash, KeyEqual>;

// Calls visit(iterator) for each entry, in an unspecified order.
template <class AnyTable, class Visit>
void for_each_at(AnyTable& table, const Visit& visit) {
  // Entries are anywhere in memory, so each is prefetched while the ones before it are visited.
  constexpr std::size_t kAhead = 8;
  const auto fetch = [](const EntryHandle& entry) { __builtin_prefetch(&*entry); };
  auto ahead = table.begin();
  for (std::size_t i = 0; i < kAhead && ahead != table.end(); ++i) fetch(*ahead++);
  for (auto at = table.begin(); at != table.end(); ++at) {
    if (ahead != table.end()) fetch(*ahead++);
    visit(at);
  }
}

template <class Visit>
void for_each_entry(const Table& table, const Visit& visit) {
  for_each_at(table, [&](Table::const_iterator at) { visit(**at); });
}

}  // namespace holdfast::kv
