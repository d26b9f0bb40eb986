#include <cmath>
#include <optional>

#include "base/extended.hpp"
#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/floats.hpp"
#include "kv/store/typed.hpp"

namespace holdfast::kv {
namespace {

// Sets the value, keeps the expiry, and reports the change as `event`. Returns an error reply if
// the value is too long.
std::optional<Reply> replace(Execution& execution, std::string_view key, const Entry* old,
                             std::string_view value, std::string_view event) {
  if (value.size() > execution.value_bytes_max) return too_long(execution);
  execution.keyspace().set(key, value, old == nullptr ? 0 : old->expires_ms());
  execution.keyspace().report(EventClass::kString, event, key);
  return std::nullopt;
}

Reply add(Execution& execution, std::string_view key, std::int64_t delta) {
  const auto found = find_string(execution.keyspace(), key);
  if (!found) return found.error();
  const Entry* old = *found;
  const auto value = old == nullptr ? std::optional<std::int64_t>(0) : parse_integer(old->view());
  if (!value) return not_an_integer();
  std::int64_t sum = 0;
  if (__builtin_add_overflow(*value, delta, &sum)) {
    return Reply::error("ERR increment or decrement would overflow");
  }
  if (auto refusal = replace(execution, key, old, IntegerText(sum).view(), "incrby"))
    return std::move(*refusal);
  return Reply::integer(sum);
}

Reply do_decr(Execution& execution, Args args) {
  return add(execution, args[1], -1);
}

Reply do_decrby(Execution& execution, Args args) {
  const auto delta = parse_integer(args[2]);
  if (!delta) return not_an_integer();
  if (*delta == INT64_MIN) return Reply::error("ERR decrement would overflow");
  return add(execution, args[1], -*delta);
}

Reply do_incr(Execution& execution, Args args) {
  return add(execution, args[1], 1);
}

Reply do_incrby(Execution& execution, Args args) {
  const auto delta = parse_integer(args[2]);
  return delta ? add(execution, args[1], *delta) : not_an_integer();
}

Reply do_incrbyfloat(Execution& execution, Args args) {
  const auto found = find_string(execution.keyspace(), args[1]);
  if (!found) return found.error();
  const Entry* old = *found;
  const auto value = old == nullptr ? std::optional(0.0L) : parse_long_double(old->view());
  const auto delta = parse_long_double(args[2]);
  if (!value || !delta) return not_a_float();
  const long double sum = extended::sum(*value, *delta);
  if (!std::isfinite(sum)) return Reply::error("ERR increment would produce NaN or Infinity");
  const std::string text = long_double_text(sum);
  if (!may_reply_with(text, execution)) return transaction_replies_too_long();
  if (auto refusal = replace(execution, args[1], old, text, "incrbyfloat"))
    return std::move(*refusal);
  return Reply::bulk(text);
}

}  // namespace

// clang-format off
constexpr Command kNumberCommands[] = {
    {.name = "decr", .arity = 2, .flags = kGrows | kFast, .keys = one_key(Use::kReadUpdate),
     .run = do_decr, .since = "1.0.0", .syntax = "key",
     .summary = "Subtracts 1 from a counter, which starts at 0."},
    {.name = "decrby", .arity = 3, .flags = kGrows | kFast, .keys = one_key(Use::kReadUpdate),
     .run = do_decrby, .since = "1.0.0", .syntax = "key decrement",
     .summary = "Subtracts an integer from a counter, which starts at 0."},
    {.name = "incr", .arity = 2, .flags = kGrows | kFast, .keys = one_key(Use::kReadUpdate),
     .run = do_incr, .since = "1.0.0", .syntax = "key",
     .summary = "Adds 1 to a counter, which starts at 0."},
    {.name = "incrby", .arity = 3, .flags = kGrows | kFast, .keys = one_key(Use::kReadUpdate),
     .run = do_incrby, .since = "1.0.0", .syntax = "key increment",
     .summary = "Adds an integer to a counter, which starts at 0."},
    {.name = "incrbyfloat", .arity = 3, .flags = kGrows | kFast | flag::kFloatIncrement,
     .keys = one_key(Use::kReadUpdate), .run = do_incrbyfloat, .since = "2.6.0",
     .syntax = "key increment",
     .summary = "Adds a decimal number to a counter, which starts at 0."},
};
// clang-format on
extern constexpr Rows kNumberRows{group::kString, feature::kStrings, kNumberCommands};

}  // namespace holdfast::kv
