#include "health/moves.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>

#include "health/text.hpp"

namespace holdfast::health {

namespace {

// Clock skew between shards lengthens the pause of a slot move. Warnings begin at the first
// threshold, which equals the default of --max-pause. From the second on, no slots can move.
constexpr std::uint64_t kClocksLengthenPauseMs = 100;
constexpr std::uint64_t kClocksPreventMovesMs = 1000;

// Warns of clock skew between shards. `witness` has each shard's clock offset from the reporting
// node. The skew that matters is the distance between the lowest and the highest offset.
void examine_shard_clocks(const Facts& witness, std::vector<Problem>& found) {
  std::pair<std::int64_t, std::uint64_t> slowest(0, witness.shard), fastest = slowest;
  for (const ShardFacts& shard : witness.shards) {
    if (!shard.is_up) continue;
    if (shard.clock_ahead_ms < slowest.first) slowest = {shard.clock_ahead_ms, shard.shard};
    if (shard.clock_ahead_ms > fastest.first) fastest = {shard.clock_ahead_ms, shard.shard};
  }
  const std::uint64_t apart_ms =
      static_cast<std::uint64_t>(fastest.first) - static_cast<std::uint64_t>(slowest.first);
  if (apart_ms < kClocksLengthenPauseMs) return;
  found.push_back(Problem::warning(
      "shard_clock",
      fmt::format("The clock of shard {} is {} behind that of shard {}. So {}, and a moment of "
                  "the archive is that inexact.",
                  slowest.second, time_text(apart_ms), fastest.second,
                  apart_ms >= kClocksPreventMovesMs
                      ? "no slots can move between them"
                      : "the pause of each move between them is that much longer"),
      "Check NTP on the machines of both shards."));
}

}  // namespace

std::string moves_text(const MoveFacts& moves) {
  if (moves.slots == 0) return {};
  std::string text = fmt::format(
      "{} moving to shard{} {}",
      moves.slots == 1 ? "One slot is" : fmt::format("{} slots are", moves.slots),
      moves.coming.size() == 1 ? "" : "s", fmt::join(moves.coming | std::views::keys, ", "));
  if (moves.left_bytes > 0) text += fmt::format(", with {} left", size_text(moves.left_bytes));
  if (moves.left_seconds > 1)
    text += fmt::format(", which takes about {}", time_text(moves.left_seconds * 1000));
  return as_text(text + ".");
}

std::vector<Problem> examine_moves(const Facts& witness) {
  constexpr std::uint64_t kSecondsToCompareClocks = 5;
  std::vector<Problem> found;
  for (const ShardFacts& shard : witness.shards) {
    if (shard.move_trouble.empty()) continue;
    found.push_back(Problem::warning(
        "move_stuck",
        fmt::format("Shard {} can't give {} slots away: {}.", shard.shard, shard.moving_slots,
                    as_text(shard.move_trouble)),
        "Remove the cause, and repeat the command. `holdfast shard cancel` ends the move."));
  }
  if (witness.uptime_seconds >= kSecondsToCompareClocks) examine_shard_clocks(witness, found);
  return found;
}

}  // namespace holdfast::health
