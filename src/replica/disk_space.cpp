#include "replica/disk_space.hpp"

#include <algorithm>
#include <functional>
#include <string>
#include <tuple>
#include <utility>

#include "base/patience.hpp"
#include "kv/request/transaction.hpp"
#include "raft/hints.hpp"
#include "resp/errors.hpp"

namespace holdfast::replica {

namespace {

constexpr Duration kFullPeerLasts = 8 * wire::kReportInterval;  // unless the peer repeats it
// Whatever has deleted one data folder may have deleted all. The other nodes need this long to
// notice and report that.
constexpr Duration kOthersNoticeLoss = std::chrono::seconds(2);

}  // namespace

void DiskSpace::note_peer(Instant now, NodeId peer, bool is_full) {
  full_peers_.erase(peer);
  if (is_full) full_peers_[peer] = now + stretched(kFullPeerLasts);
}

void DiskSpace::add_to(wire::Report& report, bool is_complete) {
  const bool is_news = std::exchange(was_full_, is_full()) != is_full();
  if (is_news || is_complete) report.is_disk_full = is_full();
}

std::optional<kv::Reply> DiskSpace::refuse(const kv::Call& write,
                                           const raft::Membership& membership) const {
  if (are_files_lost()) return refusal("this node refuses writes, which a restart would lose");
  // This also holds for a follower. The leader could commit the write, but this node could not
  // store the entry and so would never learn the reply.
  if (!can_write()) return refusal("this node refuses writes until there is free space");
  const bool all_have_room = !is_full() && full_peers_.empty();
  if (all_have_room || kv::frees_space(write)) return std::nullopt;
  if (is_full()) {
    return refusal("until there is free space, this node accepts only commands that delete keys");
  }
  if (membership.members.empty() || has_quorum_with_room(membership)) return std::nullopt;
  return kv::Reply::error(
      resp::ErrorCode::kDiskFull,
      {"the disks of too many nodes are full: until there is free space, the cluster "
       "accepts only commands that delete keys"});
}

bool DiskSpace::has_quorum_with_room(const raft::Membership& membership) const {
  return membership.has_quorum([this](NodeId node) {
    return node == config_.raft.id ? !is_full() : !full_peers_.contains(node);
  });
}

void DiskSpace::step(Instant now, raft::Core& core) {
  std::erase_if(full_peers_, [&](const auto& peer) { return peer.second <= now; });
  const bool were_lost = std::exchange(were_files_lost_, are_files_lost());
  if (are_files_lost() && !were_lost) next_transfer_ = now + kOthersNoticeLoss;
  // No other node could be elected, because that needs a quorum that stores its votes.
  if (are_files_lost() && !has_quorum_with_room(core.membership()))
    return raft::Hints(core).excuse_delay(now);
  if (!is_full() || now < next_transfer_) return;
  next_transfer_ = now + config_.resend_interval;
  if (core.is_leader()) transfer_leadership(now, core);
}

void DiskSpace::transfer_leadership(Instant now, raft::Core& core) const {
  // First the nodes that have room, and among these the one with the longest log.
  std::vector<std::tuple<bool, Index, NodeId>> targets;
  for (const auto& [peer, match] : core.matches()) {
    const bool has_room = !full_peers_.contains(peer);
    if (has_room || !can_write()) targets.emplace_back(has_room, match, peer);
  }
  std::ranges::sort(targets, std::greater());
  for (const auto& target : targets) {
    if (core.transfer(now, std::get<NodeId>(target))) return;
  }
}

void DiskSpace::maybe_refuse_reads(const raft::Core& core, ReadQueue& reads) const {
  if (can_write() || core.is_leader()) return;
  reads.refuse_above(core.commit_index(),
                     refusal("this node lacks the newest writes; read from another node"));
  if (core.is_term_durable()) return;
  reads.refuse_unconfirmed(refusal("this node can't follow a new leader; read from another node"));
}

kv::Reply DiskSpace::refusal(const char* consequence) const {
  const std::string node = "node " + std::to_string(config_.raft.id.value());
  const std::string cause = are_files_lost() ? "files in the data folder of " + node + " are gone"
                                             : "the disk of " + node + " is full";
  return kv::Reply::error(resp::ErrorCode::kDiskFull, {cause + ": " + consequence});
}

}  // namespace holdfast::replica
