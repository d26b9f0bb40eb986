#include "health/refusals.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "health/checks.hpp"
#include "health/text.hpp"

namespace holdfast::health {
namespace {

// A refusal is reported for at least this long, so that the peers and the status page notice it.
constexpr Duration kRefusalLasts = std::chrono::seconds(10);
// After a refusal, a limit counts as reached while the room is at most 1/32 of it, and this much.
constexpr std::uint64_t kUselessRoomBytesMax = 16 << 20;

// A reason to refuse requests. Some check reports a problem for each, with the details and advice.
struct RefusalCause {
  std::string_view text;  // a phrase to follow "node 1 refuses "
  bool (*applies_to)(const Facts&);
};

// Only the first cause that applies to a node is reported, so the more severe ones come first.
// clang-format off
constexpr auto kRefusalCauses = std::to_array<RefusalCause>({
  {"reads and writes, because the members' data differs",
   [](const Facts& node) { return !node.obstacles.wrong_data.empty(); }},
  {"reads and writes, because the majority is out of reach",
   [](const Facts& node) { return !node.raft.has_majority && node.is_settled(); }},
  {"reads and writes for now, because of CLIENT PAUSE",
   [](const Facts& node) { return node.obstacles.pauses_reads; }},
  {"reads and writes, because the disk takes no cold values",
   [](const Facts& node) { return node.tiering.is_stalled; }},
  {"reads and writes with MISCONF, because new log entries can't be stored",
   [](const Facts& node) { return !node.disk.read_refusal.empty(); }},
  {"writes, because a log entry needs a cold value that can't be read",
   [](const Facts& node) { return node.tiering.halted_at != 0; }},
  {"writes with MISCONF, because files of the data folder are gone",
   [](const Facts& node) { return !node.disk.lost_files.empty(); }},
  {"writes with MISCONF, because the disk is full",
   [](const Facts& node) { return node.disk.is_full; }},
  {"writes with MISCONF, because too few voters can store them",
   [](const Facts& node) { return !node.disk.write_refusal.empty(); }},
  {"writes, because a disk takes no cold values, and these fill the memory",
   [](const Facts& node) {
     return node.tiering.is_exhausted ||
            (!node.tiering.cooling_failure.empty() && is_memory_full(node));
   }},
  {"writes with OOM, because the room on disk is full", is_disk_room_full},
  {"writes with OOM, because the room in memory is full", is_memory_full},
  {"writes with READONLY, because the cluster follows a Redis",
   [](const Facts& node) {
     return !node.obstacles.import_source.empty() && !node.obstacles.is_restoring();
   }},
  {"writes for now, because of CLIENT PAUSE",
   [](const Facts& node) { return node.obstacles.paused_ms != 0; }},
  {"some writes with OOM, because they don't fit into the room on disk",
   [](const Facts& node) { return node.tiering.shortage.has_refused; }},
  {"some writes with OOM, because they don't fit into the room in memory",
   [](const Facts& node) { return node.memory.shortage.has_refused; }},
  {"reads of some keys, because their cold values are damaged",
   [](const Facts& node) { return node.tiering.damaged_keys != 0; }},
  {"searches with OOM, because an index does not fit into the memory",
   [](const Facts& node) { return !node.indexes.without_memory.empty(); }},
  {"new clients, because max-clients are connected",
   [](const Facts& node) {
     return node.load.clients_max != 0 && node.load.clients >= node.load.clients_max;
   }},
});
// clang-format on

const RefusalCause* first_cause_at(const Facts& node) {
  const auto* const cause = std::ranges::find_if(
      kRefusalCauses, [&](const RefusalCause& one) { return one.applies_to(node); });
  return cause == kRefusalCauses.end() ? nullptr : cause;
}

std::string who_refuses(const View& view, const std::vector<NodeId>& nodes) {
  if (nodes.size() == 1) return nodes_text(nodes) + " refuses";
  return nodes.size() == view.members.size() ? "all nodes refuse" : nodes_text(nodes) + " refuse";
}

}  // namespace

Shortage ShortageMeter::update(Instant now, std::uint64_t room_bytes, std::uint64_t limit_bytes) {
  if (limit_bytes == 0) {
    refused_at_.reset();
    return {};
  }
  const bool is_at_limit = room_bytes <= std::min(limit_bytes / 32, kUselessRoomBytesMax);
  if (refused_at_ && !is_at_limit && now - *refused_at_ > kRefusalLasts) refused_at_.reset();
  const bool has_refused = refused_at_.has_value();
  return {.has_refused = has_refused, .is_full = room_bytes == 0 || (has_refused && is_at_limit)};
}

bool is_memory_full(const Facts& facts) {
  return facts.memory.shortage.is_full || facts.room_in_memory().is_used_up();
}

bool is_disk_room_full(const Facts& facts) {
  return facts.tiering.shortage.is_full || facts.room_on_disk().is_used_up();
}

std::string refusals_in(const View& view) {
  if (!has_majority(view)) return {};
  std::map<const RefusalCause*, std::vector<NodeId>> nodes;  // in the order of kRefusalCauses
  for (const Member& member : view.reporting()) {
    if (const RefusalCause* cause = first_cause_at(*member.facts))
      nodes[cause].push_back(member.id);
  }
  std::vector<std::string> clauses;
  clauses.reserve(nodes.size());
  for (const auto& [cause, ids] : nodes)
    clauses.push_back(fmt::format("{} {}", who_refuses(view, ids), cause->text));
  return fmt::format("{}", fmt::join(clauses, "; "));
}

// The sentence must stay short with many shards, so it quotes only one of their refusals.
std::string refusals_of_shards(const std::vector<ShardHealth>& shards) {
  std::string_view quoted;
  std::vector<std::uint64_t> alike;
  std::vector<std::uint64_t> others;
  for (const ShardHealth& shard : shards) {
    if (shard.refusal.empty()) continue;
    if (quoted.empty()) quoted = shard.refusal;
    (shard.refusal == quoted ? alike : others).push_back(shard.shard);
  }
  if (alike.empty()) return {};
  const std::string rest =
      others.empty() ? "" : fmt::format("; requests are also refused in {}", shards_text(others));
  return fmt::format("In {}, {}{}.", shards_text(alike), quoted, rest);
}

}  // namespace holdfast::health
