#include "sim/member_faults.hpp"

#include <algorithm>
#include <utility>

namespace holdfast::sim {

namespace {

using replica::MemberRequest;
using RequestKind = MemberRequest::Kind;

constexpr std::uint64_t kPutBackFault = std::uint64_t{61} << 56;  // an event, for Events::at()

// Operators repeat a request until this long after the end of its fault.
constexpr Duration kRetryTime = std::chrono::seconds(3);

// A random yes or no. It uses bits of the fault's random number that the choice of a node does not
// use.
bool coin(const Fault& fault) {
  return (fault.draw >> 40) % 2 == 0;
}

MemberRequest request_for(const Cluster& cluster, NodeId node, RequestKind kind) {
  MemberRequest request;
  request.kind = kind;
  request.node = node;
  request.address = cluster.address(node).to_string();
  return request;
}

RequestKind kind_of(FaultKind kind) {
  switch (kind) {
    case FaultKind::kMemberAdded:
      return RequestKind::kAdd;
    case FaultKind::kLearnerAdded:
      return RequestKind::kAddLearner;
    case FaultKind::kMemberReplaced:
      return RequestKind::kReplace;
    case FaultKind::kMemberPromoted:
      return RequestKind::kPromote;
    case FaultKind::kMemberMoved:
      return RequestKind::kMove;
    default:
      return RequestKind::kRemove;
  }
}

}  // namespace

MemberFaults::MemberFaults(Cluster& cluster, const Plan& plan, Counters& counters)
    : cluster_(cluster), counters_(counters), operator_(cluster, Rng(plan.seed + 99), counters) {
  cluster_.on_must_join([this](NodeId node) { join(node); });
}

NodeId MemberFaults::any_node(const Fault& fault) const {
  return cluster_.nodes()[fault.draw % cluster_.nodes().size()];
}

NodeId MemberFaults::member(const Fault& fault) const {
  const raft::Membership members = cluster_.membership();
  if (members.members.empty()) return any_node(fault);
  return members.members[fault.draw % members.members.size()].id;
}

// Returns a node that is not a member. If all nodes are members, returns any of them; the request
// to add it is then refused.
NodeId MemberFaults::non_member(const Fault& fault) const {
  const raft::Membership members = cluster_.membership();
  const auto& nodes = cluster_.nodes();
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const NodeId node = nodes[(fault.draw + i) % nodes.size()];
    if (!members.contains(node) && !operator_.is_joining(node)) return node;
  }
  return any_node(fault);
}

void MemberFaults::begin(const Fault& fault) {
  if (!cluster_.monitor().has_cluster()) return;
  switch (fault.kind) {
    case FaultKind::kSnapshotRequested:
      return ask_for_snapshot(any_node(fault));
    case FaultKind::kMemberAdded:
    case FaultKind::kLearnerAdded:
    case FaultKind::kMemberReplaced:
      return add(fault);
    case FaultKind::kLeaderRemoved:
      if (const NodeId leader = cluster_.leader())
        ask(fault, request_for(cluster_, leader, RequestKind::kRemove));
      return;
    case FaultKind::kMemberMoved: {
      MemberRequest request = request_for(cluster_, member(fault), RequestKind::kMove);
      // A simulated machine can be reached at several ports.
      const auto port =
          static_cast<std::uint16_t>(cluster_.address(request.node).port + fault.draw % 10);
      request.address = Address{cluster_.address(request.node).host, port}.to_string();
      return ask(fault, std::move(request));
    }
    case FaultKind::kDataLost:
      return lose_data(any_node(fault));
    case FaultKind::kVolumeSnapshot:
      return copy_disks(fault);
    default:
      return ask(fault, request_for(cluster_, member(fault), kind_of(fault.kind)));
  }
}

// Adds a node that is not a member. It may still have data from an earlier membership, and then
// starts with that data or loses it first.
void MemberFaults::add(const Fault& fault) {
  const NodeId node = non_member(fault);
  MemberRequest request = request_for(cluster_, node, kind_of(fault.kind));
  if (request.kind == RequestKind::kReplace) {
    request.replaces = member(fault);
    if (!cluster_.may_remove(request.replaces)) return;
  }
  if (coin(fault)) lose_data(node);
  if (cluster_.has_data(node)) {
    cluster_.start(node);
    return ask(fault, std::move(request));
  }
  if (operator_.is_joining(node)) return;
  cluster_.report_action("is to join", node);
  if (request.kind == RequestKind::kAddLearner) return operator_.join(node, std::nullopt);
  if (request.kind == RequestKind::kAdd) request.kind = RequestKind::kPromote;
  operator_.join(node, std::move(request));
}

void MemberFaults::ask(const Fault& fault, MemberRequest request) {
  if (request.kind == RequestKind::kRemove && !cluster_.may_remove(request.node)) return;
  cluster_.report_action("asked for: " + std::string(to_string(request.kind)), request.node);
  operator_.ask(std::move(request), Events::kStart + fault.at + fault.lasts + kRetryTime);
}

void MemberFaults::ask_for_snapshot(NodeId node) {
  cluster_.report_action("asked for a snapshot", node);
  operator_.send(node, {"RAFT", "SNAPSHOT"});
}

void MemberFaults::set_read_mode(NodeId node, std::string mode) {
  operator_.send(node, {"CONFIG", "SET", "read-mode", std::move(mode)});
}

void MemberFaults::lose_data(NodeId node) {
  if (!cluster_.has_data(node) || !cluster_.survives_loss_of(node)) return;
  counters_.add("members: data lost");
  cluster_.report_action("has lost its data", node);
  cluster_.lose_data(node);
}

// Usually chooses one node, and otherwise up to all but one.
std::set<NodeId> MemberFaults::nodes_to_put_back(const Fault& fault) const {
  const auto& nodes = cluster_.nodes();
  Rng rng(fault.draw);
  const std::size_t count = rng.chance(0.6) ? 1 : rng.between(1, std::max(nodes.size(), 2UZ) - 1);
  std::set<NodeId> chosen;
  for (std::size_t i = 0; i < count; ++i) chosen.insert(nodes[(fault.draw + i) % nodes.size()]);
  return chosen;
}

// If coin(fault) is true, another node misses the last writes before the disks are put back.
void MemberFaults::copy_disks(const Fault& fault) {
  constexpr Duration kAbsence = std::chrono::milliseconds(150);
  const std::set<NodeId> chosen = nodes_to_put_back(fault);
  for (const NodeId node : chosen) cluster_.copy_disk(node);
  if (!coin(fault) || chosen.size() > 1 || fault.lasts < kAbsence) return;
  cluster_.events().after(fault.lasts - kAbsence, kPutBackFault, [this, chosen, kAbsence] {
    const auto absent = std::ranges::find_if(cluster_.nodes(), [&](NodeId node) {
      return !chosen.contains(node) && node != cluster_.leader();
    });
    if (absent != cluster_.nodes().end()) keep_down(*absent, kAbsence);
  });
}

// Tries again until the cluster would survive it, and after a second also with fewer nodes. If
// coin(fault) is true, the leader is then down for a while, although it may have the only copy of
// the last writes.
void MemberFaults::put_disks_back(const Fault& fault, int attempt) {
  constexpr int kAttemptsWithAll = 4;
  const NodeId leader = cluster_.leader();
  std::set<NodeId> chosen = nodes_to_put_back(fault);
  while (!chosen.empty() && !cluster_.put_disks_back(chosen))
    chosen.erase(chosen.begin(), attempt < kAttemptsWithAll ? chosen.end() : ++chosen.begin());
  if (chosen.empty()) {
    for (const NodeId node : nodes_to_put_back(fault)) {
      if (!cluster_.has_disk_copy(node)) cluster_.copy_disk(node);
    }
    return cluster_.events().after(std::chrono::milliseconds(250), kPutBackFault,
                                   [this, fault, attempt] {
                                     if (!is_over_) put_disks_back(fault, attempt + 1);
                                   });
  }
  counters_.add("members: disk put back");
  if (chosen.size() > 1) counters_.add("members: several disks put back");
  if (coin(fault) && leader && !chosen.contains(leader)) keep_down(leader, fault.lasts);
  for (const NodeId node : chosen) {
    cluster_.report_action("its volume was put back to the snapshot", node);
    cluster_.start(node);
  }
}

void MemberFaults::keep_down(NodeId node, Duration time) {
  if (is_over_) return;
  cluster_.report_action("power loss", node);
  cluster_.crash(node, true);
  cluster_.events().after(time, kPutBackFault, [this, node] { cluster_.start(node); });
}

void MemberFaults::join_abandoned_members() {
  const raft::Membership members = cluster_.membership();
  for (const NodeId node : cluster_.nodes()) {
    if (members.contains(node) && cluster_.is_abandoned(node)) join(node);
  }
}

void MemberFaults::join(NodeId node) {
  if (operator_.is_joining(node)) return;
  cluster_.report_action("is to be added anew", node);
  operator_.join(node, request_for(cluster_, node, RequestKind::kPromote));
}

}  // namespace holdfast::sim
