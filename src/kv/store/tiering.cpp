#include "kv/store/tiering.hpp"

#include "base/prefixes.hpp"
#include "search/definition.hpp"

namespace holdfast::kv {

ColdRule ColdRule::with_indexes(const IndexDefinitions& indexes, std::uint32_t database,
                                std::uint32_t rules) {
  const bool covers_both = !has(rules, feature::kIndexedTypes);
  ColdRule rule{.is_on = true};
  for (const auto& [name, defined] : indexes.all()) {
    if (name.first != database) continue;
    for (const std::string& prefix : defined.definition->prefixes) {
      IndexedTypes& types = rule.indexed_prefixes[prefix];
      types.hashes |= covers_both || defined.definition->on == search::KeyType::kHash;
      types.documents |= covers_both || defined.definition->on == search::KeyType::kJson;
    }
  }
  return rule;
}

bool ColdRule::is_indexed(std::string_view key, Type type) const {
  if (!may_be_indexed(type)) return false;
  bool is_covered = false;
  for_each_prefix_of(key, indexed_prefixes, [&](const auto& prefix) {
    is_covered = type == Type::kHash ? prefix.second.hashes : prefix.second.documents;
    return !is_covered;
  });
  return is_covered;
}

ColdTotals cold_totals_of(const Entry& entry, bool is_allowed, const ValueSize& size,
                          std::uint64_t memory) {
  ColdTotals totals;
  const bool is_covered = is_allowed && size.weight >= kColdBytesMin;
  if (is_covered) totals.covered_weight = size.weight - sizeof(ColdValue);
  if (entry.is_cold()) {
    totals.keys = 1;
    totals.saved_memory = memory_beyond_stub(entry, memory);
    if (!is_allowed) totals.misplaced_memory = totals.saved_memory + 1;
  } else if (is_covered) {
    totals.coolable_memory = memory_beyond_stub(entry, memory);
  }
  if (is_covered && size.weight > kLargeCollectionBytes && entry.type() != Type::kString)
    totals.large_collection_memory = totals.saved_memory + totals.coolable_memory;
  return totals;
}

ColdTotals cold_totals_of(const Entry& entry, const ColdRule& rule) {
  return cold_totals_of(entry, rule.allows(entry), entry.value_size(), memory_of(entry));
}

}  // namespace holdfast::kv
