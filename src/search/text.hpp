#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "search/arguments.hpp"

namespace holdfast::search {

constexpr bool is_blank(char c) {
  return c == ' ' || (c >= '\t' && c <= '\r');
}
constexpr bool is_digit(char c) {
  return c >= '0' && c <= '9';
}
constexpr bool is_word_byte(char c) {
  return is_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' ||
         static_cast<unsigned char>(c) >= 0x80;
}

std::string_view trimmed(std::string_view text);
// These convert the case of UTF-8 text. Invalid bytes are copied unchanged.
std::string lower_case(std::string_view text);
std::string upper_case(std::string_view text);

// Converts a word or a tag to a term, the form that the index stores. A term has its zero bytes
// escaped, and is in lower case unless `keeps_case` is set.
std::string term_of(std::string_view text, bool keeps_case = false);
std::string text_of_term(std::string_view term);

// Removes the word at the beginning of `text`, and returns it without its backslashes.
std::string take_word(std::string_view& text);

// A mark is a Unicode space or punctuation character outside of ASCII. take_word() does not end at
// marks, which divide its word into parts. Such a word is indexed both whole and in its parts, so
// `agence` and `l’ag*` both find "l’agence".

// Returns the first mark in `text`, or an empty view of the text's end.
std::string_view find_mark(std::string_view text);
// Returns the pieces of a term that its marks separate, without the empty ones.
std::vector<std::string_view> parts_of(std::string_view term);

// Returns the language's canonical name, which can be compared by pointer, or null if there is no
// stemmer for it.
const char* find_language(std::string_view name);
// Reads the word after LANGUAGE, or throws a Refusal.
const char* take_language(Arguments& in);
std::string stem_of(std::string_view term, const char* language);
// In the pattern, `*` matches any text, `?` matches any character, and a backslash escapes.
bool matches_pattern(std::string_view text, std::string_view pattern);
// Whether at most `edits` insertions, deletions or replacements of characters make the texts equal.
bool is_within_edits(std::string_view a, std::string_view b, unsigned edits);

// Splits text into terms, and omits the index's stop words.
class Tokenizer {
 public:
  explicit Tokenizer(const Definition& definition);

  bool is_stop_word(std::string_view term) const;
  // Returns the terms of whole words.
  std::vector<std::string> split(std::string_view text) const;

 private:
  std::vector<std::string> stop_words_;  // sorted
  std::size_t longest_ = 0;
};

}  // namespace holdfast::search
