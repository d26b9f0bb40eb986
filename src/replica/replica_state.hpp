#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/version.hpp"
#include "replica/cold/cold_repair.hpp"
#include "replica/cold/cooling_planner.hpp"
#include "replica/cold/log_prefetcher.hpp"
#include "replica/leases/local_reads.hpp"
#include "replica/members/disk_space.hpp"
#include "replica/members/learner_check.hpp"
#include "replica/members/member_pressures.hpp"
#include "replica/members/member_queue.hpp"
#include "replica/members/state_check.hpp"
#include "replica/reads/read_queue.hpp"
#include "replica/replica.hpp"
#include "replica/snapshots/snapshots.hpp"
#include "replica/time/cluster_clock.hpp"
#include "replica/writes/cold_write_check.hpp"
#include "replica/writes/proposer.hpp"
#include "replica/writes/write_queue.hpp"

namespace holdfast::replica {

// The parts of a Replica, and the steps of a turn, which connect them. Only the files that
// implement Replica use this header.
struct Replica::State {
  State(Config c, raft::Restored restored, InitialState initial, std::uint64_t nonce,
        Instant start);

  void notice_leader();
  void notice_membership();
  bool has_joined_at(Index index) const;
  std::optional<kv::Reply> refuse_all() const;
  std::optional<kv::Reply> refuse_wrong_data() const;
  void withhold_wrong_data(std::vector<Completion>& completions);
  std::optional<wire::StateDigest> state_to_compare() const;
  void follow_state_check();
  std::optional<kv::Reply> check_rules(const kv::Call& call) const {
    return machine.check_rules(call, proposer.known_rules());
  }
  // Completes the request if there is a refusal.
  bool refuses(RequestKey key, std::optional<kv::Reply>&& refusal) {
    if (refusal) output.completions.push_back({key, std::move(*refusal)});
    return refusal.has_value();
  }
  // Requests wait until a leader has raised the older rules of stored data, or of an empty state.
  bool has_served_rules() const { return are_served(machine.rules()); }
  void send_writes();
  // A new member may run an older version, so the known rules must be set again after a change.
  void change_members() {
    const Index before = core.membership_index();
    members.set_unfit(core, learners.find_unfit());
    members.step(now, core);
    if (core.membership_index() == before) return;
    proposer.set_known_rules(0);
    members.set_unfit(core, learners.find_unfit());  // the change may let a learner join
  }
  void follow_disks();
  void step_tiering();
  void end_turn_of_tiering();
  kv::MemberRoom own_room() const {
    return evictor.limit().room(disk_bytes, config.snapshot_log_bytes);
  }
  bool must_check_writes() const;
  Instant values_awaited_until() const {
    return std::max(repair.retry_at(), log_prefetcher.resume_at());
  }
  // Whether committed entries must wait for cold values to be written, read or repaired.
  bool awaits_tiering() const { return cooling.holds_entries() || now < values_awaited_until(); }
  // Whether this node is halted, and no other member can have acknowledged a later write.
  bool is_halted_alone() const {
    return repair.is_halted() && core.membership().members.size() == 1 && writes.has_opened();
  }
  void request_expiry();
  void request_read_index();
  std::optional<std::uint64_t> admit_locally(const kv::Call& read, bool is_barrier);
  void run_core();
  void take_effects();
  // Returns false if the rest of the entry has to wait for the next turn.
  bool apply(const raft::Committed& next);
  void show_in_execution(Index entry) const {
    if (config.entry_in_execution == nullptr) return;
    config.entry_in_execution->store(entry.value(), std::memory_order_relaxed);
  }
  void note_report(NodeId peer, const wire::Report& report);
  void note_alive(NodeId peer, const wire::Alive& alive);
  void extend_requests(Instant busy);
  void extend_deadlines(Instant busy);
  void read_entries(RequestKey key, const EntriesRequest& request);
  void snapshot_done(SnapshotResult result);
  void gather_completions();

  // status.cpp
  std::vector<DatabaseStatus> describe_databases() const;

  struct Leadership {
    Term term;
    NodeId leader;
    bool operator==(const Leadership&) const = default;
  };

  Config config;
  raft::Core core;
  std::shared_ptr<kv::LoadedValues> loaded;  // may be null; see InitialState
  kv::StateMachine machine;
  LoadLimits load_limits;
  ClusterClock clock;
  DiskSpace disk;
  WriteQueue writes;
  ReadQueue reads;
  MemberQueue members;
  Output output;
  kv::ApplyEvents::Interest interest;  // see Output::notices
  Evictor evictor{machine, core};
  Proposer proposer;
  LocalReads local_reads;
  Snapshots snapshots;
  CoolingPlanner cooling;
  ColdRepair repair;
  LogPrefetcher log_prefetcher{config, core, machine, load_limits};
  ColdWriteCheck cold_write_check{machine, load_limits, writes};
  MemberPressures pressures{config, core, machine};
  LearnerCheck learners{core, machine,
                        [this](NodeId peer) { return evictor.limit().would_evict_for(peer); }};
  ColdWindow cold_window;
  StateCheck state_check;
  Timekeeper time{core, machine, clock, output};
  Elections elections{core, disk.members()};
  Backlog backlog{core, machine, writes, reads, proposer, cold_window};
  std::vector<wire::StateDigest> digests_to_tell;  // see take_report()
  std::set<std::uint64_t> login_reads;             // clients; see Replica::submit_login_read()

  Instant now;                                          // of the last call
  Leadership leadership;                                // as of the last notice_leader()
  std::optional<raft::Membership> membership_reported;  // the last Output::membership
  Index membership_index_reported;
  std::map<NodeId, Instant> alive_at;          // when the last wire::Alive of each peer was read
  bool is_joining = false;                     // this node was added, but is no full member yet
  std::vector<raft::Committed> committed;      // not applied yet
  std::optional<raft::LoadEntries> next_load;  // waits until `committed` is empty
  std::uint64_t work_in_turn = 0;              // of the applied entries; see kv/core/work.hpp
  DiskBytes disk_bytes;
  bool holds_results = false;   // see Replica::hold_results()
  bool pauses_entries = false;  // in this turn; see OwnResults::wants_pause()
  kv::Removals removals;        // since this node was started
};

}  // namespace holdfast::replica
