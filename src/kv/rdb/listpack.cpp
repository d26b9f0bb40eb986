#include "kv/rdb/listpack.hpp"

#include <algorithm>

namespace holdfast::kv {
namespace {

constexpr char kEnd = '\xff';

// The bytes before the text of a string, or all bytes of an integer. Integers are stored with the
// lowest byte first, except that two lengths of strings and one of integers share a byte with it.
std::string head_of(std::string_view text) {
  std::string head;
  const auto put = [&](unsigned first, std::uint64_t number, unsigned bytes) {
    head += static_cast<char>(first);
    for (unsigned i = 0; i < bytes; ++i) head += static_cast<char>(number >> 8 * i);
  };
  if (const auto value = parse_integer(text)) {
    const std::int64_t number = *value;
    const auto bits = static_cast<std::uint64_t>(number);
    const auto fits = [&](unsigned size) { return number >> (size - 1) == number >> 63; };
    if (number >= 0 && number < 128) {
      put(static_cast<unsigned>(number), 0, 0);
    } else if (fits(13)) {
      put(0xc0 | (bits >> 8 & 0x1f), bits, 1);
    } else if (fits(16)) {
      put(0xf1, bits, 2);
    } else if (fits(24)) {
      put(0xf2, bits, 3);
    } else if (fits(32)) {
      put(0xf3, bits, 4);
    } else {
      put(0xf4, bits, 8);
    }
  } else if (text.size() < 64) {
    put(0x80 | static_cast<unsigned>(text.size()), 0, 0);
  } else if (text.size() < 4096) {
    put(0xe0 | static_cast<unsigned>(text.size() >> 8), text.size(), 1);
  } else {
    put(0xf0, text.size(), 4);
  }
  return head;
}

bool is_string(std::string_view head) {
  const auto first = static_cast<unsigned char>(head[0]);
  return first >> 6 == 2 || first >> 4 == 0xe || first == 0xf0;
}

// After each string comes its length, for reading backwards. This is the size of that length.
std::size_t bytes_of_length(std::size_t length) {
  return length <= 127 ? 1 : length < 16383 ? 2 : length < 2097151 ? 3 : length < 268435455 ? 4 : 5;
}

// The lengths 2^14 - 1, 2^21 - 1 and 2^28 - 1 begin with a needless zero byte, which Redis 8.8 and
// Valkey 9.1 leave out.
bool has_needless_byte(std::size_t length) {
  return length > 128 && bytes_of_length(length) > bytes_of_length(length - 1);
}

}  // namespace

bool Listpack::is_disputed(std::string_view text) {
  return text.size() >= 4096 && has_needless_byte(head_of(text).size() + text.size());
}

std::size_t Listpack::bytes_of(std::string_view text) {
  const std::string head = head_of(text);
  const std::size_t bytes = head.size() + (is_string(head) ? text.size() : 0);
  return bytes + bytes_of_length(bytes);
}

void Listpack::add(std::string_view text) {
  const std::size_t begin = bytes_.size();
  bytes_ += head_of(text);
  if (is_string(std::string_view(bytes_).substr(begin))) bytes_ += text;
  const std::size_t length = bytes_.size() - begin;
  const bool is_short = has_short_lengths_ && has_needless_byte(length);
  const std::size_t bytes = bytes_of_length(length) - (is_short ? 1 : 0);
  for (std::size_t i = bytes; i-- > 0;) {
    const bool is_first = i + 1 == bytes;
    bytes_ += static_cast<char>((length >> 7 * i & 0x7f) | (is_first ? 0 : 0x80));
  }
  ++count_;
}

void Listpack::append(const Listpack& other) {
  bytes_.append(other.bytes_, kEmptyBytes - 1);
  count_ += other.count_;
}

std::string Listpack::finish() {
  bytes_ += kEnd;
  const std::size_t count = std::min<std::size_t>(count_, UINT16_MAX);  // this means: unknown
  for (std::size_t i = 0; i < 4; ++i) bytes_[i] = static_cast<char>(bytes_.size() >> 8 * i);
  for (std::size_t i = 0; i < 2; ++i) bytes_[4 + i] = static_cast<char>(count >> 8 * i);
  return std::move(bytes_);
}

PackedReader::PackedReader(std::string_view bytes, Format format, const RdbReader& outer)
    : format_(format), reads_short_lengths_(outer.reads_all_encodings()), in_(bytes, 0) {
  const std::size_t header = format == Format::kListpack ? 6 : 10;
  const bool has_frame = bytes.size() > header && bytes.back() == kEnd;
  in_ = RdbReader(has_frame ? bytes.substr(0, bytes.size() - 1) : std::string_view(), 0);
  if (in_.little(4) != bytes.size()) in_.fail();
  in_.raw(header - 4);
}

std::string_view PackedReader::next() {
  const std::string_view text =
      format_ == Format::kListpack ? next_of_listpack() : next_of_ziplist();
  return in_.ok() ? text : std::string_view();
}

std::uint64_t PackedReader::next_number() {
  const auto number = parse_integer(next());
  if (!number || *number < 0) return in_.fail(), 0;
  return static_cast<std::uint64_t>(*number);
}

std::string_view PackedReader::text_of(std::uint64_t number, unsigned bits) {
  return number_.emplace(with_sign(number, bits)).view();
}

std::string_view PackedReader::next_of_listpack() {
  const std::size_t before = in_.remaining();
  const unsigned first = in_.byte();
  std::string_view text;
  if (first < 0x80) {
    text = text_of(first, 8);
  } else if (first >> 6 == 2) {
    text = in_.raw(first & 0x3f);
  } else if (first >> 5 == 6) {
    text = text_of((first & 0x1f) << 8 | in_.byte(), 13);
  } else if (first >> 4 == 0xe) {
    text = in_.raw((first & 0xf) << 8 | in_.byte());
  } else if (first == 0xf0) {
    text = in_.raw(in_.little(4));
  } else if (first <= 0xf4) {
    const unsigned bytes = first == 0xf4 ? 8 : first - 0xef;
    text = text_of(in_.little(bytes), 8 * bytes);
  } else {
    in_.fail();
  }
  const std::size_t length = before - in_.remaining();
  const bool is_short = in_.byte() != 0 && reads_short_lengths_ && has_needless_byte(length);
  in_.raw(bytes_of_length(length) - (is_short ? 2 : 1));
  return text;
}

std::string_view PackedReader::next_of_ziplist() {
  constexpr unsigned kLongPrevious = 254;
  if (in_.byte() == kLongPrevious) in_.raw(4);  // the length of the string before this one
  const unsigned first = in_.byte();
  if (first >> 6 == 0) return in_.raw(first);
  if (first >> 6 == 1) return in_.raw((first & 0x3f) << 8 | in_.byte());
  if (first >> 6 == 2) return in_.raw(in_.big(4));
  switch (first) {
    case 0xc0:
      return text_of(in_.little(2), 16);
    case 0xd0:
      return text_of(in_.little(4), 32);
    case 0xe0:
      return text_of(in_.little(8), 64);
    case 0xf0:
      return text_of(in_.little(3), 24);
    case 0xfe:
      return text_of(in_.little(1), 8);
    default:
      if (first < 0xf1 || first > 0xfd) in_.fail();
      return text_of((first & 0xf) - 1, 8);
  }
}

}  // namespace holdfast::kv
