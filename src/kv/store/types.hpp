#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "kv/core/rules.hpp"

// Each value type has a Type, a row in kTypeRows, and a class in Content. Type-specific code has
// one overload per class, so the compiler reports every place that a new type must extend.

namespace holdfast::kv {

// Snapshots store the numeric values, so they must not change.
enum class Type : std::uint8_t { kString, kList, kSet, kSortedSet, kHash, kStream, kJson, kBloom };

enum class Makeup : std::uint8_t {
  kBytes,
  kElements,        // the key is deleted with its last element
  kElementsOrNone,  // the key continues to exist when empty
  kStructure,       // a JSON document or Bloom filter; measured by weight, not in elements
};
// Says whether commands usually change a type's values at their ends, as for lists, or anywhere.
// KeyJournal uses this to estimate the memory of an undo: repeated changes at the ends hit the same
// tree leaves, so only the first one has to copy a leaf.
enum class Edits : bool { kAtEnds, kAnywhere };

// The properties of a value type. They affect the results of log entries, so changing one needs a
// new feature in rules.hpp.
struct TypeRow {
  Type type;
  std::string_view name;  // the reply of the TYPE command
  Makeup makeup;
  Edits edits;
  std::uint64_t overhead_bytes;  // a small key's memory beyond weight_of(), estimated generously
  std::uint64_t leaf_bytes;      // bytes that one change copies so that it can be undone
  // The feature that introduced the type. As a reference, it can't be left out of a row by mistake.
  const Feature& feature;
};

// clang-format off
inline constexpr auto kTypeRows = std::to_array<TypeRow>({
    {Type::kString,    "string",    Makeup::kBytes,          Edits::kAtEnds,    48,     0, feature::kStrings},
    {Type::kList,      "list",      Makeup::kElements,       Edits::kAtEnds,    72, 12288, feature::kCollections},
    {Type::kSet,       "set",       Makeup::kElements,       Edits::kAnywhere,  72,  2048, feature::kCollections},
    {Type::kSortedSet, "zset",      Makeup::kElements,       Edits::kAnywhere, 136,  2048, feature::kCollections},
    {Type::kHash,      "hash",      Makeup::kElements,       Edits::kAnywhere,  72,  2048, feature::kCollections},
    {Type::kStream,    "stream",    Makeup::kElementsOrNone, Edits::kAtEnds,   216,  2048, feature::kCollections},
    {Type::kJson,      "ReJSON-RL", Makeup::kStructure,      Edits::kAnywhere, 104,  4096, feature::kDocuments},
    {Type::kBloom,     "MBbloom--", Makeup::kStructure,      Edits::kAnywhere, 160,  4096, feature::kDocuments},
});
// clang-format on
inline constexpr std::size_t kTypeCount = kTypeRows.size();

static_assert(
    [] {
      std::size_t number = 0;
      while (number < kTypeCount && std::to_underlying(kTypeRows[number].type) == number) ++number;
      return number == kTypeCount;
    }(),
    "the rows must have the order of the types");

constexpr const TypeRow& row_of(Type type) {
  return kTypeRows[std::to_underlying(type)];
}
constexpr std::string_view name_of(Type type) {
  return row_of(type).name;
}
constexpr bool may_be_empty(Type type) {
  return row_of(type).makeup == Makeup::kElementsOrNone;
}
constexpr bool is_structure(Type type) {
  return row_of(type).makeup == Makeup::kStructure;
}
// Whether `number` is a Type that exists in this version of the rules.
constexpr bool rules_have_type(std::uint64_t rules, std::uint8_t number) {
  return number < kTypeCount && has(rules, kTypeRows[number].feature);
}
constexpr std::optional<Type> type_named(std::string_view name) {
  for (const TypeRow& row : kTypeRows) {
    if (row.name == name) return row.type;
  }
  return std::nullopt;
}

}  // namespace holdfast::kv
