#pragma once

#include <cstdint>

namespace holdfast::kv {

// Counts what has expired or has been evicted, and the pops that were not settled as delivered.
struct Removals {
  std::uint64_t keys_expired = 0;
  std::uint64_t fields_expired = 0;  // hash fields
  std::uint64_t keys_evicted = 0;
  std::uint64_t scripts_evicted = 0;  // from the cache of EVAL
  std::uint64_t pops_returned = 0;    // this field and the next are those of PopCounts
  std::uint64_t pops_in_doubt = 0;

  Removals& operator+=(const Removals& other) {
    keys_expired += other.keys_expired;
    fields_expired += other.fields_expired;
    keys_evicted += other.keys_evicted;
    scripts_evicted += other.scripts_evicted;
    pops_returned += other.pops_returned;
    pops_in_doubt += other.pops_in_doubt;
    return *this;
  }
  Removals operator-(const Removals& earlier) const {
    return {.keys_expired = keys_expired - earlier.keys_expired,
            .fields_expired = fields_expired - earlier.fields_expired,
            .keys_evicted = keys_evicted - earlier.keys_evicted,
            .scripts_evicted = scripts_evicted - earlier.scripts_evicted,
            .pops_returned = pops_returned - earlier.pops_returned,
            .pops_in_doubt = pops_in_doubt - earlier.pops_in_doubt};
  }
  bool operator==(const Removals&) const = default;
};

}  // namespace holdfast::kv
