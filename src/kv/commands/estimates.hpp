#pragma once

#include <cstdint>
#include <string_view>

#include "kv/core/command.hpp"
#include "kv/store/keyspace.hpp"

// Functions that estimate a command's work before it runs (see kv/core/work.hpp), and helpers that
// the estimates of several commands share.

namespace holdfast::kv {

// The work for one element of a collection, or for one key.
inline constexpr std::uint64_t kCompareWork = 8;
inline constexpr std::uint64_t kVisitWork = 64;
inline constexpr std::uint64_t kFindWork = 128;
inline constexpr std::uint64_t kInsertWork = 256;
inline constexpr std::uint64_t kAllSlotsWork = kVisitWork * kSlotCount;
inline constexpr std::uint64_t kCopiedBytesInUnit = 4;

// Estimates a command's work, excluding the cost of reading its arguments and building its reply.
// REQUIRES: the number of words matches the command's arity.
std::uint64_t work_of(const Command& command, const Keyspace& keyspace, std::uint32_t rules,
                      Args words);
// The estimated work of one command in a transaction or script.
// - The estimate excludes the reply, and the bytes that the command adds to the store.
// - It is never zero, so that an endless loop of commands reaches the work limit.
// - If a WorkMeter counts more work while the command runs, the counted work is charged instead.
struct PartWork {
  std::uint64_t fixed = 0;
  std::uint64_t on_data = 0;  // an upper bound; Keyspace::note_work() may lower it
};
PartWork work_of_part(const Command& command, const Keyspace& keyspace, std::uint32_t rules,
                      Args words);
// Like work_of(), but includes the work for a reply with many elements. This estimate never affects
// the result of a log entry.
std::uint64_t work_with_reply(const Command& command, const Keyspace& keyspace, Args words);

// Returns the number of elements in the collection at `key`. Long elements count as several.
std::uint64_t elements_at(const Keyspace& keyspace, std::string_view key);
std::uint64_t work_of_value(const Keyspace& keyspace, std::string_view key);
std::uint64_t work_of_values(const EstimatedCall& call);  // treats every argument as a key
// Returns an upper bound on the COUNT option of SCAN or a similar command. It is only a bound
// because the options are not parsed: the result is the largest number after any word "count", and
// at least the default of 10.
std::uint64_t scan_count(Args words);
// The work to visit `count` keys, and to match them against a pattern among the arguments.
std::uint64_t work_of_keys(const EstimatedCall& call, std::uint64_t fixed, std::uint64_t count);
// The number of elements that a command such as `SRANDMEMBER key count` picks.
std::uint64_t count_picks(const EstimatedCall& call);
// Estimates for commands that combine sets or sorted sets. `result` is the type of their result.
std::uint64_t work_of_intersection(const EstimatedCall& call);
std::uint64_t work_of_difference(const EstimatedCall& call);
std::uint64_t work_of_union(const EstimatedCall& call, Type result);

inline constexpr Work kOnValues{work_of_values,
                                [](const EstimatedCall&, std::uint64_t size) { return size; }};
inline constexpr Work kOnIntersection{work_of_intersection};
inline constexpr Work kOnDifference{work_of_difference};
template <Type kResult>
inline constexpr Work kOnUnion{
    [](const EstimatedCall& call) { return work_of_union(call, kResult); }};
inline constexpr Work kOnScannedPart{
    [](const EstimatedCall& call) {
      return kVisitWork * std::min(scan_count(call.args), elements_at(call.keyspace, call.args[1]));
    },
    [](const EstimatedCall& call, std::uint64_t size) {
      return std::min(size, scan_count(call.args));
    }};
inline constexpr Work kOnRandomPicks{
    .on_data = [](const EstimatedCall& call) { return kInsertWork * count_picks(call); },
    .replied = [](const EstimatedCall& call, std::uint64_t) { return count_picks(call); },
    .fills_memory = true};

// Estimates how many of `size` elements a reply has, if words[at] is the command's count argument.
// A count that is not positive sets no limit. Used for Work::replied.
std::uint64_t limited_by(Args words, std::size_t at, std::uint64_t size);

}  // namespace holdfast::kv
