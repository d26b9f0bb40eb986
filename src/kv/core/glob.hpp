#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace holdfast::kv {

enum class Case : bool { kExact, kIgnored };

// A pattern as Redis matches it: * ? [a-z] [^a] and \c.
//
// Every element of a pattern except '*' matches one byte. matches() reads the text once, and after
// each byte knows all numbers of elements that can match the text so far. It computes 64 of them at
// a time, so no pattern needs more than 17 steps for a byte.
class Glob {
 public:
  static constexpr std::size_t kBytesMax = 1024;

  // Returns nullopt if the pattern is longer than kBytesMax.
  static std::optional<Glob> parse(std::string_view pattern, Case letters);

  // About the memory that a pattern of this length takes. It is part of the rules for log entries.
  static constexpr std::size_t memory_for(std::size_t length) {
    return 512 + 2048 * (length / 64 + 1);
  }

  bool matches(std::string_view text) const;
  bool ends_with_star() const { return (stars_[size_ / kWordBits] >> size_ % kWordBits & 1) != 0; }

 private:
  using Word = std::uint64_t;
  static constexpr std::size_t kWordBits = 64;
  // A bit for each number of elements from zero to all.
  using Bits = std::array<Word, kBytesMax / kWordBits + 1>;

  explicit Glob(std::string_view pattern);
  // These functions remove what they add from the beginning of `rest`.
  void add_element(std::string_view& rest);
  void add_class(std::string_view& rest);

  void mark(Word* bits) const { bits[size_ / kWordBits] |= Word{1} << size_ % kWordBits; }
  std::size_t row_of(char c) const { return std::size_t{static_cast<unsigned char>(c)} * words_; }
  void list(char c) { mark(&listed_[row_of(c)]); }

  std::size_t size_ = 0;      // number of elements
  std::size_t words_;         // used words of each Bits, and length of a row of listed_
  Bits stars_{};              // bit n: there is a '*' between the first n elements and the others
  Bits inverted_{};           // bit n: element n matches the bytes that it does not list
  std::vector<Word> listed_;  // a row for each byte; bit n: element n lists this byte
};

}  // namespace holdfast::kv
