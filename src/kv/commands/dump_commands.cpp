#include <expected>

#include "base/integer.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/text.hpp"
#include "kv/rdb/dump.hpp"

namespace holdfast::kv {
namespace {

struct RestoreOptions {
  bool replace = false;
  bool absolute = false;
  bool has_idle = false;
  bool has_frequency = false;
};

// Checks the argument of IDLETIME or FREQ. These options have no effect, because no key is ever
// evicted.
std::optional<Reply> check_eviction_option(std::string_view text, bool is_idle) {
  constexpr std::int64_t kFrequencyMax = 255;
  const auto number = parse_integer(text);
  if (!number) return not_an_integer();
  if (is_idle && *number < 0) return Reply::error("ERR Invalid IDLETIME value, must be >= 0");
  if (!is_idle && (*number < 0 || *number > kFrequencyMax)) {
    return Reply::error("ERR Invalid FREQ value, must be >= 0 and <= 255");
  }
  return std::nullopt;
}

std::expected<RestoreOptions, Reply> parse_restore_options(Args words) {
  RestoreOptions options;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const bool has_value = i + 1 < words.size();
    const bool is_idle = same_word(words[i], "idletime") && has_value && !options.has_frequency;
    const bool is_frequency = same_word(words[i], "freq") && has_value && !options.has_idle;
    if (same_word(words[i], "replace")) {
      options.replace = true;
    } else if (same_word(words[i], "absttl")) {
      options.absolute = true;
    } else if (is_idle || is_frequency) {
      if (auto error = check_eviction_option(words[++i], is_idle))
        return std::unexpected(std::move(*error));
      options.has_idle |= is_idle;
      options.has_frequency |= is_frequency;
    } else {
      return std::unexpected(syntax_error());
    }
  }
  return options;
}

// Returns the expiry as cluster time; zero means never.
std::expected<std::uint64_t, Reply> parse_restored_expiry(std::string_view text,
                                                          std::uint64_t from_ms) {
  const auto ttl = parse_integer(text);
  if (!ttl) return std::unexpected(not_an_integer());
  std::int64_t ms = 0;
  if (*ttl < 0 || __builtin_add_overflow(*ttl, static_cast<std::int64_t>(from_ms), &ms)) {
    return std::unexpected(Reply::error("ERR Invalid TTL value, must be >= 0"));
  }
  return *ttl == 0 ? 0 : static_cast<std::uint64_t>(ms);
}

Reply refusal(const Execution& execution, DumpError error) {
  switch (error) {
    case DumpError::kFooter:
      return Reply::error("ERR DUMP payload version or checksum are wrong");
    case DumpError::kBody:
      return Reply::error("ERR Bad data format");
    case DumpError::kSize:
      return too_long(execution);
  }
  return syntax_error();
}

// Before kRulesCloserToRedis, a stream from Redis 5 or 6 was restored without the numbers of
// entries that its groups have read.
void apply_old_rules(std::string_view payload, EntryHandle& entry) {
  constexpr char kOldStream = 15;
  if (!payload.starts_with(kOldStream)) return;
  for (auto& [name, group] : find_in<collection::Stream>(entry.edit())->groups) {
    group.entries_read.reset();
  }
}

}  // namespace

Reply do_dump(const Keyspace& keyspace, Args args) {
  const Entry* entry = keyspace.find(args[1]);
  if (entry == nullptr) return Reply::null();
  std::string payload = dump(*entry);
  const bool is_too_long = entry->type() != Type::kString && payload.size() > kReplyBytesMax;
  return is_too_long ? reply_too_long() : Reply::bulk(std::move(payload));
}

// RESTORE key ttl payload [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]
Reply do_restore(Execution& execution, Args args) {
  const auto options = parse_restore_options(args.subspan(4));
  if (!options) return options.error();
  if (!options->replace && execution.keyspace().find(args[1]) != nullptr) {
    return Reply::error("BUSYKEY Target key name already exists.");
  }
  const std::uint64_t now_ms = execution.keyspace().now_ms();
  const auto expires_ms = parse_restored_expiry(args[2], options->absolute ? 0 : now_ms);
  if (!expires_ms) return expires_ms.error();
  auto entry = load_dump(args[1], args[3], execution.value_bytes_max);
  const bool has_footer = entry || entry.error() != DumpError::kFooter;
  if (execution.rules < kRulesWithTypes && has_footer && !args[3].starts_with('\0')) {
    return refusal(execution, DumpError::kBody);
  }
  if (!entry) return refusal(execution, entry.error());
  if (execution.rules < kRulesCloserToRedis) apply_old_rules(args[3], *entry);
  if (*expires_ms != 0 && *expires_ms <= now_ms) {
    delete_key(execution.keyspace(), args[1]);
  } else {
    (*entry)->expires_ms = *expires_ms;
    execution.keyspace().put(std::move(*entry));
    execution.keyspace().report(EventClass::kGeneric, "restore", args[1]);
  }
  return Reply::ok();
}

}  // namespace holdfast::kv
