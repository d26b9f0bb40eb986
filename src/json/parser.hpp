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

// Parses JSON into the compact form. If an object repeats a name, the last value wins, at the
// position of the first occurrence. An error message includes the line and column.
std::expected<Compact, std::string> to_compact(std::string_view text, Rules rules = {});

}  // namespace holdfast::json
