#pragma once

#include <fmt/format.h>

#include "frontend/core/node_services.hpp"
#include "frontend/core/settings.hpp"
#include "kv/shards/moves.hpp"
#include "node/core/environment.hpp"
#include "node/core/exit.hpp"
#include "node/core/options.hpp"
#include "node/core/own_writes.hpp"
#include "node/core/peer_reports.hpp"
#include "node/core/peers.hpp"
#include "replica/replica.hpp"
#include "wire/older_reports.hpp"

namespace holdfast::node {

// A node starts with this information.
struct Start {
  Address client_address;           // where clients reach this node
  Address peer_address;             // where peers reach this node
  std::uint64_t directory = 0;      // the id of the data folder
  bool may_begin_cluster = false;   // see Recovered
  bool has_data_set_aside = false;  // see storage::DataFolder::was_set_aside()
  raft::Restored restored;          // read from the data folder
  replica::InitialState initial;
  std::uint64_t seed = 0;  // random, and different at each start
  // See wire::Hello.
  std::optional<Address> sentinel_address = {};
  std::optional<Address> replica_address = {};
  std::optional<Address> shard_address = {};
};

// The state that all parts of a Node work on. A test of one part needs only this and an
// Environment.
struct Context {
  // Takes `start.restored` and `start.initial.state`. REQUIRES: the references outlive this object.
  Context(const Options& settings, Start& start, Environment& machine);

  Instant now() const { return environment.now(); }
  std::uint64_t unix_ms() const { return environment.unix_time_us() / 1000; }
  const raft::Core& raft() const { return replica.core(); }
  std::uint32_t rules() const { return replica.machine().rules(); }
  // Returns `address` with a wildcard host, such as 0.0.0.0, replaced by the host at which peers
  // reach `node`, or nullopt if that host is unknown. A node reports a wildcard if it listens on
  // all interfaces and advertises no address. If all members are on one machine, the wildcard is
  // kept.
  std::optional<Address> reachable(NodeId node, std::optional<Address> address) const;
  std::optional<Address> client_address(NodeId node) const {
    return reachable(node, peers.client_address(node));
  }
  // The client address of the leader if that is another node, otherwise of any connected member.
  std::optional<Address> address_to_move_to() const;
  // Whether the node is connected, and has not been silent for long. True for this node itself.
  bool is_up(NodeId node) const;
  // Whether clients may be sent to `node`. For a peer, this relies on its last report.
  bool can_serve(NodeId node) const;
  // Whether this node follows a leader, but lags so far behind that a read would wait long.
  bool is_catching_up() const;
  const wire::ServingState* serving_state_of(NodeId peer) const;  // null if not reported
  // Whether this node and `peer` both run versions that send serving states and answer questions.
  bool knows_reports(NodeId peer) const;
  wire::OlderPeer as_older_peer(NodeId peer) const;
  // Appends the report to `messages`, in a form that the peer understands.
  void add_report(std::vector<replica::Outgoing>& messages, NodeId peer, wire::Report report) const;
  // Returns the timestamp for a request to the replica, which requires that these never decrease.
  Instant submission_time(std::optional<Instant> known = {}) {
    return submitted_at = std::max(submitted_at, known ? *known : now());
  }
  // The longest time that a client's request can take, including its wait behind long commands.
  Duration work_time_max() const {
    return replica.work_patience() + 2 * options.replica.request_timeout;
  }
  void connect_to_peers();  // to the members of this cluster, and to `far_peers`
  // Queues the messages until the end of the event-loop turn, when it is safe to send them.
  void send_later(std::vector<replica::Outgoing> messages);
  template <class... Args>
  void log(LogLevel level, fmt::format_string<Args...> text, Args&&... args) const {
    environment.log(level, fmt::format(text, std::forward<Args>(args)...));
  }
  // Ends the node. A clean exit does not replace an error that was reported before.
  void end(Exit code) {
    if (!exit || code != Exit::kClean) exit = code;
  }

  const Options& options;
  Environment& environment;
  const Instant started;
  Peers peers;
  std::map<NodeId, std::vector<Address>> far_peers;  // see ShardLinks
  replica::Replica replica;
  OwnWrites own_writes{*this};
  PeerReports reports;
  Payload facts;             // for this node's reports; see HealthCollector
  std::string shard_health;  // for this node's reports to other shards
  std::string lost_files;    // what is gone from the data folder; see storage::DiskRoom::kLost
  health::SpanFacts spans;   // see SpanWatch
  kv::Sending sending;       // see MoveMeter
  frontend::Activities activities{.not_loading_at = started, .not_saving_at = started};
  frontend::Link link = frontend::Link::kNoCluster;
  std::vector<replica::Outgoing> outbox;   // see send_later()
  Instant submitted_at;                    // see submission_time()
  bool has_work = false;                   // work is pending, so another turn must follow
  bool is_far_behind = false;              // see HealthCollector
  bool accepts_clients = true;             // see Shutdown
  bool is_asking_shards = false;           // client requests are held; see ShardGate
  std::optional<kv::Reply> shard_refusal;  // the reply to requests while the shard is stopped
  kv::StopReason shard_stop = kv::StopReason::kNone;  // see ShardJudge
  ShardId claiming_shard;                             // see ShardJudge
  std::optional<Exit> exit;
};

// Returns the nodes with which this node may bootstrap a new cluster.
std::map<NodeId, Address> first_nodes(const Options& options, const Start& start);
// The settings of the connections to clients.
frontend::Settings make_settings(const Options& options);

}  // namespace holdfast::node
