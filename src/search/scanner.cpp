#include "search/scanner.hpp"

#include <charconv>
#include <cmath>
#include <utility>

#include "search/arguments.hpp"
#include "search/text.hpp"

namespace holdfast::search {

std::size_t Scanner::skip_blanks() {
  while (!rest_.empty() && is_blank(rest_[0])) skip(1);
  return offset();
}

bool Scanner::sees(std::string_view token) {
  skip_blanks();
  return rest_.starts_with(token);
}

bool Scanner::take(std::string_view token) {
  if (!sees(token)) return false;
  skip(token.size());
  return true;
}

void Scanner::expect(std::string_view token) {
  if (!take(token)) fail(std::string("expected `").append(token) + '`');
}

bool Scanner::take_keyword(std::string_view keyword) {
  skip_blanks();
  const std::size_t size = keyword.size();
  if (!is_keyword(rest_.substr(0, size), keyword) ||
      (rest_.size() > size && is_word_byte(rest_[size])))
    return false;
  skip(size);
  return true;
}

std::optional<std::string_view> Scanner::take_quoted(char quote) {
  if (!sees({&quote, 1})) return std::nullopt;
  for (std::size_t end = 1; end < rest_.size(); end += rest_[end] == '\\' ? 2 : 1) {
    if (rest_[end] == quote) return std::exchange(rest_, rest_.substr(end + 1)).substr(1, end - 1);
  }
  fail("the quote is not closed");
}

std::optional<double> Scanner::take_number() {
  skip_blanks();
  double number = 0;
  const auto [end, error] = std::from_chars(rest_.begin(), rest_.end(), number);
  if (error != std::errc() || std::isnan(number) ||
      (end != rest_.end() && (is_word_byte(*end) || *end == '.')))
    return std::nullopt;
  rest_ = {end, rest_.end()};
  return number;
}

bool Scanner::at_word() const {
  return !rest_.empty() && (is_word_byte(rest_[0]) || (rest_[0] == '\\' && rest_.size() > 1));
}

bool Scanner::take_adjacent(char c) {
  if (!rest_.starts_with(c)) return false;
  skip(1);
  return true;
}

std::string Scanner::word(std::string_view what) {
  if (!at_word()) fail(std::string("expected ").append(what));
  return take_word(rest_);
}

void Scanner::fail_at(std::size_t at, std::string_view reason) const {
  // As in Redis, the error message quotes the word around the offset `at`.
  std::size_t begin = at;
  std::size_t end = at;
  while (begin > 0 && is_word_byte(text_[begin - 1])) --begin;
  while (end < text_.size() && is_word_byte(text_[end])) ++end;
  const std::string_view near = text_.substr(begin, begin < end ? end - begin : 12);
  refuse("Syntax error at offset " + std::to_string(at) + " near ", near.empty() ? "the end" : near,
         std::string(": ").append(reason));
}

void Scanner::descend() {
  if (++depth_ > 256) fail("nesting is limited to 256 levels");
}

std::string without_backslashes(std::string_view text) {
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\' && i + 1 < text.size()) ++i;
    plain += text[i];
  }
  return plain;
}

}  // namespace holdfast::search
