#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "tools/common/environment.hpp"

// The text files of Redis: redis.conf, users.acl, and the manifest of an append-only folder.
namespace holdfast::tools::importing {

struct TextLine {
  std::size_t number = 0;  // starting at 1
  std::string text;        // without blanks at its ends

  std::string first_word() const;  // in lower case
  // Splits the line as redis.conf is split, with quotes. Returns no words if it is malformed.
  Words words() const;
};

// Converts the bytes to UTF-8 with plain_text(), and returns all lines except comments and empty
// ones. Throws Failure if the bytes are no text.
std::vector<TextLine> text_lines(std::string_view bytes);

enum class TextKind : std::uint8_t { kOther, kUsers, kSettings };
// Recognizes an ACL file or a redis.conf by its first bytes.
TextKind kind_of_text(std::string_view head);

}  // namespace holdfast::tools::importing
