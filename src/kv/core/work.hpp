#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "kv/core/batch.hpp"

// While a node executes a command, all its other clients wait. So the work of a request is limited.
// The limits decide which commands are executed, so work can't be measured in time, but only in
// quantities that are equal on all replicas. Its unit is about a nanosecond of an ordinary
// processor, or the processing of one byte of a string.
//
// Work is estimated before a command begins. In a transaction or script, it is also counted while
// the command runs; see base/work_meter.hpp.

namespace holdfast::kv {

struct Command;
class Keyspace;

// The limit for a request before feature::kUndo; see RequestLimits.
inline constexpr std::uint64_t kWorkMax = 1 << 30;
// Before feature::kUndo, the further requests of a log entry are refused after this much.
inline constexpr std::uint64_t kEntryWorkMax = 4 * kWorkMax;
// After this much work for one client, which takes a few milliseconds, the others are served.
inline constexpr std::uint64_t kWorkAtOnce = kWorkMax / 256;
// A read that takes more than this, about a millisecond, is a long read; see DetachedRead.
inline constexpr std::uint64_t kShortReadWorkMax = kWorkMax / 2048;
// A long read delays no other client, so it may take more than other requests.
inline constexpr std::uint64_t kLongReadWorkMax = 8 * kWorkMax;

// Long reads are sorted into lanes by their work. Each lane has threads of its own, so that a read
// never waits for much slower ones. The work of a lane's reads is below the lane's entry here.
inline constexpr std::array<std::uint64_t, 3> kLaneWorkEnds{8 * kShortReadWorkMax,
                                                            64 * kShortReadWorkMax, UINT64_MAX};
inline constexpr std::size_t kLanes = kLaneWorkEnds.size();

constexpr std::size_t lane_of(std::uint64_t work) {
  std::size_t lane = 0;
  while (lane + 1 < kLanes && work >= kLaneWorkEnds[lane]) ++lane;
  return lane;
}

// A call whose work is to be estimated. REQUIRES: `args` match the command's arity.
struct EstimatedCall {
  const Command& row;
  const Keyspace& keyspace;
  Args args;
  std::uint32_t rules;
};

// How a command estimates its work; see kv/commands/estimates.hpp. A command has none of these
// functions if it can't take long while its arguments are short.
struct Work {
  // The work on data besides its arguments and its reply.
  std::uint64_t (*on_data)(const EstimatedCall& call) = nullptr;
  // At most how many elements its reply has, if its collections have `size`. No rule depends on it.
  std::uint64_t (*replied)(const EstimatedCall& call, std::uint64_t size) = nullptr;
  // Corrects the result of on_data() for a transaction or script. These add up the work of many
  // commands, while on_data() only has to keep one command from taking seconds.
  std::uint64_t (*as_part)(const EstimatedCall& call, std::uint64_t work) = nullptr;
  bool fills_memory = false;  // even a tiny collection can give a huge reply

  constexpr bool may_be_long() const { return on_data != nullptr || replied != nullptr; }
};

}  // namespace holdfast::kv
