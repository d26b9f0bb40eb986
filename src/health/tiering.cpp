#include "health/tiering.hpp"

#include <fmt/format.h>

#include <algorithm>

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

// The data and its limit are replicated, so one member's facts hold for the whole cluster.
void check_disk_room(const Facts& facts, std::vector<Problem>& found) {
  const TieringFacts& tiering = facts.tiering;
  const std::uint64_t lasting =
      tiering.data_bytes - std::min(tiering.data_bytes, facts.memory.evictable_bytes);
  if (!is_near(lasting, tiering.data_bytes_max)) return;
  const bool is_full = lasting >= tiering.data_bytes_max;
  found.push_back(
      {"disk_room", is_full ? Problem::Severity::kCritical : Problem::Severity::kWarning, NodeId(),
       fmt::format("The data takes {}, and the smallest disk has room for {}. {}",
                   size_text(tiering.data_bytes), size_text(tiering.data_bytes_max),
                   is_full ? "Writes get OOM." : "Writes will soon get OOM."),
       "Enlarge the smallest disk, delete keys, or add shards. The disk of a member that is down "
       "counts too."});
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

void check_tiering(const View& view, std::vector<Problem>& found) {
  const Facts* newest = nullptr;
  for (const Member& member : view.members) {
    const Facts* facts = member.current();
    if (facts == nullptr || !facts->tiering.is_on) continue;
    check_cold_reads(member.id, facts->tiering.reads, found);
    if (newest == nullptr || facts->raft.applied_index > newest->raft.applied_index) newest = facts;
  }
  if (newest != nullptr) check_disk_room(*newest, found);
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
