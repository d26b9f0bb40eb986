#pragma once

#include <stdexcept>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "search/definition.hpp"

namespace holdfast::search {

// The exception that aborts a command during parsing or searching. The module's public functions
// catch it, and return its text as the error reply.
struct Refusal : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Truncates and escapes user input, so that an error message can quote it.
std::string excerpt(std::string_view text);
// Throws a Refusal with the text `before` + excerpt(subject) + `after`.
[[noreturn]] void refuse(std::string_view before, std::string_view subject = {},
                         std::string_view after = {});
[[noreturn]] void refuse_unsupported(std::string_view kind, std::string_view name);

// Compares without regard to the case of ASCII letters.
bool is_keyword(std::string_view word, std::string_view keyword);
// Parses a double. Accepts a leading plus sign and infinities, but not NaN.
std::optional<double> parse_number(std::string_view text);

// Reads the arguments of a command from left to right. `what` is the name to use in error messages.
class Arguments {
 public:
  explicit Arguments(Words words) : rest_(words) {}

  bool empty() const { return rest_.empty(); }
  Words rest() const { return rest_; }
  // Skips the next word if it is this keyword.
  bool take(std::string_view keyword);
  std::string_view word(std::string_view what);
  std::uint64_t count(std::string_view what, std::uint64_t min = 0, std::uint64_t max = INT64_MAX);
  double number(std::string_view what, double min, double max);
  Words words(std::string_view what, std::uint64_t count);
  // Reads a count, followed by that many words.
  Words list(std::string_view what);

 private:
  Words rest_;
};

}  // namespace holdfast::search
