#include <expected>

#include "base/integer.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/text.hpp"

namespace holdfast::kv {
namespace {

bool is_slot(std::int64_t number) {
  return number >= 0 && number < static_cast<std::int64_t>(kSlotCount);
}

// Copies the value and the expiry.
void copy(const Entry& from, Keyspace& keyspace, std::string_view to) {
  keyspace.put(EntryHandle(to, from));
}

void rename(Keyspace& keyspace, const Entry& from, std::string_view key, std::string_view to) {
  if (key == to) return;
  copy(from, keyspace, to);
  keyspace.erase(key);
  keyspace.report(EventClass::kGeneric, "rename_from", key);
  keyspace.report(EventClass::kGeneric, "rename_to", to);
}

Reply same_object() {
  return Reply::error("ERR source and destination objects are the same");
}

struct CopyOptions {
  std::uint32_t database = 0;
  bool replace = false;
};

std::expected<CopyOptions, Reply> parse_copy_options(const Execution& execution, Args words) {
  CopyOptions options{.database = execution.database};
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (same_word(words[i], "replace")) {
      options.replace = true;
    } else if (same_word(words[i], "db") && i + 1 < words.size()) {
      const std::uint32_t count = execution.rules < kRulesWithDatabases ? 1 : kDatabasesMax;
      const auto database = parse_database(words[++i], count);
      if (!database) return std::unexpected(database.error());
      options.database = *database;
    } else {
      return std::unexpected(syntax_error());
    }
  }
  return options;
}

}  // namespace

bool are_flush_options(Args words) {
  return words.empty() ||
         (words.size() == 1 && (same_word(words[0], "async") || same_word(words[0], "sync")));
}

Reply do_count_keys_in_slot(const Keyspace& keyspace, Args args) {
  const auto slot = parse_integer(args[2]);
  if (!slot) return not_an_integer();
  if (!is_slot(*slot)) return Reply::error("ERR Invalid slot");
  return size_reply(keyspace.size_of_slot(static_cast<std::uint16_t>(*slot)));
}

Reply do_get_keys_in_slot(const Keyspace& keyspace, Args args) {
  const auto slot = parse_integer(args[2]);
  const auto count = parse_integer(args[3]);
  if (!slot || !count) return not_an_integer();
  if (!is_slot(*slot) || *count < 0) return Reply::error("ERR Invalid slot or number of keys");
  const auto wanted = static_cast<std::size_t>(*count);
  Reply::Array keys;
  std::size_t bytes = 0;
  for (const auto& [position, key, has_expired] :
       keyspace.keys_from(static_cast<std::uint16_t>(*slot), 0, wanted)) {
    if (keys.size() == wanted) break;
    bytes += key.size();
    if (bytes > kReplyBytesMax) return reply_too_long();
    keys.push_back(Reply::bulk_of(key));
  }
  return Reply::array(std::move(keys));
}

Reply do_dbsize(const Keyspace& keyspace, Args) {
  return size_reply(keyspace.size());
}

Reply do_exists(const Keyspace& keyspace, Args args) {
  std::int64_t found = 0;
  for (const auto key : args.subspan(1)) found += keyspace.find(key) != nullptr ? 1 : 0;
  return Reply::integer(found);
}

Reply do_revision(const Keyspace& keyspace, Args args) {
  const Entry* entry = keyspace.find(args[1]);
  return entry == nullptr ? Reply::null() : size_reply(keyspace.revision_of(*entry));
}

Reply do_type(const Keyspace& keyspace, Args args) {
  const Entry* entry = keyspace.find(args[1]);
  return Reply::status(std::string(entry == nullptr ? "none" : name_of(entry->type())));
}

// COPY source destination [DB number] [REPLACE]
Reply do_copy(Execution& execution, Args args) {
  const auto options = parse_copy_options(execution, args.subspan(3));
  if (!options) return options.error();
  if (args[1] == args[2] && options->database == execution.database) return same_object();
  const Entry* from = execution.keyspace().find(args[1]);
  if (from == nullptr) return Reply::integer(0);
  Keyspace& target = execution.databases[options->database];
  if (!options->replace && target.find(args[2]) != nullptr) return Reply::integer(0);
  copy(*from, target, args[2]);
  target.report(EventClass::kGeneric, "copy_to", args[2]);
  return Reply::integer(1);
}

Reply do_del(Execution& execution, Args args) {
  std::int64_t erased = 0;
  for (const auto key : args.subspan(1)) erased += delete_key(execution.keyspace(), key) ? 1 : 0;
  return Reply::integer(erased);
}

Reply do_flushall(Execution& execution, Args args) {
  if (!are_flush_options(args.subspan(1))) return syntax_error();
  execution.databases.clear();
  return Reply::ok();
}

Reply do_flushdb(Execution& execution, Args args) {
  if (!are_flush_options(args.subspan(1))) return syntax_error();
  execution.keyspace().clear();
  return Reply::ok();
}

// MOVE key database
Reply do_move(Execution& execution, Args args) {
  const auto database = parse_database(args[2], kDatabasesMax);
  if (!database) return database.error();
  if (*database == execution.database) return same_object();
  const Entry* from = execution.keyspace().find(args[1]);
  Keyspace& target = execution.databases[*database];
  if (from == nullptr || target.find(args[1]) != nullptr) return Reply::integer(0);
  copy(*from, target, args[1]);
  execution.keyspace().erase(args[1]);
  execution.keyspace().report(EventClass::kGeneric, "move_from", args[1]);
  target.report(EventClass::kGeneric, "move_to", args[1]);
  return Reply::integer(1);
}

Reply do_rename(Execution& execution, Args args) {
  const Entry* from = execution.keyspace().find(args[1]);
  if (from == nullptr) return no_such_key();
  rename(execution.keyspace(), *from, args[1], args[2]);
  return Reply::ok();
}

Reply do_renamenx(Execution& execution, Args args) {
  const Entry* from = execution.keyspace().find(args[1]);
  if (from == nullptr) return no_such_key();
  if (execution.keyspace().find(args[2]) != nullptr) return Reply::integer(0);
  rename(execution.keyspace(), *from, args[1], args[2]);
  return Reply::integer(1);
}

// SWAPDB database database
Reply do_swapdb(Execution& execution, Args args) {
  const auto first = parse_integer(args[1]);
  const auto second = parse_integer(args[2]);
  const auto is_int = [](const auto& n) { return n && *n >= INT32_MIN && *n <= INT32_MAX; };
  if (!is_int(first)) return Reply::error("ERR invalid first DB index");
  if (!is_int(second)) return Reply::error("ERR invalid second DB index");
  const auto exists = [](std::int64_t n) { return n >= 0 && n < kDatabasesMax; };
  if (!exists(*first) || !exists(*second)) return no_such_database();
  execution.databases.swap(static_cast<std::uint32_t>(*first), static_cast<std::uint32_t>(*second));
  return Reply::ok();
}

}  // namespace holdfast::kv
