#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <variant>

#include "kv/core/command.hpp"
#include "raft/core.hpp"
#include "replica/backlog.hpp"
#include "replica/core/output.hpp"
#include "replica/core/types.hpp"
#include "replica/members/elections.hpp"
#include "replica/members/member_queue.hpp"
#include "replica/members/state_check.hpp"
#include "replica/time/timekeeper.hpp"
#include "storage/disk/disk_reserve.hpp"
#include "storage/doubt_file.hpp"
#include "wire/messages.hpp"

namespace holdfast::replica {

class DataLimit;
class LocalReads;
class MemberPressures;

inline constexpr Duration kWorkPatienceMin = std::chrono::minutes(1);
// No request takes this long to execute, even on a busy machine. A node that works for longer
// hangs.
Duration work_patience(const kv::StateMachine& machine);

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

// A request of an operator or a tool. For the reply to a MemberRequest, see MemberQueue.
using AdminRequest = std::variant<MemberRequest, SnapshotRequest, FetchRequest, EntriesRequest>;

// The result of one of Output::snapshot_jobs, Output::long_reads or Output::cold_reads.
using JobResult = std::variant<SnapshotResult, Completion, kv::ColdRead>;

namespace link {
// The node, which may not be a member yet, has connected.
struct Connected {
  std::uint64_t directory = 0;  // the id of its data folder
};
// A connection to the peer was closed or opened, so messages may have been lost.
struct Reset {};
// The peer has closed all its connections, so its process has probably ended.
struct Lost {};
// Part of a large message from the peer has arrived. Its heartbeats wait behind that message.
struct Sending {};
}  // namespace link
using LinkEvent = std::variant<link::Connected, link::Reset, link::Lost, link::Sending>;

// The room of a node with data tiering, and the memory that cooling does not free.
struct TieringRoom {
  kv::MemberRoom declared;         // this node must report it to the cluster
  std::uint64_t pinned_bytes = 0;  // see DataLimit::pinned_bytes()
  std::uint64_t buffer_bytes = 0;  // see CoolingPlanner::buffer_bytes()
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
  void submit_admin(Instant now, RequestKey key, AdminRequest request);
  // The client's connection is closed, so its reads need no replies. Its writes still go on, and
  // the caller must ignore the completions that still come.
  void forget_client(std::uint64_t client);
  // The client's connection is closed, but its requests need completions. The searches that have
  // not begun may end with an error.
  void cancel_searches(std::uint64_t client);

  // A message from the peer that named itself `from` in its connection's handshake.
  void receive(Instant now, NodeId from, wire::PeerMessage message);
  void link_changed(Instant now, NodeId peer, LinkEvent event);
  // The results of snapshot jobs must come in the order of the jobs.
  void job_done(Instant now, JobResult result);
  // All batches of Output::persist up to this ticket are durable.
  void persisted(Instant now, Ticket ticket);

  // Tells the limits of memory; to be called in each turn. Writes that are sent from now on may use
  // what is left of them; see kv::MemoryBudget. `heap_bytes` is called only if writes wait.
  void set_memory(const MemoryLimits& limits, const std::function<std::uint64_t()>& heap_bytes);
  // Which events Output::notices must contain from now on. Each costs a copy of its text. With
  // `changes`, completions also name the keys that scripts have read.
  void set_interest(kv::ApplyEvents::Interest interest);
  // While this is set, no entry is applied and no read is executed, because the clients have no
  // room for the results.
  void hold_results(bool holds);
  void set_disk_room(storage::DiskRoom room);
  void set_disk_bytes(DiskBytes bytes);
  void set_peer_hints(PeerHints hints);
  // All members know this version of the rules for log entries, so the leader may put them in
  // force; see kv::kRules. Zero: the versions of some members are not known. A change of the
  // membership by this node sets it to zero.
  void set_known_rules(std::uint32_t version);

  // Handles timeouts. To be called at tick_due() or soon after; earlier calls do no harm.
  void tick(Instant now);
  Instant tick_due() const;  // Instant::max() if never
  // When the next turn must begin even if no input arrives; Instant::max() if never.
  Instant next_deadline() const;
  // If Backlog::has_entries(), the caller may call this before take_output(). It applies nothing,
  // and returns only Output::persist and Output::messages, for which the disk and the peers are
  // waiting, and during a replay of the log the job that loads its next entries.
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

  Status status() const;
  // Whether this node knows a leader, and has applied all entries from before its start.
  bool is_current() const;
  // Whether it has applied those entries, is a full member, and has sound data. An election does
  // not change that.
  bool is_ready() const;
  bool is_receiving_snapshot() const;
  TieringRoom tiering_room() const;
  // A hash of the state at status().applied_index, which is the same on all nodes. Zero while a
  // received snapshot is installed.
  std::uint64_t digest();

  // The state as of the last applied entry. The reference stays valid when a snapshot is loaded. If
  // Config::rules is lower than its rules(), this node applies no further entry and must be
  // stopped.
  const kv::StateMachine& machine() const;
  // REQUIRES: the caller changes nothing that is replicated. It may compact the memory, for
  // example.
  kv::StateMachine& machine_for_upkeep();
  const raft::Core& core() const;
  const Backlog& backlog() const;
  const DiskSpace& disks() const;
  const DataLimit& data_limit() const;
  const MemberPressures& pressures() const;
  const StateCheck& state_check() const;
  Elections& elections();
  Timekeeper& time();
  WriteQueue& writes();  // to cancel or withdraw submitted writes, or to send them again
  LocalReads& local_reads();
  const LocalReads& local_reads() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace holdfast::replica
