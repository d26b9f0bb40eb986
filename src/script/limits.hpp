#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

namespace holdfast::script {

// The versions of the rules for log entries that have changed the interpreter; see kv::kRules.
enum class Rules : std::uint8_t {
  // A step is an instruction of Lua's virtual machine. Some library functions count as more.
  kInstructions,
  // Work inside Lua's own code counts as well, for example to compare two long strings.
  kInnerWork,
  // A step is about a nanosecond of an ordinary processor. All bytes of a string are hashed.
  kRealCost,
  // redis.REDIS_VERSION is 7.4.0 instead of 7.2.4. A function of a large library runs without the
  // memory that only other functions can reach.
  kRedis74,
  // Searches count: among colliding keys, in the lists of the compiler, and the like.
  kSearches,
  // So do the searches that Lua makes for itself: for a metamethod, for a variable's name in an
  // error, and the like.
  kHiddenSearches,
};
inline constexpr Rules kNewestRules = Rules::kHiddenSearches;

constexpr bool counts_hidden_searches(Rules rules) {
  return rules == Rules::kHiddenSearches;
}

constexpr bool counts_searches(Rules rules) {
  return rules == Rules::kSearches || counts_hidden_searches(rules);
}

constexpr bool is_like_redis_74(Rules rules) {
  return rules == Rules::kRedis74 || counts_searches(rules);
}

constexpr bool has_real_cost(Rules rules) {
  return rules == Rules::kRealCost || is_like_redis_74(rules);
}

// The limits for one run of a script. Steps and memory are counted and not measured, so a script
// that reaches a limit stops at the same instruction on every replica. All replicas must use the
// same limits.
struct Limits {
  std::int64_t steps_max = 5'000'000'000;  // see Rules
  // Bytes that the interpreter allocates, including those that it frees and can't use again.
  std::size_t memory_bytes_max = std::size_t{1} << 30;  // at most kMemoryBytesMax
};
inline constexpr std::size_t kMemoryBytesMax = std::size_t{4} << 30;
// The limit of memory that belongs to the rules before Rules::kRealCost.
inline constexpr std::size_t kOlderMemoryBytesMax = 256 << 20;

// Thrown through the interpreter when a script reaches a limit. Scripts can't catch it.
enum class LimitReached : std::uint8_t {
  kSteps,
  kMemory,
  kReply,  // the receiver of the script's result has refused it as too long
};

// How a run has ended.
struct Outcome {
  std::int64_t steps = 0;  // that it has used; more than the limit if that has ended the run
  std::optional<LimitReached> limit;
};

// An implementation of Commands may use these two functions during call() and may_call().
std::int64_t steps_left();
// Counts work against the limit of the running script. Throws LimitReached::kSteps.
void charge_steps(std::int64_t steps);

}  // namespace holdfast::script
