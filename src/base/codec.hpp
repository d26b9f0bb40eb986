#pragma once

#include <bit>
#include <concepts>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "base/reserve.hpp"

namespace holdfast {

// Writer and Reader encode and decode log records, peer frames and entry payloads. Integers have a
// fixed width and are little-endian. A byte string is a u32 length followed by the bytes.
static_assert(std::endian::native == std::endian::little);

// Appends values to a string.
class Writer {
 public:
  explicit Writer(std::string& out) : out_(out) {}

  template <std::unsigned_integral T>
  void put(T value) {
    char raw[sizeof(T)];
    std::memcpy(raw, &value, sizeof(T));
    out_.append(raw, sizeof(T));
  }
  template <class Tag>
  void put(Strong<Tag> id) {
    put(id.value());
  }
  void put_i64(std::int64_t value) { put(static_cast<std::uint64_t>(value)); }
  void put_bytes(std::string_view bytes) {
    put(static_cast<std::uint32_t>(bytes.size()));
    out_.append(bytes);
  }
  // Makes room for `bytes` more, so that large values are not copied again while the output grows.
  void reserve(std::size_t bytes) {
    const std::size_t size = out_.size() + bytes;
    if (size > out_.capacity()) holdfast::reserve(out_, std::max(size, 2 * out_.capacity()));
  }
  void put_raw(std::string_view bytes) { out_.append(bytes); }
  // Appends `size` bytes, which fill(char*) must write. This is faster than many small calls.
  template <class Fill>
  void put_filled(std::size_t size, const Fill& fill) {
    const std::size_t begin = out_.size();
    reserve(size);
    out_.resize_and_overwrite(begin + size, [&](char* bytes, std::size_t) {
      fill(bytes + begin);
      return begin + size;
    });
  }

  // Overwrites the value at offset `at` of the output. REQUIRES: a T was written there.
  template <std::unsigned_integral T>
  void patch(std::size_t at, T value) {
    std::memcpy(out_.data() + at, &value, sizeof(T));
  }
  std::size_t size() const { return out_.size(); }

 private:
  std::string& out_;
};

// Reads the values that a Writer wrote. After a read past the end, ok() stays false and every read
// returns zero. A decoder can therefore read a whole struct and check for errors once.
class Reader {
 public:
  explicit Reader(std::string_view in) : in_(in) {}

  template <std::unsigned_integral T>
  T get() {
    T value{};
    if (in_.size() < sizeof(T)) return fail(), value;
    std::memcpy(&value, in_.data(), sizeof(T));
    in_.remove_prefix(sizeof(T));
    return value;
  }
  std::uint8_t u8() { return get<std::uint8_t>(); }
  std::uint16_t u16() { return get<std::uint16_t>(); }
  std::uint32_t u32() { return get<std::uint32_t>(); }
  std::uint64_t u64() { return get<std::uint64_t>(); }
  std::int64_t i64() { return static_cast<std::int64_t>(u64()); }
  template <class Id>
  Id id() {
    return Id(u64());
  }
  // Returns a view into the input, as raw() does.
  std::string_view bytes() { return raw(u32()); }
  std::string_view raw(std::size_t size) {
    if (in_.size() < size) return fail(), std::string_view();
    auto result = in_.substr(0, size);
    in_.remove_prefix(size);
    return result;
  }

  void fail() {
    ok_ = false;
    in_ = {};
  }
  bool ok() const { return ok_; }
  bool at_end() const { return in_.empty(); }
  // True if no read has failed and the whole input was read.
  bool finished() const { return ok_ && at_end(); }
  std::size_t remaining() const { return in_.size(); }

 private:
  std::string_view in_;
  bool ok_ = true;
};

}  // namespace holdfast
