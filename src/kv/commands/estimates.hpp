#pragma once

#include <cstdint>
#include <string_view>

#include "kv/core/command.hpp"
#include "kv/store/keyspace.hpp"

// Estimates of work (see kv/core/work.hpp), and the parts of them that several files need.

namespace holdfast::kv {

// The work for one element of a collection, or for one key.
inline constexpr std::uint64_t kCompareWork = 8;
inline constexpr std::uint64_t kVisitWork = 64;
inline constexpr std::uint64_t kFindWork = 128;
inline constexpr std::uint64_t kInsertWork = 256;
inline constexpr std::uint64_t kAllSlotsWork = kVisitWork * kSlotCount;
inline constexpr std::uint64_t kCopiedBytesInUnit = 4;

// The work of a command besides its arguments and its reply.
// REQUIRES: the number of words matches the command's arity.
std::uint64_t work_of(const Command& command, const Keyspace& keyspace, std::uint32_t rules,
                      Args words);
// The work of a command in a transaction or script, without its reply and without the growth of the
// data. It is never zero, so an endless loop reaches the limit. The command is charged more if a
// WorkMeter counts more while it runs.
struct PartWork {
  std::uint64_t fixed = 0;
  std::uint64_t on_data = 0;  // an upper bound; Keyspace::note_work() may lower it
};
PartWork work_of_part(const Command& command, const Keyspace& keyspace, std::uint32_t rules,
                      Args words);
// Like work_of(), but includes the work for a reply with many elements. This estimate never affects
// the result of a log entry.
std::uint64_t work_with_reply(const Command& command, const Keyspace& keyspace, Args words);

// The size of a collection, in which long elements count as several.
std::uint64_t elements_at(const Keyspace& keyspace, std::string_view key);
std::uint64_t work_of_value(const Keyspace& keyspace, std::string_view key);
std::uint64_t work_of_values(const EstimatedCall& call);  // treats every argument as a key
// The option COUNT of SCAN and similar commands.
std::uint64_t scan_count(Args words);
// The work to visit `count` keys, and to match them against a pattern among the arguments.
std::uint64_t work_of_keys(const EstimatedCall& call, std::uint64_t fixed, std::uint64_t count);
// The number of elements that a command such as `SRANDMEMBER key count` picks.
std::uint64_t count_picks(const EstimatedCall& call);
// These are for commands that combine sets or sorted sets. `result` is the type that they store.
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

// For Work::replied. Returns `size`, capped by the number in words[at] if that is positive.
std::uint64_t limited_by(Args words, std::size_t at, std::uint64_t size);

}  // namespace holdfast::kv
