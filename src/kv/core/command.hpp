#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "kv/core/batch.hpp"
#include "kv/core/reply.hpp"

namespace holdfast::kv {

// The flags of a command. COMMAND reports those that Redis has, too.
using Flags = std::uint16_t;
namespace flag {
inline constexpr Flags kWrite = 1 << 0;  // goes through the log
inline constexpr Flags kReadonly = 1 << 1;
inline constexpr Flags kDenyOom = 1 << 2;  // may make the data larger
inline constexpr Flags kAdmin = 1 << 3;
inline constexpr Flags kLoading = 1 << 4;  // answered by this node alone, even without a leader
inline constexpr Flags kStale = 1 << 5;
inline constexpr Flags kFast = 1 << 6;         // run time does not depend on the size of the data
inline constexpr Flags kNoAuth = 1 << 7;       // allowed before authentication
inline constexpr Flags kMovableKeys = 1 << 8;  // COMMAND GETKEYS must find the keys
inline constexpr Flags kFreesSpace = 1 << 9;   // a write that is accepted while the disk is full
inline constexpr Flags kForSubscribers = 1 << 10;  // allowed after SUBSCRIBE with RESP2
inline constexpr Flags kNoScript = 1 << 11;        // not allowed in scripts
inline constexpr Flags kRunsScript = 1 << 12;
inline constexpr Flags kBlocking = 1
                                   << 13;  // waits if it finds nothing; see kv/machine/waiting.hpp
inline constexpr Flags kLogged = 1 << 14;  // changes users, members or settings: the node logs it
inline constexpr Flags kMayTakeLong = 1
                                      << 15;  // its work can be estimated; see kv/machine/work.hpp
}  // namespace flag

// A set of ACL categories, such as @read, with one bit for each; see kv/acl/categories.hpp.
using Categories = std::uint32_t;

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
  // The work of a read is added here; see kv/machine/work.hpp. Null: nobody needs it.
  std::uint64_t* work_done = nullptr;
  // The keys that scripts read are added here, for the clients' own caches. Null: nobody needs
  // them.
  KeyNames* keys_read = nullptr;
};

// The positions of the keys among the arguments, and how the command uses the keys.
struct Keys {
  int first = 0;  // position of the first key; 0: there are none
  int last = 0;   // position of the last key; negative: from the end
  int step = 0;
  // Flags as in COMMAND GETKEYSANDFLAGS. If there is a '|', the text before it is for the first key
  // and the text after it for all others.
  std::string_view use;
  // Position of the argument that tells how many keys follow it; 0: there is none. If there is one,
  // only the first key is before it.
  int count_at = 0;
  // The keys are the first half of the arguments after this word, which is in lower case. It is not
  // before the position `after_from`. Empty: there is no such word.
  std::string_view after = "";
  int after_from = 0;
  bool may_store = false;  // another key may follow the word STORE or STOREDIST, as in SORT
  int counted_step = 1;    // the distance between the keys that follow `count_at`
};

// One row of a command table. Dispatch, arity errors, COMMAND, docs/commands.md and cluster
// redirects are all made from these rows.
struct CommandSpec {
  std::string_view name;  // lower case; a subcommand is "container|subcommand"
  int arity;              // number of words with the name; negative: at least as many
  Flags flags;
  Keys keys;
  std::string_view group;   // as in COMMAND DOCS
  std::string_view since;   // version of Redis, Valkey or Holdfast that added it
  std::string_view syntax;  // arguments, without the name
  std::string_view summary;
  std::optional<Categories> categories = {};  // nullopt: they follow from the group and the flags

  constexpr bool is_write() const { return (flags & flag::kWrite) != 0; }
  constexpr bool is_subcommand() const { return name.find('|') != std::string_view::npos; }
};

inline constexpr std::size_t kSlotCount = 16384;
// One call of prefetch() uses at most this many keys and ignores the rest.
inline constexpr std::size_t kPrefetchMax = 32;
// Fewer keys than this stay in the processor's caches, so they need not be prefetched.
inline constexpr std::size_t kPrefetchKeysMin = 1000;

// Finds the row for a client's command, ignoring case. `args` is the whole command, whose second
// word may name a subcommand. Returns null if there is no such command.
const CommandSpec* find_command(Args args);
// All rows, sorted by name.
std::span<const CommandSpec* const> all_commands();

bool arity_matches(const CommandSpec& spec, std::size_t argument_count);

// Errors with the texts of Redis, because clients look for these.
Reply wrong_arity(std::string_view lower_case_name);
Reply unknown_command(Args args);
// The error for a command that needs newer rules than those in force; see kRules. The text depends
// on the client's words only, because versions of Holdfast without the command give it as well.
Reply not_in_force(Args args);

// Returns the command inside `ONCE …`, for example to find its keys. Empty if `args` is not a
// well-formed ONCE.
Args command_in_once(Args args);

// The hash slot of a key in Redis Cluster, 0 to 16,383: the CRC16 of the key, or of its {hash tag}
// if it has one.
std::uint16_t key_slot(std::string_view key);

}  // namespace holdfast::kv
