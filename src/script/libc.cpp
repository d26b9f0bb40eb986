// Functions that Lua and its libraries call instead of those of the C library. CMakeLists.txt
// renames the calls, with the list libc_symbols.txt.

#include "script/libc.hpp"

#include <algorithm>
#include <bit>
#include <charconv>
#include <climits>
#include <cmath>
#include <cstdarg>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string_view>

#include "base/rounded.hpp"
#include "script/arena.hpp"
#include "script/costs.hpp"

namespace holdfast::script {

namespace {

// The cjson library allocates its buffers with malloc(). They must lie in the arena: there they are
// limited, and gone after the run whatever happens. In front of a block stands its size.
constexpr std::size_t kPrefix = 16;

void* allocate_with_size(std::size_t bytes) {
  auto* const block = static_cast<char*>(Arena::get().allocate(bytes + kPrefix));
  std::memcpy(block, &bytes, sizeof bytes);
  return block + kPrefix;
}

std::size_t size_of(void* block) {
  std::size_t bytes;
  std::memcpy(&bytes, static_cast<char*>(block) - kPrefix, sizeof bytes);
  return bytes;
}

void release_with_size(void* block) {
  if (block == nullptr) return;
  Arena::get().release(static_cast<char*>(block) - kPrefix, size_of(block) + kPrefix);
}

// The result of an invalid operation on x86-64. On arm64, it has the other sign.
constexpr double kInvalid = std::bit_cast<double>(0xFFF8'0000'0000'0000);

// Results of mathematical functions must not depend on the C library; see base/rounded.hpp.
template <class... Numbers>
double rounded_result(std::int64_t steps, double (*function)(Numbers...), Numbers... arguments) {
  Arena::get().charge_older(100 * sizeof...(arguments));  // may take about a microsecond each
  Arena::get().charge_real(steps);
  const double result = function(arguments...);
  return std::isnan(result) ? kInvalid : result;
}

// Multiplies as long as all products are exact. Returns 0 if one is not.
double exact_power(double x, double y) {
  constexpr double kExactMax = 9007199254740992;  // 2^53
  if (!(y >= 1 && y <= 64) || y != std::floor(y) || x != std::floor(x)) return 0;
  Arena::get().charge_real(static_cast<std::int64_t>(y));
  double product = x;
  for (int i = 1; i < static_cast<int>(y); ++i) {
    product *= x;
    if (!(std::abs(product) <= kExactMax)) return 0;
  }
  return product;
}

// Only the bytes up to the first difference count.
int compare_in_pieces(const char* one, const char* other) {
  constexpr std::size_t kPiece = 256;
  for (;; one += kPiece, other += kPiece) {
    const std::size_t size = ::strnlen(one, kPiece);
    Arena::get().charge(cost::kCompareStrings(size));
    const int order = std::strncmp(one, other, kPiece);
    if (order != 0 || size < kPiece) return order;
  }
}

// The binary exponent of a number. It is zero for those that have none.
int exponent_of(double number) {
  return std::isfinite(number) && number != 0 ? std::ilogb(number) : 0;
}

// Writes the same text as the format "%.14g", which Lua and cjson use for numbers, but faster.
// REQUIRES: the number is finite, and there is room for 32 bytes.
int print_number(char* text, double number) {
  const bool is_integer = number != 0 && std::abs(number) < 1e14 && number == std::trunc(number);
  Arena::get().charge_real(is_integer ? cost::kIntegerText : cost::kFractionText);
  char* const end =
      is_integer ? std::to_chars(text, text + 31, static_cast<std::int64_t>(number)).ptr
                 : std::to_chars(text, text + 31, number, std::chars_format::general, 14).ptr;
  *end = '\0';
  return static_cast<int>(end - text);
}

// Lua's and cjson's formats for numbers have one conversion, at their end.
int print(char* text, std::size_t room, const char* format, std::va_list args) {
  const std::string_view conversion(format);
  if (!conversion.starts_with('%') || !std::string_view("eEfgG").contains(conversion.back())) {
    const int size = std::vsnprintf(text, room, format, args);
    Arena::get().charge_real(cost::kPrint(static_cast<std::size_t>(std::max(size, 0))));
    return size;
  }
  const double number = va_arg(args, double);
  if (conversion == "%.14g" && room >= 32 && std::isfinite(number))
    return print_number(text, number);
  const int size = std::snprintf(text, room, format, number);
  // Processors differ in the sign of NaN, and so in the length of its text.
  const int digits = std::isnan(number) ? 0 : size + std::abs(exponent_of(number)) / 32;
  Arena::get().charge_real(cost::kPrintFraction(static_cast<std::size_t>(digits)));
  return size;
}

}  // namespace

extern "C" {

void* holdfast_script_malloc(std::size_t bytes) {
  return allocate_with_size(bytes);
}
void holdfast_script_free(void* block) {
  release_with_size(block);
}
void* holdfast_script_realloc(void* block, std::size_t bytes) {
  void* const moved = allocate_with_size(bytes);
  if (block != nullptr) std::memcpy(moved, block, std::min(bytes, size_of(block)));
  release_with_size(block);
  return moved;
}

// One instruction can compare, join or convert strings of any length.
int holdfast_script_memcmp(const void* one, const void* other, std::size_t bytes) {
  if (bytes >= 32) Arena::get().charge_inner_work(bytes / 32);
  return bytes == 0 ? 0 : std::memcmp(one, other, bytes);
}
void* holdfast_script_memcpy(void* to, const void* from, std::size_t bytes) {
  Arena::get().charge_real(cost::kCopy(bytes));
  if (bytes >= 512) Arena::get().charge_inner_work(bytes / 64);
  return bytes == 0 ? to : std::memcpy(to, from, bytes);
}
int holdfast_script_strcoll(const char* one, const char* other) {
  if (has_real_cost(Arena::get().rules)) return compare_in_pieces(one, other);
  Arena::get().charge_inner_work(1 + std::strlen(one) / 32);
  return std::strcmp(one, other);
}
// cjson also calls this in the middle of a long text, so only the bytes that are read count.
double holdfast_script_strtod(const char* text, char** end) {
  constexpr const char* kSpaces = " \t\n\v\f\r";
  constexpr std::size_t kDigitsMax = 40;  // further digits are only skipped
  const double number = std::strtod(text, end);
  const auto bytes = static_cast<std::size_t>(*end - text) + std::strspn(*end, kSpaces);
  Arena::get().charge_inner_work(bytes / 8);
  Arena::get().charge_real(cost::kReadNumber(std::min(bytes, kDigitsMax)) +
                           cost::kSkipDigits(bytes));
  // The C library has looked for the end of "nan(…)" in vain.
  if (std::isnan(number) && **end == '(')
    Arena::get().charge_hidden_search(cost::kSkipDigits(std::strlen(*end)));
  // Many digits and large exponents need arithmetic with long numbers.
  constexpr std::size_t kExactDigitsMax = 800;
  if (bytes > kDigitsMax)
    Arena::get().charge_search(static_cast<std::int64_t>(2 * std::min(bytes, kExactDigitsMax)));
  if (number != 0 && (std::abs(number) < 1e-100 || std::abs(number) > 1e100))
    Arena::get().charge_search(std::abs(exponent_of(number)) / 8);
  return number;
}
unsigned long holdfast_script_strtoul(const char* text, char** end, int base) {
  Arena::get().charge_inner_work(std::strlen(text) / 8);
  Arena::get().charge_real(cost::kSkipDigits(std::strlen(text)));
  return std::strtoul(text, end, base);
}

// Debian's Lua calls the variants of sprintf() and snprintf() that know the size of the buffer.
int holdfast_script_sprintf(char* text, int /*flag*/, std::size_t room, const char* format, ...) {
  std::va_list args;
  va_start(args, format);
  const int size = print(text, std::min<std::size_t>(room, INT_MAX), format, args);
  va_end(args);
  return size;
}
int holdfast_script_snprintf(char* text, std::size_t size_max, int /*flag*/, std::size_t room,
                             const char* format, ...) {
  std::va_list args;
  va_start(args, format);
  const int size = print(text, std::min(size_max, room), format, args);
  va_end(args);
  return size;
}

double holdfast_script_fmod(double x, double y) {
  const int bits = std::max(0, exponent_of(x) - exponent_of(y));
  Arena::get().charge_real(cost::kRemainder(static_cast<std::size_t>(bits)));
  // The sum makes a signaling NaN a quiet one.
  if (std::isnan(x) || std::isnan(y)) return std::isnan(x) ? x + x : y + y;
  return std::isinf(x) || y == 0 ? kInvalid : std::fmod(x, y);
}
double holdfast_script_sqrt(double x) {
  return x < 0 ? kInvalid : std::sqrt(x);
}

double holdfast_script_acos(double x) {
  return rounded_result(cost::kAcos, rounded::acos, x);
}
double holdfast_script_asin(double x) {
  return rounded_result(cost::kAsin, rounded::asin, x);
}
double holdfast_script_atan(double x) {
  return rounded_result(cost::kAtan, rounded::atan, x);
}
double holdfast_script_atan2(double y, double x) {
  return rounded_result(cost::kAtan2, rounded::atan2, y, x);
}
double holdfast_script_cos(double x) {
  return rounded_result(cost::kCos, rounded::cos, x);
}
double holdfast_script_cosh(double x) {
  return rounded_result(cost::kCosh, rounded::cosh, x);
}
double holdfast_script_exp(double x) {
  return rounded_result(cost::kExp, rounded::exp, x);
}
double holdfast_script_log(double x) {
  return rounded_result(cost::kLog, rounded::log, x);
}
double holdfast_script_log10(double x) {
  return rounded_result(cost::kLog10, rounded::log10, x);
}
double holdfast_script_sin(double x) {
  return rounded_result(cost::kSin, rounded::sin, x);
}
double holdfast_script_sinh(double x) {
  return rounded_result(cost::kSinh, rounded::sinh, x);
}
double holdfast_script_tan(double x) {
  return rounded_result(cost::kTan, rounded::tan, x);
}
double holdfast_script_tanh(double x) {
  return rounded_result(cost::kTanh, rounded::tanh, x);
}

double holdfast_script_pow(double x, double y) {
  if (const double power = exact_power(x, y); power != 0) return power;
  if (has_real_cost(Arena::get().rules)) {
    // The processor rounds these results correctly.
    if (y == 0) return 1;
    if (y == 2 && std::isnormal(x * x)) return x * x;
    if (y == 0.5 && x > 0) return std::sqrt(x);
  }
  return rounded_result(cost::kPow, rounded::pow, x, y);
}

}  // extern "C"

}  // namespace holdfast::script
