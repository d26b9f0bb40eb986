#include "kv/store/rooms.hpp"

#include <algorithm>
#include <functional>
#include <ranges>
#include <utility>
#include <vector>

#include "base/codec.hpp"

namespace holdfast::kv {
namespace {

// The inverse of Tiering::eviction_begins_at().
std::uint64_t limit_that_keeps(std::uint64_t data_bytes) {
  return data_bytes + data_bytes / 7 + 1;
}

// A room in the log is up to 1/32 off, and the floor falls with it when that is corrected.
std::uint64_t floor_that_keeps(std::uint64_t data_bytes) {
  return limit_that_keeps(data_bytes + data_bytes / 16);
}

}  // namespace

DiskLimit Tiering::limit_of_disks() const {
  DiskLimit limit;
  std::vector<std::pair<std::uint64_t, NodeId>> shared;
  for (const auto& [id, room] : members) {
    if (!votes(id)) continue;
    const auto [memory_bytes, bytes, shared_bytes] = room.value_or(MemberRoom());
    if (bytes != 0 && (limit.bytes == 0 || bytes < limit.bytes)) limit = {bytes, id};
    shared.emplace_back(shared_bytes == 0 ? UINT64_MAX : shared_bytes, id);
  }
  if (shared.empty()) return limit;
  std::ranges::sort(shared, std::greater());
  const auto [bytes, id] = shared[shared.size() / 2];
  if (bytes >= limit.bytes) return limit;
  // Other programs are blamed only if they take an eighth. Less may be the file system's overhead.
  return {bytes, id, bytes < members.at(id).value_or(MemberRoom()).disk_bytes / 8 * 7};
}

std::uint64_t Tiering::disk_bytes_max() const {
  const std::uint64_t bytes = limit_of_disks().bytes;
  return bytes == 0 ? 0 : std::max(bytes, disk_floor);
}

std::uint64_t Tiering::disk_bytes_needed(std::uint64_t data_bytes) const {
  const std::uint64_t limit = disk_bytes_max();
  return std::min(limit_that_keeps(data_bytes), limit == 0 ? UINT64_MAX : limit);
}

std::uint64_t Tiering::floor_for(std::uint64_t data_bytes) const {
  const std::uint64_t limit = disk_bytes_max();
  return std::min(floor_that_keeps(data_bytes), limit == 0 ? UINT64_MAX : limit);
}

// Disks of the same nominal size differ a little, and so do the rooms in the log.
bool Tiering::is_too_small(std::uint64_t disk_bytes, std::uint64_t data_bytes) const {
  const std::uint64_t needed = disk_bytes_needed(data_bytes);
  return disk_bytes != 0 && disk_bytes < needed - needed / 32;
}

std::optional<NodeId> Tiering::find_member_without(std::uint64_t footprint) const {
  for (const auto& [id, room] : members) {
    if (!room || (room->memory_bytes != 0 && room->memory_bytes < footprint)) return id;
  }
  return std::nullopt;
}

std::uint64_t Tiering::memory_bytes_min() const {
  std::uint64_t smallest = 0;
  for (const auto& [id, room] : members) {
    if (!votes(id) || !room || room->memory_bytes == 0) continue;
    if (smallest == 0 || room->memory_bytes < smallest) smallest = room->memory_bytes;
  }
  return smallest;
}

void Tiering::set_members(const std::set<NodeId>& ids, const std::set<NodeId>& voter_ids,
                          bool leads, std::uint64_t data_bytes) {
  const bool takes_voters = !voter_ids.empty() && (leads || voters.empty());
  if (takes_voters && voter_ids != voters) {
    disk_floor = std::max(disk_floor, floor_for(data_bytes));
    // A voter that is a learner now gets another disk, so it must tell its room again.
    for (auto& [id, room] : members) {
      if (room && voters.contains(id) && !voter_ids.contains(id)) room->shared_disk_bytes = 0;
    }
    voters.insert(voter_ids.begin(), voter_ids.end());
  }
  for (const NodeId id : ids) members.try_emplace(id);
  if (!leads) return;
  std::erase_if(members, [&](const auto& member) { return !ids.contains(member.first); });
  std::erase_if(voters, [&](NodeId id) { return !ids.contains(id); });
}

// The floor only cancels the change that set it. If the rooms shrink later, it falls as much.
void Tiering::set_room(NodeId member, const MemberRoom& room) {
  const std::uint64_t before = have_all_voters_told() ? limit_of_disks().bytes : 0;
  members[member] = room;
  const std::uint64_t after = limit_of_disks().bytes;
  if (after != 0 && after < before) disk_floor -= std::min(disk_floor, before - after);
}

bool Tiering::have_all_voters_told() const {
  return !voters.empty() && std::ranges::all_of(members, [&](const auto& member) {
    const auto& [id, room] = member;
    return !votes(id) || (room && (room->disk_bytes == 0 || room->shared_disk_bytes != 0));
  });
}

// A full cache evicts a little more than it must, which must not lower the floor step by step.
std::uint64_t Tiering::settled_floor(std::uint64_t data_bytes) const {
  const std::uint64_t needed = floor_that_keeps(data_bytes);
  const std::uint64_t floor = needed < disk_floor - disk_floor / 16 ? needed : disk_floor;
  const std::uint64_t limit = limit_of_disks().bytes;
  return have_all_voters_told() && (limit == 0 || limit >= floor) ? 0 : floor;
}

// The format is described in snapshot_chunk.hpp.
std::string Tiering::encoded() const {
  std::string bytes;
  if (!is_on) return bytes;
  Writer out(bytes);
  out.put(static_cast<std::uint32_t>(members.size()));
  for (const auto& [id, room] : members) {
    out.put(id);
    out.put(static_cast<std::uint8_t>(room.has_value()));
    out.put(room.value_or(MemberRoom()).memory_bytes);
    out.put(room.value_or(MemberRoom()).disk_bytes);
  }
  const auto has_shared_room = [](const auto& room) {
    return room && room->shared_disk_bytes != 0;
  };
  if (voters.empty() && disk_floor == 0 &&
      std::ranges::none_of(members | std::views::values, has_shared_room))
    return bytes;
  out.put(disk_floor);
  for (const auto& [id, room] : members) {
    out.put(static_cast<std::uint8_t>(voters.contains(id)));
    out.put(room.value_or(MemberRoom()).shared_disk_bytes);
  }
  return bytes;
}

bool Tiering::restore(std::string_view encoded) {
  *this = {.is_on = !encoded.empty()};
  Reader in(encoded);
  for (std::uint32_t left = is_on ? in.u32() : 0; left > 0 && in.ok(); --left) {
    std::optional<MemberRoom>& member = members[in.id<NodeId>()];
    const bool is_known = in.u8() != 0;
    const MemberRoom room{in.u64(), in.u64()};
    if (is_known) member = room;
  }
  if (!in.ok() || in.at_end()) return in.finished();
  disk_floor = in.u64();
  for (auto& [id, room] : members) {
    if (in.u8() != 0) voters.insert(id);
    const std::uint64_t shared_bytes = in.u64();
    if (room) room->shared_disk_bytes = shared_bytes;
  }
  return in.finished();
}

}  // namespace holdfast::kv
