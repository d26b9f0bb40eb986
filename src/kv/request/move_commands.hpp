#pragma once

#include <string_view>

#include "kv/commands/execution.hpp"
#include "kv/state/shard_state.hpp"

namespace holdfast::kv {

// The internal commands that move slots; see docs/internals/shards.md. One that comes too early
// changes nothing, and replies with the milliseconds to wait. At the source:
//
//   |move-start first last to      Replies with the step's number, as a string.
//   |move-freeze step
//   |move-release step time …      The decision. `time` is the cluster time of the seal. The rest
//                                  repeats the arguments of |move-start.
//   |move-abort step [key]         With a key, its slot stays.
//   |move-done step
//   |move-hold milliseconds        No slot is frozen for so long.
//
// At the target, the first three are the chunks of a step, from zero. Each may be repeated, and
// replies with the cluster time, as a string. The slots are activated by kLearnSlots.
//
//   |move-begin from step 0 cluster first last rules time
//   |move-stage from step number revision all-changed records      See SlotCopier.
//   |move-seal from step number revision all-changed keys baggage
//   |move-drop from step           The source has aborted the step.
//   |move-accept                   The lost slots are served again, without keys.
//
// At both:
//
//   |move-sweep                    Removes some keys of slots that this shard does not serve.
//   |move-resume slots             Takes a SlotSet out of the sender's fence; see Moves::fences.
inline constexpr std::string_view kStartMove = "|move-start";
inline constexpr std::string_view kFreezeMove = "|move-freeze";
inline constexpr std::string_view kReleaseMove = "|move-release";
inline constexpr std::string_view kAbortMove = "|move-abort";
inline constexpr std::string_view kEndMove = "|move-done";
inline constexpr std::string_view kHoldMoves = "|move-hold";
inline constexpr std::string_view kBeginMove = "|move-begin";
inline constexpr std::string_view kStageMove = "|move-stage";
inline constexpr std::string_view kSealMove = "|move-seal";
inline constexpr std::string_view kDropMove = "|move-drop";
inline constexpr std::string_view kAcceptLoss = "|move-accept";
inline constexpr std::string_view kSweepKeys = "|move-sweep";
inline constexpr std::string_view kResumeSlots = "|move-resume";

// Takes in another shard's map, and activates the slots that it gives to this one. Returns the
// reply of kLearnSlots.
Reply learn_slots(Execution& execution, const SlotMap& other);
// Must be called whenever the owners of slots or the steps of moves have changed.
void hide_moving_slots(const ShardState& shards, Keyspace& keyspace);

}  // namespace holdfast::kv
