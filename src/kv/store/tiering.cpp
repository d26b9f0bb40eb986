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
  if (type != Type::kHash && type != Type::kJson) return false;
  bool is_covered = false;
  for_each_prefix_of(key, indexed_prefixes, [&](const auto& prefix) {
    is_covered = type == Type::kHash ? prefix.second.hashes : prefix.second.documents;
    return !is_covered;
  });
  return is_covered;
}

}  // namespace holdfast::kv
