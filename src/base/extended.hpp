#pragma once

// Arithmetic in the 80-bit format that `long double` has on x86-64, on which the results of
// INCRBYFLOAT depend. On arm64, `long double` has more bits. It can hold every number of that
// format, but each result must be rounded as on x86-64.
//
// REQUIRES, for all functions: the 80-bit format can hold the arguments exactly.

namespace holdfast::extended {

// As strtold(). For a subnormal result, errno may or may not be set. REQUIRES: `end` is not null.
long double read(const char* text, char** end);
long double sum(long double one, long double other);
long double product(long double one, long double other);

// Software versions of the functions above, used if the processor lacks the 80-bit format.
namespace emulated {
long double read(const char* text, char** end);
long double sum(long double one, long double other);
long double product(long double one, long double other);
}  // namespace emulated

}  // namespace holdfast::extended
