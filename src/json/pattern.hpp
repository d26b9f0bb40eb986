#pragma once

#include <bitset>
#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/stepped_task.hpp"
#include "json/rules.hpp"
#include "json/string_reader.hpp"

namespace re2 {
class RE2;
}

namespace holdfast::json {

class CodeSet;
struct ParsedPattern;

// The regular expression after `=~`. RE2 matches it in linear time. The counted work depends only
// on the pattern and the length of the text.
//
// Replicas may have different versions of RE2, whose syntax, limits and Unicode tables differ. So
// RE2 gets only the basic operators, and one-byte "symbols" in place of characters. Characters that
// the pattern can't tell apart share a symbol. For `[a-z]+`, all of a to z become the same symbol.
class Pattern {
 public:
  // Fails if the pattern uses a feature that Holdfast does not support, and names that feature. A
  // malformed pattern is not an error: as in Redis, it just matches nothing.
  static std::expected<Pattern, std::string_view> compile(std::string_view text);

  // Whether the pattern matches anywhere in `text`. Returns false if matching would exceed `limit`.
  bool is_in(StringReader text, const PausingLimit& limit, Rules rules = {}) const;

 private:
  [[nodiscard]] bool choose_symbols(const ParsedPattern& parsed);
  using Symbols = std::bitset<256>;
  std::vector<Symbols> symbols_of(const std::vector<CodeSet>& sets) const;

  // The characters from `starts_[i]` up to the next start have the symbol `symbols_[i]`.
  std::vector<char32_t> starts_;
  std::string symbols_;
  std::uint64_t size_ = 0;                   // the number of character sets and operators
  std::uint64_t width_ = 0;                  // how many of them can be active at one character
  std::shared_ptr<const re2::RE2> matcher_;  // null for a malformed pattern
};

}  // namespace holdfast::json
