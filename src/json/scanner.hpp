#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "json/rope.hpp"

namespace holdfast::json {

// Finds the punctuation outside of strings, 64 bytes at a time.
class Scanner {
 public:
  static constexpr std::size_t kWindowBytes = 64;

  // Bit masks with one bit for each byte of a 64-byte window.
  struct Marks {
    std::uint64_t commas = 0;
    std::uint64_t colons = 0;
    std::uint64_t brackets = 0;  // [ ] { }
    std::uint64_t closing = 0;   // only ] and }
  };

  explicit Scanner(Lexing lexing) : lexing_(lexing) {}

  // Scans the first 64 bytes of `rest`, or all if there are fewer. REQUIRES: `rest` is not empty.
  [[gnu::always_inline]] Marks read(std::string_view rest) {
    std::array<char, kWindowBytes> padded;
    const char* bytes = rest.data();
    if (rest.size() < kWindowBytes) {
      padded.fill(0);
      rest.copy(padded.data(), rest.size());
      bytes = padded.data();
    }
    Marks marks;
    std::uint64_t quotes = 0, backslashes = 0;
#pragma GCC unroll 4
    for (std::size_t at = 0; at < kWindowBytes; at += sizeof(Lanes)) {
      Lanes lanes;
      std::memcpy(&lanes, bytes + at, sizeof(lanes));
      const Lanes folded = lanes | 0x20;  // maps [ to { and ] to }, to test for both at once
      quotes |= bits_of(lanes == '"') << at;
      backslashes |= bits_of(lanes == '\\') << at;
      marks.commas |= bits_of(lanes == ',') << at;
      marks.colons |= bits_of(lanes == ':') << at;
      marks.brackets |= bits_of((folded == '{') | (folded == '}')) << at;
      marks.closing |= bits_of(folded == '}') << at;
    }
    if (backslashes != 0 || lexing_.is_escaped)
      quotes &= ~escaped_in(rest.substr(0, kWindowBytes), backslashes);
      // Turn the mask of quotes into a mask of strings. This prefix XOR sets the bits from the
      // first quote to the second, from the third to the fourth, and so on.
#pragma GCC unroll 6
    for (unsigned shift = 1; shift < 64; shift *= 2) quotes ^= quotes << shift;
    const std::uint64_t outside = lexing_.is_in_string ? quotes : ~quotes;
    lexing_.is_in_string = outside >> 63 == 0;
    return {marks.commas & outside, marks.colons & outside, marks.brackets & outside,
            marks.closing & outside};
  }

  Lexing lexing() const {
    return lexing_;
  }
  // How many bytes shorter the scanned text would be after unescaping.
  std::uint32_t escape_bytes() const {
    return escape_bytes_;
  }

 private:
  using Lanes = char __attribute__((vector_size(16)));

  template <class Comparison>
  [[gnu::always_inline]] static std::uint64_t bits_of(Comparison lanes) {
#ifdef __SSE2__
    return static_cast<unsigned>(__builtin_ia32_pmovmskb128(reinterpret_cast<Lanes>(lanes)));
#else
    constexpr std::uint64_t kBits = 0x8040201008040201, kSum = 0x0101010101010101;
    std::array<std::uint64_t, 2> halves;
    std::memcpy(halves.data(), &lanes, sizeof(halves));
    return ((halves[0] & kBits) * kSum >> 56) | ((halves[1] & kBits) * kSum >> 56 << 8);
#endif
  }

  std::uint64_t escaped_in(std::string_view window, std::uint64_t backslashes) {
    std::uint64_t escaped = 0;
    const auto escape = [&](std::size_t at) {
      lexing_.is_escaped = at == window.size();
      if (lexing_.is_escaped) return;
      escaped |= std::uint64_t{1} << at;
      escape_bytes_ += window[at] == 'u' ? 5U : 1U;
    };
    if (lexing_.is_escaped) escape(0);
    for (backslashes &= ~escaped; backslashes != 0; backslashes &= (backslashes - 1) & ~escaped)
      escape(static_cast<std::size_t>(std::countr_zero(backslashes)) + 1);
    return escaped;
  }

  Lexing lexing_;
  std::uint32_t escape_bytes_ = 0;
};

}  // namespace holdfast::json
