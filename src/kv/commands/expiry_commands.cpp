#include <algorithm>
#include <optional>

#include "kv/commands/rows.hpp"
#include "kv/core/text.hpp"
#include "kv/store/expiry.hpp"

namespace holdfast::kv {
namespace {

struct Conditions {
  bool nx = false;
  bool xx = false;
  bool gt = false;
  bool lt = false;
};

// Like Redis, removes line breaks at the end of the option.
Reply unsupported(std::string_view option) {
  option = option.substr(0, option.find('\0'));
  option = option.substr(0, option.find_last_not_of("\r\n") + 1);
  return Reply::error("ERR Unsupported option " + printable(option, option.size()));
}

std::optional<Reply> parse_conditions(Args words, Conditions& out) {
  OptionReader in(words);
  while (in.set("nx", out.nx) || in.set("xx", out.xx) || in.set("gt", out.gt) ||
         in.set("lt", out.lt)) {
  }
  if (in.has_more()) return unsupported(in.word());
  if (out.nx && (out.xx || out.gt || out.lt)) {
    return Reply::error("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (out.gt && out.lt) {
    return Reply::error("ERR GT and LT options at the same time are not compatible");
  }
  return std::nullopt;
}

// A key without an expiry counts as expiring later than any other.
bool allows(const Conditions& conditions, std::uint64_t old_ms, std::int64_t new_ms) {
  const bool is_earlier = old_ms == 0 || new_ms < static_cast<std::int64_t>(old_ms);
  const bool is_later = old_ms != 0 && new_ms > static_cast<std::int64_t>(old_ms);
  return !(conditions.nx && old_ms != 0) && !(conditions.xx && old_ms == 0) &&
         !(conditions.gt && !is_later) && !(conditions.lt && !is_earlier);
}

// A key whose last elements are held is missing, but it gets this expiry if they return.
void set_expiry_of_holds(Execution& execution, std::string_view key, std::uint64_t expires_ms) {
  execution.holds().set_expiry(execution.database, key, expires_ms,
                               execution.keyspace().expired_until_ms());
}

Reply expire(Execution& execution, Args args, ExpiryForm form, std::string_view command) {
  Conditions conditions;
  if (auto error = parse_conditions(args.subspan(3), conditions)) return std::move(*error);
  const auto ms = parse_expiry(args[2], form, command);
  if (!ms) return ms.error();
  const Entry* entry = execution.keyspace().find(args[1]);
  const auto held_ms =
      entry == nullptr ? execution.holds().expiry_of(execution.database, args[1]) : std::nullopt;
  if (held_ms && allows(conditions, *held_ms, *ms)) {
    set_expiry_of_holds(execution, args[1],
                        static_cast<std::uint64_t>(std::max<std::int64_t>(*ms, 1)));
  }
  if (entry == nullptr || !allows(conditions, entry->expires_ms(), *ms)) return Reply::integer(0);
  if (*ms <= static_cast<std::int64_t>(execution.keyspace().expired_until_ms())) {
    delete_key(execution.keyspace(), args[1]);
  } else {
    execution.keyspace().set_expiry(args[1], static_cast<std::uint64_t>(*ms));
    execution.keyspace().report(EventClass::kGeneric, "expire", args[1]);
  }
  return Reply::integer(1);
}

std::uint64_t rounded_seconds(std::uint64_t ms) {
  return (ms + 500) / 1000;
}

// Returns the milliseconds until the key expires. The result is zero if that time has passed but
// the log entry that removes the key has not been applied yet. Until then, all reads find the key.
std::uint64_t left_ms(const Keyspace& keyspace, const ReadContext& context,
                      std::uint64_t expires_ms) {
  return expires_ms - std::min(expires_ms, std::max(keyspace.now_ms(), context.now_ms));
}

// Replies -2 if there is no such key, and -1 if the key has no expiry.
template <class FromExpiry>
Reply reply_for_expiry(const Keyspace& keyspace, std::string_view key,
                       const FromExpiry& from_expiry) {
  const Entry* entry = keyspace.find(key);
  if (entry == nullptr) return Reply::integer(-2);
  if (entry->expires_ms() == 0) return Reply::integer(-1);
  return size_reply(from_expiry(entry->expires_ms()));
}

Reply do_expire(Execution& execution, Args args) {
  return expire(execution, args, {.in_seconds = true, .from_ms = execution.keyspace().now_ms()},
                "expire");
}

Reply do_expireat(Execution& execution, Args args) {
  return expire(execution, args, {.in_seconds = true, .shift = execution.keyspace().from_unix()},
                "expireat");
}

Reply do_pexpire(Execution& execution, Args args) {
  return expire(execution, args, {.from_ms = execution.keyspace().now_ms()}, "pexpire");
}

Reply do_pexpireat(Execution& execution, Args args) {
  return expire(execution, args, {.shift = execution.keyspace().from_unix()}, "pexpireat");
}

Reply do_persist(Execution& execution, Args args) {
  const Entry* entry = execution.keyspace().find(args[1]);
  if (entry == nullptr) set_expiry_of_holds(execution, args[1], 0);
  const bool expires = entry != nullptr && entry->expires_ms() != 0;
  if (!expires) return Reply::integer(0);
  execution.keyspace().set_expiry(args[1], 0);
  execution.keyspace().report(EventClass::kGeneric, "persist", args[1]);
  return Reply::integer(1);
}

Reply do_expiretime(const Keyspace& keyspace, Args args) {
  return reply_for_expiry(keyspace, args[1], [&](std::uint64_t expires_ms) {
    return rounded_seconds(keyspace.to_unix()(expires_ms));
  });
}

Reply do_pexpiretime(const Keyspace& keyspace, Args args) {
  return reply_for_expiry(keyspace, args[1], keyspace.to_unix());
}

Reply do_ttl(const Keyspace& keyspace, const ReadContext& context, Args args) {
  return reply_for_expiry(keyspace, args[1], [&](std::uint64_t expires_ms) {
    return rounded_seconds(left_ms(keyspace, context, expires_ms));
  });
}

Reply do_pttl(const Keyspace& keyspace, const ReadContext& context, Args args) {
  return reply_for_expiry(keyspace, args[1], [&](std::uint64_t expires_ms) {
    return left_ms(keyspace, context, expires_ms);
  });
}

}  // namespace

// clang-format off
constexpr Command kExpiryCommands[] = {
    {.name = "expire", .arity = -3, .flags = kFast | kNoValues,
     .keys = one_key(Use::kUpdate), .run = do_expire,
     .since = "1.0.0", .syntax = "key seconds [NX | XX | GT | LT]",
     .summary = "Lets a key expire after so many seconds."},
    {.name = "expireat", .arity = -3, .flags = kFast | kNoValues, .keys = one_key(Use::kUpdate),
     .run = do_expireat, .since = "1.2.0", .syntax = "key unix-seconds [NX | XX | GT | LT]",
     .summary = "Lets a key expire at a moment, in Unix seconds."},
    {.name = "expiretime", .arity = 2, .flags = kFast | flag::kNoTouch | kNoValues,
     .keys = one_key(Use::kRead), .run = do_expiretime,
     .since = "7.0.0", .syntax = "key",
     .summary = "Tells when a key will expire, in Unix seconds."},
    {.name = "persist", .arity = 2, .flags = kFast | kNoValues, .keys = one_key(Use::kUpdate),
     .run = do_persist, .since = "2.2.0", .syntax = "key",
     .summary = "Makes a key permanent again."},
    {.name = "pexpire", .arity = -3, .flags = kFast | kNoValues, .keys = one_key(Use::kUpdate),
     .run = do_pexpire, .since = "2.6.0", .syntax = "key milliseconds [NX | XX | GT | LT]",
     .summary = "Lets a key expire after so many milliseconds."},
    {.name = "pexpireat", .arity = -3, .flags = kFast | kNoValues, .keys = one_key(Use::kUpdate),
     .run = do_pexpireat, .since = "2.6.0", .syntax = "key unix-milliseconds [NX | XX | GT | LT]",
     .summary = "Lets a key expire at a moment, in Unix milliseconds."},
    {.name = "pexpiretime", .arity = 2, .flags = kFast | flag::kNoTouch | kNoValues,
     .keys = one_key(Use::kRead), .run = do_pexpiretime,
     .since = "7.0.0", .syntax = "key",
     .summary = "Tells when a key will expire, in Unix milliseconds."},
    {.name = "pttl", .arity = 2, .flags = kFast | flag::kNoTouch | kNoValues,
     .keys = one_key(Use::kRead), .run = do_pttl,
     .since = "2.6.0", .syntax = "key", .summary = "Tells how many milliseconds a key has left."},
    {.name = "ttl", .arity = 2, .flags = kFast | flag::kNoTouch | kNoValues,
     .keys = one_key(Use::kRead), .run = do_ttl,
     .since = "1.0.0", .syntax = "key", .summary = "Tells how many seconds a key has left."},
};
// clang-format on
extern constexpr Rows kExpiryRows{group::kGeneric, feature::kStrings, kExpiryCommands};

}  // namespace holdfast::kv
