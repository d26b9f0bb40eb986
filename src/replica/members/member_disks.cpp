#include "replica/members/member_disks.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/patience.hpp"

namespace holdfast::replica {

namespace {

using storage::DiskRoom;

constexpr Duration kDiskReportLasts = 8 * wire::kReportInterval;
// A peer may be silent for this long beyond the election timeout, so that a short pause makes no
// write fail.
constexpr Duration kSilenceTolerated = std::chrono::seconds(1);

DiskRoom room_in(const wire::Report& report) {
  if (report.are_files_lost) return DiskRoom::kLost;
  return report.is_reserve_used_up ? DiskRoom::kNone : DiskRoom::kReserve;
}

}  // namespace

void MemberDisks::receive(Instant now, NodeId peer, const wire::Report& report) {
  if (!report.is_disk_full) return;
  peers_.erase(peer);
  if (*report.is_disk_full) peers_[peer] = {room_in(report), now + stretched(kDiskReportLasts)};
  down_at_[peer] = report.peers_down;
}

void MemberDisks::add_to(wire::Report& report, bool is_complete) {
  const bool is_news = std::exchange(reported_room_, own_room_) != own_room_;
  if (!is_news && !is_complete) return;
  report.is_disk_full = own_room_ != DiskRoom::kEnough;
  report.is_reserve_used_up = own_room_ == DiskRoom::kNone;
  report.are_files_lost = own_room_ == DiskRoom::kLost;
  report.peers_down = down_at_[core_.id()];
}

void MemberDisks::step(Instant now) {
  std::erase_if(peers_, [&](const auto& peer) { return peer.second.until <= now; });
  if (all_have_room()) return down_at_.clear();
  std::vector<NodeId>& down = down_at_[core_.id()];
  down.clear();
  for (const raft::Member& member : core_.membership().members) {
    const bool is_silent = core_.is_leader() && !core_.answers(now - kSilenceTolerated, member.id);
    if (is_silent || unreachable_.contains(member.id)) down.push_back(member.id);
  }
}

DiskRoom MemberDisks::room_of(NodeId node) const {
  if (node == core_.id()) return own_room_;
  const auto peer = peers_.find(node);
  return peer == peers_.end() ? DiskRoom::kEnough : peer->second.room;
}

bool MemberDisks::can_write(NodeId node) const {
  const DiskRoom room = room_of(node);
  return room == DiskRoom::kEnough || room == DiskRoom::kReserve;
}

bool MemberDisks::is_down(NodeId node, NodeId observer) const {
  const auto down = down_at_.find(observer);
  return down != down_at_.end() && std::ranges::count(down->second, node) > 0;
}

bool MemberDisks::is_down(NodeId node) const {
  return node != core_.id() && is_down(node, core_.leader());
}

NodeId MemberDisks::find_better_leader() const {
  for (const raft::Member& peer : core_.membership().members) {
    if (peer.id == core_.id() || !peer.votes || !can_write(peer.id) || is_down(peer.id)) continue;
    const auto helps = [&](NodeId node) { return can_write(node) && !is_down(node, peer.id); };
    if (core_.membership().has_quorum(helps)) return peer.id;
  }
  return {};
}

bool MemberDisks::has_quorum_with_room() const {
  return core_.membership().has_quorum([this](NodeId node) { return has_room(node); });
}

bool MemberDisks::has_voter_with(DiskRoom room) const {
  return std::ranges::any_of(core_.membership().members, [&](const raft::Member& member) {
    return (member.votes || member.voted) && room_of(member.id) == room;
  });
}

bool MemberDisks::block_commits() const {
  if (all_have_room()) return false;
  if (!has_voter_with(DiskRoom::kNone) && !has_voter_with(DiskRoom::kLost)) return false;
  return !core_.membership().has_quorum(
      [this](NodeId node) { return can_write(node) && !is_down(node); });
}

std::string MemberDisks::trouble_of(NodeId node) const {
  if (room_of(node) == DiskRoom::kLost)
    return fmt::format("files in the data folder of node {} are gone", node.value());
  return fmt::format("the disk of node {} is full", node.value());
}

std::string MemberDisks::troubles() const {
  std::vector<std::string> clauses;
  for (const raft::Member& member : core_.membership().members) {
    if (!member.votes && !member.voted) continue;
    if (can_write(member.id) && is_down(member.id)) {
      clauses.push_back(fmt::format("node {} is down", member.id.value()));
    } else if (!has_room(member.id)) {
      clauses.push_back(trouble_of(member.id));
    }
  }
  return fmt::format("{}", fmt::join(clauses, ", and "));
}

}  // namespace holdfast::replica
