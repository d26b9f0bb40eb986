#include <algorithm>
#include <cmath>

#include "base/integer.hpp"
#include "kv/commands/hash_handlers.hpp"
#include "kv/commands/random_picks.hpp"
#include "kv/commands/rows.hpp"
#include "kv/commands/scan_options.hpp"
#include "kv/core/floats.hpp"
#include "kv/core/reply_items.hpp"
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
  const auto hash = LiveHash::find(keyspace, args[1]);
  return hash ? size_reply(hash->count()) : hash.error();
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
  ReplyItems items;
  hash->visit([&](const LiveHash::Field& field) {
    return items.add(field.name) && items.add(field.value.view());
  });
  return items.take(Reply::map);
}

Reply do_hkeys(const Keyspace& keyspace, Args args) {
  const auto hash = LiveHash::find(keyspace, args[1]);
  if (!hash) return hash.error();
  ReplyItems items;
  hash->visit([&](const LiveHash::Field& field) { return items.add(field.name); });
  return items.take(Reply::array);
}

Reply do_hvals(const Keyspace& keyspace, Args args) {
  const auto hash = LiveHash::find(keyspace, args[1]);
  if (!hash) return hash.error();
  ReplyItems items;
  hash->visit([&](const LiveHash::Field& field) { return items.add(field.value.view()); });
  return items.take(Reply::array);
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
  ReplyItems items;
  const std::uint64_t next = hash->scan(*cursor, options->count, [&](const LiveHash::Field& field) {
    if (!options->match(field.name)) return;
    items.add(field.name);
    if (!options->no_values) items.add(field.value.view());
  });
  return scan_reply(next, items.take(Reply::array));
}

Reply set_fields(Execution& execution, Args args, std::string_view command) {
  if (args.size() % 2 != 0) return wrong_arity(command);
  Keyspace& keyspace = execution.keyspace();
  const auto old = LiveHash::find(keyspace, args[1]);
  if (!old) return old.error();
  std::int64_t added = 0;
  edit_hash(keyspace, args[1], [&](Hash& hash) {
    for (std::size_t i = 2; i < args.size(); i += 2) {
      erase_if_expired(hash, args[i], keyspace.now_ms());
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
  const long double sum = *value + *delta;
  if (!std::isfinite(sum)) return Reply::error("ERR increment would produce NaN or Infinity");
  const std::string text = long_double_text(sum);
  if (!may_reply_with(text, execution)) return transaction_replies_too_long();
  replace_field(execution, args, text, old);
  report_hash(execution, "hincrbyfloat", args[1]);
  return Reply::bulk(text);
}

constexpr std::array kHashRows = with_types(std::array{
    writes("hdel", -3, kFrees | kFast, one_key("RW delete"), do_hdel, "hash", "2.0.0",
           "key field [field ...]",
           "Deletes one or more fields and their values from a hash. Deletes the hash if no fields "
           "remain."),
    reads("hexists", 3, kFast, one_key("RO"), do_hexists, "hash", "2.0.0", "key field",
          "Determines whether a field exists in a hash."),
    writes("hexpire", -6, kGrows | kFast, one_key("RW update"), do_hexpire, "hash", "7.4.0",
           "key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
           "Sets the expiration time of hash fields in seconds."),
    writes("hexpireat", -6, kGrows | kFast, one_key("RW update"), do_hexpireat, "hash", "7.4.0",
           "key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
           "Sets the expiration time of hash fields to a Unix time in seconds."),
    reads("hexpiretime", -5, kFast, one_key("RO access"), do_hexpiretime, "hash", "7.4.0",
          "key FIELDS numfields field [field ...]",
          "Returns the expiration time of hash fields as a Unix time in seconds."),
    reads("hget", 3, kFast, one_key("RO access"), do_hget, "hash", "2.0.0", "key field",
          "Returns the value of a field in a hash."),
    reads("hgetall", 2, kNone, one_key("RO access"), do_hgetall, "hash", "2.0.0", "key",
          "Returns all fields and values in a hash.", Work::kNamedValues),
    writes("hgetdel", -5, kFrees | kFast, one_key("RW access delete"), do_hgetdel, "hash", "8.0.0",
           "key FIELDS numfields field [field ...]",
           "Returns the values of one or more fields of a hash, and deletes these fields."),
    writes("hgetex", -5, kFast, one_key("RW access update"), do_hgetex, "hash", "8.0.0",
           "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
           "unix-time-milliseconds | PERSIST] FIELDS numfields field [field ...]",
           "Returns the values of one or more fields of a hash, and sets their expiration time."),
    writes("hincrby", 4, kGrows | kFast, one_key("RW access update"), do_hincrby, "hash", "2.0.0",
           "key field increment",
           "Increments the integer value of a field in a hash by a number. Uses 0 as initial value "
           "if the field doesn't exist."),
    writes("hincrbyfloat", 4, kGrows | kFast, one_key("RW access update"), do_hincrbyfloat, "hash",
           "2.6.0", "key field increment",
           "Increments the floating point value of a field by a number. Uses 0 as initial value if "
           "the field doesn't exist."),
    reads("hkeys", 2, kNone, one_key("RO access"), do_hkeys, "hash", "2.0.0", "key",
          "Returns all fields in a hash.", Work::kNamedValues),
    reads("hlen", 2, kFast, one_key("RO"), do_hlen, "hash", "2.0.0", "key",
          "Returns the number of fields in a hash."),
    reads("hmget", -3, kFast, one_key("RO access"), do_hmget, "hash", "2.0.0",
          "key field [field ...]", "Returns the values of one or more fields of a hash."),
    writes("hmset", -4, kGrows | kFast, one_key("RW update"), do_hmset, "hash", "2.0.0",
           "key field value [field value ...]", "Sets the values of multiple fields."),
    writes("hpersist", -5, kFast, one_key("RW update"), do_hpersist, "hash", "7.4.0",
           "key FIELDS numfields field [field ...]", "Removes the expiration time of hash fields."),
    writes("hpexpire", -6, kGrows | kFast, one_key("RW update"), do_hpexpire, "hash", "7.4.0",
           "key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
           "Sets the expiration time of hash fields in milliseconds."),
    writes("hpexpireat", -6, kGrows | kFast, one_key("RW update"), do_hpexpireat, "hash", "7.4.0",
           "key unix-time-milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
           "Sets the expiration time of hash fields to a Unix time in milliseconds."),
    reads("hpexpiretime", -5, kFast, one_key("RO access"), do_hpexpiretime, "hash", "7.4.0",
          "key FIELDS numfields field [field ...]",
          "Returns the expiration time of hash fields as a Unix time in milliseconds."),
    reads("hpttl", -5, kFast, one_key("RO access"), do_hpttl, "hash", "7.4.0",
          "key FIELDS numfields field [field ...]",
          "Returns the time to live of hash fields in milliseconds."),
    reads("hrandfield", -2, kNone, one_key("RO access"), do_hrandfield, "hash", "6.2.0",
          "key [count [WITHVALUES]]", "Returns one or more random fields from a hash.",
          Work::kRandomPicks),
    reads("hscan", -3, kNone, one_key("RO access"), do_hscan, "hash", "2.8.0",
          "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
          "Iterates over fields and values of a hash.", Work::kScannedPart),
    writes("hset", -4, kGrows | kFast, one_key("RW update"), do_hset, "hash", "2.0.0",
           "key field value [field value ...]",
           "Creates or modifies the value of a field in a hash."),
    writes(
        "hsetex", -6, kGrows | kFast, one_key("RW update"), do_hsetex, "hash", "8.0.0",
        "key [NX | XX] [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
        "unix-time-milliseconds | KEEPTTL] FIELDS numfields field value [field value ...]",
        "Sets the values of one or more fields of a hash, and their expiration time."),
    writes("hsetnx", 4, kGrows | kFast, one_key("RW insert"), do_hsetnx, "hash", "2.0.0",
           "key field value",
           "Sets the value of a field in a hash only when the field doesn't exist."),
    reads("hstrlen", 3, kFast, one_key("RO"), do_hstrlen, "hash", "3.2.0", "key field",
          "Returns the length of the value of a field."),
    reads("httl", -5, kFast, one_key("RO access"), do_httl, "hash", "7.4.0",
          "key FIELDS numfields field [field ...]",
          "Returns the time to live of hash fields in seconds."),
    reads("hvals", 2, kNone, one_key("RO access"), do_hvals, "hash", "2.0.0", "key",
          "Returns all values in a hash.", Work::kNamedValues),
});

}  // namespace

constinit const std::span<const Command> kHashCommands = kHashRows;

}  // namespace holdfast::kv
