#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/address.hpp"
#include "base/time.hpp"
#include "config/options.hpp"
#include "frontend/core/audit_entry.hpp"
#include "frontend/core/client_state.hpp"
#include "frontend/core/router.hpp"
#include "frontend/shared/abandoned_writes.hpp"
#include "frontend/shared/cold_pace.hpp"
#include "frontend/shared/cursors.hpp"
#include "frontend/shared/index_pace.hpp"
#include "frontend/shared/login_delays.hpp"
#include "frontend/shared/pop_ledger.hpp"
#include "frontend/shared/script_sources.hpp"
#include "frontend/shared/statistics.hpp"
#include "frontend/shared/subscriptions.hpp"
#include "frontend/shared/tracking.hpp"
#include "frontend/shared/waiters.hpp"
#include "health/facts.hpp"
#include "kv/core/call.hpp"
#include "replica/replica.hpp"

namespace holdfast::frontend {

// `at` is a recent time, from which the request's timeout counts. Without it, the node reads its
// clock, which takes a twentieth of a short command's time.
struct Write {
  const kv::Call& call;
  std::optional<Instant> at = {};
};
struct Read {
  const kv::Call& call;
  // Zero means linearizable. Otherwise the read may use a state that was the newest one at most
  // this long ago.
  Duration max_stale = {};
  replica::ReplyEncoder encode = nullptr;  // see replica::Replica::submit_read()
  std::optional<Instant> at = {};          // as for Write
  bool is_for_login = false;               // a shard that has stopped serving answers it too
};
// Merges or packs the results of a search on another thread. submit() moves the job away.
struct LongMerge {
  replica::LongRead& job;
};
// Runs a local command at other nodes; see answer_peer(). The client's reply is combine() of
// `own_reply` and the replies that arrive in time.
struct AskPeers {
  std::vector<NodeId> nodes;
  kv::Args words;
  std::optional<kv::Reply> own_reply;
  kv::Reply (*combine)(std::vector<kv::Reply> replies);
  // If it is set, it is the client's reply unless all nodes answer.
  std::optional<kv::Reply> if_unanswered = {};
};
// A request of a connection to the replica. The views in it are valid only during submit().
using Request =
    std::variant<Write, Read, LongMerge, replica::MemberRequest, replica::SnapshotRequest,
                 replica::FetchRequest, replica::EntriesRequest, AskPeers>;

// The replica of this node.
class LocalReplica {
 public:
  virtual ~LocalReplica() = default;
  // Submits a request. Its reply is passed to Connection::complete(), never before this call has
  // returned.
  virtual void submit(replica::RequestKey key, const Request& request) = 0;
  // See replica::Replica::read_at_once() and replica::DiskSpace::can_commit().
  virtual std::optional<kv::Reply> read_at_once(const kv::Call& call) = 0;
  virtual bool can_log_reads() const = 0;
  // Whether the disks make this node refuse every request that needs the log.
  virtual bool is_log_blocked() const { return false; }
  // The client no longer wants what this write takes for it. See replica::WriteQueue::cancel().
  virtual void cancel_write(replica::RequestKey key) = 0;
  // None of the client's writes may be sent from now on; see replica::WriteQueue::withdraw().
  virtual void withdraw_writes(std::uint64_t /*client*/) {}
  // The client is gone. Its searches that have not begun, at any shard, may end with an error.
  virtual void cancel_searches(std::uint64_t /*client*/) {}
  virtual replica::Status status() const = 0;
  virtual std::uint64_t state_digest() = 0;
  // Whether this node knows a leader, and has applied all entries from before its start.
  virtual bool is_current() const = 0;
  virtual bool may_be_wrong() const { return false; }  // see replica::StateCheck
  // Whether any user was changed, also by entries that are not applied yet since the start.
  virtual bool has_users() const = 0;
  // Whether entries from before the start that are not applied yet may change users.
  virtual bool may_have_newer_users() const { return false; }
};

// Whether this node is in contact with a leader.
enum class Link : std::uint8_t {
  kNoCluster,  // the node knows no members yet
  kUp,
  kElecting,  // not for a moment
  kCutOff,    // not for several seconds, so clients should go elsewhere
};

// A member as this node knows it.
struct NodeState {
  bool is_up = false;       // it is connected, and has not been silent for long
  bool is_current = false;  // see LocalReplica::is_current()
  Index applied = {};
  std::uint64_t unapplied = 0;  // see wire::Report
  Duration silence = {};        // since its last message
  std::optional<Address> sentinel_address = {};
  std::optional<Address> replica_address = {};  // see ClientState::sees_true_role
  std::optional<Address> shard_address = {};
  bool is_unready = false;  // it starts, joins, catches up, stops, or is cut off

  bool can_serve() const { return is_up && !is_unready; }
};

// A shard as this node knows it.
struct ShardStatus {
  kv::ShardGroup group;
  std::set<NodeId> up;
  NodeId leader;
  NodeId contact;  // takes its requests, also during an election; zero if the shard is down
  Term term;
  Index applied;
  std::uint64_t keys = 0;  // in the sharded database
  std::uint64_t memory_bytes = 0;
  bool agrees = false;  // it is up, and its nodes have the same slots and catalog as this one
  Duration disagrees_for = {};
  std::int64_t clock_ahead_ms = 0;  // of this node's wall clock
  kv::MoveStatus moves = {};
  std::vector<kv::ShardNode> learners = {};
  std::set<NodeId> unready = {};  // the members that are down, or can't serve clients
  kv::StopReason stop = kv::StopReason::kNone;
  std::uint64_t catalog_version = 0;
  std::uint64_t generation = 0;  // see kv::ShardRecovery
  std::uint64_t backup_tag = 0;  // of this node's own shard; see storage::backup_tag_of()
  bool has_answered = false;     // one of its nodes has sent a hello, even with a refusal
  std::string_view health = {};  // see node::ShardReport; valid until the next report arrives
};

// The nodes of the cluster, as this one knows them.
class Cluster {
 public:
  virtual ~Cluster() = default;
  // Zero if there is no leader. Cheaper than LocalReplica::status().
  virtual NodeId leader() const = 0;
  // The address at which a node serves clients. Returns nullopt if this node has not been connected
  // to that node yet.
  virtual std::optional<Address> client_address(NodeId node) const = 0;
  virtual NodeState state_of(NodeId node) const = 0;
  virtual Link link() const = 0;
  // Whether this node lacks so much that a read would wait for long.
  virtual bool is_catching_up() const { return false; }
  virtual bool is_shard_stopped() const { return false; }
  virtual ShardStatus shard_status(ShardId /*shard*/) const { return {}; }
  virtual health::View health_view() = 0;
  // A client has saved a whole backup of the cluster.
  virtual void note_backup() {}
  // If the cluster waits because this node's disk was put back, lets this node count again, and
  // returns true.
  virtual bool accept_loss() { return false; }
  // Returns the reply to RAFT TRANSFER. If `target` is zero, any follower may become the leader.
  virtual kv::Reply transfer_leadership(NodeId target) = 0;
  // Drops all messages to and from these peers (RAFT CUT), and returns the reply. An empty list
  // ends this (RAFT HEAL). Refused unless --enable-fault-injection is given.
  virtual kv::Reply cut_peers(const std::vector<NodeId>& peers) = 0;
};

// INFO reports these background activities of a node, and their times.
struct Activities {
  // The last time at which the node led, or followed a leader without needing a snapshot.
  std::optional<Instant> linked_at = {};
  // The last times at which it was seen not to load data, and not to make a snapshot.
  Instant not_loading_at = {};
  Instant not_saving_at = {};
  std::optional<Duration> last_snapshot_time = {};
  std::optional<Instant> defragmenting_since = {};
  Duration defragmenting_time = {};  // of the walks that have ended
  std::uint64_t blocks_seen = 0;     // by all walks
  std::uint64_t blocks_moved = 0;
};

// The process in which this node runs.
class Process {
 public:
  virtual ~Process() = default;
  virtual std::uint64_t unix_time_us() const = 0;
  // Bytes that the process has allocated. The call is cheap, and takes constant time. The result
  // includes all that this thread has allocated, but may lack the last 20 ms of other threads.
  virtual std::size_t used_memory() const = 0;
  // Lines "name:value" for INFO about the process: uptime, memory, process id, port.
  virtual std::vector<std::pair<std::string, std::string>> process_info() const = 0;
  virtual void reset_statistics() {}  // among those lines, for CONFIG RESETSTAT
  virtual Activities activities() const { return {}; }
  // Changes settings of this node. If the machine can't follow, returns why and changes nothing.
  virtual std::optional<std::string> change_settings(const config::Change& change) = 0;
  virtual void shutdown() = 0;
  virtual void sleep(Duration duration) = 0;  // blocks the whole node (DEBUG SLEEP)
};

// All connections of this node.
class ConnectedClients {
 public:
  virtual ~ConnectedClients() = default;
  virtual bool has_client(std::uint64_t id) const = 0;  // also a far one; see is_far_client()
  // Visits the open connections, in an unspecified order.
  using Visit = std::function<void(const ClientState&, const ConnectionLoad&)>;
  virtual void for_each(const Visit& visit) const = 0;
  // Sends a line to every connection that runs MONITOR.
  virtual void notify_monitors(const std::string& line) = 0;
  // The text of CLIENT LIST, with a line for each connection that matches.
  virtual std::string list(Instant now, const ClientFilter& filter) const = 0;
  // Closes the connections that match at the end of the turn, and returns their number.
  virtual std::size_t kill(const ClientFilter& filter) = 0;
  // Ends the command in which a client waits, with this reply unless it gets something just now.
  // Returns false if the client does not wait.
  virtual bool end_wait(Instant now, std::uint64_t id, const kv::Reply& reply) = 0;
  // Submits the tries of the clients that Waiters::take_ready() names.
  virtual void let_waiters_try(Instant now) = 0;
};

// Tells the operator what clients have done.
class AuditLog {
 public:
  virtual ~AuditLog() = default;
  virtual void record(const AuditEntry& entry) = 0;
  // A client at this address sent a wrong password. `user` is empty if there is no such user.
  virtual void report_wrong_password(const std::string& address, std::string_view user) = 0;
  // A client asked for a command of Redis that Holdfast does not have, for example "client|pause".
  virtual void report_missing_command(const std::string& client, std::string_view command) = 0;
  // The connection of the client at this address was closed because it took too much memory.
  // `reason` continues the sentence "The connection was closed, because …".
  virtual void report_closed_client(const std::string& address, const std::string& reason) = 0;
};

// The state that all connections of a node share. It is not replicated.
struct SharedState {
  // Set by CLIENT PAUSE. Until then, commands of clients wait, or only those that may write.
  struct Pause {
    Instant until;
    bool only_writes = false;
    std::set<std::uint64_t> clients = {};  // that wait
  };

  Statistics statistics;
  Subscriptions subscriptions;
  Tracking tracking;
  Waiters waiters;
  AbandonedWrites abandoned_writes;
  PopLedger pops;
  LoginDelays login_delays;
  ScriptSources script_sources;
  Cursors cursors;
  IndexPace index_pace;
  ColdPace cold_pace;
  // The requests that wait for other shards take so many bytes, in all and by shard.
  std::size_t forwarded_bytes = 0;
  std::array<std::size_t, kShardsMax + 1> forwarded_bytes_by_shard = {};
  std::optional<Pause> pause;
  std::set<Library> libraries;  // that have connected since the start, except at the shard port
  std::map<std::string_view, std::string> search_options;  // from FT.CONFIG SET, without an effect
};

struct NodeServices;
struct Settings;
// The port for data, as the sentinel port knows it: only to check passwords.
struct DataPort {
  const Settings& settings;
  const NodeServices& services;
};

// The parts of a node that its connections use.
struct NodeServices {
  const kv::StateMachine& machine;  // as of the last applied entry; newer ones may be committed
  SharedState& shared;
  LocalReplica& replica;
  Cluster& cluster;
  Process& process;
  ConnectedClients& clients;
  AuditLog& audit;
  const DataPort* data = nullptr;  // only for the connections of the sentinel port
  Router* router = nullptr;        // only for all others

  bool is_sentinel() const { return data != nullptr; }
};

}  // namespace holdfast::frontend
