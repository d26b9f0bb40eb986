#include <algorithm>
#include <array>
#include <vector>

#include "base/check.hpp"
#include "kv/commands/rows.hpp"

namespace holdfast::kv {

namespace {

constexpr Command for_scripts(Command command) {
  command.spec.group = "scripting";
  command.rules = kRulesWithScripts;
  return command;
}
constexpr Command runs_script(std::string_view name, ScriptHandler handler, std::string_view since,
                              std::string_view syntax, std::string_view summary) {
  const bool only_reads = name.ends_with("_ro");
  const Flags flags = kMovable | kRunsScript;
  return for_scripts(only_reads ? reads(name, -3, flags, counted_keys("RO access"), handler, "",
                                        since, syntax, summary)
                                : writes(name, -3, flags, counted_keys("RW access update"), handler,
                                         "", since, syntax, summary));
}

constexpr std::array kCommands = {
    writes("append", 3, kGrows | kFast, one_key("RW insert"), do_append, "string", "2.0.0",
           "key value",
           "Appends a string to the value of a key. Creates the key if it doesn't exist."),
    reads("bitcount", -2, kNone, one_key("RO access"), do_bitcount, "bitmap", "2.6.0",
          "key [start end [BYTE | BIT]]", "Counts the number of set bits in a string.",
          Work::kNamedValues),
    writes("bitfield", -2, kGrows, one_key("RW access update"), do_bitfield, "bitmap", "3.2.0",
           "key [GET type offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET type offset value | INCRBY "
           "type offset increment> ...]",
           "Performs bitfield integer operations on strings."),
    reads("bitfield_ro", -2, kFast, one_key("RO access"), do_bitfield_ro, "bitmap", "6.0.0",
          "key [GET type offset ...]", "Reads integers of any width from a string."),
    writes("bitop", -4, kGrows, Keys{2, -1, 1, "OW update|RO access"}, do_bitop, "bitmap", "2.6.0",
           "<AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destination key [key ...]",
           "Performs bitwise operations on multiple strings, and stores the result.",
           Work::kNamedValues),
    reads("bitpos", -3, kNone, one_key("RO access"), do_bitpos, "bitmap", "2.8.7",
          "key bit [start [end [BYTE | BIT]]]",
          "Finds the first set (1) or clear (0) bit in a string.", Work::kNamedValues),
    in_categories(
        {}, reads("cluster|countkeysinslot", 3, kNone, kNoKeys, do_count_keys_in_slot, "cluster",
                  "3.0.0", "slot", "Returns the number of keys in a hash slot.")),
    in_categories({}, reads("cluster|getkeysinslot", 4, kNone, kNoKeys, do_get_keys_in_slot,
                            "cluster", "3.0.0", "slot count",
                            "Returns the key names in a hash slot.", Work::kKeysOfSlot)),
    writes("copy", -3, kGrows, Keys{1, 2, 1, "RO access|OW update"}, do_copy, "generic", "6.2.0",
           "source destination [DB destination-db] [REPLACE]",
           "Copies the value of a key to a new key."),
    in_categories({"keyspace", "read"},
                  reads("dbsize", 1, kFast, kNoKeys, do_dbsize, "server", "1.0.0", "",
                        "Returns the number of keys in the database.")),
    writes("decr", 2, kGrows | kFast, one_key("RW access update"), do_decr, "string", "1.0.0",
           "key",
           "Decrements the integer value of a key by one. Uses 0 as initial value if the key "
           "doesn't exist."),
    writes("decrby", 3, kGrows | kFast, one_key("RW access update"), do_decrby, "string", "1.0.0",
           "key decrement",
           "Decrements a number from the integer value of a key. Uses 0 as initial value if the "
           "key doesn't exist."),
    writes("del", -2, kFrees, all_keys("RM delete"), do_del, "generic", "1.0.0", "key [key ...]",
           "Deletes one or more keys."),
    writes("delex", -2, kFast | kFrees, one_key("RW access delete"), do_delex, "string", "8.4.0",
           "key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]",
           "Deletes a key if its value, or the digest of its value, meets a condition.",
           Work::kNothing, true, kRulesCloserToRedis),
    writes("delifeq", 3, kFrees | kFast, one_key("RM delete"), do_delifeq, "string", "9.0.0",
           "key value", "Deletes a key if its value equals the given one, as in Valkey."),
    reads("digest", 2, kFast, one_key("RO access"), do_digest, "string", "8.4.0", "key",
          "Returns the XXH3 hash of a string value.", Work::kNamedValues, kRulesCloserToRedis),
    reads("dump", 2, kNone, one_key("RO access"), do_dump, "generic", "2.6.0", "key",
          "Returns a serialized representation of the value stored at a key.", Work::kNamedValues),
    runs_script("eval", do_eval, "2.6.0", "script numkeys [key ...] [arg ...]",
                "Executes a server-side Lua script."),
    runs_script("eval_ro", do_eval_ro, "7.0.0", "script numkeys [key ...] [arg ...]",
                "Executes a read-only server-side Lua script."),
    runs_script("evalsha", do_evalsha, "2.6.0", "sha1 numkeys [key ...] [arg ...]",
                "Executes a server-side Lua script by SHA1 digest."),
    runs_script("evalsha_ro", do_evalsha_ro, "7.0.0", "sha1 numkeys [key ...] [arg ...]",
                "Executes a read-only server-side Lua script by SHA1 digest."),
    reads("exists", -2, kFast, all_keys("RO"), do_exists, "generic", "1.0.0", "key [key ...]",
          "Determines whether one or more keys exist."),
    writes("expire", -3, kFast, one_key("RW update"), do_expire, "generic", "1.0.0",
           "key seconds [NX | XX | GT | LT]", "Sets the expiration time of a key in seconds."),
    writes("expireat", -3, kFast, one_key("RW update"), do_expireat, "generic", "1.2.0",
           "key unix-seconds [NX | XX | GT | LT]",
           "Sets the expiration time of a key to a Unix time in seconds."),
    reads("expiretime", 2, kFast, one_key("RO access"), do_expiretime, "generic", "7.0.0", "key",
          "Returns the expiration time of a key as a Unix time in seconds."),
    runs_script("fcall", do_fcall, "7.0.0", "function numkeys [key ...] [arg ...]",
                "Invokes a function."),
    runs_script("fcall_ro", do_fcall_ro, "7.0.0", "function numkeys [key ...] [arg ...]",
                "Invokes a read-only function."),
    in_categories(
        {"keyspace", "write", "dangerous"},
        writes("flushall", -1, kFrees, kNoKeys, do_flushall, "server", "1.0.0", "[ASYNC | SYNC]",
               "Removes all keys from all databases.", Work::kAllSlots)),
    in_categories(
        {"keyspace", "write", "dangerous"},
        writes("flushdb", -1, kFrees, kNoKeys, do_flushdb, "server", "1.0.0", "[ASYNC | SYNC]",
               "Removes all keys from the current database.", Work::kAllSlots)),
    for_scripts(writes("function|delete", 3, kNoScript, kNoKeys, do_function_delete, "", "7.0.0",
                       "library-name", "Deletes a library and its functions.")),
    for_scripts(reads("function|dump", 2, kNoScript, kNoKeys, do_function_dump, "", "7.0.0", "",
                      "Dumps all libraries into a serialized binary payload.")),
    for_scripts(writes("function|flush", -2, kNoScript, kNoKeys, do_function_flush, "", "7.0.0",
                       "[ASYNC | SYNC]", "Deletes all libraries and functions.")),
    for_scripts(reads("function|list", -2, kNoScript, kNoKeys, do_function_list, "", "7.0.0",
                      "[LIBRARYNAME library-name-pattern] [WITHCODE]",
                      "Returns information about all libraries.")),
    for_scripts(writes("function|load", -3, kGrows | kNoScript, kNoKeys, do_function_load, "",
                       "7.0.0", "[REPLACE] function-code", "Creates a library.")),
    for_scripts(writes("function|restore", -3, kGrows | kNoScript, kNoKeys, do_function_restore, "",
                       "7.0.0", "serialized-value [FLUSH | APPEND | REPLACE]",
                       "Restores all libraries from a payload.")),
    for_scripts(reads("function|stats", 2, kNoScript, kNoKeys, do_function_stats, "", "7.0.0", "",
                      "Returns the number of libraries and functions.")),
    reads("get", 2, kFast, one_key("RO access"), do_get, "string", "1.0.0", "key",
          "Returns the string value of a key."),
    reads("getbit", 3, kFast, one_key("RO access"), do_getbit, "bitmap", "2.2.0", "key offset",
          "Returns a bit value by offset."),
    writes("getdel", 2, kFrees | kFast, one_key("RW access delete"), do_getdel, "string", "6.2.0",
           "key", "Returns the string value of a key after deleting the key."),
    writes(
        "getex", -2, kFast, one_key("RW access update"), do_getex, "string", "6.2.0",
        "key [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | PERSIST]",
        "Returns the string value of a key after setting its expiration time."),
    reads("getrange", 4, kNone, one_key("RO access"), do_getrange, "string", "2.4.0",
          "key start end", "Returns a substring of the string stored at a key."),
    writes("getset", 3, kGrows | kFast, one_key("RW access update"), do_getset, "string", "1.0.0",
           "key value",
           "Returns the previous string value of a key after setting it to a new value."),
    writes("incr", 2, kGrows | kFast, one_key("RW access update"), do_incr, "string", "1.0.0",
           "key",
           "Increments the integer value of a key by one. Uses 0 as initial value if the key "
           "doesn't exist."),
    writes("incrby", 3, kGrows | kFast, one_key("RW access update"), do_incrby, "string", "1.0.0",
           "key increment",
           "Increments the integer value of a key by a number. Uses 0 as initial value if the key "
           "doesn't exist."),
    writes("incrbyfloat", 3, kGrows | kFast, one_key("RW access update"), do_incrbyfloat, "string",
           "2.6.0", "key increment",
           "Increments the floating point value of a key by a number. Uses 0 as initial value if "
           "the key doesn't exist."),
    in_categories({"keyspace", "read", "dangerous"},
                  reads("keys", 2, kNone, kNoKeys, do_keys, "generic", "1.0.0", "pattern",
                        "Returns all key names that match a pattern.", Work::kAllKeys)),
    reads("lcs", -3, kNone, Keys{1, 2, 1, "RO access"}, do_lcs, "string", "7.0.0",
          "key1 key2 [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]",
          "Finds the longest common substring.", Work::kPairsOfBytes),
    reads("memory|usage", -3, kNone, second_key("RO"), do_memory_usage, "server", "4.0.0",
          "key [SAMPLES count]", "Estimates the memory usage of a key."),
    reads("mget", -2, kFast, all_keys("RO access"), do_mget, "string", "1.0.0", "key [key ...]",
          "Atomically returns the string values of one or more keys."),
    writes("move", 3, kFast, one_key("RW access update"), do_move, "generic", "1.0.0", "key db",
           "Moves a key to another database.", Work::kNothing, true, kRulesWithDatabases),
    writes("mset", -3, kGrows, Keys{1, -1, 2, "OW update"}, do_mset, "string", "1.0.1",
           "key value [key value ...]",
           "Atomically creates or modifies the string values of one or more keys."),
    writes("msetex", -4, kGrows | kMovable,
           Keys{.use = "OW update", .count_at = 1, .counted_step = 2}, do_msetex, "string", "8.4.0",
           "numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | EXAT "
           "unix-seconds | PXAT unix-milliseconds | KEEPTTL]",
           "Atomically sets the string values and the expiration time of one or more keys.",
           Work::kNothing, true, kRulesCloserToRedis),
    writes("msetnx", -3, kGrows, Keys{1, -1, 2, "OW insert"}, do_msetnx, "string", "1.0.1",
           "key value [key value ...]",
           "Atomically sets the string values of one or more keys only if none of them exists."),
    reads("object|encoding", 3, kNone, second_key("RO"), do_object_encoding, "generic", "2.2.3",
          "key", "Returns the internal encoding of a Redis object."),
    reads("object|freq", 3, kNone, second_key("RO"), do_object_freq, "generic", "4.0.0", "key",
          "Refused: no access frequency is kept."),
    reads("object|idletime", 3, kNone, second_key("RO"), do_object_idletime, "generic", "2.2.3",
          "key", "Returns 0: the time since the last access is not kept."),
    reads("object|refcount", 3, kNone, second_key("RO"), do_object_refcount, "generic", "2.2.3",
          "key", "Returns the reference count of a value of a key."),
    writes("once", -4, kMovable | kNoScript, kNoKeys, do_once, "sessions", "0.1.0",
           "session request [ACK lowest] command [argument ...]",
           "Executes a command at most once, however often it is sent.", Work::kNothing, false),
    writes("persist", 2, kFast, one_key("RW update"), do_persist, "generic", "2.2.0", "key",
           "Removes the expiration time of a key."),
    writes("pexpire", -3, kFast, one_key("RW update"), do_pexpire, "generic", "2.6.0",
           "key milliseconds [NX | XX | GT | LT]",
           "Sets the expiration time of a key in milliseconds."),
    writes("pexpireat", -3, kFast, one_key("RW update"), do_pexpireat, "generic", "2.6.0",
           "key unix-milliseconds [NX | XX | GT | LT]",
           "Sets the expiration time of a key to a Unix time in milliseconds."),
    reads("pexpiretime", 2, kFast, one_key("RO access"), do_pexpiretime, "generic", "7.0.0", "key",
          "Returns the expiration time of a key as a Unix time in milliseconds."),
    writes("psetex", 4, kGrows, one_key("OW update"), do_psetex, "string", "2.6.0",
           "key milliseconds value",
           "Sets both string value and expiration time in milliseconds of a key."),
    reads("pttl", 2, kFast, one_key("RO access"), do_pttl, "generic", "2.6.0", "key",
          "Returns the time to live of a key in milliseconds."),
    in_categories({"pubsub"}, writes("publish", 3, kFast, kNoKeys, do_publish, "pubsub", "2.0.0",
                                     "channel message", "Posts a message to a channel.",
                                     Work::kNothing, true, kRulesWithMessages)),
    reads("randomkey", 1, kNone, kNoKeys, do_randomkey, "generic", "1.0.0", "",
          "Returns a random key name from the database.", Work::kSomeKeys),
    writes("rename", 3, kNone, Keys{1, 2, 1, "RW access delete|OW update"}, do_rename, "generic",
           "1.0.0", "key newkey", "Renames a key and overwrites the destination."),
    writes("renamenx", 3, kFast, Keys{1, 2, 1, "RW access delete|OW insert"}, do_renamenx,
           "generic", "1.0.0", "key newkey",
           "Renames a key only when the target key name doesn't exist."),
    in_categories(
        {"keyspace", "write", "dangerous"},
        writes("restore", -4, kGrows, one_key("OW update"), do_restore, "generic", "2.6.0",
               "key ttl payload [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
               "Creates a key from the serialized representation of a value.", Work::kPackedValue)),
    reads("revision", 2, kFast, one_key("RO"), do_revision, "generic", "0.1.0", "key",
          "Returns the number of the key's last change, which is above that of every earlier "
          "change."),
    reads("scan", -2, kNone, kNoKeys, do_scan, "generic", "2.8.0",
          "cursor [MATCH pattern] [COUNT count] [TYPE type]",
          "Iterates over the key names in the database.", Work::kSomeKeys),
    for_scripts(reads("script|exists", -3, kNoScript, kNoKeys, do_script_exists, "", "2.6.0",
                      "sha1 [sha1 ...]", "Determines whether server-side Lua scripts exist.")),
    for_scripts(writes("script|flush", -2, kNoScript, kNoKeys, do_script_flush, "", "2.6.0",
                       "[ASYNC | SYNC]", "Removes all server-side Lua scripts.")),
    for_scripts(writes("script|load", 3, kNoScript, kNoKeys, do_script_load, "", "2.6.0", "script",
                       "Loads a server-side Lua script to the script cache.")),
    for_scripts(reads("script|show", 3, kNoScript, kNoKeys, do_script_show, "", "8.0.0", "sha1",
                      "Returns the source of a server-side Lua script, as in Valkey.")),
    // A client that uses ONCE needs a session before it can delete keys.
    writes("session", -2, kFrees | kNoScript, kNoKeys, do_session, "sessions", "0.1.0",
           "OPEN | CLOSE session | INFO session", "Opens, closes or describes a session for ONCE.",
           Work::kNothing, false),
    writes("set", -3, kGrows, one_key("RW access update"), do_set, "string", "1.0.0",
           "key value [NX | XX | IFEQ value | IFNE value | IFDEQ digest | IFDNE digest] [GET] [EX "
           "seconds | PX milliseconds | EXAT "
           "unix-seconds | PXAT unix-milliseconds | KEEPTTL]",
           "Sets the string value of a key. The key is created if it doesn't exist."),
    writes("setbit", 4, kGrows, one_key("RW access update"), do_setbit, "bitmap", "2.2.0",
           "key offset value",
           "Sets or clears the bit at offset of the string value. Creates the key if it doesn't "
           "exist."),
    writes("setex", 4, kGrows, one_key("OW update"), do_setex, "string", "2.0.0",
           "key seconds value", "Sets both string value and expiration time of a key."),
    writes("setnx", 3, kGrows | kFast, one_key("OW insert"), do_setnx, "string", "1.0.0",
           "key value", "Sets the string value of a key only if the key doesn't exist."),
    writes("setrange", 4, kGrows, one_key("RW update"), do_setrange, "string", "2.2.0",
           "key offset value", "Overwrites a part of a string value with another by an offset."),
    in_categories({"pubsub"}, writes("spublish", 3, kFast, kNoKeys, do_spublish, "pubsub", "7.0.0",
                                     "shardchannel message", "Posts a message to a shard channel.",
                                     Work::kNothing, true, kRulesWithMessages)),
    reads("strlen", 2, kFast, one_key("RO"), do_strlen, "string", "2.2.0", "key",
          "Returns the length of a string value."),
    reads("substr", 4, kNone, one_key("RO access"), do_getrange, "string", "1.0.0", "key start end",
          "Returns a substring of the string stored at a key."),
    in_categories({"keyspace", "write", "dangerous"},
                  writes("swapdb", 3, kFast, kNoKeys, do_swapdb, "server", "4.0.0", "index1 index2",
                         "Swaps two databases.", Work::kNothing, true, kRulesWithDatabases)),
    reads("touch", -2, kFast, all_keys("RO"), do_exists, "generic", "3.2.1", "key [key ...]",
          "Returns the number of existing keys out of those specified."),
    reads("ttl", 2, kFast, one_key("RO access"), do_ttl, "generic", "1.0.0", "key",
          "Returns the time to live of a key in seconds."),
    reads("type", 2, kFast, one_key("RO"), do_type, "generic", "1.0.0", "key",
          "Determines the type of value stored at a key."),
    writes("unlink", -2, kFrees | kFast, all_keys("RM delete"), do_del, "generic", "4.0.0",
           "key [key ...]", "Deletes one or more keys."),
};

// All rows, sorted by name.
std::vector<Command> merged_rows() {
  std::vector<Command> rows(kCommands.begin(), kCommands.end());
  for (const auto more :
       {kListCommands, kHashCommands, kSetCommands, kSortedSetCommands, kStreamCommands,
        kGeoCommands, kHyperLogLogCommands, kSortCommands, kWaitingCommands}) {
    rows.insert(rows.end(), more.begin(), more.end());
  }
  const auto name_of = [](const Command& command) { return command.spec.name; };
  std::ranges::sort(rows, {}, name_of);
  CHECK(std::ranges::adjacent_find(rows, {}, name_of) == rows.end());
  return rows;
}

}  // namespace

std::span<const Command> command_rows() {
  static const std::vector<Command> kRows = merged_rows();
  return kRows;
}

std::span<const CommandSpec* const> all_commands() {
  static const auto kSpecs = [] {
    std::vector<const CommandSpec*> specs;
    for (const Command& command : command_rows()) specs.push_back(&command.spec);
    return specs;
  }();
  return kSpecs;
}

}  // namespace holdfast::kv
