#pragma once

#include <expected>
#include <string>
#include <string_view>

// Small files that people write with an editor: settings, secrets and certificates.
namespace holdfast {

inline constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

// Reads a whole file or pipe of up to 16 MiB. An error message gives the cause, but not the path.
[[nodiscard]] std::expected<std::string, std::string> read_small_file(const std::string& path);

// Whether the bytes begin with the byte order mark of UTF-16, as some programs of Windows write it.
bool is_utf16(std::string_view bytes);

// Returns the text in UTF-8, without a byte order mark, and with LF for each line break. The bytes
// are read as UTF-16 if is_utf16(), and as UTF-8 otherwise. A zero byte in the text is an error.
[[nodiscard]] std::expected<std::string, std::string> plain_text(std::string_view bytes);

// Returns the text without blanks, tabs and line breaks at its ends.
std::string_view without_edge_blanks(std::string_view text);

}  // namespace holdfast
