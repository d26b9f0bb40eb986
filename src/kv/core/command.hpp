#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "base/slot.hpp"
#include "kv/core/audit.hpp"
#include "kv/core/batch.hpp"
#include "kv/core/categories.hpp"
#include "kv/core/key_positions.hpp"
#include "kv/core/reply.hpp"
#include "kv/core/rules.hpp"
#include "kv/core/work.hpp"

namespace holdfast::kv {

// The flags of a command. COMMAND reports those that Redis has, too.
using Flags = std::uint64_t;
namespace flag {
inline constexpr Flags kWrite = 1 << 0;  // goes through the log
inline constexpr Flags kReadonly = 1 << 1;
inline constexpr Flags kDenyOom = 1 << 2;  // may make the data larger
inline constexpr Flags kAdmin = 1 << 3;
inline constexpr Flags kLocal = 1 << 4;  // answered by this node alone, even without a leader
inline constexpr Flags kPubsub = 1 << 5;
inline constexpr Flags kFast = 1 << 6;         // run time does not depend on the size of the data
inline constexpr Flags kNoAuth = 1 << 7;       // allowed before authentication
inline constexpr Flags kMovableKeys = 1 << 8;  // COMMAND GETKEYS must find the keys
inline constexpr Flags kFreesSpace = 1 << 9;   // a write that is accepted while the disk is full
inline constexpr Flags kForSubscribers = 1 << 10;  // allowed after SUBSCRIBE with RESP2
inline constexpr Flags kNoScript = 1 << 11;        // not allowed in scripts
inline constexpr Flags kRunsScript = 1 << 12;
inline constexpr Flags kBlocking = 1 << 13;  // waits if it finds nothing; see Command::waits
// The command needs only the names, types, sizes and expiries of its keys, so it reads no cold
// value.
inline constexpr Flags kIgnoresValues = 1 << 14;
inline constexpr Flags kAlone = 1 << 15;  // not allowed in ONCE or in a transaction
inline constexpr Flags kOnce = 1 << 16;   // has another command inside it; see Call
inline constexpr Flags kTransaction = 1 << 17;
inline constexpr Flags kMovesValue = 1 << 18;    // puts the value of one key under another
inline constexpr Flags kKeyPatterns = 1 << 19;   // reads the keys that the options BY and GET make
inline constexpr Flags kWaitsIfAsked = 1 << 20;  // waits only with the option BLOCK
inline constexpr Flags kCountsHits = 1 << 21;    // counts for keyspace_hits and keyspace_misses
inline constexpr Flags kOnlyCaches = 1 << 22;    // a write that CLIENT PAUSE WRITE lets pass
inline constexpr Flags kHasPassword = 1 << 23;   // MONITOR and the slow log never show it
inline constexpr Flags kFloatIncrement = 1 << 24;  // for the types in COMMAND DOCS
inline constexpr Flags kNoTouch = 1 << 25;         // does not count as a use of a key in a cache
inline constexpr Flags kReadsPrefix = 1 << 26;     // reads all keys that begin with its fourth word
// A read whose reply differs between nodes. It is refused in the log, so a client's earlier writes
// must be answered first.
inline constexpr Flags kOfThisNode = 1 << 27;
inline constexpr Flags kAlwaysTouches = 1 << 28;  // counts as a use in spite of CLIENT NO-TOUCH
// With `cross-slot-commands split`, a node divides its keys among their slots.
inline constexpr Flags kSplits = 1 << 29;
inline constexpr Flags kAllDatabases = 1 << 30;  // its Reach::kAllKeys ignores the selected one
// The command may bring any number of keys under a search index, so that their values can't be
// cold.
inline constexpr Flags kPinsValues = 1U << 31;
// Like kIgnoresValues, but before feature::kSizesFromStubs the value counts for the LoadLimit.
inline constexpr Flags kNeedsOnlySize = Flags{1} << 32;
}  // namespace flag

// A part of the documentation, and what its commands have in common.
struct Group {
  std::string_view name;
  Categories categories = 0;
  Flags flags = 0;
};
namespace group {
inline constexpr Group kBitmap{"bitmap", categories({"bitmap"})};
inline constexpr Group kBloom{"bf", categories({"bloom"})};
inline constexpr Group kCluster{"cluster"};
inline constexpr Group kConnection{"connection", categories({"connection"})};
inline constexpr Group kGeneric{"generic", categories({"keyspace"})};
inline constexpr Group kGeo{"geo", categories({"geo"})};
inline constexpr Group kHash{"hash", categories({"hash"})};
inline constexpr Group kHyperLogLog{"hyperloglog", categories({"hyperloglog"})};
inline constexpr Group kJson{"json", categories({"json"})};
inline constexpr Group kList{"list", categories({"list"})};
inline constexpr Group kPubsub{"pubsub", categories({"pubsub"}), flag::kPubsub};
inline constexpr Group kRaft{"raft"};
inline constexpr Group kScripting{"scripting", categories({"scripting"})};
inline constexpr Group kSearch{"search", categories({"search"})};
inline constexpr Group kServer{"server"};
inline constexpr Group kSessions{"sessions"};
inline constexpr Group kSet{"set", categories({"set"})};
inline constexpr Group kSortedSet{"sorted-set", categories({"sortedset"})};
inline constexpr Group kStream{"stream", categories({"stream"})};
inline constexpr Group kString{"string", categories({"string"})};
inline constexpr Group kTransactions{"transactions", categories({"transaction"})};
}  // namespace group

// The arguments that are channels, for the rights of users.
enum class Channels : std::uint8_t { kNone, kFirst, kAll, kAllArePatterns };

// The part of a sharded store that a command concerns, besides its keys; see SlotGuard.
enum class Reach : std::uint8_t {
  kKeys,
  kAllKeys,    // all keys of a database, or all subscribers, of which a shard has only some
  kChannels,   // channels that have slots, as keys do
  kCatalog,    // it changes the catalog; see ShardState
  kScripts,    // it loads a script, which all shards must get
  kSessions,   // it opens or closes a session, which all shards must know
  kOwnSlots,   // the rest of its transaction may use all slots of this shard
  kNamedSlot,  // its third word is the number of a slot
  kOneShard,   // a tool must send it to each shard
};

using KeyNames = std::set<std::string, std::less<>>;

// The information that a read command may use besides the keys.
struct ReadContext {
  // Cluster time of the read, in milliseconds. The state's own clock shows the time of its last
  // entry and stands still while nobody writes. That is enough to decide whether a key has expired,
  // because the leader proposes an entry when a key expires. It is not enough to tell how long a
  // key still has to live. A value below the state's own time counts as that time.
  std::uint64_t now_ms = 0;
  std::uint64_t seed = 0;  // random number from which RANDOMKEY chooses a key
  // True for a command in a log entry: all replicas must then give the same reply.
  bool is_replicated = false;
  // The work of a read is added here; see kv/core/work.hpp. Null: nobody needs it.
  std::uint64_t* work_done = nullptr;
  // The keys that scripts read are added here, for the clients' own caches. Null: nobody needs
  // them.
  KeyNames* keys_read = nullptr;
  bool is_no_touch = false;  // the read does not count as a use of its keys in a cache
  MemoryBudget memory = {};  // limits the scripts and the reply of a read outside the log
  bool draws_evenly = true;  // see feature::kEvenDraws

  bool counts_as_use(Flags flags) const {
    return !is_no_touch || (flags & flag::kAlwaysTouches) != 0;
  }
};

struct CellNeeds;
struct Execution;
struct Reading;
struct Waiting;

// The functions that execute commands; see kv/commands/execution.hpp.
// REQUIRES: the number of arguments matches the command's arity.
using ReadHandler = Reply (*)(const Keyspace& keyspace, Args args);
using ContextReadHandler = Reply (*)(const Keyspace& keyspace, const ReadContext& context,
                                     Args args);
// For reads whose replies have changed with the rules. Scripts and transactions see these replies,
// so they must follow the rules in force, just as writes do.
using RulesReadHandler = Reply (*)(const Keyspace& keyspace, std::uint32_t rules, Args args);
using WriteHandler = Reply (*)(Execution& execution, Args args);
// For commands that use scripts. `execution` is null if the command is executed as a read. A script
// must not change anything then.
using ScriptHandler = Reply (*)(const Reading& reading, Execution* execution, Args args);
using StagedKeyVisitor = absl::FunctionRef<void(std::uint32_t database, std::string_view key)>;

// A row of a command table: everything that code outside the command's file knows about it.
// Dispatch, rights, limits, COMMAND and docs/commands.md are all made from these rows.
struct Command {
  // In lower case. A subcommand is "container|subcommand". Names that begin with '|' belong to
  // internal commands, which only nodes can send; see kv/request/transaction.hpp.
  std::string_view name;
  int arity = 0;  // number of words with the name; negative: at least as many
  Flags flags = 0;
  AuditRule audit = {};  // with `is_dangerous`, only the dangerous calls are audited
  Reach reach = Reach::kKeys;
  Keys keys = {};
  Channels channels = Channels::kNone;
  bool is_pop = false;  // it removes elements that only its reply has; see Holds
  std::variant<std::monostate, ReadHandler, ContextReadHandler, RulesReadHandler, WriteHandler,
               ScriptHandler>
      run = {};
  Work work = {};
  // Names the cells that a call needs of a list or stream among its keys. Null means any.
  void (*needs_cells)(CellNeeds& needs) = {};
  // How a call waits; nullopt if it does not, or is malformed. `words` end with `args`, and are
  // sent again for each try; the function may rewrite them.
  std::optional<Waiting> (*waits)(const Keyspace&, Args args, std::span<std::string> words) = {};
  // For a chunk of a move or a restore: visits the keys from earlier chunks whose values it needs.
  void (*for_each_staged_key)(Args args, StagedKeyVisitor visit) = {};
  // Whether a call names a database from `count` on, and has no error that Redis reports earlier.
  bool (*names_database_from)(Args args, std::uint32_t count) = {};
  // The error that a call with flag::kSplits gets whatever its keys hold, if there is one.
  std::optional<Reply> (*find_error)(Args args) = {};
  bool (*is_secret)(Args args, std::size_t at) = {};  // whether the argument is a password
  // Whether -@dangerous forbids this call, although the command is not in that category.
  bool (*is_dangerous)(Args args) = {};
  const Command* checked_as = nullptr;  // for an internal command: the one whose right it needs
  Feature feature = {};                 // that brought it; by default that of its file
  const Group* group = nullptr;         // null: as in its file
  std::optional<Categories> categories = {};  // nullopt: they follow from the group and the flags
  std::string_view since = {};                // version of Redis, Valkey or Holdfast that added it
  std::string_view syntax = {};               // arguments, without the name
  std::string_view summary = {};

  constexpr bool has(Flags any) const { return (flags & any) != 0; }
  constexpr bool is_write() const { return has(flag::kWrite); }
  constexpr bool is_internal() const { return name.starts_with('|'); }
  constexpr bool is_subcommand() const { return name.contains('|'); }
  constexpr bool accepts(std::size_t words) const {
    return arity >= 0 ? words == static_cast<std::size_t>(arity)
                      : words >= static_cast<std::size_t>(-arity);
  }
  // Whether it takes something out of its first key, as LPOP and LMOVE do.
  constexpr bool takes_out() const { return traits_of(keys.use).takes_out; }
  // Whether this call may write. SORT and GEORADIUS only read unless they store their result.
  bool writes(Args args) const {
    return is_write() && (!keys.may_store || std::ranges::any_of(args, is_store_option));
  }
};

// Returns a row that only stands for an operator's right; see Command::checked_as.
constexpr Command admin_right(std::string_view name, const Group& group) {
  return {.name = name, .flags = flag::kAdmin, .group = &group};
}

constexpr bool is_of_indexes(const Command& row) {
  return row.group == &group::kSearch;
}
constexpr bool reads_indexes(const Command& row) {
  return row.has(flag::kOfThisNode) && is_of_indexes(row);
}

// The categories of a command, which are those of Redis 7 if it has the command, too.
Categories categories_of(const Command& row);

inline constexpr std::string_view kRedacted = "(redacted)";
// Returns the words of a command as operators may see them, in logs for example: passwords and
// their hashes are replaced by kRedacted. `row` is null for an unknown command.
std::vector<std::string_view> without_passwords(const Command* row, Args args);

using holdfast::key_slot;
using holdfast::kSlotCount;
// One call of prefetch() uses at most this many keys and ignores the rest.
inline constexpr std::size_t kPrefetchMax = 32;
// Fewer keys than this stay in the processor's caches, so they need not be prefetched.
inline constexpr std::size_t kPrefetchKeysMin = 1000;

// Errors with the texts of Redis, because clients look for these.
Reply wrong_arity(std::string_view lower_case_name);
Reply unknown_command(Args args);
// The error for a command that needs newer rules than those in force; see kRules. The text depends
// on the client's words only, because versions of Holdfast without the command give it as well.
Reply not_in_force(std::string_view first_word);

}  // namespace holdfast::kv
