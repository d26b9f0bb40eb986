#pragma once

#include "node/audit/audit.hpp"
#include "node/clients/http_login.hpp"
#include "node/clients/role_news.hpp"
#include "node/defragmenter.hpp"
#include "node/exchange/declared_room.hpp"
#include "node/exchange/declared_settings.hpp"
#include "node/exchange/peer_monitor.hpp"
#include "node/exchange/rescue_user.hpp"
#include "node/lifecycle/cluster_founder.hpp"
#include "node/lifecycle/put_back_watch.hpp"
#include "node/lifecycle/recovery.hpp"
#include "node/outages.hpp"
#include "node/pops/pops.hpp"
#include "node/sentinel.hpp"
#include "node/services.hpp"

namespace holdfast::node {

// The ports at which clients connect; see Options.
enum class Port : std::uint8_t { kData, kReplica, kSentinel, kUnixSocket, kShard };

// A whole Holdfast node without sockets, threads and clocks: the replica, its connections to
// clients and peers, and how the node starts, logs and stops. The server and the simulator run the
// same class, each with its own Environment.
//
// The environment reports events, then calls end_turn(). All events between two such calls form one
// turn: the writes of a turn share one log entry, one disk write and one message to each peer. The
// next turn must begin at next_deadline() at the latest. When exit() has a value, the environment
// closes all connections and files.
//
// One thread at a time may use a node.
class Node final : public PeerEvents {
 public:
  // CONFIG SET changes the options. REQUIRES: they and the environment outlive the node.
  Node(Options& options, Start start, Environment& environment);

  // Connects to the other members. To be called once, before any event.
  void start();

  // A client has connected. `certificate_name` is the common name of its certificate, if it has
  // shown one. Returns null, and closes the stream, if the client is refused.
  // REQUIRES: the options have that port.
  Client* accept(std::string address, ClientStream& stream,
                 const std::optional<std::string>& certificate_name = {}, Port port = Port::kData);
  // The TLS handshake of a client has failed, for example because of its certificate.
  void handshake_failed(const std::string& address);

  // PeerEvents
  wire::Hello hello_to(NodeId peer) const override;
  std::optional<std::string> objection_to(const wire::Hello& hello,
                                          const wire::Hello* connected) override;
  bool is_member(NodeId peer) const override { return node_.raft().membership().contains(peer); }
  void peer_introduced(const wire::Hello& hello) override;
  void peer_message(NodeId from, wire::PeerMessage message) override;
  void peer_is_sending(NodeId from) override;
  void peer_link_reset(NodeId peer) override;
  void peer_lost(NodeId peer) override;

  // All batches up to this ticket are durable.
  void log_persisted(Ticket ticket);
  // The disk became full or has lost files, for this reason, or can be written again. While nothing
  // can be written, the environment retries the write.
  void disk_room_changed(storage::DiskRoom room, const std::string& reason);
  // Writing the log failed, so it is unknown which batches are durable. The node stops.
  void log_failed(const std::string& reason);
  // See Environment::store_counts(). `error` is empty if the counts are durable.
  void counts_stored(const std::string& error) { put_back_.counts_stored(error); }
  // See Environment::run().
  void snapshot_done(replica::SnapshotResult result) {
    node_.replica.job_done(node_.now(), std::move(result));
  }
  void read_done(replica::Completion completion) {
    node_.replica.job_done(node_.now(), std::move(completion));
  }
  void cold_read_done(kv::ColdRead read) { node_.replica.job_done(node_.now(), std::move(read)); }

  // Stops the node within a few seconds; see Shutdown::stop().
  void stop(const std::string& reason) { shutdown_.stop(reason); }
  // This node was removed from the cluster before any member had connected to it.
  void removed_before_start();

  void end_turn();
  Instant next_deadline() const;
  // If this is true, the environment should report all closed connections before end_turn().
  bool has_stalled() const { return outages_.has_stalled(node_.now()); }
  std::optional<Exit> exit() const { return node_.exit; }
  // Has a value if the node has ended because it does not have the data that the other members
  // expect: its disk was replaced or put back to an earlier state, its data is damaged, or it began
  // a cluster while the others began another one. The node must then be started again and join the
  // cluster.
  const std::optional<Rejoin>& rejoin() const { return identity_.rejoin(); }
  // Has a value if the node has ended because its disk was put back. The caller must store these
  // counts, and start the node again.
  std::optional<storage::Counts> counts_of_suspect() const { return put_back_.counts_of_suspect(); }
  bool is_shard_stopped() const { return node_.shard_refusal.has_value(); }
  bool is_stopping() const { return shutdown_.is_asked(); }
  // Closes all connections to clients. To be called once exit() has a value.
  void close_clients();

  // For the HTTP port.
  Sample sample() { return health_.sample(clients_); }
  HttpLogin log_in(const HttpUser& visitor);
  const frontend::SlowLog& slowlog() const { return shared_.statistics.slowlog; }
  // Changes settings that can change while the node runs.
  void change_options(const config::Change& change);
  // The same for a reload of the file, which may also change settings for the whole cluster.
  void reload_options(const config::Change& change);

  // For the HTTP port, for tests and for the simulator's checks.
  replica::Replica& replica() { return node_.replica; }
  const replica::Replica& replica() const { return node_.replica; }

 private:
  struct Leadership {
    NodeId leader;
    Term term;
    bool is_own = false;
    bool operator==(const Leadership&) const = default;
  };

  void note_memory();
  void send_urgent();
  void process();
  void tell_peers(Instant now);
  void follow_presence(Instant now);
  bool write_log();
  void set_wall_clock(Instant now);
  void follow_rules();
  void distribute(replica::Output output);
  void begin_work();
  void end_work();
  Duration wait_for_disk(absl::FunctionRef<void()> read);
  void report(const replica::Output& output);
  void report_leader();
  void step_aside();

  Options& options_;
  Context node_;
  Channels channels_;
  Questions questions_{node_, channels_};
  frontend::Settings settings_ = make_settings(node_.options);
  frontend::SharedState shared_;
  Audit audit_{node_};
  Clients clients_{settings_, for_clients_};
  HttpLogins http_logins_{settings_, for_clients_};
  Delivery delivery_{node_, shared_, clients_};
  RoleNews role_news_{clients_};
  Shutdown shutdown_{node_, clients_};
  CrossNodeClients cross_node_{node_, questions_, shared_, settings_, for_clients_};
  HealthCollector health_{node_, shutdown_, settings_, for_clients_};
  Shards shards_;
  Pops pops_;
  Services services_;
  frontend::NodeServices for_clients_{
      node_.replica.machine(), shared_, services_, services_, services_, clients_, audit_, nullptr,
      &shards_.router()};
  Outages outages_{node_, clients_, shared_.abandoned_writes, shards_.host()};
  Identity identity_;
  PutBackWatch put_back_;
  ClusterFounder founder_;
  PeerMonitor peer_monitor_{node_};
  DeclaredSettings declared_settings_;
  DeclaredRoom declared_room_{node_};
  RescueUser rescue_user_{node_, audit_};
  Defragmenter defragmenter_{node_};
  std::optional<Sentinel> sentinel_;

  std::vector<raft::Persist> unwritten_;  // the log batches of this turn
  Ticket last_ticket_;                    // the ticket of the replica's newest batch
  std::optional<Leadership> reported_;    // the last leadership that was logged
  Instant wall_clock_due_;
  bool is_working_ = false;  // between begin_work() and end_work()
};

}  // namespace holdfast::node
