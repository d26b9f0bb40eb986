#include "base/slot.hpp"

#include <array>

namespace holdfast {
namespace {

// CRC-16/XMODEM with the polynomial 0x1021, as in the Redis Cluster specification. It is computed
// for four bytes at a time: table n has the effect of a byte that is followed by n more bytes.
// Boost.CRC reads one byte at a time, and takes three times as long.
constexpr std::size_t kStride = 4;
using Crc16Table = std::array<std::uint16_t, 256>;

constexpr unsigned shift(unsigned crc) {
  for (int bit = 0; bit < 8; ++bit) crc = (crc << 1) ^ ((crc & 0x8000) != 0 ? 0x1021u : 0u);
  return crc & 0xffff;
}

constexpr std::array<Crc16Table, kStride> make_crc16_tables() {
  std::array<Crc16Table, kStride> tables{};
  for (unsigned byte = 0; byte < 256; ++byte) {
    unsigned crc = byte << 8;
    for (Crc16Table& table : tables) table[byte] = static_cast<std::uint16_t>(crc = shift(crc));
  }
  return tables;
}
constexpr auto kCrc16Tables = make_crc16_tables();

unsigned crc16(std::string_view bytes) {
  const auto byte = [&](std::size_t i) { return static_cast<unsigned char>(bytes[i]); };
  unsigned crc = 0;
  for (; bytes.size() >= kStride; bytes.remove_prefix(kStride)) {
    crc = kCrc16Tables[3][byte(0) ^ (crc >> 8)] ^ kCrc16Tables[2][byte(1) ^ (crc & 0xff)] ^
          kCrc16Tables[1][byte(2)] ^ kCrc16Tables[0][byte(3)];
  }
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    crc = ((crc << 8) & 0xffff) ^ kCrc16Tables[0][(crc >> 8) ^ byte(i)];
  }
  return crc;
}

}  // namespace

std::string_view hash_tag_of(std::string_view key) {
  const auto open = key.find('{');
  if (open == std::string_view::npos) return {};
  const auto close = key.find('}', open + 1);
  if (close == std::string_view::npos || close == open + 1) return {};
  return key.substr(open, close - open + 1);
}

std::uint16_t key_slot(std::string_view key) {
  const std::string_view tag = hash_tag_of(key);
  return static_cast<std::uint16_t>(crc16(tag.empty() ? key : tag.substr(1, tag.size() - 2)) %
                                    kSlotCount);
}

}  // namespace holdfast
