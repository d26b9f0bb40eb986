#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace holdfast::json {

struct SyntaxError {
  std::string_view cause;
  std::size_t offset = 0;
};

// Explains why the parser rejected a text. Scripts see the result, so it must be equal on all
// replicas, whereas Boost's errors change with its version. Returns nullopt if it reaches the end
// of the text, or a nesting depth above kDepthMax, without finding an error.
std::optional<SyntaxError> find_syntax_error(std::string_view text);

}  // namespace holdfast::json
