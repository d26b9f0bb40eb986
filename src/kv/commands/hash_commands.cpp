#include <algorithm>
#include <cmath>

#include "base/extended.hpp"
#include "base/integer.hpp"
#include "kv/commands/random_picks.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/scan_page.hpp"
#include "kv/core/floats.hpp"
#include "kv/core/reply_items.hpp"
#include "kv/core/string_items.hpp"
#include "kv/core/text.hpp"
#include "kv/store/live_hash.hpp"

namespace holdfast::kv {
namespace {

using collection::Hash;

void report_hash(Execution& execution, std::string_view event, std::string_view key) {
  execution.keyspace().report(EventClass::kHash, event, key);
}

// Sets one field and keeps its expiry.
void replace_field(Execution& execution, Args args, std::string_view value,
                   const std::optional<LiveHash::Field>& old) {
  const std::uint64_t expires_ms = old ? old->expires_ms : 0;
  edit_hash(execution.keyspace(), args[1], [&](Hash& hash) {
    hash.set(args[2], value, expires_ms);
    return true;
  });
}

Reply do_hget(const Keyspace& keyspace, Args args) {
  const auto hash = LiveHash::find(keyspace, args[1]);
  if (!hash) return hash.error();
  const auto field = hash->find(args[2]);
  return field ? Reply::bulk_of(field->value.view()) : Reply::null();
}

Reply do_hmget(const Keyspace& keyspace, Args args) {
  const auto hash = LiveHash::find(keyspace, args[1]);
  if (!hash) return hash.error();
  ReplyItems values;
  for (const std::string_view name : args.subspan(2)) {
    const auto field = hash->find(name);
    if (!(field ? values.add(field->value.view()) : values.add_null())) break;
  }
  return values.take(Reply::array);
}

Reply do_hexists(const Keyspace& keyspace, Args args) {
  const auto hash = LiveHash::find(keyspace, args[1]);
  return hash ? flag_reply(hash->find(args[2]).has_value()) : hash.error();
}

Reply do_hlen(const Keyspace& keyspace, Args args) {
  const Entry* entry = keyspace.find(args[1]);
  if (entry == nullptr) return size_reply(0);
  if (entry->type() != Type::kHash) return wrong_type();
  const auto* hash = entry->resident<collection::Hash>();  // a cold hash has no expiring field
  return size_reply(entry->count() -
                    (hash == nullptr ? 0 : hash->expired(keyspace.expired_until_ms())));
}

Reply do_hstrlen(const Keyspace& keyspace, Args args) {
  const auto hash = LiveHash::find(keyspace, args[1]);
  if (!hash) return hash.error();
  const auto field = hash->find(args[2]);
  return size_reply(field ? field->value.view().size() : 0);
}

Reply do_hgetall(const Keyspace& keyspace, Args args) {
  const auto hash = LiveHash::find(keyspace, args[1]);
  if (!hash) return hash.error();
  StringItems items;
  hash->visit([&](const LiveHash::Field& field) {
    return items.add(field.name) && items.add(field.value.view());
  });
  return items.take_map();
}

Reply do_hkeys(const Keyspace& keyspace, Args args) {
  const auto hash = LiveHash::find(keyspace, args[1]);
  if (!hash) return hash.error();
  StringItems items;
  hash->visit([&](const LiveHash::Field& field) { return items.add(field.name); });
  return items.take_array();
}

Reply do_hvals(const Keyspace& keyspace, Args args) {
  const auto hash = LiveHash::find(keyspace, args[1]);
  if (!hash) return hash.error();
  StringItems items;
  hash->visit([&](const LiveHash::Field& field) { return items.add(field.value.view()); });
  return items.take_array();
}

// HRANDFIELD key [count [WITHVALUES]]
Reply do_hrandfield(const Keyspace& keyspace, const ReadContext& context, Args args) {
  const auto options = parse_random_options(args, "withvalues");
  if (!options) return options.error();
  const auto hash = LiveHash::find(keyspace, args[1]);
  if (!hash) return hash.error();
  ReplyItems items;
  if (hash->count() > 0) {
    const auto fields = hash->numbered();
    if (!options->count) {
      const std::uint64_t number = Prng(context.seed).below(hash->count());
      return Reply::bulk_of(fields.at(number).name);
    }
    pick_random(context.seed, hash->count(), *options->count, [&](std::uint64_t number) {
      const LiveHash::Field field = fields.at(number);
      return items.add(field.name) && (!options->with_values || items.add(field.value.view()));
    });
  }
  if (!options->count) return Reply::null();
  return items.take(options->with_values ? Reply::pairs : Reply::array);
}

// HSCAN key cursor [MATCH pattern] [COUNT count] [NOVALUES]
Reply do_hscan(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  const auto cursor = parse_cursor(args[2], rules);
  if (!cursor) return invalid_cursor();
  const auto hash = LiveHash::find(keyspace, args[1]);
  if (!hash) return hash.error();
  if (hash->count() == 0) return scan_reply(0, Reply::array({}));
  const auto options = parse_scan_options(args.subspan(3), ScanOf::kFields);
  if (!options) return options.error();
  const auto scan = [&](std::uint64_t at, std::uint64_t count, ScannedCollection::Visit visit) {
    return hash->scan(at, count, [&](const LiveHash::Field& field) {
      return visit(field.name, field.value.view());
    });
  };
  return scan_page({hash->has_few(), scan}, *cursor, *options, rules);
}

Reply set_fields(Execution& execution, Args args, std::string_view command) {
  if (args.size() % 2 != 0) return wrong_arity(command);
  Keyspace& keyspace = execution.keyspace();
  const auto old = LiveHash::find(keyspace, args[1]);
  if (!old) return old.error();
  std::int64_t added = 0;
  edit_hash(keyspace, args[1], [&](Hash& hash) {
    for (std::size_t i = 2; i < args.size(); i += 2) {
      erase_if_expired(hash, args[i], keyspace.expired_until_ms());
      added += hash.set(args[i], args[i + 1]) ? 1 : 0;
    }
    return true;
  });
  report_hash(execution, "hset", args[1]);
  return Reply::integer(added);
}

Reply do_hset(Execution& execution, Args args) {
  return set_fields(execution, args, "hset");
}

Reply do_hmset(Execution& execution, Args args) {
  Reply reply = set_fields(execution, args, "hmset");
  return reply.is_error() ? std::move(reply) : Reply::ok();
}

Reply do_hsetnx(Execution& execution, Args args) {
  const auto hash = LiveHash::find(execution.keyspace(), args[1]);
  if (!hash) return hash.error();
  if (hash->find(args[2])) return Reply::integer(0);
  return set_fields(execution, args, "hsetnx");
}

Reply do_hdel(Execution& execution, Args args) {
  const auto hash = LiveHash::find(execution.keyspace(), args[1]);
  if (!hash) return hash.error();
  return size_reply(erase_fields(execution.keyspace(), args[1], args.subspan(2)));
}

Reply do_hincrby(Execution& execution, Args args) {
  const auto delta = parse_integer(args[3]);
  if (!delta) return not_an_integer();
  const auto hash = LiveHash::find(execution.keyspace(), args[1]);
  if (!hash) return hash.error();
  const auto old = hash->find(args[2]);
  const auto value = old ? parse_integer(old->value.view()) : std::optional<std::int64_t>(0);
  if (!value) return Reply::error("ERR hash value is not an integer");
  std::int64_t sum = 0;
  if (__builtin_add_overflow(*value, *delta, &sum)) {
    return Reply::error("ERR increment or decrement would overflow");
  }
  replace_field(execution, args, IntegerText(sum).view(), old);
  report_hash(execution, "hincrby", args[1]);
  return Reply::integer(sum);
}

Reply do_hincrbyfloat(Execution& execution, Args args) {
  const auto delta = parse_long_double(args[3]);
  if (!delta) return not_a_float();
  if (std::isinf(*delta)) return Reply::error("ERR value is NaN or Infinity");
  const auto hash = LiveHash::find(execution.keyspace(), args[1]);
  if (!hash) return hash.error();
  const auto old = hash->find(args[2]);
  const auto value = old ? parse_long_double(old->value.view()) : std::optional(0.0L);
  if (!value) return Reply::error("ERR hash value is not a float");
  const long double sum = extended::sum(*value, *delta);
  if (!std::isfinite(sum)) return Reply::error("ERR increment would produce NaN or Infinity");
  const std::string text = long_double_text(sum);
  if (!may_reply_with(text, execution)) return transaction_replies_too_long();
  replace_field(execution, args, text, old);
  report_hash(execution, "hincrbyfloat", args[1]);
  return Reply::bulk(text);
}

}  // namespace

// clang-format off
constexpr Command kHashCommands[] = {
    {.name = "hdel", .arity = -3, .flags = kFrees | kFast, .keys = one_key(Use::kRemove),
     .run = do_hdel, .since = "2.0.0", .syntax = "key field [field ...]",
     .summary = "Removes fields; the hash goes with its last one."},
    {.name = "hexists", .arity = 3, .flags = kFast, .keys = one_key(Use::kLook), .run = do_hexists,
     .since = "2.0.0", .syntax = "key field", .summary = "Tells whether a hash has a field."},
    {.name = "hget", .arity = 3, .flags = kFast, .keys = one_key(Use::kRead), .run = do_hget,
     .since = "2.0.0", .syntax = "key field", .summary = "Reads one field."},
    {.name = "hgetall", .arity = 2, .keys = one_key(Use::kRead), .run = do_hgetall,
     .work = kOnValues, .since = "2.0.0", .syntax = "key", .summary = "Reads a whole hash."},
    {.name = "hincrby", .arity = 4, .flags = kGrows | kFast, .keys = one_key(Use::kReadUpdate),
     .run = do_hincrby, .since = "2.0.0", .syntax = "key field increment",
     .summary = "Adds an integer to a field, which starts at 0."},
    {.name = "hincrbyfloat", .arity = 4, .flags = kGrows | kFast, .keys = one_key(Use::kReadUpdate),
     .run = do_hincrbyfloat, .since = "2.6.0", .syntax = "key field increment",
     .summary = "Adds a decimal number to a field, which starts at 0."},
    {.name = "hkeys", .arity = 2, .keys = one_key(Use::kRead), .run = do_hkeys, .work = kOnValues,
     .since = "2.0.0", .syntax = "key", .summary = "Names the fields of a hash."},
    {.name = "hlen", .arity = 2, .flags = kFast | kOnlySize, .keys = one_key(Use::kLook),
     .run = do_hlen,
     .since = "2.0.0", .syntax = "key", .summary = "Counts the fields of a hash."},
    {.name = "hmget", .arity = -3, .flags = kFast, .keys = one_key(Use::kRead), .run = do_hmget,
     .since = "2.0.0", .syntax = "key field [field ...]", .summary = "Reads several fields."},
    {.name = "hmset", .arity = -4, .flags = kGrows | kFast, .keys = one_key(Use::kUpdate),
     .run = do_hmset, .since = "2.0.0", .syntax = "key field value [field value ...]",
     .summary = "Like HSET, but replies with OK."},
    {.name = "hrandfield", .arity = -2, .keys = one_key(Use::kRead), .run = do_hrandfield,
     .work = kOnRandomPicks, .since = "6.2.0", .syntax = "key [count [WITHVALUES]]",
     .summary = "Picks fields by chance."},
    {.name = "hscan", .arity = -3, .keys = one_key(Use::kRead), .run = do_hscan,
     .work = kOnScannedPart, .since = "2.8.0",
     .syntax = "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
     .summary = "Walks through a hash, a few fields with each call."},
    {.name = "hset", .arity = -4, .flags = kGrows | kFast, .keys = one_key(Use::kUpdate),
     .run = do_hset, .since = "2.0.0", .syntax = "key field value [field value ...]",
     .summary = "Writes fields, and tells how many are new."},
    {.name = "hsetnx", .arity = 4, .flags = kGrows | kFast, .keys = one_key(Use::kInsert),
     .run = do_hsetnx, .since = "2.0.0", .syntax = "key field value",
     .summary = "Writes a field, unless it is there."},
    {.name = "hstrlen", .arity = 3, .flags = kFast, .keys = one_key(Use::kLook), .run = do_hstrlen,
     .since = "3.2.0", .syntax = "key field", .summary = "Counts the bytes of a field's value."},
    {.name = "hvals", .arity = 2, .keys = one_key(Use::kRead), .run = do_hvals, .work = kOnValues,
     .since = "2.0.0", .syntax = "key", .summary = "Reads a hash without the names of its fields."},
};
// clang-format on
extern constexpr Rows kHashRows{group::kHash, feature::kCollections, kHashCommands};

}  // namespace holdfast::kv
