#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace holdfast::search {

// A position in a query or an expression. Functions that look for a token skip blanks first.
class Scanner {
 public:
  explicit Scanner(std::string_view text) : text_(text), rest_(text) {}

  std::string_view rest() const { return rest_; }
  std::size_t offset() const { return text_.size() - rest_.size(); }
  void skip(std::size_t bytes) { rest_.remove_prefix(bytes); }
  // Returns the offset of the next token.
  std::size_t skip_blanks();

  bool at_end() { return skip_blanks() == text_.size(); }
  bool sees(std::string_view token);
  bool take(std::string_view token);
  void expect(std::string_view token);
  bool take_keyword(std::string_view keyword);
  // Reads a quoted string, if one comes next. Returns it without the quotes, but still escaped.
  std::optional<std::string_view> take_quoted(char quote);
  std::optional<double> take_number();

  // The next three functions do not skip leading blanks.
  bool at_word() const;
  bool take_adjacent(char c);
  std::string word(std::string_view what);

  [[noreturn]] void fail(std::string_view reason) const { fail_at(offset(), reason); }
  [[noreturn]] void fail_at(std::size_t at, std::string_view reason) const;

  // Parsers call these around each level of nesting, which is limited to protect the stack.
  void descend();
  void ascend() { --depth_; }

 private:
  std::string_view text_;
  std::string_view rest_;
  unsigned depth_ = 0;
};

std::string without_backslashes(std::string_view text);

}  // namespace holdfast::search
