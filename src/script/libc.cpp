// Functions that Lua and its libraries call instead of those of the C library. CMakeLists.txt
// renames the calls, with the list libc_symbols.txt.

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdlib>
#include <cstring>

#include "base/rounded.hpp"
#include "script/arena.hpp"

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

// Results of mathematical functions must not depend on the C library; see base/rounded.hpp.
template <class... Numbers>
double rounded_result(double (*function)(Numbers...), Numbers... arguments) {
  Arena::get().charge(100 * sizeof...(arguments));  // may take about a microsecond each
  return function(arguments...);
}

// Multiplies as long as all products are exact. Returns 0 if one is not.
double exact_power(double x, double y) {
  constexpr double kExactMax = 9007199254740992;  // 2^53
  if (!(y >= 1 && y <= 64) || y != std::floor(y) || x != std::floor(x)) return 0;
  double product = x;
  for (int i = 1; i < static_cast<int>(y); ++i) {
    product *= x;
    if (!(std::abs(product) <= kExactMax)) return 0;
  }
  return product;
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
  if (bytes >= 512) Arena::get().charge_inner_work(bytes / 64);
  return bytes == 0 ? to : std::memcpy(to, from, bytes);
}
int holdfast_script_strcoll(const char* one, const char* other) {
  Arena::get().charge_inner_work(1 + std::strlen(one) / 32);
  return std::strcmp(one, other);
}
// cjson also calls this in the middle of a long text, so only the bytes that are read count.
double holdfast_script_strtod(const char* text, char** end) {
  constexpr const char* kSpaces = " \t\n\v\f\r";
  const double number = std::strtod(text, end);
  const auto bytes = static_cast<std::size_t>(*end - text) + std::strspn(*end, kSpaces);
  Arena::get().charge_inner_work(bytes / 8);
  return number;
}
unsigned long holdfast_script_strtoul(const char* text, char** end, int base) {
  Arena::get().charge_inner_work(std::strlen(text) / 8);
  return std::strtoul(text, end, base);
}

double holdfast_script_acos(double x) {
  return rounded_result(rounded::acos, x);
}
double holdfast_script_asin(double x) {
  return rounded_result(rounded::asin, x);
}
double holdfast_script_atan(double x) {
  return rounded_result(rounded::atan, x);
}
double holdfast_script_atan2(double y, double x) {
  return rounded_result(rounded::atan2, y, x);
}
double holdfast_script_cos(double x) {
  return rounded_result(rounded::cos, x);
}
double holdfast_script_cosh(double x) {
  return rounded_result(rounded::cosh, x);
}
double holdfast_script_exp(double x) {
  return rounded_result(rounded::exp, x);
}
double holdfast_script_log(double x) {
  return rounded_result(rounded::log, x);
}
double holdfast_script_log10(double x) {
  return rounded_result(rounded::log10, x);
}
double holdfast_script_sin(double x) {
  return rounded_result(rounded::sin, x);
}
double holdfast_script_sinh(double x) {
  return rounded_result(rounded::sinh, x);
}
double holdfast_script_tan(double x) {
  return rounded_result(rounded::tan, x);
}
double holdfast_script_tanh(double x) {
  return rounded_result(rounded::tanh, x);
}

double holdfast_script_pow(double x, double y) {
  if (const double power = exact_power(x, y); power != 0) return power;
  return rounded_result(rounded::pow, x, y);
}

}  // extern "C"

}  // namespace holdfast::script
