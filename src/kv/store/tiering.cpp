#include "kv/store/tiering.hpp"

#include "base/prefixes.hpp"

namespace holdfast::kv {

bool ColdRule::is_indexed(const Entry& entry) const {
  if (entry.type() != Type::kHash && entry.type() != Type::kJson) return false;
  bool is_covered = false;
  for_each_prefix_of(entry.key(), indexed_prefixes, [&](const auto& /*prefix*/) {
    is_covered = true;
    return false;
  });
  return is_covered;
}

}  // namespace holdfast::kv
