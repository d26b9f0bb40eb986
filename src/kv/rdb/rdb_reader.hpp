#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/integer.hpp"
#include "kv/core/rules.hpp"

namespace holdfast::kv {

// Redis writes values to RDB files and for DUMP in the same format.

enum class DumpError {
  kFooter,  // the payload is too short or its checksum is wrong
  kBody,    // the payload does not hold a valid value
  kSize,    // a string is too long, or the strings would become too large without compression
  kEmpty,   // a collection other than a stream has no elements
};

// The first byte of a length in an RDB file. Its top two bits tell how the length is stored.
namespace rdb {
inline constexpr unsigned kLength6 = 0;
inline constexpr unsigned kLength14 = 1;
inline constexpr unsigned kEncoded = 3;  // not a length, but a string with another encoding
inline constexpr unsigned char kLength32 = 0x80;
inline constexpr unsigned char kLength64 = 0x81;
// The other six bits of the first byte if the top two are kEncoded.
inline constexpr unsigned kInt8 = 0;
inline constexpr unsigned kInt32 = 2;
inline constexpr unsigned kCompressed = 3;
}  // namespace rdb

// The checksum at the end of RDB files and of payloads for RESTORE. `before` is that of the
// bytes that precede these.
std::uint64_t rdb_checksum(std::string_view bytes, std::uint64_t before = 0);

// The text of an integer of so many bits, of which the highest is the sign.
inline IntegerText with_sign(std::uint64_t number, unsigned bits) {
  return IntegerText(static_cast<std::int64_t>(number << (64 - bits)) >> (64 - bits));
}

// Reads numbers and strings of the RDB format. After an error, ok() stays false and every function
// returns zero or an empty string. So a whole value can be read before the errors are checked.
// A derived class can read bytes that are not in memory.
class RdbReader {
 public:
  // Fails with kSize at a string of more than `string_bytes_max` bytes.
  RdbReader(std::string_view bytes, std::size_t string_bytes_max, std::uint32_t rules = kRules)
      : bytes_(bytes),
        rules_(rules),
        string_bytes_max_(string_bytes_max),
        unpacked_left_(string_bytes_max + kUnpackedPerByte * bytes.size()) {}
  RdbReader(const RdbReader&) = default;
  RdbReader& operator=(const RdbReader&) = default;
  virtual ~RdbReader() = default;

  bool ok() const { return !error_; }
  DumpError error() const { return *error_; }  // REQUIRES: !ok()
  void fail(DumpError error = DumpError::kBody) {
    if (ok()) error_ = error;
    bytes_ = {};
    failed();
  }

  // Older rules refuse zipmaps, and what only the newest versions of Redis and Valkey write.
  bool reads_all_encodings() const { return has_feature(feature::kAllEncodings); }
  bool has_feature(Feature wanted) const { return has(rules_, wanted); }
  std::size_t string_bytes_max() const { return string_bytes_max_; }
  bool at_end() const { return bytes_.empty(); }
  std::size_t remaining() const { return bytes_.size(); }

  std::string_view raw(std::uint64_t size);
  std::uint8_t byte();
  std::uint64_t little(unsigned size);  // an integer of `size` bytes, the lowest first
  std::uint64_t big(unsigned size);
  std::uint64_t length();
  std::string string();

  // The bytes before those of a string.
  struct StringHead {
    enum class Form : std::uint8_t { kPlain, kInteger, kCompressed } form = Form::kPlain;
    std::uint64_t stored = 0;  // bytes that follow
    std::uint64_t size = 0;    // of the string, or of the integer in binary
  };
  StringHead string_head();
  virtual void pass(std::uint64_t size) { raw(size); }
  // Skips a string without decompressing it, and returns its size.
  std::uint64_t pass_string();

  // Counts bytes that the input has once, but the value many times. Fails with kSize if they would
  // fill the memory.
  void count_repeated(std::size_t bytes) {
    if (bytes > repeated_left_) fail(DumpError::kSize);
    repeated_left_ -= std::min(bytes, repeated_left_);
  }

  // A few bytes can describe a string of 88 times their length. All strings together may only
  // become so many times as long as the input, or as long as one string may be.
  static constexpr std::size_t kUnpackedPerByte = 8;

 protected:
  // raw() calls this for bytes that the constructor did not get.
  virtual std::string_view fetch(std::uint64_t /*size*/) { return fail(), std::string_view(); }
  virtual void failed() {}
  void forget_earlier_strings() { unpacked_left_ = string_bytes_max_; }

 private:
  std::uint64_t length(unsigned first);

  std::string_view bytes_;
  std::uint32_t rules_;
  std::size_t string_bytes_max_;
  std::size_t unpacked_left_;
  std::size_t repeated_left_ = (1 << 30) + 16 * bytes_.size();
  std::optional<DumpError> error_;
};

}  // namespace holdfast::kv
