#include "kv/commands/scan_options.hpp"

#include <cctype>
#include <cerrno>
#include <cstdlib>
#include <string>

#include "base/integer.hpp"
#include "kv/core/option_reader.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {

std::expected<ScanOptions, Reply> parse_scan_options(Args words, ScanOf of) {
  ScanOptions options;
  OptionReader in(words);
  while (in.has_more()) {
    if (in.take("count", 1)) {
      options.count = static_cast<std::size_t>(in.integer(kSyntaxError, 1));
    } else if (in.take("match", 1)) {
      options.pattern = Glob::parse(in.word(), Case::kExact);
      if (!options.pattern) in.fail(pattern_too_long());
    } else if (of == ScanOf::kKeys && in.take("type", 1)) {
      options.type = in.word();
    } else if (!(of == ScanOf::kFields && in.set("novalues", options.no_values)) &&
               !(of == ScanOf::kScoredMembers && in.set("noscores", options.no_values))) {
      in.fail();
    }
  }
  return in.result(std::move(options));
}

// Redis reads a cursor with strtoull(). So unlike parse_integer(), this accepts a plus sign and
// leading zeros.
std::optional<std::uint64_t> parse_cursor(std::string_view text, std::uint32_t rules) {
  const std::string copy(text);
  const bool is_refused = has(rules, feature::kRedis8Replies)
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
  return Reply::error(resp::ErrorCode::kPatternTooLong, {std::to_string(Glob::kBytesMax)});
}

Reply scan_reply(std::uint64_t next_cursor, Reply elements) {
  if (elements.is_error()) return elements;
  return Reply::array_of(Reply::bulk(std::to_string(next_cursor)), std::move(elements));
}

}  // namespace holdfast::kv
