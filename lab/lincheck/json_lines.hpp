#pragma once

#include <cstddef>
#include <expected>
#include <functional>
#include <iosfwd>
#include <optional>
#include <string>
#include <string_view>

#include "lincheck/history.hpp"

namespace holdfast::lincheck {

// A history as text, with one operation per line as a JSON object. docs/internals/checking.md
// describes the format. Strings that are not valid UTF-8 are written as {"hex":"…"}.
std::string to_json_line(const Operation& operation);  // without a newline
void write_history(const History& history, std::ostream& out);

struct InputError {
  std::size_t line = 0;  // counted from 1
  std::string reason;

  bool operator==(const InputError&) const = default;
};

// Reads operations. An operation with a defect() is an error, and so is one for which `refuse`
// returns a reason. Empty lines are skipped.
[[nodiscard]] std::expected<Operation, std::string> parse_operation(std::string_view line);
[[nodiscard]] std::expected<History, InputError> read_history(
    std::istream& in,
    const std::function<std::optional<std::string>(const Operation&)>& refuse = {});

}  // namespace holdfast::lincheck
