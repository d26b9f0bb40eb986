#include "json/parser.hpp"

#include <algorithm>
#include <boost/json/basic_parser_impl.hpp>
#include <span>
#include <utility>
#include <vector>

#include "base/checksum.hpp"
#include "base/work_meter.hpp"
#include "json/document.hpp"
#include "json/syntax_error.hpp"
#include "json/value.hpp"

namespace holdfast::json {
namespace {

// Tracks the members of the objects that are still open in the output, and removes duplicates.
class OpenMembers {
 public:
  // Records a member whose `"name":` extends from `begin` to the end of `text`.
  void add(std::string_view text, std::size_t begin) {
    members_.reserve(kFew);
    members_.push_back({checksum(text.substr(begin)), begin, text.size()});
  }

  // Removes duplicate members from the innermost open object.
  // REQUIRES: `text` ends with that object's `count` members, each followed by a comma.
  void close(std::string& text, std::size_t count) {
    const auto own = std::span(members_).last(count);
    if (may_repeat(own)) drop_repeated(text, own);
    members_.resize(members_.size() - count);
  }

 private:
  static constexpr std::size_t kFew = 24;

  struct Member {
    std::uint64_t checksum = 0;
    std::size_t begin = 0;
    std::size_t value = 0;
  };

  static bool may_repeat(std::span<const Member> own) {
    if (own.size() <= kFew) {
      for (std::size_t i = 1; i < own.size(); ++i) {
        if (std::ranges::count(own.first(i), own[i].checksum, &Member::checksum) > 0) return true;
      }
      return false;
    }
    count_sorting(own.size());
    std::vector<std::uint64_t> checksums(own.size());
    std::ranges::transform(own, checksums.begin(), &Member::checksum);
    std::ranges::sort(checksums);
    return std::ranges::adjacent_find(checksums) != checksums.end();
  }

  static void drop_repeated(std::string& text, std::span<const Member> own) {
    count_sorting(2 * own.size());
    count_work(Effort::kCopy, 8 * (text.size() - own.front().begin));
    const std::string_view old = text;
    std::vector<std::pair<std::string_view, std::size_t>> labels;
    std::vector<std::string_view> items;
    for (std::size_t i = 0; i < own.size(); ++i) {
      const std::size_t end = i + 1 < own.size() ? own[i + 1].begin : old.size();
      items.push_back(old.substr(own[i].begin, end - own[i].begin));
      labels.emplace_back(items.back().substr(0, own[i].value - own[i].begin), i);
    }
    std::ranges::sort(labels);
    for (std::size_t i = labels.size() - 1; i > 0; --i) {
      if (labels[i].first == labels[i - 1].first)
        items[labels[i - 1].second] = std::exchange(items[labels[i].second], {});
    }
    std::string kept;
    for (const std::string_view item : items) kept += item;
    text.resize(own.front().begin);
    text += kept;
  }

  std::vector<Member> members_;
};

// Whether `text` is a decimal fraction in canonical form, so that it can be copied without being
// parsed and printed. This accepts at most 15 digits, which always survive a trip through a double.
bool is_compact_double(std::string_view text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  return text.size() <= 16 && text.contains('.') && !text.starts_with("0.00000") &&
         (!text.ends_with('0') || text.ends_with(".0")) &&
         std::ranges::all_of(text, [](char byte) { return byte <= '9'; });
}

// Receives the events of Boost's parser, and writes the JSON as compact text. It appends a comma
// after each value, and removes the last comma when a container or the document ends.
class CompactWriter {
 public:
  using Code = boost::json::error_code;
  using Text = boost::json::string_view;
  static constexpr std::size_t max_array_size = SIZE_MAX, max_object_size = SIZE_MAX,
                               max_string_size = SIZE_MAX, max_key_size = SIZE_MAX;

  explicit CompactWriter(std::string_view input) : has_escapes_(input.contains('\\')) {
    out_.reserve(input.size() + 1);
    if (!has_escapes_) return;
    count_work(Effort::kJsonParsing, input.size());
    count_work(Effort::kVisit, static_cast<std::uint64_t>(std::ranges::count(input, '\\')));
  }
  Compact take() { return {std::move(out_), deepest_}; }

  static bool on_document_begin(Code&) { return true; }
  bool on_document_end(Code&) {
    out_.pop_back();
    return true;
  }
  bool on_array_begin(Code&) { return open('['); }
  bool on_array_end(std::size_t count, Code&) { return close(count, ']'); }
  bool on_object_begin(Code&) { return open('{'); }
  bool on_object_end(std::size_t count, Code&) {
    members_.close(out_, count);
    return close(count, '}');
  }
  bool on_string_part(Text part, std::size_t, Code&) { return add_to_string(part); }
  bool on_string(Text part, std::size_t, Code&) {
    end_string(part);
    return end_value();
  }
  bool on_key_part(Text part, std::size_t, Code&) { return add_to_string(part); }
  bool on_key(Text part, std::size_t, Code&) {
    count_work(Effort::kJsonParsing);
    const std::size_t begin = end_string(part);
    members_.add(out_ += ':', begin);
    return true;
  }
  // Boost calls this if the input ends inside a number. We pass the whole text to Boost at once, so
  // no further digits can follow, and there is nothing to store.
  static bool on_number_part(Text, Code&) { return true; }
  bool on_int64(std::int64_t, Text text, Code&) { return add(text == "-0" ? Text("-0.0") : text); }
  bool on_uint64(std::uint64_t, Text text, Code&) { return add(text); }
  // Parses the text again, because Boost's own conversion to double is not exact.
  bool on_double(double, Text text, Code& code) {
    if (is_compact_double(text)) return add(text);
    const std::optional<Number> number = read_number(text);
    if (!number) {
      code = boost::json::error::exponent_overflow;
      return false;
    }
    append_number(out_, *number);
    return end_value();
  }
  bool on_bool(bool value, Code&) { return add(value ? "true" : "false"); }
  bool on_null(Code&) { return add("null"); }
  static bool on_comment_part(Text, Code&) { return true; }
  static bool on_comment(Text, Code&) { return true; }

 private:
  bool open(char bracket) {
    deepest_ = std::max(deepest_, ++depth_);
    out_ += bracket;
    return true;
  }
  bool close(std::size_t count, char bracket) {
    --depth_;
    if (count > 0) out_.pop_back();
    out_ += bracket;
    return end_value();
  }
  bool add_to_string(std::string_view part) {
    if (!string_begin_) {
      string_begin_ = out_.size();
      out_ += '"';
    }
    if (has_escapes_) {
      append_escaped(out_, part);
    } else {
      out_ += part;
    }
    return true;
  }
  // Appends the last part of a string and its closing quote. Returns where the string begins in
  // out_.
  std::size_t end_string(std::string_view part) {
    add_to_string(part);
    out_ += '"';
    return *std::exchange(string_begin_, std::nullopt);
  }
  bool add(std::string_view value) {
    out_ += value;
    return end_value();
  }
  bool end_value() {
    count_work(Effort::kJsonParsing);
    out_ += ',';
    return true;
  }

  std::string out_;
  OpenMembers members_;
  bool has_escapes_;
  std::optional<std::size_t> string_begin_;
  std::uint32_t depth_ = 0;
  std::uint32_t deepest_ = 0;
};

// Returns our own message for a parse error. Boost's messages change with its version, so a script
// that reads them could behave differently on different replicas.
std::string cause_of(const boost::json::error_code& code) {
  using boost::json::error;
  if (!code) return "trailing characters";
  if (code == error::incomplete) return "unexpected end";
  if (code == error::exponent_overflow) return "number out of range";
  if (code == error::too_deep) return "more than " + std::to_string(kDepthMax) + " levels";
  return "syntax error";
}

std::string place_after(std::string_view read) {
  const std::size_t line_begin = read.rfind('\n') + 1;
  return "line " + std::to_string(std::ranges::count(read, '\n') + 1) + " column " +
         std::to_string(read.size() - line_begin + 1);
}

}  // namespace

std::expected<Compact, std::string> to_compact(std::string_view text, Rules rules) {
  count_work(Effort::kParsing, text.size());
  boost::json::parse_options options;
  options.max_depth = kDepthMax;
  boost::json::basic_parser<CompactWriter> parser(options, text);
  boost::json::error_code code;
  std::size_t read = parser.write_some(false, text.empty() ? "" : text.begin(), text.size(), code);
  if (code || read < text.size()) {
    const bool may_explain = rules.names_causes && code != boost::json::error::exponent_overflow;
    if (const auto error = may_explain ? find_syntax_error(text) : std::nullopt) {
      return std::unexpected("invalid JSON: " + std::string(error->cause) + " at " +
                             place_after(text.substr(0, error->offset)));
    }
    // Report the error at the start of the invalid token, so that all replicas give the same error.
    // Different versions of Boost stop at different bytes within the token.
    constexpr std::string_view kWordBytes = "0123456789+-.Eaeflnrstu";
    if (code == boost::json::error::incomplete) {
      read = text.size();
    } else if (code) {
      read = text.substr(0, read).find_last_not_of(kWordBytes) + 1;
    }
    return std::unexpected("invalid JSON: " + cause_of(code) + " at " +
                           place_after(text.substr(0, read)));
  }
  Compact compact = parser.handler().take();
  if (compact.text.size() > Document::kBytesMax) return std::unexpected("the JSON is too long");
  return compact;
}

}  // namespace holdfast::json
