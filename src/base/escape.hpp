#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace holdfast {

// Escapes `bytes`, so that the result is printable ASCII. A byte listed in `named` is written as in
// C, such as \t or \". Any other byte is written as \xNN if it is unprintable or listed in
// `unwanted`.
inline std::string with_escapes(std::string_view bytes, std::string_view named = {},
                                std::string_view unwanted = {}) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const char c : bytes) {
    const auto code = static_cast<unsigned char>(c);
    if (named.contains(c)) {
      const std::size_t at = std::string_view("\n\r\t\a\b").find(c);
      text += {'\\', at == std::string_view::npos ? c : "nrtab"[at]};
    } else if (code >= ' ' && code <= '~' && !unwanted.contains(c)) {
      text += c;
    } else {
      text += {'\\', 'x', kDigits[code / 16U], kDigits[code % 16U]};
    }
  }
  return text;
}

}  // namespace holdfast
