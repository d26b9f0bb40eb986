#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

// Numbers and strings in compact JSON text. Each has one canonical form, on which digests depend.
namespace holdfast::json {

// An integer is unsigned only if it is above INT64_MAX.
using Number = std::variant<std::int64_t, std::uint64_t, double>;

// Returns nullopt if the text is not a number, or is too large for a double.
std::optional<Number> read_number(std::string_view text);
double to_double(const Number& number);
// Two integers are compared exactly, and other numbers as doubles.
std::partial_ordering compare(const Number& left, const Number& right);

// Appends the number in canonical form. A double is printed with the fewest digits that preserve
// its value, and always with a point or an exponent, as in "1.0".
// REQUIRES: the number is finite.
void append_number(std::string& out, const Number& number);
void append_escaped(std::string& out, std::string_view bytes);
void append_string(std::string& out, std::string_view bytes);  // escaped and in quotes
// The inverse of append_escaped().
std::string unescape(std::string escaped);

}  // namespace holdfast::json
