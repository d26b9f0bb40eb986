#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::frontend {

std::string lower(std::string_view text);
// Returns a command's name as in the documentation: "CLIENT LIST" for "client|list".
std::string shown_name(std::string_view name);
// Compares without regard to ASCII case.
bool same_word(std::string_view a, std::string_view b);
// Quotes a client's bytes for an error text, shortened to 128 bytes and without line breaks.
std::string in_quotes(std::string_view bytes);
// With a function of this name, the compiler would prefer std::quoted() for a std::string.
inline constexpr auto& quoted = in_quotes;
// Whether CLIENT SETNAME and SETINFO accept the name: it has only printable ASCII and no spaces.
bool is_plain_name(std::string_view name);
// Returns a line of MONITOR's output. `sender` is the client's address, or "lua".
std::string monitor_line(std::uint64_t unix_time_us, std::uint32_t database,
                         std::string_view sender, std::span<const std::string_view> words);

inline std::vector<std::string_view> views(const std::vector<std::string>& words) {
  return {words.begin(), words.end()};
}

}  // namespace holdfast::frontend
