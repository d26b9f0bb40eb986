#pragma once

#include <string>

namespace holdfast {

// A double in decimal form, d.ddd * 10^exponent. Parsing this form gives exactly the same double.
struct DecimalDigits {
  std::string digits;
  int exponent = 0;
};

// REQUIRES, for both functions: the number is finite and above zero.

// Returns the fewest digits that parse back to the same double.
DecimalDigits shortest_digits(double positive);

// Returns the digits of the algorithm Grisu2, which Redis and Valkey use (Loitsch, "Printing
// Floating-Point Numbers Quickly and Accurately with Integers", 2010). They differ from the
// shortest ones for a few numbers in a thousand.
DecimalDigits grisu_digits(double positive);

}  // namespace holdfast
