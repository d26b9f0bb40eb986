#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <string_view>
#include <variant>

#include "base/integer.hpp"

namespace holdfast::collection {

// A string of a collection. Its bytes are in this object or in the collection, so it is valid until
// the collection changes.
class Text {
 public:
  explicit Text(std::string_view bytes) : text_(bytes) {}
  explicit Text(std::int64_t number) : text_(IntegerText(number)) {}

  std::string_view view() const {
    const auto* number = std::get_if<IntegerText>(&text_);
    return number != nullptr ? number->view() : std::get<std::string_view>(text_);
  }

 private:
  std::variant<std::string_view, IntegerText> text_;
};

// The length of an integer's text, without the cost of making that text.
inline std::size_t text_bytes_of(std::int64_t number) {
  const auto bits = static_cast<std::uint64_t>(number);
  std::uint64_t rest = number < 0 ? -bits : bits;
  std::size_t bytes = number < 0 ? 2 : 1;
  for (; rest >= 10'000; rest /= 10'000) bytes += 4;
  for (; rest >= 10; rest /= 10) ++bytes;
  return bytes;
}

// An integer in as few bytes as possible, the lowest first.
class PackedInteger {
 public:
  PackedInteger() = default;  // has no bytes
  explicit PackedInteger(std::int64_t number)
      : bytes_(std::bit_cast<std::array<char, 8>>(number)),
        size_((72 - std::countl_zero(static_cast<std::uint64_t>(number ^ (number >> 63)))) / 8) {}

  std::string_view view() const { return {bytes_.data(), static_cast<std::size_t>(size_)}; }

  static std::int64_t read(std::string_view bytes) {
    std::uint64_t number = 0;
    for (std::size_t i = bytes.size(); i-- > 0;) {
      number = number << 8 | static_cast<unsigned char>(bytes[i]);
    }
    const std::size_t unused = 64 - 8 * bytes.size();
    return static_cast<std::int64_t>(number << unused) >> unused;  // extends the sign
  }

 private:
  std::array<char, 8> bytes_{};
  int size_ = 0;
};

// The form in which strings are stored. The text of an integer becomes a number of up to 8 bytes,
// which is always shorter. Equal strings always have the same form.
class PackedText {
 public:
  explicit PackedText(std::string_view text) : text_(text) {
    // One digit would not become shorter.
    if (text.size() < 2 || (text[0] != '-' && (text[0] < '0' || text[0] > '9'))) return;
    if (const auto number = parse_integer(text)) number_ = PackedInteger(*number);
  }

  std::string_view bytes() const { return is_number() ? number_.view() : text_; }
  bool is_number() const { return !number_.view().empty(); }

  static Text unpack(std::string_view bytes, bool is_number) {
    return is_number ? Text(PackedInteger::read(bytes)) : Text(bytes);
  }
  static std::size_t unpacked_bytes(std::string_view bytes, bool is_number) {
    return is_number ? text_bytes_of(PackedInteger::read(bytes)) : bytes.size();
  }

 private:
  std::string_view text_;
  PackedInteger number_;
};

}  // namespace holdfast::collection
