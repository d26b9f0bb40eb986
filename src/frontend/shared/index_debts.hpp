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

// For each key prefix of a search index, counts the bytes that this node's clients have written,
// and how many of them are known to be indexed (`read_bytes`). The counts are cumulative, and are
// reset when the index definitions change.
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
