#include <optional>
#include <set>
#include <utility>

#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/reply_items.hpp"
#include "kv/core/text.hpp"
#include "kv/store/expiry.hpp"
#include "kv/store/live_hash.hpp"

// Commands that set, read or remove the expiry of single fields of a hash, as in Redis 8 and Valkey
// 9. The fields' expiries are stored as cluster time.

namespace holdfast::kv {
namespace {

using collection::Hash;
using Field = LiveHash::Field;

// The latest expiry that Redis accepts, in milliseconds.
constexpr std::uint64_t kFieldExpiryMax = (std::uint64_t{1} << 46) - 1;

Reply unmatched_field_count() {
  return Reply::error("ERR The `numfields` parameter must match the number of arguments");
}

// Reads "FIELDS count field [field …]" up to the end of the command.
std::expected<Args, Reply> parse_fields(Args words, std::string_view count_error) {
  if (!same_word(words[0], "fields")) {
    return std::unexpected(
        Reply::error("ERR Mandatory argument FIELDS is missing or not at the right position"));
  }
  const auto count = words.size() < 2 ? std::nullopt : parse_integer(words[1]);
  if (!count || *count < 1) return std::unexpected(Reply::error(std::string(count_error)));
  if (static_cast<std::uint64_t>(*count) != words.size() - 2) {
    return std::unexpected(unmatched_field_count());
  }
  return words.subspan(2);
}

constexpr std::string_view kNotPositive = "ERR Number of fields must be a positive integer";

// Replies for each field -2 if it does not exist, -1 if it never expires, or from_expiry(expiry in
// milliseconds).
template <class FromExpiry>
Reply reply_for_fields(const Keyspace& keyspace, Args args, const FromExpiry& from_expiry) {
  const auto hash = LiveHash::find(keyspace, args[1]);
  if (!hash) return hash.error();
  const auto names = parse_fields(args.subspan(2), kNotPositive);
  if (!names) return names.error();
  Reply::Array replies;
  for (const std::string_view name : *names) {
    const auto field = hash->find(name);
    replies.push_back(!field                   ? Reply::integer(-2)
                      : field->expires_ms == 0 ? Reply::integer(-1)
                                               : size_reply(from_expiry(field->expires_ms)));
  }
  return Reply::array(std::move(replies));
}

std::uint64_t whole_seconds(std::uint64_t ms) {
  return (ms + 999) / 1000;
}

// See left_ms() of the commands for keys.
std::uint64_t field_left_ms(const Keyspace& keyspace, const ReadContext& context,
                            std::uint64_t expires_ms) {
  return expires_ms - std::min(expires_ms, std::max(keyspace.now_ms(), context.now_ms));
}

Reply invalid_field_expiry(std::string_view command) {
  return Reply::error("ERR invalid expire time in '" + std::string(command) + "' command");
}

std::expected<std::uint64_t, Reply> parse_field_expiry(std::string_view text, ExpiryForm form,
                                                       std::string_view command) {
  const auto number = parse_integer(text);
  if (!number) return std::unexpected(not_an_integer());
  if (*number < 0) {
    return std::unexpected(Reply::error("ERR invalid expire time, must be >= 0"));
  }
  const auto ms = parse_expiry(text, form, command);
  if (!ms || std::cmp_greater(*ms, form.shift(kFieldExpiryMax)))
    return std::unexpected(invalid_field_expiry(command));
  return std::max<std::uint64_t>(static_cast<std::uint64_t>(*ms), 1);  // zero would mean never
}

enum class ExpireIf : std::uint8_t { kAlways, kNx, kXx, kGt, kLt };

ExpireIf parse_expire_if(std::string_view word) {
  return same_word(word, "nx")   ? ExpireIf::kNx
         : same_word(word, "xx") ? ExpireIf::kXx
         : same_word(word, "gt") ? ExpireIf::kGt
         : same_word(word, "lt") ? ExpireIf::kLt
                                 : ExpireIf::kAlways;
}

// A field without an expiry counts as expiring later than any other.
bool may_expire(ExpireIf condition, std::uint64_t old_ms, std::uint64_t new_ms) {
  switch (condition) {
    case ExpireIf::kAlways:
      return true;
    case ExpireIf::kNx:
      return old_ms == 0;
    case ExpireIf::kXx:
      return old_ms != 0;
    case ExpireIf::kGt:
      return old_ms != 0 && new_ms > old_ms;
    case ExpireIf::kLt:
      return old_ms == 0 || new_ms < old_ms;
  }
  std::unreachable();
}

// Sets the expiry of fields, or erases them if it has passed, and reports that. Calls done(field
// existed, expiry was set) for each name. An expiry of zero means never.
template <class Done>
void expire_fields(Keyspace& keyspace, std::string_view key, Args names, std::uint64_t expires_ms,
                   ExpireIf condition, const Done& done) {
  const std::uint64_t expired_until_ms = keyspace.expired_until_ms();
  const bool is_past = expires_ms != 0 && expires_ms <= expired_until_ms;
  edit_hash(keyspace, key, [&](Hash& hash) {
    bool has_changed = false;
    for (const std::string_view name : names) {
      const auto field = hash.find(name);
      const bool exists = field && !has_expired(*field, expired_until_ms);
      const bool changes = exists && may_expire(condition, field->expires_ms, expires_ms);
      if (changes) is_past ? hash.erase(name) : hash.set_expiry(name, expires_ms);
      has_changed = has_changed || changes;
      done(exists, changes);
    }
    if (has_changed) {
      const std::string_view event = is_past ? "hdel" : expires_ms == 0 ? "hpersist" : "hexpire";
      keyspace.report(EventClass::kHash, event, key);
    }
    return has_changed;
  });
}

// HEXPIRE key time [NX | XX | GT | LT] FIELDS count field [field …]. Replies for each field -2 if
// it does not exist, 0 if the condition does not hold, 1 if the expiry was set, and 2 if the field
// was deleted because the expiry has passed.
Reply expire_fields(Execution& execution, Args args, ExpiryForm form, std::string_view command) {
  Keyspace& keyspace = execution.keyspace();
  const auto hash = LiveHash::find(keyspace, args[1]);
  if (!hash) return hash.error();
  const auto expires_ms = parse_field_expiry(args[2], form, command);
  if (!expires_ms) return expires_ms.error();
  const ExpireIf condition = parse_expire_if(args[3]);
  const auto names = parse_fields(args.subspan(condition == ExpireIf::kAlways ? 3 : 4),
                                  "ERR Parameter `numFields` should be greater than 0");
  if (!names) return names.error();
  const std::int64_t done = *expires_ms <= keyspace.expired_until_ms() ? 2 : 1;
  Reply::Array replies;
  expire_fields(keyspace, args[1], *names, *expires_ms, condition, [&](bool exists, bool set) {
    replies.push_back(Reply::integer(!exists ? -2 : set ? done : 0));
  });
  return Reply::array(std::move(replies));
}

// The options of HGETEX and HSETEX, in any order.
struct FieldOptions {
  enum class Key : std::uint8_t { kAny, kMissing, kExists } key = Key::kAny;     // NX, XX
  enum class Fields : std::uint8_t { kAny, kNone, kAll } fields = Fields::kAny;  // FNX, FXX
  bool keeps_expiry = false;                                                     // KEEPTTL
  std::optional<std::uint64_t> expires_ms;                                       // zero: PERSIST
  Args words;  // after FIELDS and the count
};

std::optional<ExpiryForm> parse_expiry_form(std::string_view word, const Keyspace& keyspace) {
  const std::uint64_t now_ms = keyspace.now_ms();
  const TimeShift shift = keyspace.from_unix();
  if (same_word(word, "ex")) return ExpiryForm{.in_seconds = true, .from_ms = now_ms};
  if (same_word(word, "px")) return ExpiryForm{.from_ms = now_ms};
  if (same_word(word, "exat")) return ExpiryForm{.in_seconds = true, .shift = shift};
  if (same_word(word, "pxat")) return ExpiryForm{.shift = shift};
  return std::nullopt;
}

// `words_each` is 1 for HGETEX, and 2 for HSETEX, which has a value after each field.
std::expected<FieldOptions, Reply> parse_field_options(Args args, std::size_t words_each,
                                                       const Keyspace& keyspace,
                                                       std::string_view command) {
  FieldOptions options;
  const bool sets = words_each == 2;
  int lifetimes = 0;
  int conditions = 0;
  OptionReader in(args.subspan(2));
  while (in.has_more()) {
    if (in.take("fields")) {
      if (!options.words.empty()) in.fail("ERR multiple FIELDS arguments");
      if (in.rest().size() < 2) in.fail(wrong_arity(command));
      if (in.error) break;
      const std::size_t size = words_each * in.count("ERR invalid number of fields", 1, INT32_MAX);
      if (size > in.rest().size()) in.fail(wrong_arity(command));
      if (!in.error) options.words = in.words(size);
    } else if (const auto form = parse_expiry_form(in.rest()[0], keyspace)) {
      if (in.rest().size() < 2) return std::unexpected(Reply::error("ERR missing expire time"));
      options.expires_ms = in.checked(parse_field_expiry(in.words(2)[1], *form, command));
      ++lifetimes;
    } else if (sets ? in.set("keepttl", options.keeps_expiry)
                    : in.set("persist", options.expires_ms, std::uint64_t{0})) {
      ++lifetimes;
    } else if (sets && (in.set("fnx", options.fields, FieldOptions::Fields::kNone) ||
                        in.set("fxx", options.fields, FieldOptions::Fields::kAll))) {
      ++conditions;
    } else if (!sets || options.key != FieldOptions::Key::kAny ||
               !(in.set("nx", options.key, FieldOptions::Key::kMissing) ||
                 in.set("xx", options.key, FieldOptions::Key::kExists))) {
      in.fail(Reply::error("ERR unknown argument: " + printable(in.word(), SIZE_MAX)));
    }
  }
  if (lifetimes > 1) {
    in.fail(Reply::error("ERR Only one of EX, PX, EXAT, PXAT or " +
                         std::string(sets ? "KEEPTTL" : "PERSIST") +
                         " arguments can be specified"));
  }
  if (conditions > 1) in.fail("ERR Only one of FXX or FNX arguments can be specified");
  if (options.words.empty()) in.fail("ERR missing FIELDS argument");
  return in.result(options);
}

bool allows(const FieldOptions& options, const LiveHash& hash) {
  using Key = FieldOptions::Key;
  using Fields = FieldOptions::Fields;
  if (options.key != Key::kAny && (hash.count() > 0) != (options.key == Key::kExists)) return false;
  if (options.fields == Fields::kAny) return true;
  for (std::size_t i = 0; i < options.words.size(); i += 2) {
    const bool exists = hash.find(options.words[i]).has_value();
    if (exists != (options.fields == Fields::kAll)) return false;
  }
  return true;
}

ReplyItems values_of(const Execution& execution, const LiveHash& hash, Args names,
                     bool are_deleted) {
  ReplyItems values(execution.replied_bytes_max);
  // A field that the command deletes is gone when it is named again.
  const bool is_once =
      are_deleted && names.size() > 1 && has(execution.rules, feature::kRedis8Replies);
  std::set<std::string_view> named;
  for (const std::string_view name : names) {
    const auto field = is_once && !named.insert(name).second ? std::nullopt : hash.find(name);
    if (!(field ? values.add(field->value.view()) : values.add_null())) break;
  }
  return values;
}

Reply do_hexpiretime(const Keyspace& keyspace, Args args) {
  return reply_for_fields(keyspace, args, [&](std::uint64_t expires_ms) {
    return whole_seconds(keyspace.to_unix()(expires_ms));
  });
}

Reply do_hpexpiretime(const Keyspace& keyspace, Args args) {
  return reply_for_fields(keyspace, args, keyspace.to_unix());
}

Reply do_hpttl(const Keyspace& keyspace, const ReadContext& context, Args args) {
  return reply_for_fields(keyspace, args, [&](std::uint64_t expires_ms) {
    return field_left_ms(keyspace, context, expires_ms);
  });
}

Reply do_httl(const Keyspace& keyspace, const ReadContext& context, Args args) {
  return reply_for_fields(keyspace, args, [&](std::uint64_t expires_ms) {
    return whole_seconds(field_left_ms(keyspace, context, expires_ms));
  });
}

Reply do_hexpire(Execution& execution, Args args) {
  const ExpiryForm form{.in_seconds = true, .from_ms = execution.keyspace().now_ms()};
  return expire_fields(execution, args, form, "hexpire");
}

Reply do_hexpireat(Execution& execution, Args args) {
  const ExpiryForm form{.in_seconds = true, .shift = execution.keyspace().from_unix()};
  return expire_fields(execution, args, form, "hexpireat");
}

Reply do_hpexpire(Execution& execution, Args args) {
  return expire_fields(execution, args, {.from_ms = execution.keyspace().now_ms()}, "hpexpire");
}

Reply do_hpexpireat(Execution& execution, Args args) {
  return expire_fields(execution, args, {.shift = execution.keyspace().from_unix()}, "hpexpireat");
}

// Replies for each field -2 if it does not exist, -1 if it has no expiry, and 1 if it had one.
Reply do_hpersist(Execution& execution, Args args) {
  const auto hash = LiveHash::find(execution.keyspace(), args[1]);
  if (!hash) return hash.error();
  const auto names = parse_fields(args.subspan(2), kNotPositive);
  if (!names) return names.error();
  Reply::Array replies;
  expire_fields(execution.keyspace(), args[1], *names, 0, ExpireIf::kXx,
                [&](bool exists, bool changed) {
                  replies.push_back(Reply::integer(!exists ? -2 : changed ? 1 : -1));
                });
  return Reply::array(std::move(replies));
}

Reply do_hgetdel(Execution& execution, Args args) {
  const auto names = parse_fields(args.subspan(2), kNotPositive);
  if (!names) return names.error();
  const auto hash = LiveHash::find(execution.keyspace(), args[1]);
  if (!hash) return hash.error();
  ReplyItems values = values_of(execution, *hash, *names, true);
  if (!values.is_too_long()) erase_fields(execution.keyspace(), args[1], *names);
  return values.take(Reply::array);
}

Reply do_hgetex(Execution& execution, Args args) {
  Keyspace& keyspace = execution.keyspace();
  const auto options = parse_field_options(args, 1, keyspace, "hgetex");
  if (!options) return options.error();
  const auto hash = LiveHash::find(keyspace, args[1]);
  if (!hash) return hash.error();
  const std::uint64_t expires_ms = options->expires_ms.value_or(0);
  const bool is_past = expires_ms != 0 && expires_ms <= keyspace.expired_until_ms();
  ReplyItems values = values_of(execution, *hash, options->words, is_past);
  if (options->expires_ms && !values.is_too_long()) {
    const ExpireIf condition = *options->expires_ms == 0 ? ExpireIf::kXx : ExpireIf::kAlways;
    expire_fields(keyspace, args[1], options->words, *options->expires_ms, condition,
                  [](bool, bool) {});
  }
  return values.take(Reply::array);
}

// Replies 1 if all fields were set, and 0 if none was, because a condition does not hold.
Reply do_hsetex(Execution& execution, Args args) {
  Keyspace& keyspace = execution.keyspace();
  const auto options = parse_field_options(args, 2, keyspace, "hsetex");
  if (!options) return options.error();
  const auto old = LiveHash::find(keyspace, args[1]);
  if (!old) return old.error();
  if (!allows(*options, *old)) return Reply::integer(0);
  const std::uint64_t expires_ms = options->expires_ms.value_or(0);
  const bool is_past = expires_ms != 0 && expires_ms <= keyspace.expired_until_ms();
  edit_hash(keyspace, args[1], [&](Hash& hash) {
    for (std::size_t i = 0; i < options->words.size(); i += 2) {
      const std::string_view name = options->words[i];
      erase_if_expired(hash, name, keyspace.expired_until_ms());
      const auto field = options->keeps_expiry ? hash.find(name) : std::nullopt;
      if (is_past) {
        hash.erase(name);
      } else {
        hash.set(name, options->words[i + 1], field ? field->expires_ms : expires_ms);
      }
    }
    keyspace.report(EventClass::kHash, "hset", args[1]);
    if (expires_ms != 0) keyspace.report(EventClass::kHash, is_past ? "hdel" : "hexpire", args[1]);
    return true;
  });
  return Reply::integer(1);
}

}  // namespace

// clang-format off
constexpr Command kHashExpiryCommands[] = {
    {.name = "hexpire", .arity = -6, .flags = kGrows | kFast, .keys = one_key(Use::kUpdate),
     .run = do_hexpire, .since = "7.4.0",
     .syntax = "key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
     .summary = "Lets fields expire after so many seconds."},
    {.name = "hexpireat", .arity = -6, .flags = kGrows | kFast, .keys = one_key(Use::kUpdate),
     .run = do_hexpireat, .since = "7.4.0",
     .syntax = "key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
     .summary = "Lets fields expire at a moment, in Unix seconds."},
    {.name = "hexpiretime", .arity = -5, .flags = kFast, .keys = one_key(Use::kRead),
     .run = do_hexpiretime, .since = "7.4.0", .syntax = "key FIELDS numfields field [field ...]",
     .summary = "Tells when fields will expire, in Unix seconds."},
    {.name = "hgetdel", .arity = -5, .flags = kFrees | kFast, .keys = one_key(Use::kTake),
     .run = do_hgetdel, .since = "8.0.0", .syntax = "key FIELDS numfields field [field ...]",
     .summary = "Reads fields and removes them."},
    {.name = "hgetex", .arity = -5, .flags = kFast, .keys = one_key(Use::kReadUpdate),
     .run = do_hgetex, .since = "8.0.0", .syntax = "key [EX seconds | PX milliseconds | EXAT "
         "unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] FIELDS numfields field [field "
         "...]", .summary = "Reads fields, and changes or removes their expiry."},
    {.name = "hpersist", .arity = -5, .flags = kFast, .keys = one_key(Use::kUpdate),
     .run = do_hpersist, .since = "7.4.0", .syntax = "key FIELDS numfields field [field ...]",
     .summary = "Makes fields permanent again."},
    {.name = "hpexpire", .arity = -6, .flags = kGrows | kFast, .keys = one_key(Use::kUpdate),
     .run = do_hpexpire, .since = "7.4.0",
     .syntax = "key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
     .summary = "Lets fields expire after so many milliseconds."},
    {.name = "hpexpireat", .arity = -6, .flags = kGrows | kFast, .keys = one_key(Use::kUpdate),
     .run = do_hpexpireat, .since = "7.4.0",
     .syntax = "key unix-time-milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
     .summary = "Lets fields expire at a moment, in Unix milliseconds."},
    {.name = "hpexpiretime", .arity = -5, .flags = kFast, .keys = one_key(Use::kRead),
     .run = do_hpexpiretime, .since = "7.4.0", .syntax = "key FIELDS numfields field [field ...]",
     .summary = "Tells when fields will expire, in Unix milliseconds."},
    {.name = "hpttl", .arity = -5, .flags = kFast, .keys = one_key(Use::kRead), .run = do_hpttl,
     .since = "7.4.0", .syntax = "key FIELDS numfields field [field ...]",
     .summary = "Tells how many milliseconds fields have left."},
    {.name = "hsetex", .arity = -6, .flags = kGrows | kFast, .keys = one_key(Use::kUpdate),
     .run = do_hsetex, .since = "8.0.0", .syntax = "key [NX | XX] [FNX | FXX] [EX seconds | PX "
         "milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL] FIELDS "
         "numfields field value [field value ...]",
     .summary = "Writes fields, perhaps on a condition or with an expiry."},
    {.name = "httl", .arity = -5, .flags = kFast, .keys = one_key(Use::kRead), .run = do_httl,
     .since = "7.4.0", .syntax = "key FIELDS numfields field [field ...]",
     .summary = "Tells how many seconds fields have left."},
};
// clang-format on
extern constexpr Rows kHashExpiryRows{group::kHash, feature::kCollections, kHashExpiryCommands};

}  // namespace holdfast::kv
