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

namespace holdfast::node {

struct Start {
  Address client_address;           // where clients reach this node
  Address peer_address;             // where peers reach this node
  std::uint64_t directory = 0;      // the id of the data folder
  bool may_begin_cluster = false;   // false if the data folder has ever belonged to a cluster
  bool has_data_set_aside = false;  // storage::DataFolder::set_aside() has moved old data away
  raft::Restored restored;          // read from the data folder
  replica::InitialState initial;
  std::uint64_t seed = 0;  // random, and different at each start
  // The addresses of the node's optional ports. Peers learn them from wire::Hello.
  std::optional<Address> sentinel_address = {};
  std::optional<Address> replica_address = {};
  std::optional<Address> shard_address = {};
  storage::Counts counts = {};  // read from the data folder
};

// The state that all parts of a Node work on. A test of one part needs only this and an
// Environment.
struct Context {
  // Moves from `start.restored` and `start.initial.state`. For `disk_wait`, see replica::Config.
  // REQUIRES: the references outlive this object.
  Context(const Options& settings, Start& start, Environment& machine,
          kv::LoadedValues::DiskWait disk_wait = nullptr);

  Instant now() const { return environment.now(); }
  std::uint64_t unix_ms() const { return environment.unix_time_us() / 1000; }
  const raft::Core& raft() const { return replica.core(); }
  std::uint32_t rules() const { return replica.machine().rules(); }
  // Makes an address of `node` usable for clients. A node that listens on all interfaces and
  // advertises no address reports a wildcard host, such as 0.0.0.0. Unless all members are on one
  // machine, the wildcard is replaced with the host at which peers reach `node`. Returns nullopt if
  // `node` is a peer whose host is unknown.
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
  // Whether this node's shard has passed its ShardGate, and has not stopped serving.
  bool is_shard_open() const { return !is_asking_shards && !shard_refusal; }
  // Whether other shards may rely on this node, for their forwarded requests and for moved keys.
  bool serves_other_shards() const {
    return is_shard_open() && !replica.state_check().may_be_wrong();
  }
  // Whether this node follows a leader, but lags so far behind that a read would wait long.
  bool is_catching_up() const;
  const wire::ServingState* serving_state_of(NodeId peer) const;  // null if not reported
  // The members, among this node and those that are up, whose disks were put back and that have not
  // caught up since.
  std::set<NodeId> suspects() const;
  // Whether a quorum, including this node, is connected and is looking for a leader.
  bool is_election_possible(const std::set<NodeId>& suspects) const;
  // Whether a leader could be elected if the suspects counted like other nodes, but not otherwise.
  bool is_blocked_by_suspects() const;
  // Returns the timestamp for a request to the replica. The replica requires that timestamps never
  // decrease.
  Instant submission_time(std::optional<Instant> known = {}) {
    return submitted_at = std::max(submitted_at, known ? *known : now());
  }
  // The longest time that a client's request can take, including its wait behind long commands.
  Duration work_time_max() const {
    return replica::work_patience(replica.machine()) + 2 * options.replica.request_timeout;
  }
  void connect_to_peers();  // to the members of this cluster, and to `far_peers`
  // Queues the messages. They are sent at the end of the event-loop turn.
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
  std::map<NodeId, std::vector<Address>> far_peers;  // the nodes of other shards; set by ShardLinks
  replica::Replica replica;
  OwnWrites own_writes{*this};
  PeerReports reports;
  Payload facts;             // the encoded health::Facts that this node reports to its peers
  std::string shard_health;  // the encoded health::ShardHealth that it reports to other shards
  std::string lost_files;    // what is gone from the data folder; see storage::DiskRoom::kLost
  health::SpanFacts spans;   // counts the cross-slot requests of clients; set by SpanWatch
  kv::Sending sending;       // the progress of moving slots to other shards; set by MoveMeter
  frontend::Activities activities{.not_loading_at = started, .not_saving_at = started};
  frontend::Link link = frontend::Link::kNoCluster;
  std::vector<replica::Outgoing> outbox;  // is sent at the end of the turn
  Instant submitted_at;                   // the last result of submission_time()
  bool has_work = false;                  // work is pending, so another turn must follow
  bool is_far_behind = false;             // applying the log lags by health::kBehindMsMax or more
  bool accepts_clients = true;            // false once the node begins to shut down
  // Set while this starting shard is asking the other shards whether its data is outdated.
  // ShardGate holds client requests meanwhile.
  bool is_asking_shards = false;
  std::optional<kv::Reply> shard_refusal;  // the error for clients if this shard may not serve
  kv::StopReason shard_stop = kv::StopReason::kNone;  // why ShardJudge has stopped this shard
  // Nonzero if a shard of another store has recently contacted this node, expecting a different
  // cluster here. The value is that shard's number. ShardJudge sets it to warn the operator.
  ShardId claiming_shard;
  // Set while TieringGate withholds this node's setting `data-tiering yes`. The text says why, or
  // is empty while that is not known.
  std::optional<std::string> tiering_obstacle;
  std::optional<Exit> exit;
};

// Returns the nodes with which this node may bootstrap a new cluster.
std::map<NodeId, Address> first_nodes(const Options& options, const Start& start);
// The settings of the connections to clients.
frontend::Settings make_settings(const Options& options);

}  // namespace holdfast::node
