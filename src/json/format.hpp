#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace holdfast::json {

struct Format {
  std::string_view indent;   // once for each level, at the beginning of a line
  std::string_view newline;  // before each item, and before the end of a container with items
  std::string_view space;    // after the colon of each member

  bool is_compact() const { return indent.empty() && newline.empty() && space.empty(); }
};

// Pretty-prints compact JSON. Returns nullopt if the result would exceed `bytes_max` bytes.
std::optional<std::string> formatted(std::string_view compact, const Format& format,
                                     std::size_t bytes_max);

}  // namespace holdfast::json
