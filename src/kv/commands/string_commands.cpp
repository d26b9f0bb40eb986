#include <fmt/core.h>

#include <algorithm>

#include "base/checksum.hpp"
#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/set_options.hpp"
#include "kv/core/range.hpp"
#include "kv/core/text.hpp"
#include "kv/store/expiry.hpp"
#include "kv/store/typed.hpp"

namespace holdfast::kv {
namespace {

// Sets the key. If the client gives an expiry that has already passed, the key is deleted.
void store(Keyspace& keyspace, std::string_view key, std::string_view value,
           std::uint64_t expires_ms = 0) {
  const bool has_expired = expires_ms != 0 && expires_ms <= keyspace.expired_until_ms();
  has_expired ? static_cast<void>(keyspace.erase(key)) : keyspace.set(key, value, expires_ms);
  keyspace.report(EventClass::kString, "set", key);
  if (expires_ms != 0) keyspace.report(EventClass::kGeneric, "expire", key);
  if (has_expired) keyspace.report(EventClass::kExpired, "expired", key);
}

// Sets the value of a key that exists, and keeps its expiry.
void replace(Keyspace& keyspace, const Entry& old, std::string_view key, std::string_view value) {
  keyspace.set(key, value, old.expires_ms());
  keyspace.report(EventClass::kString, "set", key);
}

constexpr std::size_t kDigestDigits = 16;

// The XXH3 hash in hexadecimal digits, as in Redis.
std::string digest_text(std::string_view value) {
  return fmt::format("{:016x}", checksum(value));
}

// Also counts the work for the digest of the old value.
std::optional<Reply> refuse_comparison(Execution& execution, const SetOptions& options,
                                       const Entry* old) {
  if (old == nullptr || !options.has(SetOptions::kComparisons)) return std::nullopt;
  if (old->type() != Type::kString) return wrong_type();
  if (!options.has(SetOptions::kOfDigests)) return std::nullopt;
  execution.note_work(old->view().size());
  if (options.compared.size() == kDigestDigits) return std::nullopt;
  return Reply::error("ERR must be exactly 16 hexadecimal characters");
}

bool allows(const SetOptions& options, const Entry* old) {
  if (options.has(SetOptions::kNx)) return old == nullptr;
  if (options.has(SetOptions::kXx)) return old != nullptr;
  if (!options.has(SetOptions::kComparisons)) return true;
  const bool is_equal =
      old != nullptr &&
      (options.has(SetOptions::kOfDigests) ? same_word(options.compared, digest_text(old->view()))
                                           : options.compared == old->view());
  return is_equal == options.has(SetOptions::kIfEq | SetOptions::kIfDigestEq);
}

// Returns the time at which the key must expire, or zero if the options name none.
std::expected<std::uint64_t, Reply> expiry_in(const SetOptions& options, const Keyspace& keyspace,
                                              std::string_view command) {
  if (!options.has(SetOptions::kExpiries)) return 0;
  return parse_lifetime(options.expiry, options.expiry_form(keyspace), command);
}

bool any_exists(const Keyspace& keyspace, Args pairs) {
  for (std::size_t i = 0; i < pairs.size(); i += 2) {
    if (keyspace.find(pairs[i]) != nullptr) return true;
  }
  return false;
}

bool any_too_long(const Execution& execution, Args pairs) {
  for (std::size_t i = 1; i < pairs.size(); i += 2) {
    if (pairs[i].size() > execution.value_bytes_max) return true;
  }
  return false;
}

void set_pairs(Keyspace& keyspace, Args pairs) {
  for (std::size_t i = 0; i < pairs.size(); i += 2) store(keyspace, pairs[i], pairs[i + 1]);
}

Reply set_with_lifetime(Execution& execution, Args args, bool in_seconds,
                        std::string_view command) {
  const ExpiryForm form{.in_seconds = in_seconds, .from_ms = execution.keyspace().now_ms()};
  const auto expires_ms = parse_lifetime(args[2], form, command);
  if (!expires_ms) return expires_ms.error();
  if (args[3].size() > execution.value_bytes_max) return too_long(execution);
  store(execution.keyspace(), args[1], args[3], *expires_ms);
  return Reply::ok();
}

Reply do_get(const Keyspace& keyspace, Args args) {
  const auto entry = find_string(keyspace, args[1]);
  if (!entry) return entry.error();
  return value_or_null(*entry);
}

Reply do_getrange(const Keyspace& keyspace, Args args) {
  const auto first = parse_integer(args[2]);
  const auto last = parse_integer(args[3]);
  if (!first || !last) return not_an_integer();
  const auto entry = find_string(keyspace, args[1]);
  if (!entry) return entry.error();
  const std::string_view value = view_or_empty(*entry);
  const auto range = resolve_range(*first, *last, value.size());
  return Reply::bulk(range && !is_backwards(*first, *last)
                         ? std::string(value.substr(range->first, range->count))
                         : "");
}

Reply do_mget(const Keyspace& keyspace, Args args) {
  const Args keys = args.subspan(1);
  // A value that is not a string counts as missing.
  const auto find = [&](std::string_view key) {
    return find_string(keyspace, key).value_or(nullptr);
  };
  std::size_t bytes = 0;
  for (const auto key : keys) {
    bytes += view_or_empty(find(key)).size();
    if (bytes > ReplyLimit::bytes()) return reply_too_long();
  }
  Reply::Array values;
  values.reserve(keys.size());
  for (const auto key : keys) values.push_back(value_or_null(find(key)));
  return Reply::array(std::move(values));
}

Reply do_strlen(const Keyspace& keyspace, Args args) {
  const auto entry = find_string(keyspace, args[1]);
  if (!entry) return entry.error();
  return size_reply(*entry == nullptr ? 0 : (*entry)->value_weight());
}

Reply do_append(Execution& execution, Args args) {
  const auto entry = find_string(execution.keyspace(), args[1]);
  if (!entry) return entry.error();
  const std::size_t size = view_or_empty(*entry).size() + args[2].size();
  if (size > execution.value_bytes_max) return too_long(execution, size);
  execution.keyspace().append(args[1], args[2]);
  execution.keyspace().report(EventClass::kString, "append", args[1]);
  return size_reply(size);
}

// DELIFEQ key value, as in Valkey.
Reply do_delifeq(Execution& execution, Args args) {
  const auto old = find_string(execution.keyspace(), args[1]);
  if (!old) return old.error();
  return flag_reply(*old != nullptr && (*old)->view() == args[2] &&
                    delete_key(execution.keyspace(), args[1]));
}

// DELEX key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest], as in Redis.
Reply do_delex(Execution& execution, Args args) {
  if (args.size() != 2 && args.size() != 4) return wrong_arity("delex");
  const auto options = parse_set_options(args.subspan(2), SetOptions::kComparisons);
  if (!options) return Reply::error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  const Entry* old = execution.keyspace().find(args[1]);
  if (auto error = refuse_comparison(execution, *options, old)) return std::move(*error);
  return flag_reply(allows(*options, old) && delete_key(execution.keyspace(), args[1]));
}

Reply do_digest(const Keyspace& keyspace, Args args) {
  const auto entry = find_string(keyspace, args[1]);
  if (!entry) return entry.error();
  return *entry == nullptr ? Reply::null() : Reply::bulk(digest_text((*entry)->view()));
}

Reply do_getdel(Execution& execution, Args args) {
  const auto entry = find_string(execution.keyspace(), args[1]);
  if (!entry) return entry.error();
  if (*entry == nullptr) return Reply::null();
  if (!may_reply_with((*entry)->view(), execution)) return transaction_replies_too_long();
  Reply reply = value_or_null(*entry);
  delete_key(execution.keyspace(), args[1]);
  return reply;
}

Reply do_getex(Execution& execution, Args args) {
  const auto options = parse_set_options(args.subspan(2), SetOptions::kForGetex);
  if (!options) return syntax_error();
  const auto entry = find_string(execution.keyspace(), args[1]);
  if (!entry) return entry.error();
  if (*entry == nullptr) return Reply::null();
  if (!may_reply_with((*entry)->view(), execution)) return transaction_replies_too_long();
  Reply reply = value_or_null(*entry);
  if (options->has(SetOptions::kPersist)) {
    const bool expired_later = (*entry)->expires_ms() != 0;
    execution.keyspace().set_expiry(args[1], 0);
    if (expired_later) execution.keyspace().report(EventClass::kGeneric, "persist", args[1]);
  }
  if (!options->has(SetOptions::kExpiries)) return reply;
  const auto expires_ms = expiry_in(*options, execution.keyspace(), "getex");
  if (!expires_ms) return expires_ms.error();
  if (*expires_ms <= execution.keyspace().expired_until_ms()) {
    delete_key(execution.keyspace(), args[1]);
  } else {
    execution.keyspace().set_expiry(args[1], *expires_ms);
    execution.keyspace().report(EventClass::kGeneric, "expire", args[1]);
  }
  return reply;
}

Reply do_getset(Execution& execution, Args args) {
  if (args[2].size() > execution.value_bytes_max) return too_long(execution);
  const auto old = find_string(execution.keyspace(), args[1]);
  if (!old) return old.error();
  if (!may_reply_with(view_or_empty(*old), execution)) return transaction_replies_too_long();
  Reply reply = value_or_null(*old);
  store(execution.keyspace(), args[1], args[2]);
  return reply;
}

Reply do_mset(Execution& execution, Args args) {
  if (args.size() % 2 == 0) return wrong_arity("mset");
  if (any_too_long(execution, args.subspan(1))) return too_long(execution);
  set_pairs(execution.keyspace(), args.subspan(1));
  return Reply::ok();
}

// MSETEX numkeys key value [key value …] [NX | XX] [expiry | KEEPTTL]. Sets all keys or none.
Reply do_msetex(Execution& execution, Args args) {
  Keyspace& keyspace = execution.keyspace();
  const std::size_t count = parse_unsigned<std::uint32_t>(args[1]).value_or(0);
  if (count == 0 || !parse_integer(args[1])) return Reply::error("ERR invalid numkeys value");
  if (2 * count > args.size() - 2) return Reply::error("ERR wrong number of key-value pairs");
  const Args pairs = args.subspan(2, 2 * count);
  const auto options = parse_set_options(args.subspan(2 + pairs.size()), SetOptions::kForMsetex);
  if (!options) return syntax_error();
  const auto expires_ms = expiry_in(*options, keyspace, "msetex");
  if (!expires_ms) return expires_ms.error();
  if (any_too_long(execution, pairs)) return too_long(execution);
  for (std::size_t i = 0; i < pairs.size(); i += 2) {
    if (!allows(*options, keyspace.find(pairs[i]))) return flag_reply(false);
  }
  for (std::size_t i = 0; i < pairs.size(); i += 2) {
    const Entry* old = options->has(SetOptions::kKeepTtl) ? keyspace.find(pairs[i]) : nullptr;
    old != nullptr ? replace(keyspace, *old, pairs[i], pairs[i + 1])
                   : store(keyspace, pairs[i], pairs[i + 1], *expires_ms);
  }
  return flag_reply(true);
}

Reply do_msetnx(Execution& execution, Args args) {
  if (args.size() % 2 == 0) return wrong_arity("msetnx");
  if (any_too_long(execution, args.subspan(1))) return too_long(execution);
  const bool sets = !any_exists(execution.keyspace(), args.subspan(1));
  if (sets) set_pairs(execution.keyspace(), args.subspan(1));
  return flag_reply(sets);
}

Reply do_psetex(Execution& execution, Args args) {
  return set_with_lifetime(execution, args, false, "psetex");
}

Reply do_set(Execution& execution, Args args) {
  const unsigned too_new = !has(execution.rules, feature::kConditionalWrites)
                               ? SetOptions::kIfNe | SetOptions::kOfDigests
                               : 0;
  const auto options = parse_set_options(args.subspan(3), SetOptions::kForSet & ~too_new);
  if (!options) return syntax_error();
  const auto expires_ms = expiry_in(*options, execution.keyspace(), "set");
  if (!expires_ms) return expires_ms.error();
  if (args[2].size() > execution.value_bytes_max) return too_long(execution);
  // Without options, nothing depends on the old value.
  const Entry* old = args.size() == 3 ? nullptr : execution.keyspace().find(args[1]);
  const bool gets = options->has(SetOptions::kGet);
  if (auto error = refuse_comparison(execution, *options, old)) return std::move(*error);
  if (gets && old != nullptr && old->type() != Type::kString) return wrong_type();
  if (gets && !may_reply_with(view_or_empty(old), execution)) return transaction_replies_too_long();
  Reply reply = gets ? value_or_null(old) : Reply::ok();
  if (!allows(*options, old)) return gets ? std::move(reply) : Reply::null();
  if (options->has(SetOptions::kKeepTtl) && old != nullptr) {
    replace(execution.keyspace(), *old, args[1], args[2]);
  } else {
    store(execution.keyspace(), args[1], args[2], *expires_ms);
  }
  return reply;
}

Reply do_setex(Execution& execution, Args args) {
  return set_with_lifetime(execution, args, true, "setex");
}

Reply do_setnx(Execution& execution, Args args) {
  if (args[2].size() > execution.value_bytes_max) return too_long(execution);
  const bool sets = execution.keyspace().find(args[1]) == nullptr;
  if (sets) store(execution.keyspace(), args[1], args[2]);
  return flag_reply(sets);
}

Reply do_setrange(Execution& execution, Args args) {
  const auto offset = parse_integer(args[2]);
  if (!offset) return not_an_integer();
  if (*offset < 0) return Reply::error("ERR offset is out of range");
  const auto old = find_string(execution.keyspace(), args[1]);
  if (!old) return old.error();
  const std::size_t old_size = view_or_empty(*old).size();
  const std::string_view bytes = args[3];
  if (bytes.empty()) return size_reply(old_size);
  const std::uint64_t end = static_cast<std::uint64_t>(*offset) + bytes.size();
  if (end > execution.value_bytes_max) return too_long(execution, end);
  const auto value = execution.keyspace().edit(args[1], std::max<std::size_t>(end, old_size),
                                               static_cast<std::size_t>(*offset), bytes.size());
  std::ranges::copy(bytes, value.begin() + *offset);
  execution.keyspace().report(EventClass::kString, "setrange", args[1]);
  return size_reply(value.size());
}

// A comparison reveals something about the old value, too.
Use use_in_set(Args args) {
  const auto reads = [](std::string_view word) {
    return std::ranges::any_of(std::array{"get", "ifeq", "ifne", "ifdeq", "ifdne"},
                               [&](const char* option) { return same_word(word, option); });
  };
  return std::ranges::any_of(args.subspan(std::min<std::size_t>(3, args.size())), reads)
             ? Use::kReadUpdate
             : Use::kOverwrite;
}

}  // namespace

// clang-format off
constexpr Command kStringCommands[] = {
    {.name = "append", .arity = 3, .flags = kGrows | kFast, .keys = one_key(Use::kInsert),
     .run = do_append, .since = "2.0.0", .syntax = "key value",
     .summary = "Adds bytes to the end of a string; a missing key counts as empty."},
    {.name = "delex", .arity = -2, .flags = kFast | kFrees, .keys = one_key(Use::kTake),
     .run = do_delex, .feature = feature::kConditionalWrites, .since = "8.4.0",
     .syntax = "key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]",
     .summary = "Deletes a key if its value, or the digest of its value, meets a condition."},
    {.name = "delifeq", .arity = 3, .flags = kFrees | kFast, .keys = one_key(Use::kDelete),
     .run = do_delifeq, .since = "9.0.0", .syntax = "key value",
     .summary = "Deletes a key if its value equals the given one, as in Valkey."},
    {.name = "digest", .arity = 2, .flags = kFast, .keys = one_key(Use::kRead), .run = do_digest,
     .work = kOnValues, .feature = feature::kConditionalWrites, .since = "8.4.0", .syntax = "key",
     .summary = "Hashes a string with XXH3, for IFDEQ and IFDNE."},
    {.name = "get", .arity = 2, .flags = kFast | flag::kCountsHits, .keys = one_key(Use::kRead),
     .run = do_get, .since = "1.0.0", .syntax = "key", .summary = "Reads a string."},
    {.name = "getdel", .arity = 2, .flags = kFrees | kFast, .keys = one_key(Use::kTake),
     .run = do_getdel, .since = "6.2.0", .syntax = "key",
     .summary = "Reads a string and removes its key."},
    {.name = "getex", .arity = -2, .flags = kFast | flag::kCountsHits,
     .keys = one_key(Use::kReadUpdate), .run = do_getex, .since = "6.2.0",
     .syntax = "key [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | "
         "PERSIST]", .summary = "Reads a string, and changes or removes its expiry."},
    {.name = "getrange", .arity = 4, .keys = one_key(Use::kRead), .run = do_getrange,
     .since = "2.4.0", .syntax = "key start end",
     .summary = "Reads the bytes of a string between two positions."},
    {.name = "getset", .arity = 3, .flags = kGrows | kFast, .keys = one_key(Use::kReadUpdate),
     .run = do_getset, .since = "1.0.0", .syntax = "key value",
     .summary = "Replaces a string, and replies with the old one."},
    {.name = "mget", .arity = -2, .flags = kFast | flag::kCountsHits | flag::kSplits,
     .keys = all_keys(Use::kRead), .run = do_mget, .since = "1.0.0", .syntax = "key [key ...]",
     .summary = "Reads several strings at one moment."},
    {.name = "mset", .arity = -3, .flags = kGrows | flag::kSplits,
     .keys = {1, -1, 2, Use::kOverwrite},
     .run = do_mset, .since = "1.0.1", .syntax = "key value [key value ...]",
     .summary = "Writes several strings in one step."},
    {.name = "msetex", .arity = -4, .flags = kGrows,
     .keys = {.use = Use::kOverwrite, .count_at = 1, .counted_step = 2}, .run = do_msetex,
     .feature = feature::kConditionalWrites, .since = "8.4.0", .syntax = "numkeys key value [key value ...] "
         "[NX | XX] [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | "
         "KEEPTTL]", .summary = "Writes several strings with a common expiry in one step."},
    {.name = "msetnx", .arity = -3, .flags = kGrows, .keys = {1, -1, 2, Use::kCreate},
     .run = do_msetnx, .since = "1.0.1", .syntax = "key value [key value ...]",
     .summary = "Writes several strings, or none if one of the keys is there."},
    {.name = "psetex", .arity = 4, .flags = kGrows, .keys = one_key(Use::kOverwrite),
     .run = do_psetex, .since = "2.6.0", .syntax = "key milliseconds value",
     .summary = "Writes a string that lives for so many milliseconds."},
    {.name = "set", .arity = -3, .flags = kGrows,
     .keys = {.first = 1, .last = 1, .step = 1, .use = Use::kReadUpdate, .use_in = use_in_set},
     .run = do_set, .since = "1.0.0", .syntax = "key value [NX | XX | IFEQ value | IFNE value | "
         "IFDEQ digest | IFDNE digest] [GET] [EX seconds | PX milliseconds | EXAT unix-seconds | "
         "PXAT unix-milliseconds | KEEPTTL]",
     .summary = "Writes a string, perhaps on a condition or with an expiry."},
    {.name = "setex", .arity = 4, .flags = kGrows, .keys = one_key(Use::kOverwrite),
     .run = do_setex, .since = "2.0.0", .syntax = "key seconds value",
     .summary = "Writes a string that lives for so many seconds."},
    {.name = "setnx", .arity = 3, .flags = kGrows | kFast, .keys = one_key(Use::kCreate),
     .run = do_setnx, .since = "1.0.0", .syntax = "key value",
     .summary = "Writes a string, unless its key is there."},
    {.name = "setrange", .arity = 4, .flags = kGrows, .keys = one_key(Use::kUpdate),
     .run = do_setrange, .since = "2.2.0", .syntax = "key offset value",
     .summary = "Writes bytes into a string, which grows as needed."},
    {.name = "strlen", .arity = 2, .flags = kFast | kNoValues,
     .keys = one_key(Use::kLook), .run = do_strlen,
     .since = "2.2.0", .syntax = "key", .summary = "Counts the bytes of a string."},
    {.name = "substr", .arity = 4, .keys = one_key(Use::kRead), .run = do_getrange,
     .since = "1.0.0", .syntax = "key start end", .summary = "The older name of GETRANGE."},
};
// clang-format on
extern constexpr Rows kStringRows{group::kString, feature::kStrings, kStringCommands};

}  // namespace holdfast::kv
