#include "kv/store/live_hash.hpp"

namespace holdfast::kv {

std::size_t erase_fields(Keyspace& keyspace, std::string_view key, Args names) {
  std::size_t erased = 0;
  edit_hash(keyspace, key, [&](collection::Hash& hash) {
    for (const std::string_view name : names) {
      const auto field = hash.next_expiry_ms() ? hash.find(name) : std::nullopt;
      const bool is_expired = field && has_expired(*field, keyspace.now_ms());
      if (!is_expired && hash.erase(name)) ++erased;
    }
    if (erased > 0) keyspace.report(EventClass::kHash, "hdel", key);
    return erased > 0;
  });
  return erased;
}

}  // namespace holdfast::kv
