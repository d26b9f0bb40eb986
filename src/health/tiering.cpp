#include "health/tiering.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "health/refusals.hpp"
#include "health/rooms.hpp"
#include "health/text.hpp"

namespace holdfast::health {
namespace {

constexpr Duration kReadingInterval = std::chrono::seconds(5);
constexpr std::size_t kReadingsPerMinute = std::chrono::minutes(1) / kReadingInterval;
// The working set does not fit if many reads were cold in each of this many minutes. A shorter
// period may be a scan, or the warming after a start.
constexpr std::size_t kWorkingSetMinutes = 5;
constexpr std::uint64_t kManyColdPerMille = 333;
constexpr std::uint64_t kManyColdPerMinute = 6000;
constexpr std::uint64_t kSlowColdReadUs = 10'000;
// The mean time of fewer reads says little about the disk.
constexpr std::uint64_t kTimedColdPerMinuteMin = 60;

void check_cold_reads(NodeId node, const ColdReadFacts& reads, std::vector<Problem>& found) {
  if (reads.busy_minutes >= kWorkingSetMinutes) {
    found.push_back(
        {"working_set", Problem::Severity::kWarning, node,
         fmt::format("The values in use don't fit into the memory of node {}: it reads {} % of "
                     "them from its disk, {} a second.",
                     node.value(), (reads.per_mille + 5) / 10, reads.per_minute / 60),
         "Unless a client is going through all keys, give all nodes more memory, or add shards."});
  }
  if (reads.mean_us < kSlowColdReadUs || reads.per_minute < kTimedColdPerMinuteMin) return;
  found.push_back({"cold_reads_slow", Problem::Severity::kWarning, node,
                   fmt::format("The disk of node {} is slow: reading a cold value takes {}.",
                               node.value(), time_text(reads.mean_us / 1000)),
                   "Look for other programs that use the disk, and for a limit on the volume's "
                   "operations per second. With more memory, fewer reads need the disk."});
}

// A learner has the data too, so only the one member of a cluster has nobody to ask.
void check_damage(NodeId node, const TieringFacts& tiering, bool is_alone,
                  std::vector<Problem>& found) {
  if (tiering.damaged_keys == 0 && tiering.halted_at == 0) return;
  const std::uint64_t keys = tiering.damaged_keys;
  if (keys == 0) {
    found.push_back({"cold_damage", Problem::Severity::kCritical, node,
                     fmt::format("Node {} has halted at log entry {}, because it could not read a "
                                 "cold value.",
                                 node.value(), tiering.halted_at),
                     "Its log names the cause, such as the limit of open files. It tries again by "
                     "itself."});
    return;
  }
  std::string text = fmt::format(
      "Node {} has damaged cold values: it can't read {} {}. Requests for such a key get "
      "TRYAGAIN there.",
      node.value(), keys, keys == 1 ? "key" : "keys");
  if (tiering.halted_at != 0)
    text += fmt::format(" It has halted at log entry {}, which needs one.", tiering.halted_at);
  const char* remedy =
      "The node fetches them from the other members, so start any that are down. If the number "
      "does not fall, no member has them.";
  if (is_alone && tiering.halted_at != 0) {
    remedy =
        "No other node has them. Restore a backup, or stop the node, save the other keys with "
        "`holdfast backup FILE --data DIR --skip-damaged`, and restore that file.";
  } else if (is_alone) {
    remedy =
        "No other node has them, and new backups fail. Restore a backup, or overwrite or delete "
        "these keys. With the node stopped, `holdfast backup FILE --data DIR --skip-damaged` names "
        "them, and saves the others.";
  }
  found.push_back({"cold_damage", Problem::Severity::kCritical, node, std::move(text),
                   fmt::format("{} Check the node's disk. See \"Damaged cold values\" in "
                               "docs/failures.md.",
                               remedy)});
}

// While cooling fails, `pinned_bytes` includes the values that wait for it.
void check_cooling(NodeId node, const Facts& facts, std::vector<Problem>& found) {
  const TieringFacts& tiering = facts.tiering;
  if (tiering.cooling_failure.empty()) return;
  const bool is_full = is_memory_full(facts);
  const char* effect = "Its clients' writes get OOM when its memory is full.";
  if (is_full) effect = "Its memory is full, so its clients' writes get OOM.";
  if (tiering.is_stalled) effect = "Its memory is full, so it applies no log entries.";
  found.push_back(
      {"cooling",
       is_full || tiering.is_stalled ? Problem::Severity::kCritical : Problem::Severity::kWarning,
       node,
       fmt::format("Node {} can't move values to its disk: {}. {}", node.value(),
                   tiering.cooling_failure, effect),
       "Free space on that disk, or mend the cause. The node then goes on by itself." +
           set_aside_advice(facts.disk)});
}

// Collections that take less than a tenth of the limit can't fill the memory before the check
// `memory` has warned. All members have the same collections, so the smallest memory decides.
void check_large_collections(const View& view, std::vector<Problem>& found) {
  const Member* smallest = nullptr;
  for (const Member& member : view.reporting()) {
    const TieringFacts& tiering = member.facts->tiering;
    const std::uint64_t limit = tiering.pinned_bytes_max;
    if (!tiering.cooling_failure.empty() || tiering.large_collection_bytes <= limit / 10 ||
        !is_near(tiering.pinned_bytes + tiering.large_collection_bytes, limit))
      continue;
    if (smallest == nullptr || limit < smallest->facts->tiering.pinned_bytes_max)
      smallest = &member;
  }
  if (smallest == nullptr) return;
  const TieringFacts& tiering = smallest->facts->tiering;
  const std::uint64_t left = smallest->facts->room_in_memory().left_bytes();
  found.push_back(Problem::warning(
      "large_collections",
      fmt::format("Collections that take {} are close to 1 MiB each, above which they can't be "
                  "cold. If they grow, they fill the memory of node {}, which has {} left.",
                  size_text(tiering.large_collection_bytes), smallest->id.value(), size_text(left)),
      "Trim these collections, split them into several keys, or give all nodes more memory. "
      "The status page shows the largest keys."));
}

}  // namespace

void ColdReadMeter::add(Instant now, const ColdReadCounts& counts) {
  if (!readings_.empty()) {
    const Reading last = readings_.back();
    if (now - last.at < kReadingInterval) return;
    // Start over if the counters were reset, so that no difference is negative.
    if (counts.reads < last.counts.reads || counts.lookups < last.counts.lookups) readings_.clear();
  }
  readings_.push_back({now, counts});
  if (readings_.size() > kWorkingSetMinutes * kReadingsPerMinute + 1) readings_.pop_front();
}

ColdReadFacts ColdReadMeter::minute_up_to(std::size_t last) const {
  const Reading& begin = readings_[last - std::min(last, kReadingsPerMinute)];
  const Reading& end = readings_[last];
  const std::uint64_t reads = end.counts.reads - begin.counts.reads;
  if (reads == 0) return {};
  const std::uint64_t lookups = std::max(reads, end.counts.lookups - begin.counts.lookups);
  const auto ms = static_cast<std::uint64_t>((end.at - begin.at) / std::chrono::milliseconds(1));
  const Duration read_time = end.counts.read_time - begin.counts.read_time;
  return {.per_minute = std::max<std::uint64_t>(reads * 60'000 / ms, 1),
          .per_mille = reads * 1000 / lookups,
          .mean_us = static_cast<std::uint64_t>(read_time.count()) / reads};
}

ColdReadFacts ColdReadMeter::facts() const {
  if (readings_.empty()) return {};
  std::size_t last = readings_.size() - 1;
  ColdReadFacts facts = minute_up_to(last);
  for (; last >= kReadingsPerMinute; last -= kReadingsPerMinute) {
    const ColdReadFacts minute = minute_up_to(last);
    if (minute.per_mille < kManyColdPerMille || minute.per_minute < kManyColdPerMinute) break;
    ++facts.busy_minutes;
  }
  return facts;
}

// Values can still be cold, and damaged, after tiering was turned off.
void check_tiering(const View& view, std::vector<Problem>& found) {
  for (const Member& member : view.reporting()) {
    const TieringFacts& tiering = member.facts->tiering;
    check_damage(member.id, tiering, view.members.size() == 1, found);
    check_cooling(member.id, *member.facts, found);
    if (tiering.is_on) check_cold_reads(member.id, tiering.reads, found);
  }
  check_rooms(view, found);
  check_large_collections(view, found);
}

std::string tiering_advice(const Facts& facts) {
  const std::uint64_t bytes = facts.tiering.coolable_bytes;
  if (bytes == 0 || bytes < facts.memory.used_bytes / 4) return "";
  return fmt::format(
      " The setting data-tiering could free about {}, by moving values that are not in use to the "
      "disk. See docs/tiering.md.",
      size_text(bytes));
}

}  // namespace holdfast::health
