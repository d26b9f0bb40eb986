#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace holdfast::json {

struct SyntaxError {
  std::string_view cause;
  std::size_t offset = 0;
};

// Explains why the parser rejected a text. Scripts see the result, so it can't come from Boost,
// whose errors change with its version. Returns nullopt if it finds no error before the text ends
// or is nested deeper than kDepthMax.
std::optional<SyntaxError> find_syntax_error(std::string_view text);

}  // namespace holdfast::json
