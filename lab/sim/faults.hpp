#pragma once

#include "sim/cluster.hpp"
#include "sim/counters.hpp"
#include "sim/member_faults.hpp"
#include "sim/plan.hpp"
#include "sim/upgrades.hpp"

namespace holdfast::sim {

// Injects the faults of a plan into a cluster, and ends each one after its time. A node whose data
// is lost or damaged gets an empty disk, and must join the cluster again. This only happens to a
// minority of the voters, since Raft can't survive the loss of a majority.
class Faults {
 public:
  Faults(Cluster& cluster, const Plan& plan, std::uint64_t clients, Counters& counters);

  void schedule();
  // Ends all faults, starts all nodes that have data, and restarts those that end later. To be
  // called at the end of a run.
  void end_all();
  // Begins a further fault now, unless the faults are over. Its `at` is not read.
  void strike(Fault fault);
  // Whether the operators have finished all membership changes.
  bool is_repaired() const { return members_.is_idle(); }
  const Upgrades& upgrades() const { return upgrades_; }

 private:
  void begin(const Fault& fault);
  void end(const Fault& fault);
  void restart_forever();
  void upgrade_in_turn(Duration time);
  void stop(NodeId node);
  void set_wall_clock(NodeId node, Rng& rng);
  void start_on_wrong_disk(NodeId node, Rng& rng);
  void elect_late_node(NodeId node, Rng& rng);
  void pause_when_leader_is_known(NodeId node, Instant until);
  void crash_loop(const Fault& fault, NodeId node, Instant until);
  void flap(NodeId a, NodeId b, Instant until, bool up);
  void partition(const Fault& fault, Rng& rng);
  void bridge(Rng& rng);
  void cut_clients(NodeId node);
  void rot(NodeId node, Rng& rng);
  void rot_cold_files(Rng& rng);
  void spoil_snapshot_reads(NodeId node, Rng& rng);
  void crash_leader_when_vote_is_lost(NodeId node);
  void dispute_state(NodeId node, std::uint64_t digest);
  NodeId node_of(const Fault& fault) const;
  NodeId victim_of(const Fault& fault) const;
  std::pair<NodeId, NodeId> link_of(const Fault& fault) const;
  void report(const Fault& fault, NodeId node, bool begins);

  Cluster& cluster_;
  const Plan& plan_;
  std::uint64_t clients_;
  Counters& counters_;
  MemberFaults members_;
  Upgrades upgrades_;
  std::set<NodeId> filled_;  // a workload may fill further disks, which then stay full
  bool over_ = false;
};

}  // namespace holdfast::sim
