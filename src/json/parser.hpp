#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "json/rules.hpp"

namespace holdfast::json {

// JSON text without whitespace or duplicate member names. Its numbers and strings have the
// canonical forms of json/scalars.hpp.
struct Compact {
  std::string text;
  std::uint32_t depth = 0;  // the maximum nesting depth of arrays and objects
};

// A duplicate member keeps its first position and its last value. An error gives line and column.
std::expected<Compact, std::string> to_compact(std::string_view text, Rules rules = {});

}  // namespace holdfast::json
