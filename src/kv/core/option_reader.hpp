#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string_view>
#include <utility>

#include "base/integer.hpp"
#include "kv/core/batch.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {

// Reads the options of a command from left to right. It keeps the first error, and has_more() is
// false from then on, so a loop needs no checks of its own:
//
//   OptionReader in(words);
//   while (in.has_more()) {
//     if (in.take("count", 1)) options.count = in.integer();
//     else if (!in.set("justid", options.only_ids)) in.fail();
//   }
//   return in.result(options);
class OptionReader {
 public:
  explicit OptionReader(Args words) : rest_(words) {}

  bool has_more() const { return !error && !rest_.empty(); }
  Args rest() const { return rest_; }

  // Consumes the next word if it is `name`, ignoring case, and at least `values` words follow it.
  bool take(std::string_view name, std::size_t values = 0) {
    if (rest_.size() <= values || !same_word(rest_[0], name)) return false;
    rest_ = rest_.subspan(1);
    return true;
  }
  // Like take(), but also assigns `value` to `target` on a match.
  template <class Target, class Value = bool>
  bool set(std::string_view name, Target& target, Value value = true) {
    if (!take(name)) return false;
    target = value;
    return true;
  }

  // The following functions consume an option's values. REQUIRES: enough words remain.
  Args words(std::size_t count) { return std::exchange(rest_, rest_.subspan(count)).first(count); }
  std::string_view word() { return words(1)[0]; }
  std::int64_t integer() { return checked(parse_integer(word()), not_an_integer); }
  // Reads an integer, and fails with the message `outside` if it is not in [min, max].
  std::int64_t integer(const char* outside, std::int64_t min, std::int64_t max = INT64_MAX) {
    const std::int64_t number = integer();
    if (number < min || number > max) fail(outside);
    return number;
  }
  // Reads an integer in [min, max]. Any other word, numeric or not, fails with the message `wrong`.
  std::uint64_t count(const char* wrong, std::int64_t min = 0, std::int64_t max = INT64_MAX) {
    const std::int64_t number = parse_integer(word()).value_or(-1);
    if (number >= min && number <= max) return static_cast<std::uint64_t>(number);
    fail(wrong);
    return 0;
  }
  // Unwraps a parser's result. If parsing failed, records the error and returns T().
  template <class T, class MakeError>
  T checked(std::optional<T> parsed, const MakeError& make_error) {
    if (!parsed) fail(make_error());
    return std::move(parsed).value_or(T());
  }
  template <class T>
  T checked(std::expected<T, Reply> parsed) {
    if (!parsed) fail(std::move(parsed.error()));
    return parsed ? std::move(*parsed) : T();
  }

  // Records an error, unless an earlier one is recorded already.
  void fail(std::optional<Reply> reply = syntax_error()) {
    if (!error) error = std::move(reply);
  }
  void fail(const char* text) { fail(Reply::error(text)); }
  // Returns the first error. An unread word counts as a syntax error.
  std::optional<Reply> finish() {
    if (has_more()) fail();
    return std::move(error);
  }
  template <class T>
  std::expected<T, Reply> result(T options) {
    if (error) return std::unexpected(std::move(*error));
    return options;
  }

  std::optional<Reply> error;

 private:
  Args rest_;
};

inline constexpr const char* kSyntaxError = "ERR syntax error";

}  // namespace holdfast::kv
