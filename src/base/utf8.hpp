#pragma once

#include <boost/locale/utf.hpp>
#include <optional>
#include <string_view>

namespace holdfast {

// Removes and returns the first character. If the text is empty, or does not begin with valid UTF-8
// as RFC 3629 defines it, returns nullopt and removes nothing.
inline std::optional<char32_t> take_character(std::string_view& text) {
  namespace utf = boost::locale::utf;
  const auto* next = text.begin();
  const utf::code_point character = utf::utf_traits<char>::decode(next, text.end());
  if (character == utf::illegal || character == utf::incomplete) return std::nullopt;
  text = {next, text.end()};
  return character;
}

}  // namespace holdfast
