#include "search/text.hpp"

#include <libstemmer.h>
#include <utf8proc.h>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <utility>

#include "base/check.hpp"

namespace holdfast::search {
namespace {

constexpr std::string_view kEnglishStopWords =
    "a an and are as at be but by for if in into is it no not of on or such that the their then "
    "there these they this to was will with";
// The languages of libstemmer 2.2. The list is hard-coded, so that all replicas accept the same
// languages whichever version of the library they have.
constexpr const char* kLanguages[] = {
    "arabic",  "armenian", "basque",     "catalan", "danish",    "dutch",      "english",
    "finnish", "french",   "german",     "greek",   "hindi",     "hungarian",  "indonesian",
    "irish",   "italian",  "lithuanian", "nepali",  "norwegian", "portuguese", "romanian",
    "russian", "serbian",  "spanish",    "swedish", "tamil",     "turkish",    "yiddish"};
// Longer words are not stemmed, because they are identifiers rather than natural language.
constexpr std::size_t kStemmedBytesMax = 64;

// Removes the first character, and returns its code point. For invalid UTF-8, it removes one byte,
// and returns the byte's negated value.
std::int32_t take_character(std::string_view& text) {
  std::int32_t code = 0;
  const auto size =
      utf8proc_iterate(reinterpret_cast<const std::uint8_t*>(text.data()), std::ssize(text), &code);
  if (size <= 0) code = -static_cast<unsigned char>(text[0]);
  text.remove_prefix(size <= 0 ? 1 : size);
  return code;
}

std::string with_case(std::string_view text, std::int32_t (*convert)(std::int32_t)) {
  std::string result;
  while (!text.empty()) {
    const std::int32_t code = take_character(text);
    std::array<std::uint8_t, 4> bytes{static_cast<std::uint8_t>(-code)};
    const auto size = code < 0 ? 1 : utf8proc_encode_char(convert(code), bytes.data());
    result.append(reinterpret_cast<const char*>(bytes.data()), size);
  }
  return result;
}

// Returns the lower-case letter. The Greek final sigma becomes the ordinary sigma, so that a search
// treats them as equal.
std::int32_t small_letter_of(std::int32_t code) {
  return code == 0x3c2 ? 0x3c3 : utf8proc_tolower(code);
}

bool is_mark(std::int32_t code) {
  // Unicode counts these three spaces as control and format characters.
  constexpr std::int32_t kNextLine = 0x85, kZeroWidthSpace = 0x200b, kByteOrderMark = 0xfeff;
  if (code < 0x80) return false;
  if (code == kNextLine || code == kZeroWidthSpace || code == kByteOrderMark) return true;
  const char group = utf8proc_category_string(code)[0];
  return group == 'P' || group == 'Z';
}

}  // namespace

std::string_view trimmed(std::string_view text) {
  while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_blank(text.back())) text.remove_suffix(1);
  return text;
}

std::string lower_case(std::string_view text) {
  std::string result(text);
  for (char& c : result) {
    if (static_cast<unsigned char>(c) >= 0x80) return with_case(text, small_letter_of);
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return result;
}

std::string upper_case(std::string_view text) {
  return with_case(text, utf8proc_toupper);
}

std::string term_of(std::string_view text, bool keeps_case) {
  const auto needs_escape = [](char c) { return c == '\0' || c == '\1'; };
  std::string plain = keeps_case ? std::string(text) : lower_case(text);
  if (!std::ranges::any_of(plain, needs_escape)) return plain;
  std::string term;
  for (const char c : plain) {
    if (needs_escape(c)) term += '\1';
    term += needs_escape(c) ? static_cast<char>(c + 1) : c;
  }
  return term;
}

std::string text_of_term(std::string_view term) {
  std::string text;
  for (std::size_t i = 0; i < term.size(); ++i)
    text += term[i] == '\1' ? static_cast<char>(term[++i] - 1) : term[i];
  return text;
}

std::string take_word(std::string_view& text) {
  std::string word;
  while (true) {
    std::size_t size = 0;
    while (size < text.size() && is_word_byte(text[size])) ++size;
    word += text.substr(0, size);
    text.remove_prefix(size);
    if (text.size() < 2 || text[0] != '\\') return word;
    word += text[1];
    text.remove_prefix(2);
  }
}

std::string_view find_mark(std::string_view text) {
  while (!text.empty()) {
    const std::string_view rest = text;
    if (is_mark(take_character(text))) return rest.substr(0, rest.size() - text.size());
  }
  return text;
}

std::vector<std::string_view> parts_of(std::string_view term) {
  std::vector<std::string_view> parts;
  while (!term.empty()) {
    const std::string_view mark = find_mark(term);
    if (mark.begin() != term.begin()) parts.emplace_back(term.begin(), mark.begin());
    term = {mark.end(), term.end()};
  }
  return parts;
}

const char* find_language(std::string_view name) {
  const auto* found = std::ranges::find_if(
      kLanguages, [&](std::string_view language) { return is_keyword(name, language); });
  return found == std::end(kLanguages) ? nullptr : *found;
}

const char* take_language(Arguments& in) {
  const std::string_view name = in.word("LANGUAGE");
  const char* language = find_language(name);
  if (language == nullptr) refuse_unsupported("LANGUAGE", name);
  return language;
}

std::string stem_of(std::string_view term, const char* language) {
  if (term.size() < 3 || term.size() > kStemmedBytesMax) return std::string(term);
  for (std::string_view rest = term; !rest.empty();) {
    if (take_character(rest) < 0) return std::string(term);
  }
  const std::unique_ptr<sb_stemmer, decltype(&sb_stemmer_delete)> stemmer(
      sb_stemmer_new(language, "UTF_8"), sb_stemmer_delete);
  CHECK(stemmer != nullptr);
  const sb_symbol* stem =
      sb_stemmer_stem(stemmer.get(), reinterpret_cast<const sb_symbol*>(term.data()),
                      static_cast<int>(term.size()));
  CHECK(stem != nullptr);
  return {reinterpret_cast<const char*>(stem),
          static_cast<std::size_t>(sb_stemmer_length(stemmer.get()))};
}

bool is_within_edits(std::string_view a, std::string_view b, unsigned edits) {
  while (edits > 0 && !(a.empty() && b.empty())) {
    const std::string_view whole_a = a;
    const std::string_view whole_b = b;
    if (a.empty() || b.empty()) {
      take_character(a.empty() ? b : a);
    } else if (take_character(a) == take_character(b)) {
      continue;
    } else if (is_within_edits(whole_a, b, edits - 1) || is_within_edits(a, whole_b, edits - 1)) {
      return true;
    }
    --edits;
  }
  return a == b;
}

// Matches from left to right. On a mismatch, it backtracks to the last `*`, and lets that consume
// one more character.
bool matches_pattern(std::string_view text, std::string_view pattern) {
  std::optional<std::string_view> after_star;
  std::string_view text_at_star;
  while (!text.empty()) {
    if (pattern.starts_with('*')) {
      after_star = pattern = pattern.substr(1);
      text_at_star = text;
      continue;
    }
    const bool is_any = pattern.starts_with('?');
    if (pattern.size() > 1 && pattern[0] == '\\') pattern.remove_prefix(1);
    if (!pattern.empty() && (take_character(pattern) == take_character(text) || is_any)) continue;
    if (!after_star) return false;
    take_character(text_at_star);
    text = text_at_star;
    pattern = *after_star;
  }
  return pattern.find_first_not_of('*') == std::string_view::npos;
}

Tokenizer::Tokenizer(const Definition& definition) {
  stop_words_ = definition.stop_words ? *definition.stop_words : split(kEnglishStopWords);
  for (std::string& word : stop_words_) {
    word = term_of(word);
    longest_ = std::max(longest_, word.size());
  }
  std::ranges::sort(stop_words_);
}

bool Tokenizer::is_stop_word(std::string_view term) const {
  return term.size() <= longest_ &&
         std::binary_search(stop_words_.begin(), stop_words_.end(), term);
}

std::vector<std::string> Tokenizer::split(std::string_view text) const {
  std::vector<std::string> terms;
  while (!text.empty()) {
    std::string term = term_of(take_word(text));
    if (!term.empty() && !is_stop_word(term)) terms.push_back(std::move(term));
    if (!text.empty()) text.remove_prefix(1);
  }
  return terms;
}

}  // namespace holdfast::search
