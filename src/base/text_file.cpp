#include "base/text_file.hpp"

#include <iconv.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <system_error>

namespace holdfast {

namespace {

constexpr std::size_t kSmallFileBytesMax = 16 << 20;

// iconv takes the byte order from the byte order mark.
std::expected<std::string, std::string> utf16_as_utf8(std::string bytes) {
  std::string text(2 * bytes.size(), '\0');
  char* from = bytes.data();
  char* to = text.data();
  std::size_t unread = bytes.size();
  std::size_t room = text.size();
  auto* converter = ::iconv_open("UTF-8", "UTF-16");
  ::iconv(converter, &from, &unread, &to, &room);
  ::iconv_close(converter);
  if (unread > 0) return std::unexpected("it can't be read as UTF-16; save it as UTF-8");
  return text.substr(0, text.size() - room);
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
  return bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF");
}

std::expected<std::string, std::string> plain_text(std::string_view bytes) {
  if (is_utf16(bytes)) return utf16_as_utf8(std::string(bytes)).and_then(plain_text);
  if (bytes.contains('\0'))
    return std::unexpected("it has zero bytes, so it is no text in UTF-8; save it as UTF-8");
  if (bytes.starts_with(kByteOrderMark)) bytes.remove_prefix(kByteOrderMark.size());
  std::string text;
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    if (bytes.substr(at, 2) != "\r\n") text += bytes[at] == '\r' ? '\n' : bytes[at];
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
