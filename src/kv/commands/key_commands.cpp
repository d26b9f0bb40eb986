#include <expected>

#include "base/integer.hpp"
#include "base/work_meter.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/text.hpp"
#include "kv/store/feeds.hpp"
#include "kv/store/key_scan.hpp"
#include "kv/store/moving_keys.hpp"

namespace holdfast::kv {
namespace {

bool is_slot(std::int64_t number) {
  return number >= 0 && number < static_cast<std::int64_t>(kSlotCount);
}

// Copies the value and the expiry.
void copy(const Entry& from, Keyspace& keyspace, std::string_view to) {
  const auto* stream =
      from.type() == Type::kStream ? find_in<collection::Stream>(from.content()) : nullptr;
  count_work(Effort::kKeyCopy, stream == nullptr ? 0 : stream->groups.size());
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
  const std::uint32_t databases = !has(execution.rules, feature::kDatabases) ? 1 : kDatabasesMax;
  CopyOptions options{.database = execution.database};
  OptionReader in(words);
  while (in.has_more()) {
    if (in.take("db", 1)) {
      options.database = in.checked(parse_database(in.word(), databases));
    } else if (!in.set("replace", options.replace)) {
      in.fail();
    }
  }
  return in.result(options);
}

Reply do_count_keys_in_slot(const Keyspace& keyspace, Args args) {
  const auto slot = parse_integer(args[2]);
  if (!slot) return not_an_integer();
  if (!is_slot(*slot)) return Reply::error("ERR Invalid slot");
  const auto number = static_cast<std::uint16_t>(*slot);
  return size_reply(keyspace.is_hidden(number) ? 0 : keyspace.size_of_slot(number));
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
       keys_from(keyspace, static_cast<std::uint16_t>(*slot), 0, wanted)) {
    if (keys.size() == wanted) break;
    bytes += key.size();
    if (bytes > ReplyLimit::bytes()) return reply_too_long();
    keys.push_back(Reply::bulk_of(key));
  }
  return Reply::array(std::move(keys));
}

Reply do_dbsize(const Keyspace& keyspace, Args) {
  return size_reply(keyspace.size() - hidden_size(keyspace));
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
  // The next change copies a shared string. Replicas differ in what they share, so it is paid here.
  if (from->type() == Type::kString) count_work(Effort::kCopy, from->view().size());
  copy(*from, target, args[2]);
  target.report(EventClass::kGeneric, "copy_to", args[2]);
  return Reply::integer(1);
}

Reply do_del(Execution& execution, Args args) {
  std::int64_t erased = 0;
  for (const auto key : args.subspan(1)) erased += delete_key(execution.keyspace(), key) ? 1 : 0;
  return Reply::integer(erased);
}

StagedKeys flushed_staged_keys(const Execution& execution) {
  return has(execution.rules, feature::kMovedChanges) ? StagedKeys::kDrop : StagedKeys::kKeep;
}

bool flushes_indexes(const Execution& execution) {
  return !execution.copies_catalog && !execution.databases.indexes().empty();
}

Reply do_flushall(Execution& execution, Args args) {
  if (!are_flush_options(args.subspan(1))) return syntax_error();
  execution.databases.clear(flushed_staged_keys(execution));
  if (flushes_indexes(execution)) execution.databases.set_indexes({});
  execution.has_flushed = true;
  return Reply::ok();
}

Reply do_flushdb(Execution& execution, Args args) {
  if (!are_flush_options(args.subspan(1))) return syntax_error();
  execution.keyspace().clear(flushed_staged_keys(execution));
  if (flushes_indexes(execution)) {
    IndexDefinitions others = execution.databases.indexes();
    others.drop_database(execution.database);
    execution.note_work(others.bytes());
    execution.databases.set_indexes(std::move(others));
  }
  execution.has_flushed |= execution.database == 0;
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
  const auto one = static_cast<std::uint32_t>(*first), other = static_cast<std::uint32_t>(*second);
  execution.databases.swap(one, other);
  execution.feeds.keep_streams(one, other, execution.databases);
  return Reply::ok();
}

std::uint64_t work_of_slot(const EstimatedCall& call) {
  return work_of_keys(call, 0, parse_unsigned<std::uint64_t>(call.args[3]).value_or(0));
}
constexpr Work kOnAllSlots{[](const EstimatedCall&) { return kAllSlotsWork; }};

// Redis reads the number of a database as a 32-bit integer.
std::optional<std::int64_t> database_number(std::string_view word) {
  const auto number = parse_integer(word);
  return number && *number >= INT32_MIN && *number <= INT32_MAX ? number : std::nullopt;
}
bool moves_beyond(Args args, std::uint32_t count) {
  return database_number(args[2]) >= count;
}
bool swaps_beyond(Args args, std::uint32_t count) {
  const auto first = database_number(args[1]), second = database_number(args[2]);
  return first && second && std::max(*first, *second) >= count;
}
bool copies_beyond(Args args, std::uint32_t count) {
  for (std::size_t at = 3; at < args.size(); ++at) {
    if (same_word(args[at], "replace")) continue;
    if (!same_word(args[at], "db") || ++at == args.size() || !database_number(args[at])) break;
    if (database_number(args[at]) >= count) return true;
  }
  return false;
}

constexpr Categories kDangerousWrite = categories({"keyspace", "write", "dangerous"});

}  // namespace

bool are_flush_options(Args words) {
  return words.empty() ||
         (words.size() == 1 && (same_word(words[0], "async") || same_word(words[0], "sync")));
}

// clang-format off
constexpr Command kKeyCommands[] = {
    {.name = "cluster|countkeysinslot", .arity = 3, .reach = Reach::kNamedSlot,
     .run = do_count_keys_in_slot,
     .group = &group::kCluster, .categories = 0, .since = "3.0.0", .syntax = "slot",
     .summary = "Counts the keys that hash to a slot."},
    {.name = "cluster|getkeysinslot", .arity = 4, .reach = Reach::kNamedSlot,
     .run = do_get_keys_in_slot,
     .work = {work_of_slot}, .group = &group::kCluster, .categories = 0, .since = "3.0.0",
     .syntax = "slot count", .summary = "Names some of the keys that hash to a slot."},
    {.name = "copy", .arity = -3, .flags = kGrows | flag::kMovesValue | kNoValues,
     .keys = two_keys(Use::kRead, Use::kOverwrite), .run = do_copy,
     .names_database_from = copies_beyond, .since = "6.2.0",
     .syntax = "source destination [DB destination-db] [REPLACE]",
     .summary = "Duplicates a value, with its expiry, under another name."},
    {.name = "dbsize", .arity = 1, .flags = kFast,
     .reach = Reach::kAllKeys, .run = do_dbsize, .group = &group::kServer,
     .categories = categories({"keyspace", "read"}), .since = "1.0.0",
     .summary = "Counts the keys of the selected database."},
    {.name = "del", .arity = -2, .flags = kFrees | flag::kSplits,
     .keys = all_keys(Use::kDelete), .run = do_del,
     .since = "1.0.0", .syntax = "key [key ...]",
     .summary = "Removes keys, and tells how many existed."},
    {.name = "exists", .arity = -2, .flags = kFast | flag::kSplits | flag::kNoTouch | kNoValues,
     .keys = all_keys(Use::kLook), .run = do_exists,
     .since = "1.0.0", .syntax = "key [key ...]",
     .summary = "Counts how many of the named keys are there."},
    {.name = "flushall", .arity = -1, .flags = kFrees | flag::kAllDatabases, .audit = audit::kFlush,
     .reach = Reach::kAllKeys, .run = do_flushall, .work = kOnAllSlots,
     .group = &group::kServer, .categories = kDangerousWrite, .since = "1.0.0",
     .syntax = "[ASYNC | SYNC]", .summary = "Empties every database."},
    {.name = "flushdb", .arity = -1, .flags = kFrees, .audit = audit::kFlush,
     .reach = Reach::kAllKeys, .run = do_flushdb, .work = kOnAllSlots,
     .group = &group::kServer, .categories = kDangerousWrite, .since = "1.0.0",
     .syntax = "[ASYNC | SYNC]", .summary = "Empties the selected database."},
    {.name = "move", .arity = 3, .flags = kFast | kNoValues,
     .keys = one_key(Use::kReadUpdate), .run = do_move,
     .names_database_from = moves_beyond, .feature = feature::kDatabases, .since = "1.0.0",
     .syntax = "key db", .summary = "Transfers a key to a database that does not have it."},
    {.name = "rename", .arity = 3, .flags = flag::kMovesValue | kNoValues,
     .keys = two_keys(Use::kTake, Use::kOverwrite), .run = do_rename, .since = "1.0.0",
     .syntax = "key newkey", .summary = "Gives a key another name, replacing what had that name."},
    {.name = "renamenx", .arity = 3, .flags = kFast | flag::kMovesValue | kNoValues,
     .keys = two_keys(Use::kTake, Use::kCreate), .run = do_renamenx, .since = "1.0.0",
     .syntax = "key newkey", .summary = "Gives a key another name, if that name is free."},
    {.name = "revision", .arity = 2, .flags = kFast | kNoValues, .keys = one_key(Use::kLook),
     .run = do_revision, .since = "0.1.0", .syntax = "key", .summary = "Returns the number of the "
         "key's last change, which is above that of every earlier change."},
    {.name = "swapdb", .arity = 3, .flags = kFast | flag::kPinsValues,
     .audit = audit::kFlush, .run = do_swapdb,
     .names_database_from = swaps_beyond, .feature = feature::kDatabases, .group = &group::kServer,
     .categories = kDangerousWrite, .since = "4.0.0", .syntax = "index1 index2",
     .summary = "Exchanges the contents of two databases."},
    {.name = "touch", .arity = -2, .flags = kFast | flag::kAlwaysTouches | flag::kSplits | kNoValues,
     .keys = all_keys(Use::kLook), .run = do_exists,
     .since = "3.2.1", .syntax = "key [key ...]",
     .summary = "Like EXISTS; counts as a use of keys in a cache."},
    {.name = "type", .arity = 2, .flags = kFast | flag::kNoTouch | kNoValues,
     .keys = one_key(Use::kLook), .run = do_type,
     .since = "1.0.0", .syntax = "key",
     .summary = "Tells whether a key holds a string, a list, a hash and so on."},
    {.name = "unlink", .arity = -2, .flags = kFrees | kFast | flag::kSplits,
     .keys = all_keys(Use::kDelete),
     .run = do_del, .since = "4.0.0", .syntax = "key [key ...]", .summary = "The same as DEL."},
};
// clang-format on
extern constexpr Rows kKeyRows{group::kGeneric, feature::kStrings, kKeyCommands};

}  // namespace holdfast::kv
