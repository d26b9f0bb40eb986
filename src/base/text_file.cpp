#include "base/text_file.hpp"

#include <array>
#include <cerrno>
#include <cstdio>
#include <system_error>

namespace holdfast {

namespace {

constexpr std::size_t kSmallFileBytesMax = 16 << 20;

void append_as_utf8(std::string& text, char32_t code) {
  constexpr std::array<char32_t, 4> kLeadingBits{0x00, 0xC0, 0xE0, 0xF0};
  const std::size_t following = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  text += static_cast<char>(kLeadingBits[following] | (code >> (6 * following)));
  for (std::size_t left = following; left > 0; --left) {
    text += static_cast<char>(0x80 | ((code >> (6 * (left - 1))) & 0x3F));
  }
}

std::string utf16_as_utf8(std::string_view bytes) {
  const std::size_t high_byte = bytes[0] == '\xFE' || bytes[0] == '\0' ? 0 : 1;
  const auto unit = [&](std::size_t at) {
    return static_cast<char32_t>(static_cast<unsigned char>(bytes[at + high_byte]) << 8 |
                                 static_cast<unsigned char>(bytes[at + 1 - high_byte]));
  };
  std::string text;
  for (std::size_t at = 0; at + 1 < bytes.size(); at += 2) {
    char32_t code = unit(at);
    const bool is_surrogate_pair = (code & 0xFC00) == 0xD800 && at + 3 < bytes.size();
    if (is_surrogate_pair) {
      at += 2;
      code = 0x10000 + ((code & 0x3FF) << 10) + (unit(at) & 0x3FF);
    }
    append_as_utf8(text, code);
  }
  return text;
}

}  // namespace

std::expected<std::string, std::string> read_small_file(const std::string& path) {
  std::FILE* file = std::fopen(path.c_str(), "re");
  if (file == nullptr) return std::unexpected(std::generic_category().message(errno));
  std::string bytes;
  std::array<char, 4096> block{};
  while (std::feof(file) == 0 && std::ferror(file) == 0 && bytes.size() <= kSmallFileBytesMax) {
    bytes.append(block.data(), std::fread(block.data(), 1, block.size(), file));
  }
  const int error = std::ferror(file) != 0 ? errno : 0;
  std::fclose(file);
  if (error != 0) return std::unexpected(std::generic_category().message(error));
  if (bytes.size() > kSmallFileBytesMax) return std::unexpected("it is larger than 16 MiB");
  return bytes;
}

bool is_utf16(std::string_view bytes) {
  if (bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF")) return true;
  // There is no byte order mark, so guess: in UTF-16, every second byte of a Latin text is zero.
  const auto is_zero = [&](std::size_t at) { return bytes[at] == '\0'; };
  return bytes.size() >= 4 && is_zero(0) != is_zero(1) && is_zero(0) == is_zero(2) &&
         is_zero(1) == is_zero(3);
}

std::string plain_text(std::string_view bytes) {
  const std::string decoded = is_utf16(bytes) ? utf16_as_utf8(bytes) : std::string(bytes);
  std::string_view rest = decoded;
  while (rest.starts_with(kByteOrderMark)) rest.remove_prefix(kByteOrderMark.size());
  // DOS marks the end of a text with Ctrl-Z.
  while (rest.ends_with('\x1A') || rest.ends_with('\0')) rest.remove_suffix(1);
  std::string text;
  for (std::size_t at = 0; at < rest.size(); ++at) {
    if (rest.substr(at, 2) != "\r\n") text += rest[at] == '\r' ? '\n' : rest[at];
  }
  return text;
}

std::string_view without_edge_blanks(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n\v\f";
  const std::size_t begin = text.find_first_not_of(kBlanks);
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(kBlanks) + 1 - begin);
}

}  // namespace holdfast
