#include "kv/rdb/cbor.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <limits>
#include <utility>

#include "base/work_meter.hpp"
#include "json/scalars.hpp"
#include "json/value.hpp"

namespace holdfast::kv {
namespace {

enum class CborNumber : std::uint8_t { kUnsigned, kSigned, kFloat, kBrainFloat };

struct TypedArray {
  std::uint64_t tag;
  CborNumber kind;
  unsigned bytes;
};
constexpr auto kTypedArrays = std::to_array<TypedArray>({
    {64, CborNumber::kUnsigned, 1},
    {69, CborNumber::kUnsigned, 2},
    {70, CborNumber::kUnsigned, 4},
    {71, CborNumber::kUnsigned, 8},
    {72, CborNumber::kSigned, 1},
    {77, CborNumber::kSigned, 2},
    {78, CborNumber::kSigned, 4},
    {79, CborNumber::kSigned, 8},
    {84, CborNumber::kFloat, 2},
    {85, CborNumber::kFloat, 4},
    {86, CborNumber::kFloat, 8},
    {65536, CborNumber::kBrainFloat, 2},
});

// The value of an IEEE 754 number of 2, 4 or 8 bytes.
double float_of_bits(std::uint64_t bits, unsigned bytes) {
  if (bytes == 8) return std::bit_cast<double>(bits);
  if (bytes == 4)
    return static_cast<double>(std::bit_cast<float>(static_cast<std::uint32_t>(bits)));
  const auto exponent = static_cast<int>(bits >> 10 & 31);
  if (exponent == 31) return std::numeric_limits<double>::infinity();
  const auto fraction = static_cast<double>((bits & 1023) + (exponent > 0 ? 1024 : 0));
  return std::ldexp((bits >> 15) != 0 ? -fraction : fraction, std::max(exponent, 1) - 25);
}

double float_of(CborNumber kind, unsigned bytes, std::uint64_t bits) {
  return kind == CborNumber::kFloat ? float_of_bits(bits, bytes) : float_of_bits(bits << 16, 4);
}

// Returns the shortest decimal number that rounds to the float in `bits`. For example, the 4-byte
// float 0.100000001490… gives 0.1.
double shown_float_of(CborNumber kind, unsigned bytes, std::uint64_t bits) {
  double number = float_of(kind, bytes, bits);
  if (bytes == 4) {
    std::array<char, 64> text;
    const char* end = std::to_chars(text.begin(), text.end(), static_cast<float>(number),
                                    std::chars_format::scientific)
                          .ptr;
    std::from_chars(text.data(), end, number);
  }
  if (bytes != 2 || number == std::trunc(number)) return number;
  const double inner = std::abs(number + float_of(kind, bytes, bits - 1)) / 2;
  const double outer = std::abs(number + float_of(kind, bytes, bits + 1)) / 2;
  for (int decimals = 0;; ++decimals) {
    const double scale = std::pow(10.0, decimals);
    const double rounded = std::round(number * scale) / scale;
    if (inner < std::abs(rounded) && std::abs(rounded) < outer) return rounded;
  }
}

class CborReader {
 public:
  CborReader(std::string_view cbor, std::size_t bytes_max, ShortFloats floats)
      : in_(cbor, 0), bytes_max_(bytes_max), floats_(floats) {}

  std::expected<std::string, DumpError> read_all() {
    read_value(0);
    if (!in_.at_end()) in_.fail();
    if (!goes_on()) return std::unexpected(in_.error());
    return std::move(text_);
  }

 private:
  enum class Major : std::uint8_t {
    kUnsigned,
    kNegative,
    kBytes,
    kText,
    kArray,
    kMap,
    kTag,
    kSimple
  };
  struct Head {
    Major major;
    unsigned bytes;  // size of the argument; zero if it is embedded in the first byte
    std::uint64_t argument;
  };

  bool goes_on() {
    if (text_.size() > bytes_max_) in_.fail(DumpError::kSize);
    return in_.ok();
  }

  // Reads the header of a CBOR item: its major type and its argument. Indefinite lengths are
  // rejected, because RedisJSON never writes them.
  Head read_head() {
    constexpr unsigned kOneByte = 24, kEightBytes = 27;
    count_work(Effort::kParsing);
    const unsigned first = in_.byte();
    const unsigned low = first & 31;
    if (low > kEightBytes) in_.fail();
    const unsigned bytes = low < kOneByte || !in_.ok() ? 0 : 1U << (low - kOneByte);
    return {static_cast<Major>(first >> 5), bytes, bytes == 0 ? low : in_.big(bytes)};
  }

  std::string_view read_string(Major major) {
    const Head head = read_head();
    if (head.major != major) in_.fail();
    return in_.raw(head.argument);
  }

  void read_value(std::uint32_t depth) {
    const Head head = read_head();
    switch (head.major) {
      case Major::kUnsigned:
        return put_number(CborNumber::kUnsigned, 8, head.argument);
      case Major::kNegative:
        if (head.argument > INT64_MAX) in_.fail();
        return put_number(CborNumber::kSigned, 8, ~head.argument);
      case Major::kBytes:
        return in_.fail();
      case Major::kText:
        return json::append_string(text_, in_.raw(head.argument));
      case Major::kArray:
      case Major::kMap:
        return read_container(head, depth + 1);
      case Major::kTag:
        return read_typed_array(head.argument);
      case Major::kSimple:
        return put_simple(head);
    }
  }

  void read_container(const Head& head, std::uint32_t depth) {
    const bool is_map = head.major == Major::kMap;
    if (depth > json::kDepthMax) in_.fail();
    text_ += is_map ? '{' : '[';
    for (std::uint64_t index = 0; index < head.argument && goes_on(); ++index) {
      if (index > 0) text_ += ',';
      if (is_map) {
        json::append_string(text_, read_string(Major::kText));
        text_ += ':';
      }
      read_value(depth);
    }
    text_ += is_map ? '}' : ']';
  }

  void read_typed_array(std::uint64_t tag) {
    const auto* type = std::ranges::find(kTypedArrays, tag, &TypedArray::tag);
    RdbReader numbers(read_string(Major::kBytes), 0);
    if (type == kTypedArrays.end() || numbers.remaining() % type->bytes != 0) return in_.fail();
    text_ += '[';
    while (!numbers.at_end() && goes_on()) {
      put_number(type->kind, type->bytes, numbers.little(type->bytes), floats_);
      if (!numbers.at_end()) text_ += ',';
    }
    text_ += ']';
  }

  void put_simple(const Head& head) {
    constexpr std::uint64_t kFalse = 20;
    constexpr std::array<std::string_view, 3> kLiterals{"false", "true", "null"};
    if (head.bytes > 1) return put_number(CborNumber::kFloat, head.bytes, head.argument);
    if (head.argument - kFalse >= kLiterals.size()) return in_.fail();
    text_ += kLiterals.at(head.argument - kFalse);
  }

  void put_number(CborNumber kind, unsigned bytes, std::uint64_t bits,
                  ShortFloats floats = ShortFloats::kExact) {
    count_work(Effort::kParsing, 16);
    if (kind == CborNumber::kUnsigned) {
      text_ += std::to_string(bits);
    } else if (kind == CborNumber::kSigned) {
      text_ += with_sign(bits, 8 * bytes).view();
    } else {
      const double number = float_of(kind, bytes, bits);
      if (!std::isfinite(number)) return in_.fail();
      json::append_number(
          text_, floats == ShortFloats::kExact ? number : shown_float_of(kind, bytes, bits));
    }
  }

  RdbReader in_;
  std::size_t bytes_max_;
  ShortFloats floats_;
  std::string text_;
};

}  // namespace

std::expected<std::string, DumpError> cbor_to_json(std::string_view cbor, std::size_t bytes_max,
                                                   ShortFloats floats) {
  return CborReader(cbor, bytes_max, floats).read_all();
}

}  // namespace holdfast::kv
