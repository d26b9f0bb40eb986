#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace holdfast::json {

struct SyntaxError {
  std::string_view cause;
  std::size_t offset = 0;
};

// Explains why Boost's parser rejected a text. Boost's own error varies between Boost versions, but
// scripts must see the same error on all replicas. Returns nullopt if the search reaches the end of
// the text, or a depth above kDepthMax, without finding an error.
std::optional<SyntaxError> find_syntax_error(std::string_view text);

}  // namespace holdfast::json
