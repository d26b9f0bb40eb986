#include "node/exchange/declared_room.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "kv/request/transaction.hpp"

namespace holdfast::node {
namespace {

// A check in each turn would cost a busy node a few percent of its time.
constexpr Duration kRoomCheckPause = std::chrono::milliseconds(1);
constexpr Duration kDiskSamplePause = std::chrono::seconds(1);

// The free space of a disk changes all the time, so a small difference is not worth a log entry.
bool is_about(std::uint64_t declared, std::uint64_t present) {
  return std::max(declared, present) - std::min(declared, present) <= present / 32;
}

std::string ids_of(std::ranges::range auto&& members) {
  auto ids = members | std::views::transform([](const auto& one) { return one.id.value(); });
  return fmt::format("{}", fmt::join(ids, ","));
}

}  // namespace

DeclaredRoom::DeclaredRoom(Context& node)
    : node_(node), topic_(node.own_writes.add({.write_missing = [this] { write_missing(); }})) {}

// One measurement of a busy disk can be far off: files change while they are counted, and deleted
// ones free their space late. Declaring it would evict keys or refuse writes for no reason.
//
// A room rises sooner than it falls. Otherwise two disks that are full one after the other could
// look like a quorum.
kv::MemberRoom DeclaredRoom::steady_room(const kv::MemberRoom& declared) {
  kv::MemberRoom room = node_.replica.tiering_room().declared;
  if (room.shared_disk_bytes == 0) return room;
  if (node_.now() >= sample_at_) {
    sample_at_ = node_.now() + kDiskSamplePause;
    // After a start, the room in the log stands for the earlier samples.
    if (shared_disk_bytes_.value() == 0 && declared.shared_disk_bytes != 0)
      shared_disk_bytes_.add(declared.shared_disk_bytes);
    shared_disk_bytes_.add(room.shared_disk_bytes);
    confirmed_bytes_ =
        std::min(room.shared_disk_bytes, std::exchange(last_sample_, room.shared_disk_bytes));
  }
  const bool has_quorum_room = kv::has(node_.rules(), kv::feature::kQuorumRoom);
  room.shared_disk_bytes =
      has_quorum_room ? std::max(shared_disk_bytes_.value(), confirmed_bytes_) : 0;
  return room;
}

// Whether the log has the members and the voters of this node's membership.
bool DeclaredRoom::are_members_right() const {
  const kv::StateMachine& machine = node_.replica.machine();
  const kv::Tiering& tiering = machine.tiering();
  const auto& members = node_.raft().membership().members;
  const bool has_voters = kv::has(node_.rules(), kv::feature::kQuorumRoom);
  const auto is_listed = [&](const raft::Member& member) {
    const auto listed = tiering.members.find(member.id);
    if (listed == tiering.members.end()) return false;
    if (!has_voters || member.votes == tiering.voters.contains(member.id)) return true;
    return !member.votes && listed->second.value_or(kv::MemberRoom()).shared_disk_bytes == 0;
  };
  return tiering.members.size() == members.size() && std::ranges::all_of(members, is_listed) &&
         (tiering.disk_floor == 0 ||
          tiering.disk_floor == tiering.settled_floor(machine.footprint_on_disk()));
}

void DeclaredRoom::write_missing() {
  const kv::Tiering& tiering = node_.replica.machine().tiering();
  if (!tiering.is_on || node_.now() < check_at_) return;
  check_at_ = node_.now() + kRoomCheckPause;
  // A node that joins would refuse the write, and the next one would come a second later.
  if (!node_.raft().membership().contains(node_.options.id) || !node_.replica.is_ready()) return;
  const bool leads = node_.raft().is_leader();
  const auto own = tiering.members.find(node_.options.id);
  const auto declared = own == tiering.members.end() ? std::nullopt : own->second;
  const kv::MemberRoom room = steady_room(declared.value_or(kv::MemberRoom()));
  const bool is_room_right = declared && is_about(declared->memory_bytes, room.memory_bytes) &&
                             is_about(declared->disk_bytes, room.disk_bytes) &&
                             is_about(declared->shared_disk_bytes, room.shared_disk_bytes);
  if (is_room_right && (!leads || are_members_right())) return;
  const auto& members = node_.raft().membership().members;
  std::vector<std::string> words{std::string(kv::kSetRoom),
                                 std::to_string(node_.options.id.value()),
                                 std::to_string(room.memory_bytes),
                                 std::to_string(room.disk_bytes),
                                 leads ? "1" : "0",
                                 ids_of(members)};
  if (kv::has(node_.rules(), kv::feature::kQuorumRoom)) {
    words.push_back(std::to_string(room.shared_disk_bytes));
    words.push_back(ids_of(members | std::views::filter(&raft::Member::votes)));
  }
  node_.own_writes.submit(topic_, words);
}

}  // namespace holdfast::node
