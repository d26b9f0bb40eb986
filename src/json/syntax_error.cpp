#include "json/syntax_error.hpp"

#include <algorithm>
#include <charconv>

#include "json/code_set.hpp"
#include "json/value.hpp"

namespace holdfast::json {
namespace {

// A recursive-descent syntax checker. Each parsing function returns false to stop the check.
class SyntaxCheck {
 public:
  explicit SyntaxCheck(std::string_view text) : size_(text.size()), rest_(text) {}

  std::optional<SyntaxError> run() {
    if (value(0) && !after_spaces().empty()) expected("trailing characters");
    return error_;
  }

 private:
  bool value(std::uint32_t depth) {
    after_spaces();
    if (take("[")) return depth < kDepthMax && items("]", depth + 1);
    if (take("{")) return depth < kDepthMax && items("}", depth + 1);
    if (take("\"")) return string();
    for (const std::string_view word : {"true", "false", "null"}) {
      if (take(word)) return true;
      if (word.starts_with(rest_)) take(rest_);
    }
    const bool is_negative = take("-");
    for (const std::string_view word : {"NaN", "nan", "Inf", "inf"}) {
      if (rest_.starts_with(word)) return fail("NaN or Infinity");
    }
    if (is_negative || starts_with_digit()) return number();
    if (rest_.starts_with('+') || rest_.starts_with('.'))
      return fail("a number must begin with a digit or '-'");
    return expected("expected a value, such as true, null or a string in double quotes");
  }

  bool items(std::string_view end, std::uint32_t depth) {
    if (take_token(end)) return true;
    while ((end == "]" || label()) && value(depth)) {
      if (take_token(end)) return true;
      if (!take(",")) return expected(end == "]" ? "expected ',' or ']'" : "expected ',' or '}'");
      if (after_spaces().starts_with(end)) return fail("trailing comma");
    }
    return false;
  }

  bool label() {
    if (!take_token("\"")) return expected("expected a name in double quotes");
    return string() && (take_token(":") || expected("expected ':'"));
  }

  bool number() {
    if (take("0")) {
      if (starts_with_digit()) return fail("leading zero in a number");
    } else if (!digits()) {
      return false;
    }
    if (take(".") && !digits()) return false;
    if (!take("e") && !take("E")) return true;
    if (!take("+")) take("-");
    return digits();
  }

  bool digits() {
    if (!starts_with_digit()) return fail("expected a digit");
    while (starts_with_digit()) rest_.remove_prefix(1);
    return true;
  }

  bool string() {
    while (!take("\"")) {
      if (rest_.starts_with('\\')) {
        if (!escape()) return false;
      } else if (!rest_.empty() && static_cast<unsigned char>(rest_.front()) < ' ') {
        return fail("unescaped control character, such as a tab or a newline, in a string");
      } else if (!take_character(rest_)) {
        return fail("invalid UTF-8");
      }
    }
    return true;
  }

  bool escape() {
    constexpr unsigned kHigh = 0xd800 >> 10, kLow = 0xdc00 >> 10;
    if (rest_.size() == 1 || std::string_view("\"\\/bfnrt").contains(rest_[1]))
      return take(rest_.substr(0, 2));
    if (rest_[1] != 'u') return fail("invalid escape");
    const std::optional<unsigned> code = escaped_code(rest_);
    if (!code) return fail("the escape \\u needs four hexadecimal digits");
    const bool is_high = *code >> 10 == kHigh;
    if (is_high ? escaped_code(rest_.substr(6)).value_or(0) >> 10 != kLow : *code >> 10 == kLow)
      return fail("unpaired surrogate in an escape");
    return take(rest_.substr(0, is_high ? 12 : 6));
  }

  static std::optional<unsigned> escaped_code(std::string_view text) {
    if (text.size() < 6 || !text.starts_with("\\u")) return std::nullopt;
    unsigned code = 0;
    const char* const end = text.begin() + 6;
    if (std::from_chars(text.begin() + 2, end, code, 16).ptr != end) return std::nullopt;
    return code;
  }

  bool starts_with_digit() const { return !rest_.empty() && rest_[0] >= '0' && rest_[0] <= '9'; }
  std::string_view after_spaces() {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t\r\n"), rest_.size()));
    return rest_;
  }
  bool take_token(std::string_view token) {
    return after_spaces().starts_with(token) && take(token);
  }
  bool take(std::string_view bytes) {
    if (!rest_.starts_with(bytes)) return false;
    rest_.remove_prefix(bytes.size());
    return true;
  }

  // Records the error `cause`. If the next bytes show a well-known mistake, such as a comment in
  // the JSON text, it records that mistake instead.
  bool expected(std::string_view cause) {
    for (const std::string_view mark : {"\xef\xbb\xbf", "\xff\xfe", "\xfe\xff"}) {
      if (rest_.starts_with(mark)) return fail("byte order mark (BOM)");
    }
    if (rest_.starts_with("//") || rest_.starts_with("/*")) return fail("comment");
    if (rest_.starts_with('\'')) return fail("single quote instead of a double quote");
    std::string_view ahead = rest_;
    const std::optional<char32_t> next = take_character(ahead);
    if (!next) return fail("invalid UTF-8");
    return fail(*next < ' ' ? "control character" : cause);
  }
  bool fail(std::string_view cause) {
    error_ = {rest_.empty() ? "unexpected end" : cause, size_ - rest_.size()};
    return false;
  }

  std::size_t size_;
  std::string_view rest_;
  std::optional<SyntaxError> error_;
};

}  // namespace

std::optional<SyntaxError> find_syntax_error(std::string_view text) {
  count_work(Effort::kJsonParsing, 8 * text.size());
  return SyntaxCheck(text).run();
}

}  // namespace holdfast::json
