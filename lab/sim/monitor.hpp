#pragma once

#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "sim/program.hpp"
#include "sim/refusal_check.hpp"

namespace holdfast::sim {

// Checks the invariants that must hold at every step of a run, whatever faults happen. The checks
// run after each turn of a node and after each disk write. Their cost depends on what has changed,
// not on the size of the logs. The first violation is thrown as an exception.
//
//   1. Election safety: a term has at most one leader (Raft figure 3).
//   2. Leader append-only: a leader never removes entries from its log.
//   3. Log matching: on all nodes, entries with the same index and term are equal, and so are the
//      terms of the entries before them.
//   4. Leader completeness: a new leader has all entries that were committed before.
//   5. State-machine safety: all nodes commit the same entry at an index.
//   6. The term and the commit index of a process never decrease. The term does not decrease in a
//      restart either, and a node votes only once in a term.
//   7. Committed entries are on the disks of a majority. A node sends a vote or an acknowledgement
//      only when the data that it promises is on the node's disk.
//   8. Nodes with the same applied index have equal states.
//   9. Waiting requests use a limited amount of memory.
//  10. A snapshot contains only committed entries.
//  11. A node that has promised or granted a lease offers and gives no vote before the lease ends,
//      except in a leadership transfer. A restart does not change that.
//  12. Several nodes may begin a cluster, but only one of these clusters ever commits an entry.
//  12. A node that joined again after it had lost its data votes only for logs that are up-to-date
//      enough (HardState::votes_from).
//  13. A request that a limit or the rights of its user have refused has changed nothing; see
//      check_refusals().
//  14. A node that starts treats no uncommitted entry as committed. It knows the commit index that
//      it had when it wrote its last durable record.
//
// The monitor counts majorities with its own code, not with that of the Raft core.
class Monitor {
 public:
  struct Violation : std::runtime_error {
    using std::runtime_error::runtime_error;
  };

  // Sets how many bytes a node may use for waiting requests.
  void set_pending_bytes_max(std::size_t bytes) { pending_bytes_max_ = bytes; }
  // Switches on the RefusalCheck. REQUIRES: no node has started yet.
  void check_refusals(const kv::Limits& limits, Counters& counters) {
    refusals_ = std::make_unique<RefusalCheck>(limits, counters);
  }
  // Sets the payload of the log entry that produced the state in a restored cluster's backup.
  void set_backup_entry(std::string payload) { backup_entry_ = std::move(payload); }
  // The node starts again with another disk, so it has lost its term, votes and entries, or some of
  // them.
  void disk_replaced(NodeId id);
  // A fault has made the cluster lose committed entries. None of the invariants holds any more.
  void give_up() { has_given_up_ = true; }
  bool has_given_up() const { return has_given_up_; }

  void booted(NodeId id, const raft::Restored& restored);
  // The node gives these batches to its disk.
  void written(const raft::Core& core, const std::vector<raft::Persist>& batches);
  // `now` is the true time, not that of the node's clock.
  void sent(Instant now, const raft::Core& core, const std::vector<replica::Outgoing>& messages);
  void turn_ended(Program& program);
  void made_durable(NodeId id, const std::vector<raft::Persist>& batches);

  // The term and the vote that the node has on disk.
  raft::HardState hard_state(NodeId id) const;
  // Whether the newest log entry that `id` has on disk is also on the disk of `other`.
  bool is_covered_by(NodeId id, NodeId other) const;
  // Whether the node has everything again that it had on disks which were replaced. Entries that
  // were not committed may have been overwritten by others.
  bool has_recovered(NodeId id) const;

  Index committed() const { return Index(committed_.size()); }
  // Whether a cluster has committed its first entry.
  bool has_cluster() const { return cluster_ != 0; }
  std::size_t terms_with_leader() const { return leader_of_.size(); }

 private:
  struct CommittedEntry {
    Term term;
    std::uint64_t checksum = 0;
    bool operator==(const CommittedEntry&) const = default;
  };
  struct Node {
    raft::HardState durable;
    Index durable_base;               // the entries up to here are in a snapshot
    std::vector<Term> durable_terms;  // of the entries after durable_base
    Index durable_commit;             // the highest commit index in a durable record
    Term term;
    Index commit, applied;
    bool logs_commits = false;  // its batches must carry the commit index
    Term leads;        // the term in which it was the leader at its last turn; zero if it was not
    Index leader_end;  // the last index of its log at that turn

    Index durable_end() const { return durable_base.plus(durable_terms.size()); }
  };
  struct Campaign {
    NodeId candidate;
    Term term;  // the one in which the candidate wants to lead
    bool pre = false;
    auto operator<=>(const Campaign&) const = default;
  };

  void check_log(const raft::Persist& batch, const raft::Core& core);
  void check_logged_commit(NodeId id, const raft::Restored& restored, const raft::Log& log) const;
  void check_leader(const raft::Core& core, Node& node);
  void check_commits(const raft::Core& core, Node& node);
  CommittedEntry committed_entry(const raft::Core& core, Index index) const;
  void replay(const raft::Core& core, Index index, Term term);
  void check_snapshot(const raft::Core& core) const;
  void check_durable(const raft::Core& core, Index index, Term term) const;
  static bool has_on_disk(const Node& node, Index index, Term term);
  bool had_on_disk(NodeId id, Index index, Term term) const;
  bool is_on_disks_of(const raft::Membership& membership, Index index, Term term) const;
  void check_message(Instant now, const raft::Core& core, NodeId to, const raft::Message& message);
  void check_vote(Instant now, NodeId id, const Campaign& campaign);
  void check_lease(Instant now, NodeId id, Term term) const;
  void note_lease(const raft::Core& core, const raft::HeartbeatResponse& response);
  void check_state(Program& program, Node& node);
  static void apply(Node& node, const raft::Persist& batch);

  std::size_t pending_bytes_max_ = SIZE_MAX;
  bool has_given_up_ = false;
  std::map<NodeId, Node> nodes_;
  std::map<NodeId, std::vector<Node>> replaced_;  // the state of each disk when it was replaced
  std::uint64_t cluster_ = 0;  // the id of the cluster that has committed entries
  std::map<std::pair<std::uint64_t, Term>, NodeId> leader_of_;  // by cluster and term
  std::map<std::pair<NodeId, Term>, NodeId> vote_of_;
  std::map<Campaign, raft::VoteRequest> campaigns_;
  std::map<std::pair<Term, Round>, Instant> rounds_sent_;          // only for lease reads
  std::map<std::pair<NodeId, Duration>, Instant> lease_requests_;  // when each was sent
  // The newest lease that each node has promised: the leader's term, and when the lease ends.
  std::map<NodeId, std::pair<Term, Instant>> leases_;
  std::vector<CommittedEntry> committed_;  // from index 1 on
  struct EntrySummary {
    std::uint64_t checksum = 0;
    Term previous_term;
    raft::Entry entry;
  };
  std::map<std::tuple<std::uint64_t, Index, Term>, EntrySummary> entries_;  // by cluster first
  std::map<Index, std::uint64_t> digests_;
  std::unique_ptr<RefusalCheck> refusals_;
  std::string backup_entry_;
};

}  // namespace holdfast::sim
