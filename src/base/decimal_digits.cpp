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

// Returns every eighth power of ten (1e-348, 1e-340, and so on), each with a 64-bit significand.
std::vector<PowerOfTen> make_powers_of_ten() {
  static_assert(std::numeric_limits<long double>::digits >= 64);
  std::vector<PowerOfTen> powers;
  for (int decimal = -348; decimal <= 340; decimal += 8) {
    int binary = 0;
    const std::string text = "1e" + std::to_string(decimal);
    const long double fraction = std::frexp(std::strtold(text.c_str(), nullptr), &binary);
    // If long double has more than 64 bits of precision, the value is rounded twice: by strtold(),
    // and here. For these powers, that gives the same result as rounding once.
    const long double significand = std::round(std::ldexp(fraction, 64));
    powers.push_back({{static_cast<std::uint64_t>(significand), binary - 64}, decimal});
  }
  return powers;
}

// Returns the power of ten by which to multiply a normalized WideFloat with this exponent, so that
// the product has 32 to 60 bits after the binary point. If two powers qualify, the one nearer to
// the estimate `guess` is chosen.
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
    // The interval ends halfway to each neighbouring double. At a power of two, the lower neighbour
    // is twice as close as the upper one, so the lower end needs one more bit.
    const int finer = exact.significand == kHiddenBit ? 2 : 1;
    const std::uint64_t low = ((exact.significand << finer) - 1)
                              << (exact.exponent - finer - high.exponent);
    const PowerOfTen& scale = scale_for(high.exponent);
    const std::uint64_t factor = scale.value.significand;
    // The products are rounded, so narrow the interval by one unit at each end. Otherwise it might
    // include a number that parses to a different double.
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
  int decimal_exponent;  // multiplying by 10^decimal_exponent undoes the scaling
};

// `digits` spell a number that lies `below_top` under the top of the interval. Decrements the last
// digit as long as this brings the number closer to the double being printed. `unit` is the place
// value of the last digit.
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
