#include "kv/rdb/rdb_reader.hpp"

#include <algorithm>
#include <boost/crc.hpp>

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

}  // namespace

// CRC-64/Jones, with reflected input and output.
std::uint64_t rdb_checksum(std::string_view bytes) {
  return boost::crc<64, 0xad93d23594c935a9, 0, 0, true, true>(bytes.data(), bytes.size());
}

std::string_view RdbReader::raw(std::uint64_t size) {
  if (size > bytes_.size()) return fail(), std::string_view();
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

std::string RdbReader::compressed() {
  const std::uint64_t packed_size = length();
  const std::uint64_t size = length();
  const std::string_view packed = raw(packed_size);
  if (ok() && size > std::min(string_bytes_max_, unpacked_left_)) fail(DumpError::kSize);
  std::string value;
  if (!ok()) return value;
  unpacked_left_ -= size;
  if (!decompress(packed, size, value)) fail();
  return value;
}

std::string RdbReader::string() {
  std::string text = any_string();
  if (text.size() > string_bytes_max_) fail(DumpError::kSize);
  return ok() ? text : std::string();
}

std::string RdbReader::any_string() {
  const unsigned first = byte();
  if (first >> 6 == rdb::kEncoded) {
    const unsigned kind = first & 0x3f;
    if (kind <= rdb::kInt32) return std::string(with_sign(little(1u << kind), 8u << kind).view());
    if (kind == rdb::kCompressed) return compressed();
    return fail(), std::string();
  }
  return std::string(raw(length(first)));
}

}  // namespace holdfast::kv
