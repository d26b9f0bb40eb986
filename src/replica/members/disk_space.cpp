#include "replica/members/disk_space.hpp"

#include <algorithm>
#include <functional>
#include <string>
#include <tuple>
#include <utility>

#include "kv/request/transaction.hpp"
#include "raft/hints.hpp"
#include "resp/errors.hpp"

namespace holdfast::replica {

namespace {

// Whatever has deleted one data folder may have deleted all. The other nodes need this long to
// notice and report that.
constexpr Duration kOthersNoticeLoss = std::chrono::seconds(2);
// A follower still counts as lagging for this long after it last lacked an entry. Since it
// acknowledges nothing, it gets new entries only when the leader repeats a request. It is then up
// to date only until the next write, which is too brief to route clients to it.
constexpr Duration kLagLasts = std::chrono::seconds(1);

kv::Reply disk_error(const std::string& text) {
  return kv::Reply::error(resp::ErrorCode::kDiskFull, {text});
}

}  // namespace

std::optional<kv::Reply> DiskSpace::refuse(const kv::Call& write) const {
  if (disks_.all_have_room()) return std::nullopt;
  const std::string refusal = write_refusal(kv::frees_space(write));
  if (refusal.empty()) return std::nullopt;
  return disk_error(refusal);
}

std::string DiskSpace::write_refusal(bool frees_space) const {
  if (are_files_lost()) return own_trouble("this node refuses writes, which a restart would lose");
  // This also holds for a follower. The leader could commit the write, but this node could not
  // store the entry and so would never learn the reply.
  if (!can_write()) return own_trouble("this node refuses writes until there is free space");
  if (disks_.block_commits())
    return disks_.troubles() + ": no quorum can store a write, so the cluster accepts only reads";
  if (frees_space) return {};
  if (is_full()) {
    return own_trouble(
        "until there is free space, this node accepts only commands that delete keys");
  }
  if (core_.membership().members.empty() || disks_.has_quorum_with_room()) return {};
  const std::string cause = disks_.has_voter_with(storage::DiskRoom::kLost)
                                ? disks_.troubles()
                                : "the disks of too many nodes are full";
  return cause + ": until there is free space, the cluster accepts only commands that delete keys";
}

// A node whose term is not on disk sends nothing, so it could no longer confirm its leader's reads.
// Its pre-vote would also make another node depose that leader, for an election that can't succeed.
bool DiskSpace::must_drop(const raft::Message& message) const {
  if (can_write() || core_.is_leader()) return false;
  return std::holds_alternative<raft::VoteRequest>(message) ||
         std::holds_alternative<raft::VoteResponse>(message) ||
         std::holds_alternative<raft::TimeoutNow>(message);
}

void DiskSpace::step(Instant now, std::vector<std::string>& warnings) {
  now_ = now;
  disks_.step(now);
  const bool were_lost = std::exchange(were_files_lost_, are_files_lost());
  if (are_files_lost() && !were_lost) next_transfer_ = now + kOthersNoticeLoss;
  const bool were_blocked = std::exchange(were_commits_blocked_, disks_.block_commits());
  if (were_commits_blocked_) {
    // A node that can't write has logged its own trouble.
    if (!were_blocked && can_write()) warnings.push_back(write_refusal(false));
    // A leader that has committed nothing in its term answers no reads, so it need not stay.
    if (core_.log().term_at(core_.commit_index()) == core_.term())
      raft::Hints(core_).excuse_delay(now);
    return yield_to_better_leader(now);
  }
  better_leader_since_.reset();
  if (!is_full() || now < next_transfer_) return;
  next_transfer_ = now + config_.resend_interval;
  if (core_.is_leader()) transfer_leadership(now);
}

// A voter that this leader does not hear may still be connected to the others. But if it is down,
// a transfer would leave the cluster without a leader. So the others first get time to notice that.
void DiskSpace::yield_to_better_leader(Instant now) {
  const NodeId better = core_.is_leader() ? disks_.find_better_leader() : NodeId();
  if (!better) return better_leader_since_.reset();
  if (!better_leader_since_) better_leader_since_ = now;
  if (now - *better_leader_since_ < kOthersNoticeLoss + 3 * config_.raft.election_timeout_max)
    return;
  if (core_.transfer(now, better)) better_leader_since_.reset();
}

void DiskSpace::transfer_leadership(Instant now) {
  // First the nodes that have room, and among these the one with the longest log.
  std::vector<std::tuple<bool, Index, NodeId>> targets;
  for (const auto& [peer, match] : core_.matches()) {
    const bool has_room = disks_.has_room(peer);
    if (has_room || (!can_write() && disks_.can_write(peer)))
      targets.emplace_back(has_room, match, peer);
  }
  std::ranges::sort(targets, std::greater());
  for (const auto& target : targets) {
    if (core_.transfer(now, std::get<NodeId>(target))) return;
  }
}

void DiskSpace::note_committed(Index index) {
  committed_ = can_write() ? Index() : std::max(committed_, index);
}

// The answer to a read-index request commits the entries that this node has in memory.
bool DiskSpace::lacks_entries() const {
  return committed_ > std::max(core_.commit_index(), core_.verified_index());
}

std::string DiskSpace::read_refusal() const {
  if (!may_refuse_reads()) return {};
  if (!core_.is_term_durable())
    return own_trouble("this node can't follow a new leader; read from another node");
  if (!lacks_entries() && now_ >= lags_until_) return {};
  return own_trouble("this node lacks the newest writes; read from another node");
}

void DiskSpace::maybe_refuse_reads(ReadQueue& reads) {
  if (!may_refuse_reads()) return;
  if (lacks_entries() || reads.needs_entries_after(core_.commit_index()))
    lags_until_ = now_ + kLagLasts;
  const std::string refusal = read_refusal();
  if (refusal.empty()) return;
  reads.refuse_above(core_.commit_index(), disk_error(refusal));
  if (!core_.is_term_durable()) reads.refuse_unconfirmed(disk_error(refusal));
}

std::string DiskSpace::own_trouble(const char* consequence) const {
  return disks_.trouble_of(core_.id()) + ": " + consequence;
}

}  // namespace holdfast::replica
