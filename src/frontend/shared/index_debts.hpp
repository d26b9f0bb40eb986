#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace holdfast::kv {
class IndexDefinitions;
}

namespace holdfast::frontend {

// Tracks how far search indexing lags behind this node's clients. For each indexed key prefix,
// `written_bytes` counts what the clients have written, and `read_bytes` is the part known to be
// indexed. Both counts are reset when the index definitions change.
class IndexDebts {
 public:
  struct Debt {
    std::uint64_t written_bytes = 0;
    std::uint64_t read_bytes = 0;
  };

  // Returns the counts for the longest indexed prefix of `key`, or null if no index covers the key.
  // The pointer is valid until the definitions change.
  Debt* find(const kv::IndexDefinitions& definitions, std::uint32_t database, std::string_view key);

 private:
  std::map<std::uint32_t, std::map<std::string, Debt, std::less<>>> by_database_;
  std::uint64_t definitions_digest_ = 0;
};

}  // namespace holdfast::frontend
