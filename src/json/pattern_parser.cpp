#include "json/pattern_parser.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <utility>

namespace holdfast::json {
namespace {

using namespace std::string_view_literals;

constexpr std::size_t kPatternBytesMax = 1024;
constexpr std::uint64_t kPatternSizeMax = 1000;  // RE2's limit for n in `x{n}`
constexpr int kPatternDepthMax = 32;

// clang-format off
constexpr auto kAsciiClasses = std::to_array<std::pair<std::string_view, std::u32string_view>>({
    {"alnum:]", U"09AZaz"}, {"alpha:]", U"AZaz"}, {"ascii:]", U"\0\x7f"sv}, {"blank:]", U"\t\t  "},
    {"cntrl:]", U"\0\x1f\x7f\x7f"sv}, {"digit:]", U"09"}, {"graph:]", U"!~"}, {"lower:]", U"az"},
    {"print:]", U" ~"}, {"punct:]", U"!/:@[`{~"}, {"space:]", U"\t\r  "}, {"upper:]", U"AZ"},
    {"word:]", U"09AZ__az"}, {"xdigit:]", U"09AFaf"}});
// clang-format on

CodeSet space_characters() {
  CodeSet set = CodeSet::of_categories({"Z"});
  set.add(CodeSet::of_ranges(U"\t\r\x85\x85"));
  return set;
}

// A recursive-descent parser. At the first error, it records the cause and skips to the end of the
// input. The functions that parse a subexpression return its size; see ParsedPattern::size.
class PatternParser {
 public:
  explicit PatternParser(std::string_view text) : rest_(text) {}

  std::expected<ParsedPattern, std::string_view> parse() {
    result_.size = alternatives();
    if (!rest_.empty()) fail();
    if (error_) return std::unexpected(*error_);
    return std::move(result_);
  }

 private:
  struct Flags {
    bool ignores_case = false;
    bool has_lines = false;
    bool dot_takes_newline = false;
  };

  std::uint64_t alternatives() {
    std::uint64_t size = 0;
    bool has_bar = false;
    while (!rest_.empty() && !rest_.starts_with(')')) {
      const std::size_t begin = result_.operators.size();
      if (take("|")) {
        size += put("|");
        if (!std::exchange(has_bar, true)) ++result_.choices;
      } else if (const std::uint64_t part = atom(); part > 0) {
        size += repetitions(begin, part);
      }
      limit(size);
    }
    return size;
  }

  // Reads the quantifiers after an atom. A lazy one such as `*?` is treated as greedy, because that
  // only changes the extent of a match, and not whether there is one.
  std::uint64_t repetitions(std::size_t begin, std::uint64_t size) {
    while (!rest_.empty() && "*+?{"sv.contains(rest_.front())) {
      std::string sign(1, rest_.front());
      rest_.remove_prefix(1);
      if (sign == "{") {
        const std::uint32_t least = count();
        const bool is_open = take(",") && rest_.starts_with('}');
        const std::uint32_t most = rest_.starts_with('}') ? least : count();
        if (!take("}") || most < least) fail();
        sign += std::to_string(least) + ',' + (is_open ? "" : std::to_string(most)) + '}';
        size *= std::max(most, 1U);
      }
      limit(++size);
      result_.has_quantifier = true;
      take("?");
      result_.operators.insert(begin, "(?:").append(")").append(sign);
    }
    return size;
  }

  std::uint32_t count() {
    while (take(" ")) continue;
    const std::uint32_t value = number(rest_.size(), 10);
    while (take(" ")) continue;
    return value;
  }

  std::uint32_t number(std::size_t digits_max, int base) {
    std::uint32_t value = 0;
    const std::string_view digits = rest_.substr(0, digits_max);
    const auto [end, error] = std::from_chars(digits.begin(), digits.end(), value, base);
    rest_ = {end, rest_.end()};
    if (error != std::errc()) fail();
    return value;
  }

  std::uint64_t atom() {
    if (take("(")) return group();
    if (take("^")) return put(flags_.has_lines ? "(?m:^)" : "\\A");
    if (take("$")) return put(flags_.has_lines ? "(?m:$)" : "\\z");
    if (take("\\A")) return put("\\A");
    if (take("\\z")) return put("\\z");
    if (take("\\<") || take("\\>") || take("\\b{")) fail("word boundaries other than \\b and \\B");
    for (const std::string_view boundary : {"\\b", "\\B"}) {
      if (!take(boundary)) continue;
      result_.has_word_boundary = true;
      return put(boundary);
    }
    if (take(".")) return put(inverted(flags_.dot_takes_newline ? CodeSet() : CodeSet('\n', '\n')));
    if (take("*") || take("+") || take("?") || take("{")) fail();
    if (auto set = any_class()) return put(std::move(*set));
    const char32_t single = character();
    return put(cased(CodeSet(single, single)));
  }

  // Reads a group after its `(`, and returns the group's share of ParsedPattern::size. That is zero
  // for a group like `(?i)`, which only sets flags until the end of the enclosing group.
  std::uint64_t group() {
    const Flags outer = flags_;
    if (take("?P<") || take("?<")) {
      const std::size_t end = rest_.find('>');
      if (end == 0 || end == std::string_view::npos || take("=") || take("!")) fail();
      if (!error_) rest_.remove_prefix(end + 1);
    } else if (take("?")) {
      read_flags();
      if (take(")")) return 0;
      if (!take(":")) fail();
    }
    enter();
    put("(?:");
    const std::uint64_t size = alternatives();
    if (!take(")")) fail();
    put(")");
    --depth_;
    flags_ = outer;
    return std::max<std::uint64_t>(size, 1);
  }

  void read_flags() {
    for (bool is_on = true;;) {
      if (take("i")) {
        flags_.ignores_case = is_on;
      } else if (take("m")) {
        flags_.has_lines = is_on;
      } else if (take("s")) {
        flags_.dot_takes_newline = is_on;
      } else if (take("x") || take("R") || (!is_on && take("u"))) {
        fail("the flags x, R and -u");
      } else if (is_on && take("-")) {
        is_on = false;
      } else if (!take("u") && !take("U")) {
        return;
      }
    }
  }

  std::optional<CodeSet> any_class() {
    if (take("[")) return bracket();
    if (rest_.size() < 2 || rest_[0] != '\\' || !"dDsSwWpP"sv.contains(rest_[1]))
      return std::nullopt;
    const char letter = rest_[1];
    rest_.remove_prefix(2);
    CodeSet set;
    if (letter == 'd' || letter == 'D') set = CodeSet::of_categories({"Nd"});
    if (letter == 's' || letter == 'S') set = space_characters();
    if (letter == 'w' || letter == 'W') set = word_characters();
    if (letter == 'p' || letter == 'P') set = cased(category());
    return letter < 'a' ? inverted(set) : set;
  }

  CodeSet category() {
    const bool has_braces = take("{");
    const std::string_view name = rest_.substr(0, has_braces ? rest_.find('}') : 1);
    if (name.empty() || !take(name) || (has_braces && !take("}"))) fail();
    CodeSet set = CodeSet::of_categories({name});
    if (set == CodeSet()) fail("Unicode classes other than general categories such as \\p{Lu}");
    return set;
  }

  CodeSet bracket() {
    enter();
    const bool is_inverted = take("^");
    CodeSet set;
    do set.add(bracket_item());
    while (!error_ && !take("]"));
    --depth_;
    return is_inverted ? inverted(cased(set)) : cased(set);
  }

  CodeSet bracket_item() {
    if (take("&&") || take("--") || take("~~")) fail("the operators &&, -- and ~~");
    for (const auto& [name, ranges] : kAsciiClasses) {
      if (take("[:" + std::string(name))) return CodeSet::of_ranges(ranges);
      if (take("[:^" + std::string(name))) return inverted(cased(CodeSet::of_ranges(ranges)));
    }
    if (auto set = any_class()) return std::move(*set);
    const char32_t first = character();
    const bool is_range = !rest_.starts_with("-]") && !rest_.starts_with("--") && take("-");
    const char32_t last = is_range ? character() : first;
    if (last < first) fail();
    return {first, std::max(first, last)};
  }

  char32_t character() {
    const bool is_escaped = take("\\");
    const std::optional<char32_t> next = take_character(rest_);
    if (!next) fail();
    if (!next || !is_escaped) return next.value_or(0);
    if (const auto at = U"afnrtv"sv.find(*next); at != std::string_view::npos)
      return U"\a\f\n\r\t\v"[at];
    if (const auto at = U"xuU"sv.find(*next); at != std::string_view::npos)
      return hexadecimal(std::size_t{2} << at);
    if (CodeSet::of_ranges(U"09<<>>AZaz\x80\x10ffff").contains(*next)) fail();
    return *next;
  }

  char32_t hexadecimal(std::size_t digits) {
    const bool has_braces = take("{");
    const std::size_t left = rest_.size();
    const std::uint32_t code = number(has_braces ? left : digits, 16);
    if (has_braces ? !take("}") : left - rest_.size() != digits) fail();
    if (code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff)) fail();
    return error_ ? 0 : code;
  }

  CodeSet cased(CodeSet set) const {
    if (flags_.ignores_case) set.add_other_cases();
    return set;
  }
  static CodeSet inverted(CodeSet set) {
    set.invert();
    return set;
  }
  std::uint64_t put(std::string_view operators) {
    result_.operators += operators;
    return 1;
  }
  std::uint64_t put(CodeSet set) {
    result_.sets.push_back(std::move(set));
    return put(std::string_view(&ParsedPattern::kHole, 1));
  }

  bool take(std::string_view token) {
    if (!rest_.starts_with(token)) return false;
    rest_.remove_prefix(token.size());
    return true;
  }
  void enter() {
    if (++depth_ > kPatternDepthMax) fail("more than 32 levels");
  }
  void limit(std::uint64_t size) {
    if (size > kPatternSizeMax) fail("more than 1000 characters and operators, with repetitions");
  }
  void fail(std::string_view unsupported = {}) {
    if (!error_) error_ = unsupported;
    rest_.remove_prefix(rest_.size());
  }

  std::string_view rest_;
  ParsedPattern result_;
  Flags flags_;
  int depth_ = 0;
  std::optional<std::string_view> error_;
};

}  // namespace

std::expected<ParsedPattern, std::string_view> parse_pattern(std::string_view text) {
  if (text.size() > kPatternBytesMax) return std::unexpected("more than 1024 bytes");
  return PatternParser(text).parse();
}

// Besides five Unicode categories, \w matches the ranges listed here: the zero-width non-joiner and
// joiner, and the circled and squared letters.
CodeSet word_characters() {
  CodeSet set = CodeSet::of_categories({"L", "M", "Nd", "Nl", "Pc"});
  set.add(
      CodeSet::of_ranges(U"\x200c\x200d\x24b6\x24e9\x1f130\x1f149\x1f150\x1f169\x1f170\x1f189"));
  return set;
}

}  // namespace holdfast::json
