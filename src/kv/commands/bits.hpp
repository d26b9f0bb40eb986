#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

// Access to single bits of a value. Bit 0 is the highest bit of the first byte, as in Redis.

namespace holdfast::kv {

// Reads accept offsets within this many bytes, the size of Redis's longest string.
inline constexpr std::uint64_t kBitBytesMax = 512 << 20;

inline bool get_bit(std::string_view value, std::size_t at) {
  return (static_cast<unsigned char>(value[at / 8]) >> (7 - at % 8) & 1) != 0;
}
inline void set_bit(std::span<char> value, std::size_t at, bool bit) {
  const auto mask = static_cast<unsigned char>(0x80u >> at % 8);
  const auto old = static_cast<unsigned char>(value[at / 8]);
  value[at / 8] = static_cast<char>(bit ? old | mask : old & ~mask);
}

}  // namespace holdfast::kv
