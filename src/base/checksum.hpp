#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace holdfast {

// The 64-bit XXH3 hash. It detects accidental damage, but not deliberate changes.
std::uint64_t checksum(std::string_view bytes, std::uint64_t seed = 0);
// The same for bytes that lie in several places.
std::uint64_t checksum_of_parts(std::span<const std::string_view> parts, std::uint64_t seed);

// Spreads the bits of a number that is added to others to make a seed.
inline constexpr std::uint64_t kMixing = 0x9e3779b97f4a7c15;

}  // namespace holdfast
