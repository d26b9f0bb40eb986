#pragma once

#include <cstdint>

namespace holdfast::kv {

// Counts what has expired or has been evicted.
struct Removals {
  std::uint64_t keys_expired = 0;
  std::uint64_t fields_expired = 0;  // hash fields
  std::uint64_t keys_evicted = 0;
  std::uint64_t scripts_evicted = 0;  // from the cache of EVAL

  Removals& operator+=(const Removals& other) {
    keys_expired += other.keys_expired;
    fields_expired += other.fields_expired;
    keys_evicted += other.keys_evicted;
    scripts_evicted += other.scripts_evicted;
    return *this;
  }
  Removals operator-(const Removals& earlier) const {
    return {.keys_expired = keys_expired - earlier.keys_expired,
            .fields_expired = fields_expired - earlier.fields_expired,
            .keys_evicted = keys_evicted - earlier.keys_evicted,
            .scripts_evicted = scripts_evicted - earlier.scripts_evicted};
  }
  bool operator==(const Removals&) const = default;
};

}  // namespace holdfast::kv
