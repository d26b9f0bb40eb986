#include "kv/commands/scan_options.hpp"

#include <cctype>
#include <cerrno>
#include <cstdlib>
#include <string>

#include "base/integer.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {

std::expected<ScanOptions, Reply> parse_scan_options(Args words, ScanOf of) {
  ScanOptions options;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string_view word = words[i];
    if ((of == ScanOf::kFields && same_word(word, "novalues")) ||
        (of == ScanOf::kScoredMembers && same_word(word, "noscores"))) {
      options.no_values = true;
      continue;
    }
    if (++i == words.size()) return std::unexpected(syntax_error());
    const std::string_view value = words[i];
    if (same_word(word, "count")) {
      const auto count = parse_integer(value);
      if (!count) return std::unexpected(not_an_integer());
      if (*count < 1) return std::unexpected(syntax_error());
      options.count = static_cast<std::size_t>(*count);
    } else if (same_word(word, "match")) {
      options.pattern = Glob::parse(value, Case::kExact);
      if (!options.pattern) return std::unexpected(pattern_too_long());
    } else if (of == ScanOf::kKeys && same_word(word, "type")) {
      options.type = value;
    } else {
      return std::unexpected(syntax_error());
    }
  }
  return options;
}

// Redis reads a cursor with strtoull(). So unlike parse_integer(), this accepts a plus sign and
// leading zeros.
std::optional<std::uint64_t> parse_cursor(std::string_view text, std::uint32_t rules) {
  const std::string copy(text);
  const bool is_refused = rules >= kRulesAtRealSize
                              ? *copy.c_str() == '\0' || parse_integer(copy.c_str()).value_or(0) < 0
                              : std::isspace(static_cast<unsigned char>(*copy.c_str())) != 0;
  if (is_refused) return std::nullopt;
  char* end = nullptr;
  errno = 0;
  const std::uint64_t cursor = std::strtoull(copy.c_str(), &end, 10);
  if (*end != '\0' || errno == ERANGE) return std::nullopt;
  return cursor;
}

Reply invalid_cursor() {
  return Reply::error("ERR invalid cursor");
}

Reply pattern_too_long() {
  return Reply::error("ERR pattern exceeds maximum allowed size (" +
                      std::to_string(Glob::kBytesMax) + " bytes)");
}

Reply scan_reply(std::uint64_t next_cursor, Reply elements) {
  if (elements.is_error()) return elements;
  return Reply::array_of(Reply::bulk(std::to_string(next_cursor)), std::move(elements));
}

}  // namespace holdfast::kv
