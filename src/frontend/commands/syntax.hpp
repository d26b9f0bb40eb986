#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace holdfast::frontend {

// An argument of a command, as COMMAND DOCS describes it. redis-cli shows it as a hint.
struct Argument {
  enum class Type : std::uint8_t { kName, kToken, kOneOf, kBlock };

  Type type = Type::kName;
  std::string name = {};   // lower case
  std::string token = {};  // the keyword before the value; for a kToken, the keyword itself
  bool optional = false;
  bool multiple = false;                 // may be repeated
  std::vector<Argument> arguments = {};  // the choices of a kOneOf, or the parts of a kBlock

  bool operator==(const Argument&) const = default;
};

// Parses the column `syntax` of the command tables:
//   seconds                  a value
//   EX seconds               a keyword and its values
//   OVERFLOW <WRAP | SAT>    a keyword and its choices
//   [REPLACE]                optional
//   key [key ...]            one or more
std::vector<Argument> parse_syntax(std::string_view syntax);

}  // namespace holdfast::frontend
