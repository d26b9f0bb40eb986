#pragma once

#include <deque>
#include <expected>
#include <map>
#include <set>
#include <variant>

#include "base/prng.hpp"
#include "raft/durability.hpp"
#include "raft/effects.hpp"
#include "raft/log.hpp"
#include "raft/membership_log.hpp"
#include "raft/progress.hpp"

namespace holdfast::raft {

enum class Refusal : std::uint8_t {
  kNotLeader,
  kTransferring,  // a leadership transfer is under way
  // The others refuse a membership change only:
  kNotYet,      // this leader has not committed an entry of its term, or has not heard from enough
                // of the new voters yet
  kChanging,    // an earlier change is not complete
  kLosesQuorum  // a majority of the new voters does not answer
};

// The Raft algorithm of one node (Ongaro and Ousterhout 2014; Ongaro's thesis). It has no clock, no
// I/O, no threads and no global state. The caller reports events: messages, time, finished disk
// writes. Then it calls take_effects(), which returns the messages to send, the batch to write and
// the entries to apply. This is one turn. All entries of a turn are written as one batch and sent
// in as few messages as possible. README.md in this folder shows how to embed the core.
//
// The caller may send at once whatever it gets. A vote or an acknowledgement that is not on disk
// yet stays inside the core until persisted() reports its ticket (see Durability). A leader sends
// its entries while its own disk writes them, and its disk counts like that of any other node.
//
// Invariants (check_invariants):
//  1. Entries handed out <= commit_index <= last_index, and durable_index <= last_index.
//  2. The term and the commit index never fall. (Checked where they change.)
//  3. A leader only appends to its log, and the last entry is of its own term.
//  4. A message is held back only while its ticket is not durable.
//  5. The log begins at or before the snapshot's last entry, and that entry is committed.
//  6. A leader has a Progress only for members.
//  7. Only durable entries are evicted from memory.
class Core {
 public:
  // Starts from what the disk has kept. A log that does not contain the snapshot's last entry is
  // older than the snapshot (the node crashed between the two writes) and is dropped.
  Core(Config config, Restored restored, Instant now);

  // The turn. REQUIRES in all calls: `now` is never earlier than in the call before.

  // Time has passed. Does nothing before tick_due().
  void tick(Instant now);
  // Invalid and outdated messages, and messages to other nodes, are dropped.
  void receive(Instant now, const Envelope& envelope);
  // All batches up to this ticket are on disk. REQUIRES: take_effects() has returned this ticket.
  void persisted(Instant now, Ticket ticket);
  // The result of one of Effects::loads, which began with entry `first`. The next take_effects()
  // sends these entries to the peer, or hands them out. `entries` is empty if the disk could not
  // read them. Returns false if the node must stop, because it has yet to apply these entries.
  bool entries_loaded(NodeId peer, Position first, std::vector<Entry> entries);
  // Appends a command to the log and returns its index. The command is committed if the entry that
  // is handed out at this index has the term of this call; otherwise it was overwritten.
  // `is_awaited`: other nodes wait for this entry. They are notified as soon as it is committed,
  // which takes an extra message. Otherwise they learn of it with the next message, which is a
  // heartbeat at the latest.
  std::expected<Index, Refusal> propose(Payload payload, bool is_awaited = true);
  // Starts a linearizable read (Thesis §6.4). Its id comes back in Effects::reads_granted or
  // reads_refused, or never if a message is lost. REQUIRES: `read_id` is higher than all earlier
  // ones, including those from before a restart, whose answers may still arrive.
  void read(std::uint64_t read_id);
  // Ends the turn and returns what the caller has to do.
  Effects take_effects(Instant now);
  // When the next turn is due, even without an event. The time may be in the past.
  Instant next_deadline() const;

  // Snapshots (Raft §7).

  // The metadata for a snapshot of the state after entry `index`. REQUIRES: the entry is committed,
  // and not older than the newest snapshot.
  SnapshotMeta meta_at(Index index) const;
  // A snapshot of the state after entry `last` is on disk, so older entries may be dropped. Two
  // parts of them are kept: about Config::log_tail_bytes, and what is needed by peers to which a
  // snapshot is being sent, as long as the log takes no more than `bytes_for_peers`. If `needed` is
  // not zero, the entries from there on are kept as if such a peer needed them.
  // `tail_bytes_max` lowers the first part. REQUIRES: entry `last` has been handed out.
  void compact(Index last, std::size_t bytes_for_peers = SIZE_MAX, Index needed = {},
               std::size_t tail_bytes_max = SIZE_MAX);
  // Leader: the peers that need a snapshot, because the entries they lack were dropped.
  std::vector<NodeId> peers_behind_log() const;
  // Leader: a snapshot that ends with entry `last` is being sent to the peer. The log after it is
  // kept until the peer has caught up, is removed, does not answer, or gets another snapshot.
  // Zero: no snapshot is being sent any more.
  void snapshot_sent(NodeId peer, Index last);
  // A snapshot from another node is on disk. Returns true if the caller must replace its state with
  // the snapshot, and false if all entries in it were committed here before. The leader gets an
  // acknowledgement in both cases.
  bool install(Instant now, const SnapshotMeta& snapshot);
  // The disk could not read entries that the log has. The caller must make a snapshot and then call
  // compact(), which drops these entries, so that peers which need them get the snapshot.
  bool has_unreadable_entries() const { return unreadable_ > log_.base().index; }

  // Membership changes (Raft §6) and leadership transfer.

  // Makes `membership` the first entry of a new cluster's log. REQUIRES: this node has no members
  // yet, and no other node begins this cluster.
  void begin_cluster(Instant now, const Membership& membership);
  // Makes `target` the new membership, through a joint phase if the voters differ. The caller sets
  // only the flags `votes`, `joins` and `replaces` of each member; the others are ignored. The
  // change is complete when a membership that is not joint is committed at the returned index or
  // after it. Until then other changes are refused, and so is a target without voters.
  std::expected<Index, Refusal> change_membership(Instant now, const Membership& target);
  // Transfers leadership to `target` (Thesis §3.10), or to the most caught-up voter that answers,
  // if `target` is zero. Proposals are refused until the transfer succeeds or
  // Config::election_timeout_min has passed. Returns false if this node is not the leader, if a
  // transfer is under way already, or if there is no suitable target.
  bool transfer(Instant now, NodeId target = {});

  // A transport with connections may report these events, which shorten the recovery.

  // The connection to the peer broke or was opened again: messages on their way may be lost.
  void link_reset(NodeId peer);
  // The peer closed all its connections, as the operating system does for a process that dies. If
  // the peer is our leader, this node asks for pre-votes soon and does not wait for the election
  // timeout. Nodes that still hear the leader refuse them, so an unstable link elects nobody.
  void peer_lost(Instant now, NodeId peer);

  // The state.

  NodeId id() const { return config_.id; }
  const Config& config() const { return config_; }
  Term term() const { return hard_state_.term; }
  NodeId voted_for() const { return hard_state_.voted_for; }
  NodeId leader() const;  // of this term; zero: not known
  bool is_leader() const { return std::holds_alternative<Leader>(role_); }
  bool is_candidate() const { return std::holds_alternative<Candidate>(role_); }
  bool is_pre_candidate() const { return std::holds_alternative<PreCandidate>(role_); }
  bool is_transferring() const;
  const Log& log() const { return log_; }
  // The last entry of the newest snapshot on disk.
  Position snapshot() const { return snapshot_; }
  const Membership& membership() const { return memberships_.current(); }
  Index membership_index() const { return memberships_.current_index(); }
  // The membership after the entry at `index`. REQUIRES: this entry is not older than the snapshot.
  const Membership& membership_at(Index index) const { return memberships_.at(index); }
  // This node was removed from the cluster and may stop. Becomes false if it is added again.
  bool is_removed() const { return removed_; }
  Index commit_index() const { return commit_index_; }
  Index durable_index() const { return durability_.durable_index(); }
  // Follower: the log equals the leader's up to here, maybe not yet on disk.
  Index verified_index() const { return verified_; }
  // While this is false, all messages of this node wait for its disk.
  bool is_term_durable() const { return durability_.is_durable(durability_.hard_state_ticket()); }
  // So many entries wait for the disk that no more should be appended: they would fill the memory
  // if the disk hangs. A follower in this state ignores new entries.
  bool is_disk_behind() const {
    return durability_.unwritten_bytes() > config_.unwritten_bytes_max;
  }
  // Leader: the last entry that each peer has acknowledged as on disk. Empty on other nodes.
  std::map<NodeId, Index> matches() const;
  // Leader: whether this node has heard from the member within Config::election_timeout_min.
  bool answers(Instant now, NodeId member) const;
  // When tick() has something to do next.
  Instant tick_due() const;
  // Set when there is evidence that Raft's safety is broken, such as two leaders in one term. The
  // core then does nothing more. The caller must stop the node, and a person must look at it.
  const std::optional<std::string>& fault() const { return fault_; }

  // Raft assumes that no disk is lost or put back to an earlier state. These optional calls
  // detect such a disk, and deal with it.

  Position votes_from() const { return hard_state_.votes_from; }
  // The last entry that this node, or an earlier process on its disk, has known to be committed.
  Position last_committed() const;
  // Makes each later batch carry the index of last_committed(), so that it survives a crash. This
  // is already on if the core starts with a Restored::logged_commit.
  void log_commits() { logs_commits_ = true; }
  // The value of SnapshotMeta::terms, which meta_at() leaves empty. It requires the same.
  std::vector<TermRun> terms_until(Index index) const;
  // Returns false if the leader's snapshot lacks entries that are committed here; see
  // is_contradicted(). To be called before the snapshot replaces anything on disk.
  bool accepts(const SnapshotMeta& snapshot);
  // The leader has an acknowledgement of this node for entries that this node does not have. So its
  // disk was put back to an earlier state, or has lost what it had confirmed. The node must not go
  // on with this log.
  bool has_forgotten() const { return has_forgotten_; }
  // The leader lacks entries that are committed here, which Raft rules out (§5.4.3). So a node
  // whose disk was put back has helped to elect it. This node can't follow it with this log.
  bool is_contradicted() const { return is_contradicted_; }
  // Whether this node's committed entries rule out that another node has committed this entry.
  bool conflicts_with(Position committed) const;
  // While this is set, the node drops all messages and does not campaign. This gives the caller
  // time to find out whether the disk was put back. REQUIRES: it is set before the first turn.
  void hold_back(Instant now, bool holds);
  // This node has started with a Restored::suspicion, and has not caught up since.
  bool is_suspect() const { return suspicion_.has_value(); }
  // Lets a suspect count again at once. Committed entries may be lost by that.
  void accept_loss(Instant now);

  // These calls are for tests and for the model checker.

  void check_invariants() const;

  // Passes all state that decides the core's future behaviour to a visitor, which may hash or print
  // it. The configuration and the random numbers are left out, and so is what only serves to
  // notice a disk that was put back. The types of the fields tell the visitor what is a node id, a
  // ticket or a time; private structs are aggregates.
  // REQUIRES: take_effects() was called after the last event.
  template <class Visitor>
  void describe(Visitor& visit) const {
    visit(hard_state_, log_, unreadable_, snapshot_, memberships_, commit_index_, handed_out_,
          replayed_, role_, election_deadline_, promised_until_, commit_limit_, verified_,
          durability_, removed_, has_forgotten_, is_contradicted_, suspicion_, is_held_back_,
          fault_);
  }

 private:
  // These classes hold the optional calls for follower leases and for a busy caller.
  friend class LeaseControl;
  friend class Hints;

  struct Follower {
    NodeId leader;                        // zero: not known
    std::optional<Instant> leader_heard;  // when its last message arrived
    std::set<std::uint64_t> reads_asked;  // read ids sent to the leader, not yet answered
    bool operator==(const Follower&) const = default;
  };
  struct PreCandidate {
    std::set<NodeId> granted;
    std::set<NodeId> suspects = {};  // among `granted`
    bool operator==(const PreCandidate&) const = default;
  };
  struct Candidate {
    std::set<NodeId> granted;
    std::set<NodeId> suspects;  // among `granted`
    bool operator==(const Candidate&) const = default;
  };
  struct PendingRead {
    NodeId from;  // zero: our own caller
    std::uint64_t read_id = 0;
    Index index;
    Round round;  // of the heartbeats that confirm it; zero: not sent yet
    bool operator==(const PendingRead&) const = default;
  };
  struct Transfer {
    NodeId target;
    Instant deadline;
    bool is_timeout_now_sent = false;
    bool operator==(const Transfer&) const = default;
  };
  struct SentRound {
    Round round;
    Instant sent;
    bool operator==(const SentRound&) const = default;
  };
  // A peer that has told this leader that its disk was put back.
  struct Suspect {
    std::uint64_t number = 0;
    Index clearing;  // the peer counts again when this entry is committed
    bool operator==(const Suspect&) const = default;
  };
  // This node's own disk was put back.
  struct Suspicion {
    std::uint64_t number = 0;
    // The entry that clears this node. It is unknown unless its term is the current one.
    Position clearing = {};
    bool operator==(const Suspicion&) const = default;
  };
  struct Leader {
    std::map<NodeId, Progress> peers;
    std::map<NodeId, Suspect> suspects;
    std::set<NodeId> to_notify;  // removed members that do not know of their removal yet
    Index term_start;            // the no-op; no read is answered before it is committed
    Index awaited;               // the last entry that other nodes wait for
    Round round;
    std::deque<SentRound> rounds_sent;  // oldest first; only for lease reads
    bool lease_is_void = false;         // a transfer target may win in spite of the promises
    Instant heartbeat_due;
    std::vector<PendingRead> reads;  // oldest first
    Instant reads_retry_at;          // then all peers are asked to confirm the reads
    // When the entries that the last turn has held back from spare peers must be sent.
    Instant held_until = Instant::max();
    std::optional<Transfer> transfer;
    Index commit_seen;         // the commit index at the last heartbeat
    Instant committed_at;      // when it last grew, or everything was committed
    Instant disk_transfer_at;  // earliest next transfer because of a stalled disk
    bool operator==(const Leader&) const = default;
  };

  // core.cpp: terms, the turn
  void dispatch(Instant now, NodeId from, const Message& message);
  bool admit(Instant now, NodeId from, const Message& message);
  bool answer_old_term(NodeId from, const Message& message);
  void set_term(Term term, NodeId voted_for);
  void hand_out_committed();
  std::span<const Entry> entries_for(NodeId node, Index first, LoadedEntries& loaded);
  // Sends the message when the newest term and vote are on disk, since each message names the term.
  void send(NodeId to, Message message);
  void send(NodeId to, Message message, Ticket needs);
  void trace(std::string line);
  void commit_to(Index index);
  void append_to_log(Entry entry);
  void note_membership(Index index, const Entry& entry);
  bool is_quorum_alone() const;
  // These two apply the functions of the current membership, with the suspects that are known.
  bool has_quorum(const auto& condition) const {
    return membership().has_quorum(condition, suspects());
  }
  auto reached_by_quorum(const auto& value_of) const {
    return membership().reached_by_quorum(value_of, suspects());
  }

  // election.cpp
  void become_follower(Instant now, Term term, NodeId leader);
  void become_pre_candidate(Instant now);
  void become_candidate(Instant now, bool forced);
  void become_leader(Instant now);
  void reset_election_timer(Instant now);
  Instant soon_after(Instant now);
  bool hears_leader(Instant now) const;
  bool may_campaign() const;
  void ask_voters(const VoteRequest& request);
  void count_votes(Instant now);
  void on(Instant now, NodeId from, const VoteRequest& request);
  void on(Instant now, NodeId from, const VoteResponse& response);
  void on(Instant now, NodeId from, const TimeoutNow& message);

  // follower.cpp
  void on(Instant now, NodeId from, const AppendRequest& request);
  void on(Instant now, NodeId from, const Heartbeat& heartbeat);
  bool follow(Instant now, NodeId leader);
  void truncate_from(Index index);
  void refuse_append(NodeId leader, Index prev_index);

  // contradiction.cpp
  bool differs(Position theirs) const;
  bool contradicts(const AppendRequest& request) const;

  // suspects.cpp
  std::set<NodeId> suspects() const;
  bool must_tell_suspicion() const;
  void tell_suspicion(Instant now, NodeId leader);
  void on(Instant now, NodeId from, const SuspicionRequest& request);
  void on(Instant now, NodeId from, const SuspicionResponse& response);
  void maybe_clear_suspicion();

  // leader.cpp
  void on(Instant now, NodeId from, const AppendResponse& response);
  void on(Instant now, NodeId from, const HeartbeatResponse& response);
  void tick_leader(Instant now);
  bool maybe_step_down_as_stuck(Instant now);
  void replicate(Instant now);
  bool is_spare(NodeId node, const Progress& peer) const;
  void send_entries(Instant now, NodeId to, Progress& peer);
  void broadcast_heartbeat(Instant now);
  void begin_round(Instant now);
  void ask_for_reads(Instant now);
  void send_heartbeat(Instant now, NodeId to, Progress& peer);
  Index match_of(NodeId peer) const;
  Index stored_index() const;
  void maybe_advance_commit();
  void maybe_finish_transfer(NodeId peer);
  NodeId best_successor(Instant now) const;
  void refuse_own_reads();

  // membership_change.cpp
  Index append_membership(Instant now, const Membership& membership);
  void maybe_continue_change(Instant now);
  void maybe_promote(Instant now);
  void follow_membership(Instant now);
  void step_down_after_removal(Instant now);
  void notify_if_removed(NodeId node, const Message& message);
  void on(Instant now, NodeId from, const Removed& message);

  // snapshots.cpp
  void reset_log(Position base);
  Index first_needed_by_peers() const;

  // reads.cpp
  void on(Instant now, NodeId from, const ReadIndexRequest& request);
  void on(Instant now, NodeId from, const ReadIndexResponse& response);
  void extend_lease(Progress& peer, const HeartbeatResponse& response);
  Instant lease_end() const;
  void start_reads(Instant now);
  void maybe_grant_reads();
  void answer_read(const PendingRead& read, bool granted);

  Config config_;
  Prng prng_;
  HardState hard_state_;
  Log log_;
  Index unreadable_;                     // up to here, the disk may be unable to read entries
  Position snapshot_;                    // the last entry of the newest snapshot on disk
  std::vector<TermRun> snapshot_terms_;  // see SnapshotMeta::terms
  MembershipLog memberships_;
  Index commit_index_;
  Index committed_before_;        // by an earlier process; see last_committed()
  Index handed_out_;              // take_effects() has returned the committed entries up to here
  bool holds_committed_ = false;  // see Hints::hold_committed()
  LoadedEntries replayed_;        // after a restart: the next entries to hand out
  std::variant<Follower, PreCandidate, Candidate, Leader> role_;
  Instant election_deadline_;
  Instant promised_until_;             // lease reads: this node votes for nobody before this time
  std::optional<Index> commit_limit_;  // see LeaseControl::limit_commits()
  Index verified_;                     // see verified_index()
  Durability durability_;
  bool removed_ = false;
  bool has_forgotten_ = false;
  bool is_contradicted_ = false;
  bool logs_commits_ = false;
  bool is_held_back_ = false;
  std::optional<Suspicion> suspicion_;
  std::optional<std::string> fault_;
  std::set<NodeId> peers_behind_;   // see Hints::set_peers_behind()
  std::set<NodeId> kept_learners_;  // see Hints::keep_learners()
  Effects effects_;
};

}  // namespace holdfast::raft
