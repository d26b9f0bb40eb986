#include <expected>

#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/scratch_limit.hpp"
#include "kv/core/text.hpp"
#include "kv/rdb/dump.hpp"
#include "kv/store/shifted_times.hpp"

namespace holdfast::kv {
namespace {

struct RestoreOptions {
  bool replace = false;
  bool absolute = false;
  bool has_idle = false;
  bool has_frequency = false;
};

// IDLETIME and FREQ have no effect, because a restored key counts as just used.
std::expected<RestoreOptions, Reply> parse_restore_options(Args words) {
  RestoreOptions options;
  OptionReader in(words);
  while (in.has_more()) {
    if (!options.has_frequency && in.take("idletime", 1)) {
      in.integer("ERR Invalid IDLETIME value, must be >= 0", 0);
      options.has_idle = true;
    } else if (!options.has_idle && in.take("freq", 1)) {
      in.integer("ERR Invalid FREQ value, must be >= 0 and <= 255", 0, 255);
      options.has_frequency = true;
    } else if (!in.set("replace", options.replace) && !in.set("absttl", options.absolute)) {
      in.fail();
    }
  }
  return in.result(options);
}

// Returns the expiry as cluster time; zero means never.
std::expected<std::uint64_t, Reply> parse_restored_expiry(std::string_view text, bool is_absolute,
                                                          const Keyspace& keyspace) {
  const std::uint64_t from_ms = is_absolute ? 0 : keyspace.now_ms();
  const TimeShift shift = is_absolute ? keyspace.from_unix() : TimeShift();
  const auto ttl = parse_integer(text);
  if (!ttl) return std::unexpected(not_an_integer());
  std::int64_t ms = 0;
  if (*ttl < 0 || __builtin_add_overflow(*ttl, static_cast<std::int64_t>(from_ms), &ms)) {
    return std::unexpected(Reply::error("ERR Invalid TTL value, must be >= 0"));
  }
  return *ttl == 0 ? 0 : shift(static_cast<std::uint64_t>(ms));
}

Reply refusal(const Execution& execution, DumpError error) {
  switch (error) {
    case DumpError::kFooter:
      return Reply::error("ERR DUMP payload version or checksum are wrong");
    case DumpError::kBody:
    case DumpError::kEmpty:
      return Reply::error("ERR Bad data format");
    case DumpError::kSize:
      return too_long(execution);
  }
  return syntax_error();
}

std::string dump_with_unix_times(const Keyspace& keyspace, const Entry& entry,
                                 std::uint32_t rules) {
  if (!keyspace.to_unix() || entry.type() == Type::kString) return dump(entry, rules);
  const EntryHandle copy = resident_copy(entry);
  shift_inner_times(copy, keyspace.to_unix());
  return dump(*copy, rules);
}

Reply do_dump(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  const Entry* entry = keyspace.find(args[1]);
  if (entry == nullptr) return Reply::null();
  if (is_structure(entry->type()) && weight_of(entry->content()) > ReplyLimit::bytes())
    return reply_too_long();
  // A growing string takes up to twice its size.
  if (entry->type() != Type::kString) ScratchLimit::count(2 * entry->value_weight());
  std::string payload = dump_with_unix_times(keyspace, *entry, rules);
  const bool is_too_long = entry->type() != Type::kString && payload.size() > ReplyLimit::bytes();
  return is_too_long ? reply_too_long() : Reply::bulk(std::move(payload));
}

// RESTORE key ttl payload [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]
Reply do_restore(Execution& execution, Args args) {
  const auto options = parse_restore_options(args.subspan(4));
  if (!options) return options.error();
  if (!options->replace && execution.keyspace().find(args[1]) != nullptr) {
    return Reply::error("BUSYKEY Target key name already exists.");
  }
  const auto expires_ms = parse_restored_expiry(args[2], options->absolute, execution.keyspace());
  if (!expires_ms) return expires_ms.error();
  auto entry = load_dump(args[1], args[3], execution.value_bytes_max, execution.rules);
  const bool has_footer = entry || entry.error() != DumpError::kFooter;
  if (!has(execution.rules, feature::kCollections) && has_footer && !args[3].starts_with('\0')) {
    return refusal(execution, DumpError::kBody);
  }
  if (!entry) return refusal(execution, entry.error());
  if (*expires_ms != 0 && *expires_ms <= execution.keyspace().expired_until_ms()) {
    delete_key(execution.keyspace(), args[1]);
  } else {
    entry->set_expiry(*expires_ms);
    shift_inner_times(*entry, execution.keyspace().from_unix());
    execution.keyspace().put(std::move(*entry));
    execution.keyspace().report(EventClass::kGeneric, "restore", args[1]);
  }
  return Reply::ok();
}

// The payload may be compressed. RESTORE has a limit and an error of its own.
std::uint64_t work_of_payload(const EstimatedCall& call) {
  const std::uint64_t work = unpacked_size(call.args[3]);
  return !has(call.rules, feature::kWorkLimits) ? work : std::min(work, kWorkMax);
}

}  // namespace

// clang-format off
constexpr Command kDumpCommands[] = {
    {.name = "dump", .arity = 2, .keys = one_key(Use::kRead), .run = do_dump, .work = kOnValues,
     .since = "2.6.0", .syntax = "key",
     .summary = "Packs a value in the format of Redis, for RESTORE."},
    {.name = "restore", .arity = -4, .flags = kGrows, .keys = one_key(Use::kOverwrite),
     .run = do_restore, .work = {work_of_payload},
     .categories = categories({"keyspace", "write", "dangerous"}), .since = "2.6.0",
     .syntax = "key ttl payload [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
     .summary = "Unpacks what DUMP has packed, here or in Redis."},
};
// clang-format on
extern constexpr Rows kDumpRows{group::kGeneric, feature::kStrings, kDumpCommands};

}  // namespace holdfast::kv
