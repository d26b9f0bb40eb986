#pragma once

#include <cstdint>

#include "kv/core/batch.hpp"

// While a node executes a command, all its other clients wait. So the work of a request is limited.
// The limits decide which commands are executed, so work can't be measured in time, but only in
// quantities that are equal on all replicas. Its unit is about a nanosecond of an ordinary
// processor, or the processing of one byte of a string.

namespace holdfast::kv {

struct Command;
class Keyspace;

// With older rules, only transactions and scripts had a limit; see kRules.
inline constexpr std::uint32_t kRulesWithWorkLimits = 4;

// The limit for a request before kRulesAtRealSize; see RequestLimits.
inline constexpr std::uint64_t kWorkMax = 1 << 30;
// Before kRulesAtRealSize, the further requests of a log entry are refused after this much.
inline constexpr std::uint64_t kEntryWorkMax = 4 * kWorkMax;
// After this much work for one client, which takes a few milliseconds, the others are served.
inline constexpr std::uint64_t kWorkAtOnce = kWorkMax / 256;
// A read that takes more than this, about a millisecond, is a long read; see DetachedRead.
inline constexpr std::uint64_t kShortReadWorkMax = kWorkMax / 2048;
// A long read delays no other client, so it may take more than other requests.
inline constexpr std::uint64_t kLongReadWorkMax = 8 * kWorkMax;

// The work to compare an element of a list, and to look up a member of a set.
inline constexpr std::uint64_t kListElementWork = 2;
inline constexpr std::uint64_t kFindWork = 128;

// The data that a command processes besides its arguments and its reply. This is a column of the
// command table.
enum class Work {
  kNothing,
  kNamedValues,   // the values of the keys that it names
  kPairsOfBytes,  // each byte of one value together with each byte of another
  kPackedValue,   // the value in its payload, which may be compressed
  kAllSlots,      // all hash slots, but not their keys
  kAllKeys,       // all hash slots and the names of all keys
  kSomeKeys,      // as many keys as the option COUNT says
  kKeysOfSlot,    // as many keys as the last argument says
  kScannedPart,   // as many elements of a collection as the option COUNT says
  kRandomPicks,   // as many elements as the second argument says
  kListSearch,    // all elements of a list, which are only compared
  kIntersection,  // the members of the smallest set, in all sets
  kUnion,         // the members of all sets
  kDifference,    // the members of the first set, in all sets
  kStoredRange,   // a range of a sorted set
  kSort,          // the elements of a collection, and the keys that patterns name for them
  kArea,          // the places in and around an area
  kIdleEntries,   // with the option IDLE, all pending entries of a consumer group
  kTrimming,      // with DELREF or ACKED, the pending entries among those of a stream to trim
  // These commands process only the elements of their replies; see work_with_reply().
  kListRange,
  kSortedRange,
  kStreamRange,
  kNewEntries,  // of several streams
  kStreamInfo,
};

// Estimates the work of a command. It is zero unless the command may take long although its
// arguments and its reply are short. REQUIRES: the number of words matches the command's arity.
std::uint64_t work_of(const Command& command, const Keyspace& keyspace, std::uint32_t rules,
                      Args words);
// The work of a command in a transaction or script, without its reply and without the growth of the
// data. It is never zero, so an endless loop reaches the limit.
struct PartWork {
  std::uint64_t fixed = 0;
  std::uint64_t on_data = 0;  // at most; see Keyspace::note_work()
};
PartWork work_of_part(const Command& command, const Keyspace& keyspace, Args words);
// Like work_of(), but includes the work for a reply with many elements. No rule depends on this
// estimate.
std::uint64_t work_with_reply(const Command& command, const Keyspace& keyspace, Args words);

// These functions count the elements that a command would process. Each is in the file of its
// command, because it has to parse the options.
std::uint64_t count_for_geo_search(const Keyspace& keyspace, Args args);
std::uint64_t count_for_list_search(const Keyspace& keyspace, Args args);
std::uint64_t count_for_sort(const Keyspace& keyspace, Args args);
std::uint64_t count_for_trimming(const Keyspace& keyspace, std::uint32_t rules, Args args);
std::uint64_t count_for_xrange(const Keyspace& keyspace, Args args);
std::uint64_t count_for_xread(const Keyspace& keyspace, Args args);
std::uint64_t count_for_zrange(const Keyspace& keyspace, Args args);
std::uint64_t count_for_zrangestore(const Keyspace& keyspace, Args args);

}  // namespace holdfast::kv
