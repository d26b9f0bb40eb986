#include "kv/rdb/rdb_reader.hpp"

#include <algorithm>
#include <array>
#include <cstring>

namespace holdfast::kv {
namespace {

// Decompresses LZF: literal bytes, and references to earlier output. Returns false if the input is
// malformed or the output does not have `size` bytes.
bool decompress(std::string_view packed, std::size_t size, std::string& out) {
  RdbReader in(packed, 0);
  while (!in.at_end()) {
    const unsigned control = in.byte();
    if (control < 32) {
      const std::string_view run = in.raw(control + 1);
      if (!in.ok() || out.size() + run.size() > size) return false;
      out += run;
      continue;
    }
    std::size_t length = control >> 5;
    if (length == 7) length += in.byte();
    const std::size_t distance = ((control & 0x1f) << 8 | in.byte()) + 1;
    length += 2;
    if (!in.ok() || distance > out.size() || out.size() + length > size) return false;
    // A reference may overlap the bytes that it adds. They repeat what is there, so each step can
    // copy all of it.
    const std::size_t from = out.size() - distance;
    while (length > 0) {
      const std::size_t copied = std::min(length, out.size() - from);
      out.append(out, from, copied);
      length -= copied;
    }
  }
  return in.ok() && out.size() == size;
}

// Table n has the checksums of each byte followed by n zero bytes.
constexpr auto kCrcTables = [] {
  constexpr std::uint64_t kPolynomial = 0x95ac9329ac4bc9b5;
  std::array<std::array<std::uint64_t, 256>, 8> tables{};
  for (std::size_t byte = 0; byte < 256; ++byte) {
    std::uint64_t crc = byte;
    for (auto& table : tables) {
      for (int bit = 0; bit < 8; ++bit) crc = crc >> 1 ^ ((crc & 1) * kPolynomial);
      table[byte] = crc;
    }
  }
  return tables;
}();

}  // namespace

// CRC-64/Jones, with reflected input and output. It takes eight bytes at a time, because Boost.CRC,
// which takes one, is slower than all other work of an import.
std::uint64_t rdb_checksum(std::string_view bytes, std::uint64_t before) {
  const auto& t = kCrcTables;
  std::uint64_t crc = before;
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    std::uint64_t word = 0;
    std::memcpy(&word, bytes.data(), sizeof(word));
    word ^= crc;
    crc = t[7][word & 0xff] ^ t[6][word >> 8 & 0xff] ^ t[5][word >> 16 & 0xff] ^
          t[4][word >> 24 & 0xff] ^ t[3][word >> 32 & 0xff] ^ t[2][word >> 40 & 0xff] ^
          t[1][word >> 48 & 0xff] ^ t[0][word >> 56];
  }
  for (const char c : bytes) crc = crc >> 8 ^ t[0][(crc ^ static_cast<unsigned char>(c)) & 0xff];
  return crc;
}

std::string_view RdbReader::raw(std::uint64_t size) {
  if (size > bytes_.size()) return fetch(size);
  const std::string_view taken = bytes_.substr(0, size);
  bytes_.remove_prefix(size);
  return taken;
}

std::uint8_t RdbReader::byte() {
  const std::string_view taken = raw(1);
  return taken.empty() ? 0 : static_cast<std::uint8_t>(taken[0]);
}

std::uint64_t RdbReader::little(unsigned size) {
  const std::string_view taken = raw(size);
  std::uint64_t number = 0;
  for (std::size_t i = taken.size(); i-- > 0;) {
    number = number << 8 | static_cast<unsigned char>(taken[i]);
  }
  return number;
}

std::uint64_t RdbReader::big(unsigned size) {
  std::uint64_t number = 0;
  for (const char c : raw(size)) number = number << 8 | static_cast<unsigned char>(c);
  return number;
}

std::uint64_t RdbReader::length() {
  return length(byte());
}

std::uint64_t RdbReader::length(unsigned first) {
  if (first >> 6 == rdb::kLength6) return first;
  if (first >> 6 == rdb::kLength14) return (first & 0x3f) << 8 | byte();
  if (first == rdb::kLength32) return big(4);
  if (first == rdb::kLength64) return big(8);
  return fail(), 0;
}

RdbReader::StringHead RdbReader::string_head() {
  const unsigned first = byte();
  if (first >> 6 != rdb::kEncoded) {
    const std::uint64_t size = length(first);
    return {StringHead::Form::kPlain, size, size};
  }
  const unsigned kind = first & 0x3f;
  if (kind <= rdb::kInt32) return {StringHead::Form::kInteger, 1U << kind, 1U << kind};
  if (kind != rdb::kCompressed) return fail(), StringHead();
  return {StringHead::Form::kCompressed, length(), length()};
}

std::uint64_t RdbReader::pass_string() {
  const StringHead head = string_head();
  pass(head.stored);
  return head.size;
}

std::string RdbReader::string() {
  const StringHead head = string_head();
  std::string text;
  if (head.form == StringHead::Form::kInteger) {
    const auto bytes = static_cast<unsigned>(head.stored);
    text = with_sign(little(bytes), 8 * bytes).view();
  } else if (const std::string_view bytes = raw(head.stored);
             head.form == StringHead::Form::kPlain) {
    text = bytes;
  } else {
    if (head.size > std::min(string_bytes_max_, unpacked_left_)) fail(DumpError::kSize);
    if (ok() && !decompress(bytes, head.size, text)) fail();
    unpacked_left_ -= text.size();
  }
  if (text.size() > string_bytes_max_) fail(DumpError::kSize);
  if (!ok()) text.clear();
  return text;
}

}  // namespace holdfast::kv
