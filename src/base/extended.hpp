#pragma once

// Arithmetic in the 80-bit format that `long double` has on x86-64. INCRBYFLOAT uses it to get the
// same results on every processor. On arm64, `long double` is wider, so these functions round each
// result to the 80-bit format in software.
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
