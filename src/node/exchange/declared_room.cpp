#include "node/exchange/declared_room.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <string>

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

}  // namespace

DeclaredRoom::DeclaredRoom(Context& node)
    : node_(node), topic_(node.own_writes.add({.write_missing = [this] { write_missing(); }})) {}

// One measurement of a busy disk can be far off: files change while they are counted, and deleted
// ones free their space late. Declaring it would evict keys or refuse writes for no reason.
kv::MemberRoom DeclaredRoom::steady_room() {
  kv::MemberRoom room = node_.replica.tiering_room().declared;
  if (room.disk_bytes == 0) return room;
  if (node_.now() >= sample_at_) {
    sample_at_ = node_.now() + kDiskSamplePause;
    disk_bytes_.add(room.disk_bytes);
  }
  room.disk_bytes = disk_bytes_.value();
  return room;
}

void DeclaredRoom::write_missing() {
  const kv::Tiering& tiering = node_.replica.machine().tiering();
  if (!tiering.is_on || node_.now() < check_at_) return;
  check_at_ = node_.now() + kRoomCheckPause;
  if (!node_.raft().membership().contains(node_.options.id)) return;
  const auto& members = node_.raft().membership().members;
  const auto is_listed = [&](const raft::Member& one) { return tiering.members.contains(one.id); };
  const bool leads = node_.raft().is_leader();
  const bool are_members_right =
      tiering.members.size() == members.size() && std::ranges::all_of(members, is_listed);
  const kv::MemberRoom room = steady_room();
  const auto own = tiering.members.find(node_.options.id);
  const bool is_room_right = own != tiering.members.end() && own->second &&
                             is_about(own->second->memory_bytes, room.memory_bytes) &&
                             is_about(own->second->disk_bytes, room.disk_bytes);
  if (is_room_right && (are_members_right || !leads)) return;
  const auto ids = members | std::views::transform([](const auto& one) { return one.id.value(); });
  node_.own_writes.submit(topic_,
                          {std::string(kv::kSetRoom), std::to_string(node_.options.id.value()),
                           std::to_string(room.memory_bytes), std::to_string(room.disk_bytes),
                           leads ? "1" : "0", fmt::format("{}", fmt::join(ids, ","))});
}

}  // namespace holdfast::node
