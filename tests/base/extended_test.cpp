#include "base/extended.hpp"

#include <gtest/gtest.h>

#include <cerrno>
#include <cmath>
#include <limits>
#include <string>
#include <vector>

#include "base/prng.hpp"

namespace holdfast {
namespace {

// Returns numbers as text: edge cases of the 80-bit float format, rounding ties, and random values.
std::vector<std::string> texts_of_numbers() {
  std::vector<std::string> texts = {"0", "-0", "inf", "-Infinity", "1e", "0x", "0b1", "1@2", ".5x"};
  texts.insert(texts.end(), {"1e4932", "1.18973149535723176508e4932", "1.18973149535723176509e4932",
                             "1e99999999999999999999", "1e-99999999999999999999", "1e-4951",
                             "2e-4951", "0x1p-16446", "0x1.00000000000000001p-16446", "0x3p-16446",
                             "18446744073709551617", "18446744073709551619",
                             "18446744073709551617.00000000000000000000000000000000000001",
                             "0x1p-64", "0x1.0000000000000002p-64", "+1", "0X1.8P3"});
  Prng prng(1);
  for (int i = 0; i < 60; ++i) {
    const int exponent = static_cast<int>(prng.next() % 40) - (i % 10 == 0 ? 4980 : 40);
    texts.push_back((i % 3 == 0 ? "-" : "") + std::to_string(prng.next()) + "." +
                    std::to_string(prng.next()) + "e" + std::to_string(exponent));
  }
  return texts;
}

bool is_same_number(long double one, long double other) {
  if (std::isnan(one)) return std::isnan(other);
  return one == other && std::signbit(one) == std::signbit(other);
}

TEST(Extended, Emulation_HasTheResultsOfTheProcessor) {
  if (std::numeric_limits<long double>::digits != 64) GTEST_SKIP() << "needs x86-64";
  std::vector<long double> numbers;
  for (const std::string& text : texts_of_numbers()) {
    char *end = nullptr, *emulated_end = nullptr;
    errno = 0;
    const long double number = numbers.emplace_back(extended::read(text.c_str(), &end));
    const int error = errno;
    errno = 0;
    const long double emulated = extended::emulated::read(text.c_str(), &emulated_end);
    EXPECT_TRUE(errno == error || std::fpclassify(number) == FP_SUBNORMAL) << text;
    EXPECT_PRED2(is_same_number, emulated, number) << text;
    EXPECT_EQ(emulated_end, end) << text;
  }
  for (const long double one : numbers) {
    for (const long double other : numbers) {
      ASSERT_PRED2(is_same_number, extended::emulated::sum(one, other), one + other);
      ASSERT_PRED2(is_same_number, extended::emulated::product(one, other), one * other);
    }
  }
}

}  // namespace
}  // namespace holdfast
