#include "replica/members/learner_check.hpp"

#include <fmt/format.h>

#include <utility>

namespace holdfast::replica {

void LearnerCheck::add_to(wire::Report& report, const kv::MemberRoom& own) {
  if (own.memory_bytes != 0) report.memory_room_bytes = own.memory_bytes;
  if (own.disk_bytes != 0) report.disk_room_bytes = own.disk_bytes;
}

// Only a complete report has the serving state. A hello counts as a report that has just the wall
// clock. It may come from a new process with another disk.
void LearnerCheck::receive(NodeId peer, const wire::Report& report) {
  if (report.serving) {
    rooms_[peer] = {report.memory_room_bytes.value_or(0), report.disk_room_bytes.value_or(0)};
  } else if (report.unix_ms) {
    rooms_.erase(peer);
  }
}

std::map<NodeId, std::string> LearnerCheck::find_unfit() const {
  std::map<NodeId, std::string> unfit;
  if (!machine_.tiering().is_on || !core_.is_leader()) return unfit;
  // A new leader may still be replaying its log, and does not know the size of the data then.
  const bool knows_data = core_.log().term_at(machine_.applied_index()) == core_.term();
  for (const raft::Member& member : core_.membership().members) {
    if (member.votes || !member.joins) continue;
    const auto room = knows_data ? rooms_.find(member.id) : rooms_.end();
    std::string shortage = room == rooms_.end() ? "" : shortage_of(member.id, room->second);
    if (room == rooms_.end() || !shortage.empty()) unfit.emplace(member.id, std::move(shortage));
  }
  return unfit;
}

std::string LearnerCheck::shortage_of(NodeId learner, const kv::MemberRoom& room) const {
  const kv::Tiering& tiering = machine_.tiering();
  const std::uint64_t data_bytes = machine_.footprint_on_disk();
  if (tiering.is_too_small(room.disk_bytes, data_bytes)) {
    return fmt::format("its disk has room for {} bytes of data, and {} are needed", room.disk_bytes,
                       tiering.disk_bytes_needed(data_bytes));
  }
  const std::uint64_t smallest = tiering.memory_bytes_min();
  const bool is_smaller = smallest == 0 || room.memory_bytes < smallest - smallest / 16;
  const bool lacks_memory =
      room.memory_bytes != 0 && is_smaller && room.memory_bytes < machine_.footprint();
  if (!lacks_memory && !would_evict_for_(learner)) return {};
  return "its memory is too small for the data that can't be cold";
}

}  // namespace holdfast::replica
