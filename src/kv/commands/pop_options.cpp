#include "kv/commands/pop_options.hpp"

#include "base/integer.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {

std::optional<End> parse_end(std::string_view word, const EndWords& ends) {
  if (same_word(word, ends.first)) return End::kFirst;
  if (same_word(word, ends.last)) return End::kLast;
  return std::nullopt;
}

std::expected<PopOptions, Reply> parse_pop_options(Args words, const EndWords& ends) {
  const auto key_count = parse_integer(words[0]);
  if (!key_count || *key_count < 1) {
    return std::unexpected(Reply::error("ERR numkeys should be greater than 0"));
  }
  words = words.subspan(1);
  const auto keys = static_cast<std::size_t>(*key_count);
  if (keys >= words.size()) return std::unexpected(syntax_error());
  const auto end = parse_end(words[keys], ends);
  if (!end) return std::unexpected(syntax_error());
  PopOptions options{.keys = words.first(keys), .end = *end};
  words = words.subspan(keys + 1);
  if (words.empty()) return options;
  if (words.size() == 1 || !same_word(words[0], "count")) return std::unexpected(syntax_error());
  const auto count = parse_integer(words[1]);
  if (!count || *count < 1) {
    return std::unexpected(Reply::error("ERR count should be greater than 0"));
  }
  if (words.size() > 2) return std::unexpected(syntax_error());
  options.count = static_cast<std::uint64_t>(*count);
  return options;
}

}  // namespace holdfast::kv
