#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "json/document.hpp"

// The parts of a parsed Path.
namespace holdfast::json {

class Pattern;
struct Step;
using Steps = std::vector<Step>;

// One side of a comparison.
struct Operand {
  enum class Origin : std::uint8_t { kLiteral, kCurrent, kRoot };

  Origin origin = Origin::kLiteral;
  Steps steps;
  Document literal;
  std::shared_ptr<const Pattern> pattern = {};  // set if the operand is a string literal after =~
};

// A filter, or a part of one.
struct Condition {
  enum class Test : std::uint8_t {
    kAny,
    kAll,
    kExists,
    kEqual,
    kUnequal,
    kLess,
    kLessOrEqual,
    kGreater,
    kGreaterOrEqual,
    kMatches,
  };

  Test test = Test::kExists;
  std::vector<Condition> parts;  // for kAny and kAll
  std::vector<Operand> operands;
};

// The selector `[begin:end:stride]`. A negative bound counts from the end of the array.
struct Slice {
  std::int64_t begin = 0;
  std::int64_t end = INT64_MAX;
  std::int64_t stride = 1;
};
struct Wildcard {};

// A string selects an object member. It includes the quotes and the colon, as in `"name":`. An
// integer is an array index.
using Selector = std::variant<std::string, std::int64_t, Slice, Wildcard, Condition>;

struct Step {
  bool descends = false;  // set for `..`, which applies the selectors to all descendants too
  std::vector<Selector> selectors;
};

}  // namespace holdfast::json
