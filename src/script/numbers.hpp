#pragma once

#include <array>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <string_view>

#include "base/double_text.hpp"
#include "base/integer.hpp"
#include "script/limits.hpp"

namespace holdfast::script {

// Cuts off the fraction. A number that no int64 can hold becomes the smallest one, as on x86
// processors; in C++, the conversion is undefined.
inline std::int64_t to_integer(double number) {
  if (number >= -0x1p63 && number < 0x1p63) return static_cast<std::int64_t>(number);
  return INT64_MIN;
}

// The text of a number that a script gives to a command: the shortest one that reads back as the
// same number, and no exponent if it is an integer of moderate size. Older rules give 17 digits.
class NumberText {
 public:
  NumberText(double number, Rules rules)
      : is_integer_(std::abs(number) <= 0x1p62 && number == std::trunc(number)) {
    if (is_integer_) {
      const IntegerText text(static_cast<std::int64_t>(number));
      size_ = text.view().copy(text_.data(), text_.size());
    } else if (has_real_cost(rules) && !std::isnan(number)) {  // Redis keeps the sign of NaN
      size_ = DoubleText(number).view().copy(text_.data(), text_.size());
    } else {
      size_ = static_cast<std::size_t>(std::snprintf(text_.data(), text_.size(), "%.17g", number));
    }
  }
  std::string_view view() const { return {text_.data(), size_}; }
  bool is_integer() const { return is_integer_; }

 private:
  bool is_integer_;
  std::array<char, 32> text_;
  std::size_t size_;
};

}  // namespace holdfast::script
