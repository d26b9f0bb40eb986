#pragma once

#include <cstdint>
#include <cstring>
#include <string_view>

namespace holdfast::collection {

// MurmurHash64A, which Redis uses for HyperLogLogs and Bloom filters.
inline std::uint64_t murmur_hash(std::string_view text, std::uint64_t seed) {
  constexpr std::uint64_t kFactor = 0xc6a4a7935bd1e995;
  std::uint64_t hash = seed ^ text.size() * kFactor;
  for (; text.size() >= 8; text.remove_prefix(8)) {
    std::uint64_t word = 0;
    std::memcpy(&word, text.data(), sizeof(word));
    word *= kFactor;
    word ^= word >> 47;
    hash = (hash ^ word * kFactor) * kFactor;
  }
  if (!text.empty()) {
    std::uint64_t rest = 0;
    std::memcpy(&rest, text.data(), text.size());
    hash = (hash ^ rest) * kFactor;
  }
  hash ^= hash >> 47;
  hash *= kFactor;
  return hash ^ hash >> 47;
}

}  // namespace holdfast::collection
