#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kv/core/command.hpp"
#include "raft/core.hpp"
#include "replica/core/output.hpp"
#include "replica/core/types.hpp"
#include "replica/members/member_queue.hpp"
#include "replica/time/cluster_clock.hpp"
#include "storage/disk/disk_reserve.hpp"
#include "storage/doubt_file.hpp"
#include "wire/messages.hpp"

namespace holdfast::replica {

class LocalReads;

// See Replica::work_patience().
inline constexpr Duration kWorkPatienceMin = std::chrono::minutes(1);

// The state from which a node starts, before it applies its log.
struct InitialState {
  std::optional<kv::StateMachine> state = {};  // built from `snapshot`; nothing if there is none
  storage::SnapshotId snapshot = {};           // the newest one on disk; number zero if none
  bool log_changes_users = false;              // may also be true if the log does not
  // The next three fields are for data tiering. Without `loaded_values`, the node cools nothing.
  std::shared_ptr<kv::LoadedValues> loaded_values = {};
  std::size_t cold_files = 0;
  bool has_cooled = false;  // see result::LoadedSnapshot
  std::optional<storage::Doubt> doubt = {};
};

// The logic of one node: the Raft core, the state machine, and the client requests that wait for
// them. A Replica has no clock, thread or I/O of its own, so the server and the simulator run the
// same code.
//
// The caller works in turns. A turn is any number of calls that bring input, followed by one
// take_output(), whose result the caller must carry out. All writes of a turn share a log entry.
// `now` must never go back.
//
// Every submitted request gets exactly one completion, unless forget_client() was called. It is the
// command's reply, or one of these errors after Config::request_timeout, or later if it has waited
// for a long command:
//   -CLUSTERDOWN …  the command was not executed and will not be,
//   -UNKNOWN …      the command may have been executed, or may still be for a short time.
class Replica {
 public:
  // `nonce` must differ from the nonces of all earlier processes of this node. `initial` must be
  // the state that `restored.snapshot` describes.
  Replica(Config config, raft::Restored restored, std::uint64_t nonce, Instant now,
          InitialState initial = {});
  ~Replica();

  // Submits a write on any node; a follower forwards it to the leader. `args` are the command's
  // name and arguments. Writes are applied in the order in which they are submitted.
  // REQUIRES: the command exists, writes, and has a valid number of arguments.
  void submit_write(Instant now, RequestKey key, const kv::Call& call);
  // Tells the limits of memory; to be called in each turn. Writes that are sent from now on may use
  // what is left of them; see kv::MemoryBudget. `heap_bytes` is called only if writes wait.
  void set_memory(const MemoryLimits& limits, const std::function<std::uint64_t()>& heap_bytes);
  // See the functions of kv::StateMachine.
  void sweep(std::uint64_t members);
  bool compact(collection::Compaction& compaction);
  // The client no longer wants what this blocking command takes for it, for example because it is
  // gone. Unless the write is in the log already, it will change nothing, and its reply is null.
  // Does nothing if there is no such write.
  void cancel_write(RequestKey key);
  // See WriteQueue::withdraw() and withdraw_if().
  void withdraw_writes(std::uint64_t client);
  void withdraw_writes_if(const std::function<bool(std::uint64_t client)>& is_meant);
  // The leader has dropped the batches that are under way.
  void send_writes_again();
  // Submits a read on any node. The read is linearizable: it sees every write that any node
  // acknowledged before `now`. With `max_stale` above zero it may miss writes that were
  // acknowledged in the last `max_stale` before `now`. With `encode` it may become a LongRead.
  // Without, it is also a barrier: this node applies all those writes first, whatever their keys.
  // REQUIRES: the clock showed `now` after the read had arrived.
  void submit_read(Instant now, RequestKey key, const kv::Call& call, Duration max_stale = {},
                   ReplyEncoder encode = nullptr);
  // Submits a barrier for a login. A node in doubt answers it too, because an operator must be able
  // to remove the faulty member.
  void submit_login_read(Instant now, RequestKey key, const kv::Call& call);
  // Returns the reply to a read with flag::kFast, unless it must be submitted. Requires the same,
  // and that the client has no other request.
  std::optional<kv::Reply> read_at_once(Instant now, const kv::Call& call);
  // Runs work that needs no state. REQUIRES: the client has no other long read.
  void submit_long_read(Instant now, LongRead job);
  // See raft::Core::begin_cluster().
  void begin_cluster(Instant now, const raft::Membership& membership);
  // Changes the membership. Completed when the change is committed, or with an error if this node
  // is not the leader or the change is impossible.
  void submit_member(Instant now, RequestKey key, MemberRequest request);
  // Makes a snapshot even if the log is small. Completed when the snapshot is durable.
  void submit_snapshot(Instant now, RequestKey key);
  // Reads a part of a snapshot's file. The reply is an array: index and term of the snapshot's last
  // entry, the snapshot's number, the file's size in bytes, and the requested bytes. The error
  // "SNAPSHOTGONE …" means that this snapshot was deleted.
  void submit_fetch(RequestKey key, const FetchRequest& request);
  // Reads committed log entries; ArchiveFeed describes the reply.
  void submit_entries(Instant now, RequestKey key, EntriesRequest request);
  // Which events Output::notices must contain from now on. Each costs a copy of its text. With
  // `changes`, completions also name the keys that scripts have read.
  void set_interest(kv::ApplyEvents::Interest interest);
  // While this is set, no entry is applied and no read is executed, because the clients have no
  // room for the results.
  void hold_results(bool holds);
  // The client's connection is closed, so its reads need no replies. Its writes still go on, and
  // the caller must ignore the completions that still come.
  void forget_client(std::uint64_t client);
  // The client's connection is closed, but its requests need completions. The searches that have
  // not begun may end with an error.
  void cancel_searches(std::uint64_t client);

  // A message from the peer that named itself `from` in its connection's handshake.
  void receive(Instant now, NodeId from, wire::PeerMessage message);
  // A connection to the peer was closed or opened, so messages may have been lost.
  void link_reset(Instant now, NodeId peer);
  // The peer has closed all its connections, so its process has probably ended.
  void peer_lost(Instant now, NodeId peer);
  // Part of a large message from the peer has arrived. Its heartbeats wait behind that message.
  void peer_is_sending(Instant now, NodeId peer);
  // The node, which may not be a member yet, has connected. `directory` is the id of its data
  // folder.
  void peer_connected(NodeId peer, std::uint64_t directory);
  // The result of a job in Output::snapshot_jobs. Results must come in the order of the jobs.
  void snapshot_done(Instant now, SnapshotResult result);
  // The result of one of Output::long_reads.
  void read_done(Completion completion);
  // The result of one of Output::cold_reads.
  void cold_read_done(kv::ColdRead read);
  // `wait` is used for each cold value that was not fetched ahead, and so blocks the caller's
  // thread.
  void set_disk_wait(kv::LoadedValues::DiskWait wait);
  // All batches of Output::persist up to this ticket are durable.
  void persisted(Instant now, Ticket ticket);
  void set_disk_room(storage::DiskRoom room);
  // The log, the snapshots and the cold files may take this many bytes together.
  void set_disk_bytes(std::uint64_t bytes);
  // The room that this node must report to the cluster while data tiering is on.
  kv::MemberRoom own_room() const;
  // These return DataLimit::pinned_bytes() and CoolingPlanner::buffer_bytes().
  std::uint64_t pinned_bytes() const;
  std::uint64_t cooling_buffer_bytes() const;
  // Starts to transfer leadership to `target`, or to the follower with the longest log if `target`
  // is zero. False if this node is not the leader, the target can't become one, or can_elect() is
  // false. The transfer succeeds or is given up within an election timeout.
  bool transfer_leadership(Instant now, NodeId target = {});
  // See the functions of raft::Core.
  void hold_back(Instant now, bool holds);
  void accept_loss(Instant now);
  void set_peer_hints(PeerHints hints);
  // All members know this version of the rules for log entries, so the leader may put them in
  // force; see kv::kRules. Zero: the versions of some members are not known. A change of the
  // membership by this node sets it to zero.
  void set_known_rules(std::uint32_t version);
  // Sets this node's wall clock, in milliseconds of Unix time. To be called at the start and then
  // about once a second, because the expiry of keys depends on it (see ClusterClock). Peers tell
  // their wall clocks in their reports.
  void set_unix_time(Instant now, std::uint64_t unix_ms);
  // Handles timeouts. To be called at tick_due() or soon after; earlier calls do no harm.
  void tick(Instant now);
  Instant tick_due() const;  // Instant::max() if never
  // When the next turn must begin even if no input arrives; Instant::max() if never.
  Instant next_deadline() const;

  // True if there are committed entries to apply, which may take a while. The caller may then first
  // call take_urgent(), which applies nothing: it returns only Output::persist and
  // Output::messages, for which the disk and the peers are waiting, and during a replay of the log
  // the job that loads its next entries.
  bool is_behind() const;
  Output take_urgent(Instant now);
  // Ends the turn: applies committed entries and returns everything that the caller must do.
  Output take_output(Instant now);
  // The replica's fields of the report that the caller must send to all other members after
  // take_output(). They are empty if there is no news. `is_complete` must be true at least every
  // wire::kReportInterval, and the caller must then add its wall clock.
  wire::Report take_report(Instant now, bool is_complete);
  // take_output() ran from `begin` to `end`. If that was long, the requests that have waited
  // meanwhile get more time; see DeadlineExtension.
  void turn_took(Instant begin, Instant end);
  // No request takes this long to execute, even on a busy machine. A node that works for longer
  // hangs.
  Duration work_patience() const;

  Status status() const;
  const kv::Removals& removals() const;  // the same as in status(), but faster
  // The state as of the last applied entry. The reference stays valid when a snapshot is loaded. If
  // Config::rules is lower than its rules(), this node applies no further entry and must be
  // stopped.
  const kv::StateMachine& machine() const;
  void note_caught_up();  // see kv::Indexer::note_caught_up()
  const WallClocks& wall_clocks() const;
  LocalReads& local_reads();
  const LocalReads& local_reads() const;
  bool can_log_reads() const;  // false if the disks would refuse even a read in the log
  bool can_elect() const;      // false if too few disks could store the votes for another leader
  // These say why the disks make this node refuse linearizable reads, or writes that add data. They
  // return an empty text if that is not the case.
  std::string read_refusal() const;
  std::string write_refusal() const;
  // Whether this node knows a leader, and has applied all entries from before its start.
  bool is_current() const;
  // Whether it has applied those entries, is a full member, and has sound data. An election does
  // not change that.
  bool is_ready() const;
  bool is_receiving_snapshot() const;
  std::size_t pending_bytes() const;  // the same as in status(), but faster
  // Whether writes wait here to be forwarded or proposed.
  bool has_unsent_writes() const;
  // Whether a write that got UNKNOWN, or one of an earlier process, may still be executed.
  bool has_writes_in_doubt() const;
  // This node's writes are numbered from 1. All up to last_finished_write() have their replies.
  std::uint64_t last_submitted_write() const;
  std::uint64_t last_finished_write() const;
  Instant oldest_write_at() const;  // see WriteQueue::oldest_added_at()
  // Whether this node refuses all requests because its data differs from that of other members, and
  // the text that says so; see StateCheck.
  bool may_be_wrong() const;
  std::string objection_to_data() const;
  // If this node's data is damaged: the nodes with the right data, which are a majority. Otherwise
  // empty. A damaged node refuses all requests, and must get the data of the others.
  const std::set<NodeId>& healthy_nodes() const;
  // True if this node may wait for its disk without making anybody else wait: a follower without
  // requests, or a leader whose disk writes the only request there is.
  bool is_free() const;
  const raft::Core& core() const;  // for status output and tests
  // A hash of the state at status().applied_index, which is the same on all nodes. Zero while a
  // received snapshot is installed.
  std::uint64_t digest();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace holdfast::replica
