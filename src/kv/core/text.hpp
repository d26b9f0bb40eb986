#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace holdfast::kv {

inline char lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

inline std::string lower_case(std::string_view text) {
  std::string result(text);
  std::ranges::transform(result, result.begin(), lower);
  return result;
}

// Compares without regard to case. REQUIRES: `word` is lower case.
[[gnu::always_inline]] inline bool same_word(std::string_view text, std::string_view word) {
  if (text.size() != word.size()) return false;
  std::size_t equal = 0;
  while (equal < word.size() && lower(text[equal]) == word[equal]) ++equal;
  return equal == word.size();
}

// Returns a client's bytes as Redis prints them in errors: up to the first zero byte, with line
// breaks replaced by spaces.
inline std::string printable(std::string_view bytes, std::size_t size_max) {
  std::string text(bytes.substr(0, std::min(bytes.find('\0'), size_max)));
  std::ranges::replace_if(
      text, [](char c) { return c == '\r' || c == '\n'; }, ' ');
  return text;
}

}  // namespace holdfast::kv
