#pragma once

#include <array>
#include <string_view>

namespace holdfast::script {

// The SHA-1 hash of some bytes as 40 hexadecimal digits, by which clients name a script.
class Sha1Hex {
 public:
  explicit Sha1Hex(std::string_view bytes);
  std::string_view view() const { return {text_.data(), text_.size()}; }

 private:
  std::array<char, 40> text_;
};

}  // namespace holdfast::script
