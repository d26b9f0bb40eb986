#include "kv/store/tiering.hpp"

#include "base/integer.hpp"
#include "base/prefixes.hpp"
#include "search/definition.hpp"

namespace holdfast::kv {

ColdRule ColdRule::with_indexes(const IndexDefinitions& indexes, std::uint32_t database,
                                std::uint32_t rules) {
  const bool covers_both = !has(rules, feature::kIndexedTypes);
  ColdRule rule{.is_on = true, .has_parts = has(rules, feature::kParts)};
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

ColdTotals cold_totals_of(const Entry& entry, const ColdRule& rule, bool is_allowed,
                          const ValueSize& size, std::uint64_t memory) {
  ColdTotals totals = cold_totals_of(entry, is_allowed, size, memory);
  const bool allows_parts = rule.allows_parts(entry);
  if (allows_parts) totals.large_collection_memory = 0;
  if (size.in_parts > 0) {
    totals.keys = 1;
    totals.saved_memory = size.in_parts;
    if (!allows_parts) totals.misplaced_memory = size.in_parts + 1;
  }
  if (!allows_parts || (is_allowed && size.in_parts == 0)) return totals;
  const auto [weight, bytes] = with_sequence(entry.content(), [](const auto& value) {
    return std::pair(value.cells().weight(), value.cells().bytes());
  });
  const std::uint64_t stubs = entry.parts().memory;
  if (is_allowed) {
    totals.coolable_memory = memory_beyond_stub(entry, memory) - size.in_parts;
    totals.collapsible_memory = minus_or_zero(totals.coolable_memory, bytes - stubs);
    return totals;
  }
  totals.covered_weight = minus_or_zero(weight, stub_memory_for(weight));
  // Any further memory of the stubs is freed by merging small parts.
  totals.coolable_memory = bytes - std::min(stubs, 3 * stub_memory_for(size.in_parts));
  if (weight - size.in_parts > collection::kLongWeight)
    totals.middle_weight = weight - size.in_parts - 2 * kKeptEndWeight;
  return totals;
}

ColdTotals cold_totals_of(const Entry& entry, const ColdRule& rule) {
  return cold_totals_of(entry, rule, rule.allows(entry), entry.value_size(), memory_of(entry));
}

}  // namespace holdfast::kv
