// The part of Cluster about disks that are put back to an earlier state.

#include <algorithm>

#include "sim/cluster.hpp"

namespace holdfast::sim {

namespace {

constexpr std::uint64_t kPutBack = std::uint64_t{60} << 56;  // an event, for Events::at()

// The counts in the node's file, which may not be durable yet.
storage::Counts counts_on(VirtualDisk& disk) {
  const std::string path = storage::count_file_path(kFolder);
  if (!std::ranges::count(disk.paths(), path)) return {};
  return storage::decode_counts(disk.contents(path)).value_or(storage::Counts());
}

wire::Count heard_in(const storage::Counts& counts, NodeId peer) {
  const auto found = counts.peers.find(peer);
  if (found == counts.peers.end()) return {};
  return {found->second.directory, found->second.heard};
}

}  // namespace

void Cluster::copy_disk(NodeId id) {
  const Program* program = process(id).program();
  const bool has_log = program != nullptr && program->core().durable_index();
  if (!has_log || !has_data(id) || with_deleted_files_.contains(id)) return;
  disk_copies_[id] = {process(id).disk().clone(), monitor_.hard_state(id), process(id).directory()};
}

bool Cluster::put_disks_back(const std::set<NodeId>& ids) {
  if (!std::ranges::all_of(ids, [&](NodeId id) { return has_disk_copy(id); })) return false;
  const bool must_notice = survives_if_noticed(ids);
  if (!must_notice && (ids.size() > 1 || !survives_unnoticed(*ids.begin()))) return false;
  for (const NodeId id : ids) {
    crash(id, true);
    DiskCopy copy = std::move(disk_copies_.extract(id).mapped());
    process(id).replace_disk(std::move(*copy.disk));
    monitor_.disk_replaced(id);
    recovering_.insert(id);
    put_back_.insert(id);
    if (must_notice) must_notice_.insert(id);
  }
  return true;
}

// A node that does not know that it lacks entries may vote for a candidate that lacks them too.
// Such a candidate can't win if a majority of the voters, without this node, has the node's newest
// entry. But a node that has forgotten a vote could elect a second leader in the same term, so the
// copy must have the node's newest term and vote.
bool Cluster::survives_unnoticed(NodeId id) const {
  if (disk_copies_.at(id).state != monitor_.hard_state(id)) return false;
  std::set<NodeId> lacking = recovering_;
  for (const NodeId other : nodes_) {
    if (other == id || !monitor_.is_covered_by(id, other)) lacking.insert(other);
  }
  return survives(lacking, leaving_);
}

// Each of the nodes needs an intact voter that has stored evidence. If they are not a minority, one
// intact voter must also have all their entries and terms.
bool Cluster::survives_if_noticed(const std::set<NodeId>& ids) const {
  if (is_off_ || !recovering_.empty() || !leaving_.empty()) return false;
  const raft::Membership& members = memberships_.at(*ids.begin());
  const auto is_settled = [&](const raft::Member& member) {
    const auto known = memberships_.find(member.id);
    return member.votes == member.voted && !member.joins && known != memberships_.end() &&
           known->second == members && !is_outside(member, members.cluster);
  };
  if (!std::ranges::all_of(members.members, is_settled)) return false;
  const auto any_intact_voter = [&](const auto& condition) {
    return std::ranges::any_of(members.members, [&](const raft::Member& member) {
      return member.votes && !ids.contains(member.id) && condition(member.id);
    });
  };
  const auto has_witness = [&](NodeId id) {
    const DiskCopy& copy = disk_copies_.at(id);
    const storage::Counts own = counts_on(*copy.disk);
    return members.contains(id) && any_intact_voter([&](NodeId voter) {
             const wire::Count heard = heard_in(processes_.at(voter)->stored_counts(), id);
             return heard.directory == copy.directory && heard.count > own.own_for(voter);
           });
  };
  const auto has_all = [&](NodeId voter) {
    return std::ranges::all_of(ids, [&](NodeId id) {
      return monitor_.is_covered_by(id, voter) &&
             monitor_.hard_state(voter).term >= monitor_.hard_state(id).term;
    });
  };
  return std::ranges::all_of(ids, has_witness) &&
         (survives(ids, leaving_) || any_intact_voter(has_all));
}

// The promise holds only if a witness reaches the node soon after its start. If other faults
// prevent that, the node is started again before its wait is over.
void Cluster::await_witness(NodeId id) {
  constexpr Duration kPatience = std::chrono::milliseconds(1200);
  if (!must_notice_.contains(id)) return;
  events_.after(kPatience, kPutBack, [this, id, incarnation = process(id).incarnation()] {
    if (!must_notice_.contains(id) || process(id).incarnation() != incarnation) return;
    crash(id, true);
    start(id);
  });
}

void Cluster::must_restart(Process& process) {
  const NodeId id = process.id();
  if (!recovering_.contains(id) && !monitor_.has_given_up())
    throw Monitor::Violation("a node takes its newest disk for one that was put back");
  counters_.add("members: a node has noticed that its disk was put back");
  must_notice_.erase(id);
  ended(process, node::Exit::kClean, "");
  events_.after(std::chrono::milliseconds(5), kPutBack, [this, id] { start(id); });
}

// Whether the node is a suspect, or would become one at its next start or when it meets a witness.
bool Cluster::may_be_suspect(NodeId id) {
  if (!put_back_.contains(id)) return false;
  const storage::Counts& own = process(id).stored_counts();
  const auto has_evidence = [&](NodeId other) {
    Program* program = process(other).program();
    const wire::Count heard = program != nullptr ? program->node()->hello_to(id).heard
                                                 : heard_in(counts_on(process(other).disk()), id);
    return heard.count > (heard.directory == own.directory ? own.own_for(other) : 0);
  };
  if (own.suspicion != 0 || std::ranges::any_of(others(id), has_evidence)) return true;
  put_back_.erase(id);
  return false;
}

}  // namespace holdfast::sim
