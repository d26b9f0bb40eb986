#pragma once

#include "sim/operator.hpp"
#include "sim/plan.hpp"

namespace holdfast::sim {

// The faults of a plan that concern operators: membership changes, snapshots on request, and nodes
// that lose data and must be added again.
class MemberFaults {
 public:
  MemberFaults(Cluster& cluster, const Plan& plan, Counters& counters);

  void begin(const Fault& fault);
  void set_read_mode(NodeId node, std::string mode);
  // Does nothing if the cluster might not survive it.
  void lose_data(NodeId node);
  void join_abandoned_members();
  // Ends a kVolumeSnapshot.
  void put_disks_back(const Fault& fault, int attempt = 0);
  // No node is stopped from now on.
  void end_all() { is_over_ = true; }
  void transfer_leadership(NodeId node) { operator_.send(node, {"RAFT", "TRANSFER"}); }
  void transfer_leadership(NodeId node, NodeId target) {
    operator_.send(node, {"RAFT", "TRANSFER", std::to_string(target.value())});
  }
  bool is_idle() const { return operator_.is_idle(); }

 private:
  void add(const Fault& fault);
  void ask(const Fault& fault, replica::MemberRequest request);
  void ask_for_snapshot(NodeId node);
  void join(NodeId node);
  NodeId any_node(const Fault& fault) const;
  NodeId member(const Fault& fault) const;
  NodeId non_member(const Fault& fault) const;
  std::set<NodeId> nodes_to_put_back(const Fault& fault) const;
  void copy_disks(const Fault& fault);
  void keep_down(NodeId node, Duration time);

  Cluster& cluster_;
  Counters& counters_;
  Operator operator_;
  bool is_over_ = false;
};

}  // namespace holdfast::sim
