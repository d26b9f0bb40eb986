#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace holdfast::json {

struct SyntaxError {
  std::string_view cause;
  std::size_t offset = 0;
};

// Explains why Boost's parser rejected a text. We can't use Boost's own error: it changes with the
// version, and scripts must see the same one on all replicas. Returns nullopt if no error is found
// before the end of the text, or before the nesting exceeds kDepthMax.
std::optional<SyntaxError> find_syntax_error(std::string_view text);

}  // namespace holdfast::json
