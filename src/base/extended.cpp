#include "base/extended.hpp"

#include <mpfr.h>

#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <limits>
#include <string>

namespace holdfast::extended {
namespace {

using LongDouble = std::numeric_limits<long double>;

// The limits of x86's 80-bit floating-point format. As in the library MPFR, the exponents assume a
// significand between 0.5 and 1.
constexpr int kSignificandBits = 64;
constexpr int kExponentMin = -16444;  // the exponent of the smallest subnormal number
constexpr int kExponentMax = 16384;

static_assert(LongDouble::digits >= kSignificandBits && LongDouble::max_exponent == kExponentMax);
constexpr bool kIsNative = LongDouble::digits == kSignificandBits;

// An MPFR number with the precision of the 80-bit format.
class Emulated {
 public:
  explicit Emulated(long double number) {
    mpfr_init2(value_, kSignificandBits);
    mpfr_set_ld(value_, number, MPFR_RNDN);
  }
  ~Emulated() { mpfr_clear(value_); }
  Emulated(const Emulated&) = delete;
  Emulated& operator=(const Emulated&) = delete;

  mpfr_ptr get() { return value_; }

  // Returns the number, rounded into the exponent range of the 80-bit format. `direction` is the
  // return value of the MPFR call that computed the number, and says which way that call rounded.
  // Without `direction`, this second rounding could give a wrong result for a subnormal number.
  long double finish(int direction) {
    const mpfr_exp_t usual_min = mpfr_get_emin();
    const mpfr_exp_t usual_max = mpfr_get_emax();
    mpfr_set_emin(kExponentMin);  // MPFR's exponent range is thread-local
    mpfr_set_emax(kExponentMax);
    mpfr_subnormalize(value_, mpfr_check_range(value_, direction, MPFR_RNDN), MPFR_RNDN);
    mpfr_set_emin(usual_min);
    mpfr_set_emax(usual_max);
    return mpfr_get_ld(value_, MPFR_RNDN);
  }

 private:
  mpfr_t value_;
};

}  // namespace

long double emulated::read(const char* text, char** end) {
  // strtold() decides where the number ends, because MPFR accepts a different syntax.
  const int errno_before = errno;
  const long double wide = std::strtold(text, end);
  if (wide == 0 || !std::isfinite(wide)) return wide;
  const std::string digits(text, static_cast<std::size_t>(*end - text));
  Emulated number(0);
  const long double result =
      number.finish(mpfr_strtofr(number.get(), digits.c_str(), nullptr, 0, MPFR_RNDN));
  errno = result == 0 || std::isinf(result) ? ERANGE : errno_before;
  return result;
}

long double emulated::sum(long double one, long double other) {
  Emulated number(one);
  return number.finish(mpfr_add(number.get(), number.get(), Emulated(other).get(), MPFR_RNDN));
}

long double emulated::product(long double one, long double other) {
  Emulated number(one);
  return number.finish(mpfr_mul(number.get(), number.get(), Emulated(other).get(), MPFR_RNDN));
}

long double read(const char* text, char** end) {
  return kIsNative ? std::strtold(text, end) : emulated::read(text, end);
}

long double sum(long double one, long double other) {
  return kIsNative ? one + other : emulated::sum(one, other);
}

long double product(long double one, long double other) {
  return kIsNative ? one * other : emulated::product(one, other);
}

}  // namespace holdfast::extended
