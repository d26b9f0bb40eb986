#include "health/rooms.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "health/checks.hpp"
#include "health/refusals.hpp"
#include "health/text.hpp"

namespace holdfast::health {
namespace {

// The data and its limit are replicated, so one member's facts hold for the whole cluster. Returns
// null if no member has tiering.
const Facts* newest_tiered_facts(const View& view) {
  const Facts* newest = nullptr;
  for (const Member& member : view.reporting()) {
    const Facts& facts = *member.facts;
    if (!facts.tiering.is_on) continue;
    if (newest == nullptr || facts.raft.applied_index > newest->raft.applied_index) newest = &facts;
  }
  return newest;
}

// A file system needs a little of its disk for itself.
bool has_other_files(const RoomFacts& room) {
  return room.shared_disk_bytes < room.disk_bytes - room.disk_bytes / 32;
}

std::string_view other_files_on(const DiskFacts& disk) {
  return set_aside_advice(disk).empty() ? "the files of other programs" : "other files";
}

// Returns a phrase to follow "the disk has room for ".
std::string disk_room_text(const Facts& facts, std::uint64_t bytes) {
  if (!has_other_files(facts.tiering.room)) return size_text(bytes);
  return fmt::format("{} beside {}", size_text(bytes), other_files_on(facts.disk));
}

std::optional<Problem> limit_problem(const View& view, const Facts& facts) {
  const TieringFacts& tiering = facts.tiering;
  bool is_full = false;
  bool has_refused = false;
  for (const Member& member : view.reporting()) {
    is_full |= is_disk_room_full(*member.facts);
    has_refused |= member.facts->tiering.shortage.has_refused;
  }
  const DataRoom room = facts.room_on_disk();
  if (!is_full && !has_refused && !is_near(room.used_bytes, room.limit_bytes)) return std::nullopt;
  const char* effect = "Writes will soon get OOM.";
  if (has_refused) effect = "A write has just got OOM, because it did not fit.";
  if (is_full) effect = "Writes get OOM.";
  const NodeId node = tiering.limiting_node;
  std::string cause = node ? fmt::format(", because node {} has the smallest disk", node.value())
                           : " on the smallest disk";
  std::string advice =
      "Enlarge that disk, delete keys, or add shards. The disk of a voter that is down counts too.";
  if (tiering.is_limit_shared) {
    const Member* member = view.find(node);
    const DiskFacts disk = member != nullptr && member->facts ? member->facts->disk : DiskFacts();
    cause = fmt::format(", because {} take space on the disk of node {}", other_files_on(disk),
                        node.value());
    advice = "Delete those files, enlarge the disk, or delete keys." + set_aside_advice(disk);
  }
  return Problem{
      "disk_room", is_full ? Problem::Severity::kCritical : Problem::Severity::kWarning, node,
      fmt::format("The data takes {}, and may take {}{}. {}", size_text(tiering.data_bytes),
                  size_text(tiering.data_bytes_max), cause, effect),
      std::move(advice)};
}

// A member with about as much room as the limit allows needs no warning of its own, because the
// check of the limit warns in time.
bool is_short_of_room(const RoomFacts& room, const TieringFacts& cluster) {
  if (room.shared_disk_bytes == 0) return false;
  const std::uint64_t limit = cluster.data_bytes_max;
  return cluster.data_bytes > room.shared_disk_bytes ||
         (is_near(cluster.data_bytes, room.shared_disk_bytes) &&
          room.shared_disk_bytes < limit - limit / 16);
}

Problem small_learner_problem(const Member& learner, const std::string& reason) {
  return {"no_room", Problem::Severity::kWarning, learner.id,
          fmt::format("Node {} stays a learner, because {}.", learner.id.value(), reason),
          "Give it as much disk and memory as the voters have, or delete keys. It then becomes a "
          "voter by itself."};
}

// The shares are those of replica::DataLimit and kv::Tiering::eviction_begins_at().
std::string shortage_at(NodeId node, const Facts& member, const TieringNeeds& needs) {
  const std::uint64_t maxmemory = member.memory.max_bytes;
  if (maxmemory == 0) {
    return fmt::format(
        "node {} has no limit of memory, and so would move no value to its disk. Set memory-limit "
        "or maxmemory there",
        node.value());
  }
  const bool evicts = needs.has_policy && !member.memory.has_default_limit();
  const char* effect = evicts ? "keys would be evicted" : "writes would get OOM";
  const std::uint64_t memory = evicts ? maxmemory / 16 * 13 : maxmemory - maxmemory / 8;
  if (needs.memory_bytes > memory) {
    return fmt::format(
        "the keys and the values that can't be cold take {}, and the memory of node {} has room "
        "for {}, so {}. Delete keys, or give the nodes more memory",
        size_text(needs.memory_bytes), node.value(), size_text(memory), effect);
  }
  const RoomFacts& room = member.tiering.room;
  const std::uint64_t disk = room.shared_disk_bytes - (evicts ? room.shared_disk_bytes / 8 : 0);
  if (disk == 0 || needs.disk_bytes <= disk) return {};
  return fmt::format(
      "the data takes {}, and the disk of node {} has room for {}, so {}. {}, or delete keys",
      size_text(needs.disk_bytes), node.value(), disk_room_text(member, disk), effect,
      has_other_files(room) ? "Free space on that disk, enlarge it" : "Enlarge the disk");
}

// A member of 0.7.0 reports no needs.
const TieringNeeds& newest_needs(const View& view) {
  const Facts* newest = &view.own();
  for (const Member& member : view.reporting()) {
    const Facts& facts = *member.facts;
    if (facts.tiering.needs.disk_bytes == 0) continue;
    if (facts.raft.applied_index > newest->raft.applied_index) newest = &facts;
  }
  return newest->tiering.needs;
}

// A member that is down counts with its last report.
std::optional<TieringObstacle> obstacle_in_cluster(const View& view) {
  if (view.own().tiering.is_on) return std::nullopt;
  TieringNeeds needs = newest_needs(view);
  needs.has_policy = view.own().tiering.needs.has_policy;
  std::optional<TieringObstacle> uncertain;
  for (const Member& member : view.members) {
    if (!member.facts) {
      uncertain = {fmt::format("node {} has not reported its room. Start it, and try again",
                               member.id.value())};
    } else if (std::string text = shortage_at(member.id, *member.facts, needs); !text.empty()) {
      return TieringObstacle{std::move(text), true};
    }
  }
  return uncertain;
}

}  // namespace

void check_rooms(const View& view, std::vector<Problem>& found) {
  const Facts* newest = newest_tiered_facts(view);
  if (newest == nullptr) return;
  const std::optional<Problem> limit = limit_problem(view, *newest);
  if (limit) found.push_back(*limit);
  for (const Member& member : view.reporting()) {
    if (const std::string reason = why_stays_learner(view, member.id); !reason.empty()) {
      found.push_back(small_learner_problem(member, reason));
    } else if (is_short_of_room(member.facts->tiering.room, newest->tiering)) {
      Problem problem = room_problem(member, newest->tiering.data_bytes);
      const bool is_said = limit && limit->node == member.id && limit->severity <= problem.severity;
      if (!is_said) found.push_back(std::move(problem));
    }
  }
}

std::uint64_t tiered_data_bytes(const View& view) {
  const Facts* newest = newest_tiered_facts(view);
  return newest == nullptr ? 0 : newest->tiering.data_bytes;
}

bool lacks_room(const Facts& member, std::uint64_t data_bytes) {
  const std::uint64_t room = member.tiering.room.shared_disk_bytes;
  return (member.disk.is_full && member.disk.lost_files.empty()) ||
         (room != 0 && data_bytes > room);
}

Problem room_problem(const Member& member, std::uint64_t data_bytes) {
  const Facts& facts = *member.facts;
  const RoomFacts& room = facts.tiering.room;
  const bool has_none = lacks_room(facts, data_bytes);
  const bool is_shared = has_other_files(room);
  const std::string sizes =
      facts.disk.is_full && data_bytes <= room.shared_disk_bytes
          ? "its disk is full"
          : fmt::format("the data takes {}, and its disk has room for {}", size_text(data_bytes),
                        disk_room_text(facts, room.shared_disk_bytes));
  const bool is_too_small = !is_shared || data_bytes > room.disk_bytes;
  return {
      "no_room",
      has_none && member.is_voter() ? Problem::Severity::kCritical : Problem::Severity::kWarning,
      member.id,
      fmt::format("Node {} {} no room: {}.", member.id.value(), has_none ? "has" : "will soon have",
                  sizes),
      fmt::format("{} While its disk is full, the node falls behind. It catches up by itself.{}",
                  is_too_small ? "Enlarge its disk, or delete keys."
                               : "Free space on its disk, or enlarge it.",
                  set_aside_advice(facts.disk))};
}

std::string why_stays_learner(const View& view, NodeId learner) {
  for (const Member& member : view.reporting()) {
    const auto& reasons = member.facts->tiering.unfit_learners;
    const auto reason = reasons.find(std::to_string(learner.value()));
    if (reason != reasons.end()) return reason->second;
  }
  return {};
}

std::string set_aside_advice(const DiskFacts& disk) {
  if (disk.set_aside_bytes <= disk.size_bytes / 100) return {};
  return fmt::format(
      " A repair has set {} of old data aside, in {} in the node's data folder. Delete it if you "
      "no longer need it.",
      size_text(disk.set_aside_bytes), disk.set_aside);
}

std::optional<TieringObstacle> obstacle_to_tiering(const View& view) {
  std::optional<TieringObstacle> found = obstacle_in_cluster(view);
  if (found && !view.other_shards.empty())
    found->text.insert(0, fmt::format("in shard {}, ", view.own().shard));
  for (const ShardHealth& shard : view.other_shards) {
    if (shard.tiering_obstacle.empty() || shard.nodes.empty() || (found && found->is_certain))
      continue;
    found = {fmt::format("in shard {}, {}", shard.shard, shard.tiering_obstacle),
             shard.tiering_obstacle != kNoReportOfRooms};
  }
  return found;
}

}  // namespace holdfast::health
