#include "kv/commands/random_picks.hpp"

#include "base/integer.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {

std::expected<RandomOptions, Reply> parse_random_options(Args args, std::string_view with_values) {
  RandomOptions options;
  if (args.size() == 2) return options;
  options.count = parse_integer(args[2]);
  if (!options.count) return std::unexpected(not_an_integer());
  if (*options.count == INT64_MIN) return std::unexpected(cannot_be_negated());
  options.with_values = args.size() == 4 && same_word(args[3], with_values);
  if (args.size() > 3 && !options.with_values) return std::unexpected(syntax_error());
  constexpr std::int64_t kPairsMax = INT64_MAX / 2;
  if (options.with_values && (*options.count < -kPairsMax || *options.count > kPairsMax)) {
    return std::unexpected(Reply::error("ERR value is out of range"));
  }
  return options;
}

}  // namespace holdfast::kv
