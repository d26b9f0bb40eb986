#include "search/arguments.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

#include "base/double_text.hpp"
#include "base/escape.hpp"
#include "base/integer.hpp"

namespace holdfast::search {

std::string excerpt(std::string_view text) {
  return with_escapes(text.substr(0, 100));
}

void refuse(std::string_view before, std::string_view subject, std::string_view after) {
  throw Refusal(std::string(before).append(excerpt(subject)).append(after));
}

void refuse_unsupported(std::string_view kind, std::string_view name) {
  refuse(std::string("The ").append(kind).append(" `"), name, "` is not supported");
}

bool is_keyword(std::string_view word, std::string_view keyword) {
  const auto upper = [](char c) { return c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c; };
  return std::ranges::equal(word, keyword, {}, upper, upper);
}

std::optional<double> parse_number(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  double number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  if (error != std::errc() || end != text.end() || std::isnan(number)) return std::nullopt;
  return number;
}

bool Arguments::take(std::string_view keyword) {
  if (empty() || !is_keyword(rest_[0], keyword)) return false;
  rest_ = rest_.subspan(1);
  return true;
}

std::string_view Arguments::word(std::string_view what) {
  if (empty()) refuse("Bad arguments for ", what, ": a value is missing");
  return std::exchange(rest_, rest_.subspan(1))[0];
}

std::uint64_t Arguments::count(std::string_view what, std::uint64_t min, std::uint64_t max) {
  const auto value = parse_unsigned<std::uint64_t>(word(what));
  if (value && *value >= min && *value <= max) return *value;
  refuse("Bad arguments for ", what,
         ": expected an integer from " + std::to_string(min) + " to " + std::to_string(max));
}

double Arguments::number(std::string_view what, double min, double max) {
  const auto value = parse_number(word(what));
  // Reject subnormal numbers. Only some versions of the standard library parse them, so replicas
  // could otherwise disagree on whether the command is valid.
  if (value && *value >= min && *value <= max && std::fpclassify(*value) != FP_SUBNORMAL)
    return *value;
  refuse("Bad arguments for ", what,
         std::string(": expected a number from ")
             .append(DoubleText(min).view())
             .append(" to ")
             .append(DoubleText(max).view()));
}

Words Arguments::words(std::string_view what, std::uint64_t count) {
  if (count > rest_.size()) refuse("Bad arguments for ", what, ": a value is missing");
  return std::exchange(rest_, rest_.subspan(count)).first(count);
}

Words Arguments::list(std::string_view what) {
  const std::uint64_t size = count(what);
  if (size > rest_.size())
    refuse("Bad arguments for ", what, ": fewer values follow than the count says");
  return words(what, size);
}

}  // namespace holdfast::search
