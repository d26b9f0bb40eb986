#include "base/decimal_digits.hpp"

#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <limits>
#include <vector>

namespace holdfast {
namespace {

// The number significand * 2^exponent.
struct WideFloat {
  std::uint64_t significand = 0;
  int exponent = 0;

  WideFloat normalized() const {
    const int zeros = std::countl_zero(significand);
    return {significand << zeros, exponent - zeros};
  }
};

// Returns the upper half of the product, rounded.
std::uint64_t rounded_product(std::uint64_t one, std::uint64_t other) {
  __extension__ using Product = unsigned __int128;
  return static_cast<std::uint64_t>((Product{one} * other + (Product{1} << 63)) >> 64);
}

struct PowerOfTen {
  WideFloat value;
  int decimal_exponent = 0;
};

// Every eighth power of ten, rounded to 64 bits.
std::vector<PowerOfTen> make_powers_of_ten() {
  static_assert(std::numeric_limits<long double>::digits >= 64);
  std::vector<PowerOfTen> powers;
  for (int decimal = -348; decimal <= 340; decimal += 8) {
    int binary = 0;
    const std::string text = "1e" + std::to_string(decimal);
    const long double fraction = std::frexp(std::strtold(text.c_str(), nullptr), &binary);
    // If long double has more than 64 bits of precision, this rounds a second time. For these
    // powers, double rounding does not change the result.
    const long double significand = std::round(std::ldexp(fraction, 64));
    powers.push_back({{static_cast<std::uint64_t>(significand), binary - 64}, decimal});
  }
  return powers;
}

// Returns a power of ten whose product with a normalized number of this binary exponent has 32 to
// 60 bits after the binary point. If two powers qualify, the one nearer to `guess` is chosen.
const PowerOfTen& scale_for(int exponent) {
  static const std::vector<PowerOfTen> kPowers = make_powers_of_ten();
  constexpr double kLogOfTwo = 0.30102999566398114;
  const int guess = static_cast<int>(-(exponent + 87) * kLogOfTwo);
  auto power = kPowers.begin() + (guess - kPowers.front().decimal_exponent) / 8;
  const auto fraction_bits = [&] { return -(exponent + power->value.exponent + 64); };
  while (fraction_bits() > 60) ++power;
  while (fraction_bits() < 32) --power;
  return *power;
}

// The interval of numbers that parse back to a given double. It is scaled by a power of ten, and
// stored in fixed point.
struct ReadBackInterval {
  explicit ReadBackInterval(double positive) {
    constexpr std::uint64_t kHiddenBit = std::uint64_t{1} << 52;
    const auto bits = std::bit_cast<std::uint64_t>(positive);
    const auto biased = static_cast<int>(bits / kHiddenBit);
    const WideFloat exact = biased == 0 ? WideFloat{bits, -1074}
                                        : WideFloat{bits % kHiddenBit + kHiddenBit, biased - 1075};
    const WideFloat high = WideFloat{2 * exact.significand + 1, exact.exponent - 1}.normalized();
    // Below a power of two, the next double is only half as far away.
    const int finer = exact.significand == kHiddenBit ? 2 : 1;
    const std::uint64_t low = ((exact.significand << finer) - 1)
                              << (exact.exponent - finer - high.exponent);
    const PowerOfTen& scale = scale_for(high.exponent);
    const std::uint64_t factor = scale.value.significand;
    // Both ends move inwards by one unit, because the products are rounded.
    top = rounded_product(high.significand, factor) - 1;
    width = top - (rounded_product(low, factor) + 1);
    value_below_top = top - rounded_product(exact.normalized().significand, factor);
    fraction_bits = -(high.exponent + scale.value.exponent + 64);
    decimal_exponent = -scale.decimal_exponent;
  }

  std::uint64_t top;
  std::uint64_t width;
  std::uint64_t value_below_top;
  int fraction_bits;
  int decimal_exponent;  // undoes the scaling
};

// Decrements the last digit while that brings the number closer to the double. `below_top` is the
// number's distance from the top of the interval, and `unit` is the place value of its last digit.
void approach_value(const ReadBackInterval& interval, std::uint64_t below_top, std::uint64_t unit,
                    std::string& digits) {
  const std::uint64_t wanted = interval.value_below_top;
  while (below_top < wanted && interval.width - below_top >= unit &&
         (below_top + unit < wanted || wanted - below_top > below_top + unit - wanted)) {
    --digits.back();
    below_top += unit;
  }
}

}  // namespace

DecimalDigits shortest_digits(double positive) {
  DecimalDigits result;
  std::array<char, 32> text{};
  const char* const end =
      std::to_chars(text.data(), text.data() + text.size(), positive, std::chars_format::scientific)
          .ptr;
  const char* at = text.data();
  for (; *at != 'e'; ++at) {
    if (*at != '.') result.digits += *at;
  }
  ++at;
  std::from_chars(*at == '+' ? at + 1 : at, end, result.exponent);
  return result;
}

// Emits the digits of the interval's upper bound until the number so far lies inside the interval.
DecimalDigits grisu_digits(double positive) {
  ReadBackInterval interval(positive);
  const std::uint64_t one = std::uint64_t{1} << interval.fraction_bits;
  DecimalDigits result{.digits = {}, .exponent = interval.decimal_exponent};
  std::uint64_t unit = one;
  for (; unit <= interval.top / 10; unit *= 10) ++result.exponent;
  for (std::uint64_t rest = interval.top;;) {
    result.digits += static_cast<char>('0' + rest / unit);
    rest %= unit;
    if (rest <= interval.width) {
      approach_value(interval, rest, unit, result.digits);
      return result;
    }
    if (unit > one) {
      unit /= 10;
    } else {
      rest *= 10;
      interval.width *= 10;
      interval.value_below_top *= 10;
    }
  }
}

}  // namespace holdfast
