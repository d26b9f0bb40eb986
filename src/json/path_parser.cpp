#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "json/parser.hpp"
#include "json/path.hpp"
#include "json/pattern.hpp"

namespace holdfast::json {
namespace {

bool is_digit_byte(char byte) {
  return byte >= '0' && byte <= '9';
}

bool is_beyond_ascii(char byte) {
  return static_cast<unsigned char>(byte) >= 0x80;
}

bool is_name_byte(char byte) {
  const int small = byte | 0x20;
  return (small >= 'a' && small <= 'z') || is_digit_byte(byte) || is_beyond_ascii(byte) ||
         std::string_view("_-$:/#%+^~`").contains(byte);
}

bool is_json_path(std::string_view text) {
  return text == "$" || text.starts_with("$.") || text.starts_with("$[");
}

// A recursive-descent parser. At the first error, it records the message and skips to the end of
// the input, so that all its functions return.
class PathParser {
 public:
  PathParser(std::string_view text, std::size_t begin, Rules rules)
      : text_(text), rest_(text.substr(begin)), rules_(rules) {}

  std::expected<Steps, std::string> parse() {
    Steps result = steps();
    if (!rest_.empty()) fail("expected '.' or '['");
    if (!error_.empty()) return std::unexpected(std::move(error_));
    return result;
  }

 private:
  // These limits bound the recursion depth, both in parsing and in evaluation.
  static constexpr int kParenthesesMax = 64;
  static constexpr int kFiltersMax = 4;
  static constexpr int kPatternsMax = 8;  // a compiled regular expression may take megabytes

  // Reads a sequence of steps such as `.a[0]..b`. The dot before the first name is optional.
  Steps steps() {
    Steps result;
    while (true) {
      Step step;
      step.descends = take("..");
      const bool has_dot = step.descends || take(".");
      if (take("[")) {
        do step.selectors.push_back(selector());
        while (take(","));
        if (!take("]")) fail("expected ',' or ']'");
      } else if (has_dot || (result.empty() && (peek() == '*' || is_name_byte(peek())))) {
        step.selectors.push_back(take("*") ? Selector(Wildcard()) : Selector(bare_label()));
      } else {
        return result;
      }
      result.reserve(4);
      result.push_back(std::move(step));
    }
  }

  std::string bare_label() {
    const std::string_view name = word(is_name_byte);
    std::string label(1, '"');
    label.append(name) += '"';
    if (name.empty()) fail("expected a name, '*' or '['");
    if (std::ranges::any_of(name, is_beyond_ascii) && !to_compact(label, rules_))
      fail("invalid UTF-8");
    skip(name.size());
    if (peek() == '(') fail("functions are not supported");
    label += ':';
    return label;
  }

  Selector selector() {
    if (take("*")) return Wildcard();
    if (peek() == '"' || peek() == '\'') return quoted() + ':';
    if (take("?")) {
      if (++filters_ > kFiltersMax) fail("more than 4 filters are inside each other");
      Condition filter = joined(Condition::Test::kAny);
      --filters_;
      return filter;
    }
    const std::optional<std::int64_t> first = integer();
    if (!take(":")) {
      if (!first) fail("expected an index, a slice, a quoted name, '*' or '?'");
      return first.value_or(0);
    }
    Slice slice{first.value_or(0), integer().value_or(INT64_MAX)};
    if (take(":")) slice.stride = integer().value_or(1);
    if (slice.stride <= 0) fail("the step of a slice must be positive");
    return slice;
  }

  std::optional<std::int64_t> integer() {
    if (peek() != '-' && !is_digit_byte(peek())) return std::nullopt;
    std::int64_t value = 0;
    const auto [end, error] = std::from_chars(rest_.begin(), rest_.end(), value);
    const auto size = static_cast<std::size_t>(end - rest_.begin());
    if (error != std::errc()) fail("expected an integer of 64 bits");
    skip(size);
    return value;
  }

  // Reads a string in single or double quotes, and returns it as compact JSON.
  std::string quoted() {
    std::string string(1, '"');
    std::size_t at = 1;
    for (; at < rest_.size() && rest_[at] != rest_[0]; ++at) {
      if (rest_[at] == '\\') {
        const std::string_view escape = rest_.substr(at++, 2);
        string += escape == "\\'" ? escape.substr(1) : escape;
      } else {
        append_escaped(string, rest_.substr(at, 1));
      }
    }
    if (at >= rest_.size()) fail("the string has no end");
    auto compact = to_compact(string += '"', rules_);
    if (!compact) fail("the string has an invalid escape or invalid UTF-8");
    skip(at + 1);
    return compact ? std::move(compact->text) : std::string();
  }

  Condition joined(Condition::Test test) {
    const bool is_any = test == Condition::Test::kAny;
    Condition whole;
    whole.test = test;
    do whole.parts.push_back(is_any ? joined(Condition::Test::kAll) : comparison());
    while (take(is_any ? "||" : "&&"));
    if (whole.parts.size() == 1) return std::move(whole.parts.front());
    return whole;
  }

  Condition comparison() {
    using enum Condition::Test;
    static constexpr std::array<std::pair<std::string_view, Condition::Test>, 6> kSigns{
        {{"==", kEqual},
         {"!=", kUnequal},
         {"<=", kLessOrEqual},
         {">=", kGreaterOrEqual},
         {"<", kLess},
         {">", kGreater}}};
    Condition result;
    if (take("(")) {
      if (++parentheses_ > kParenthesesMax) fail("more than 64 parentheses are inside each other");
      result = joined(kAny);
      --parentheses_;
      if (!take(")")) fail("expected a comparison, '&&', '||' or ')'");
      return result;
    }
    result.operands.push_back(operand());
    if (rules_.has_patterns && take("=~")) {
      result.test = kMatches;
      result.operands.push_back(pattern());
      return result;
    }
    for (const auto& [sign, test] : kSigns) {
      if (!take(sign)) continue;
      result.test = test;
      result.operands.push_back(operand());
      break;
    }
    if (!rules_.has_patterns && rest_.starts_with("=~"))
      fail("regular expressions (=~) are not supported");
    return result;
  }

  Operand pattern() {
    if (++patterns_ > kPatternsMax) fail("more than 8 regular expressions");
    Operand result = operand();
    if (!error_.empty() || !result.literal.root().is_string()) return result;
    if (auto compiled = Pattern::compile(result.literal.root().string())) {
      result.pattern = std::make_shared<const Pattern>(std::move(*compiled));
    } else {
      fail("a regular expression can't have " + std::string(compiled.error()));
    }
    return result;
  }

  Operand operand() {
    using enum Operand::Origin;
    if (take("@")) return {kCurrent, steps(), {}};
    if (take("$")) return {kRoot, steps(), {}};
    if (peek() == '"' || peek() == '\'') return {kLiteral, {}, Document::of(quoted())};
    if (peek() == '!') fail("negation (!) is not supported");
    const std::string_view text = word([](char byte) { return is_name_byte(byte) || byte == '.'; });
    if (rest_.substr(text.size()).starts_with('(')) fail("functions are not supported");
    const auto literal = to_compact(text, rules_);
    if (!literal) fail("expected '@', '$', a number, a quoted string, true, false or null");
    skip(text.size());
    return {kLiteral, {}, literal ? Document::of(literal->text) : Document()};
  }

  // Skips spaces, and returns the next byte without consuming it, or '\0' at the end.
  char peek() {
    while (rest_.starts_with(' ')) skip(1);
    return rest_.empty() ? '\0' : rest_.front();
  }
  bool take(std::string_view token) {
    if (peek() != token.front() || !rest_.starts_with(token)) return false;
    skip(token.size());
    return true;
  }
  std::string_view word(bool (*belongs)(char)) const {
    return {rest_.begin(), std::ranges::find_if_not(rest_, belongs)};
  }
  void skip(std::size_t bytes) { rest_.remove_prefix(std::min(bytes, rest_.size())); }
  void fail(std::string_view cause) {
    if (!error_.empty()) return;
    error_ = "invalid JSON path at position " + std::to_string(text_.size() - rest_.size() + 1);
    error_.append(": ").append(cause);
    skip(rest_.size());
  }

  std::string_view text_;
  std::string_view rest_;
  Rules rules_;
  std::string error_;
  int parentheses_ = 0;
  int filters_ = 0;
  int patterns_ = 0;
};

}  // namespace

std::expected<Path, std::string> Path::parse(std::string_view text) {
  return parse(text, !text.starts_with('$'), {});
}

std::expected<Path, std::string> Path::parse_argument(std::string_view text, Rules rules) {
  return parse(text, !is_json_path(text), rules);
}

std::expected<Path, std::string> Path::parse(std::string_view text, bool is_legacy, Rules rules) {
  Path path;
  path.rules_ = rules;
  path.is_legacy_ = is_legacy;
  if (text == "$" || text == ".") return path;
  if (text.size() > kBytesMax)
    return std::unexpected("the JSON path has more than " + std::to_string(kBytesMax) + " bytes");
  count_work(Effort::kJsonPath, text.size());
  auto steps = PathParser(text, is_legacy ? 0 : 1, rules).parse();
  if (!steps) return std::unexpected(std::move(steps.error()));
  if (steps->empty()) return std::unexpected("the JSON path is empty");
  path.steps_ = std::move(*steps);
  return path;
}

std::string Path::with_dollar(std::string_view text) {
  if (is_json_path(text)) return std::string(text);
  if (text == ".") return "$";
  return std::string(text.starts_with('.') ? "$" : "$.").append(text);
}

}  // namespace holdfast::json
