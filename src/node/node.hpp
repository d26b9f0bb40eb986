#pragma once

#include <fmt/format.h>

#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "base/prng.hpp"
#include "kv/core/placed_command.hpp"
#include "node/clients.hpp"
#include "node/environment.hpp"
#include "node/options.hpp"
#include "node/peers.hpp"
#include "node/recovery.hpp"
#include "replica/replica.hpp"

namespace holdfast::node {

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
class Node final : public PeerEvents, private frontend::NodeServices {
 public:
  struct Start {
    Address client_address;           // where clients reach this node
    Address peer_address;             // where peers reach this node
    std::uint64_t directory = 0;      // the id of the data folder
    bool may_begin_cluster = false;   // see Recovered
    bool has_data_set_aside = false;  // see storage::DataFolder::was_set_aside()
    raft::Restored restored;          // read from the data folder
    replica::InitialState initial;
    std::uint64_t seed = 0;  // random, and different at each start
  };

  // REQUIRES: the options and the environment outlive the node.
  Node(const Options& options, Start start, Environment& environment);

  // Connects to the other members. To be called once, before any event.
  void start();

  // A client has connected. `certificate_name` is the common name of its certificate, if it has
  // shown one. Returns null, and closes the stream, if the client is refused.
  Client* accept(std::string address, ClientStream& stream,
                 std::optional<std::string> certificate_name = {});

  // PeerEvents
  wire::Hello hello_to(NodeId peer) const override;
  std::optional<std::string> objection_to(const wire::Hello& hello,
                                          const wire::Hello* connected) override;
  bool is_member(NodeId peer) const override;
  void peer_introduced(const wire::Hello& hello) override;
  void peer_message(NodeId from, wire::PeerMessage message) override;
  void peer_is_sending(NodeId from) override;
  void peer_link_reset(NodeId peer) override;
  void peer_lost(NodeId peer) override;

  // All batches up to this ticket are durable.
  void log_persisted(Ticket ticket);
  // The disk became full, for this reason, or has space again. While nothing can be written, the
  // environment retries the write.
  void disk_room_changed(storage::DiskRoom room, const std::string& reason);
  // Writing the log failed, so it is unknown which batches are durable. The node stops.
  void log_failed(const std::string& reason);
  // See Environment::run().
  void snapshot_done(replica::SnapshotResult result);
  void read_done(replica::Completion completion) { replica_.read_done(std::move(completion)); }

  // Stops the node within a few seconds; see stop.cpp. A second call stops it at once. `reason` is
  // for the log.
  void stop(const std::string& reason);
  // This node was removed from the cluster before any member had connected to it.
  void removed_before_start();

  void end_turn();
  Instant next_deadline() const;
  std::optional<Exit> exit() const { return exit_; }
  // Has a value if the node has ended because it does not have the data that the other members
  // expect: its disk was replaced or put back to an earlier state, its data is damaged, or it began
  // a cluster while the others began another one. The node must then be started again and join the
  // cluster.
  struct Rejoin {
    std::vector<Address> members;  // their client addresses, for --join
    bool sets_data_aside = false;  // the data folder must be set aside first
  };
  const std::optional<Rejoin>& rejoin() const { return rejoin_; }
  bool is_stopping() const { return stop_.has_value(); }
  // Closes all connections to clients. To be called once exit() has a value.
  void close_clients() { clients_.close_all(); }

  // For tests and for the simulator's checks.
  replica::Replica& replica() { return replica_; }
  const replica::Replica& replica() const { return replica_; }

 private:
  struct Leadership {
    NodeId leader;
    Term term;
    bool is_own = false;
    bool operator==(const Leadership&) const = default;
  };

  std::optional<kv::Sender> sender_of(std::uint64_t client) const;
  void note_memory();
  void send_urgent();
  void process();
  bool write_log();
  std::uint64_t unix_ms() const { return environment_.unix_time_us() / 1000; }
  void set_wall_clock(Instant now);
  void follow_rules();
  void distribute(replica::Output output);
  void begin_work();
  void tell_clients(replica::Output& output);
  void notify_clients(std::span<replica::Notice> notices);
  void serve_waiting_clients();
  void report(const replica::Output& output);
  void report_leader();
  void end(Exit code);
  template <class... Args>
  void log(LogLevel level, fmt::format_string<Args...> text, Args&&... args) {
    environment_.log(level, fmt::format(text, std::forward<Args>(args)...));
  }

  // identity.cpp
  void follow(const raft::Membership& membership);
  void bootstrap();
  bool may_have_grown() const;
  void report_missing(const std::vector<NodeId>& missing);
  bool is_settled() const;
  bool must_give_way_to(const wire::Hello& hello);
  void end_as_excluded(const wire::Hello& hello);
  void end_as_superseded(const wire::Hello& hello);
  void end_after_data_loss(const wire::Hello* hello = nullptr);
  void end_as_contradicted();
  void end_to_rejoin(bool sets_data_aside, const wire::Hello* hello = nullptr);
  void end_as_outdated();
  bool can_replace_damaged_data() const;
  void end_as_damaged();

  // stop.cpp
  struct Stop {
    enum class Step : std::uint8_t { kTransfer, kMove, kAnswer };
    Step step = Step::kTransfer;
    Instant deadline;  // of the step
    bool was_leader = false;
  };
  void stop_as_removed();
  void begin_answering(Duration time);
  void continue_stopping();
  bool has_transferred();
  bool has_answered() const;
  std::optional<Address> address_to_move_to() const;

  // frontend::NodeServices (services.cpp)
  void submit(replica::RequestKey key, const frontend::Request& request) override;
  replica::Status status() const override { return replica_.status(); }
  NodeId leader() const override { return replica_.core().leader(); }
  std::uint64_t state_digest() override { return replica_.digest(); }
  bool has_recorded_reply(std::uint64_t session, std::uint64_t request) const override {
    return replica_.has_recorded_reply(session, request);
  }
  bool is_read(kv::Args args) const override { return replica_.is_read(args); }
  bool has_no_writes_flag(kv::Args args) const override {
    return replica_.has_no_writes_flag(args);
  }
  std::uint64_t estimate_work(std::uint32_t database, kv::Args args) const override {
    return replica_.estimate_work(database, args);
  }
  bool is_current() const override { return replica_.is_current(); }
  std::uint32_t rules() const override { return replica_.rules(); }
  bool has_users() const override { return log_changes_users_ || users().changed_at(); }
  void cancel_write(replica::RequestKey key) override { replica_.cancel_write(key); }
  std::optional<kv::Waiting> waiting_of(std::vector<std::string>& words) const override {
    return replica_.waiting_of(words);
  }
  std::uint64_t unix_time_us() const override { return environment_.unix_time_us(); }
  std::optional<Address> client_address(NodeId node) const override;
  bool is_connected(NodeId node) const override;
  std::size_t used_memory() const override;
  std::vector<std::pair<std::string, std::string>> process_info() const override;
  const kv::Users& users() const override { return replica_.users(); }
  void report_change(const std::string& client, const std::string& command) override;
  void report_wrong_password(const std::string& address, std::string_view user) override;
  void report_missing_command(const std::string& client, std::string_view command) override;
  void report_closed_client(const std::string& address, const std::string& reason) override;
  bool has_client(std::uint64_t id) const override { return clients_.has(id); }
  bool unblock_client(std::uint64_t id, const kv::Reply& reply) override {
    return clients_.end_wait(environment_.now(), id, reply);
  }
  void notify_monitors(const std::string& line) override { clients_.notify_monitors(line); }
  std::string client_list(const frontend::ClientFilter& filter) const override {
    return clients_.list(environment_.now(), filter);
  }
  std::size_t kill_clients(const frontend::ClientFilter& filter) override {
    return clients_.kill(filter);
  }
  std::optional<std::string> transfer_leadership(NodeId target) override;
  std::optional<std::string> shutdown() override;
  std::optional<std::string> sleep(Duration duration) override;
  std::optional<std::string> cut_peers(const std::vector<NodeId>& peers) override;

  const Options& options_;
  Environment& environment_;
  const frontend::Settings settings_;
  const Address client_address_;
  const Instant started_;
  const bool log_changes_users_;  // the log that the node has found at its start
  Peers peers_;
  replica::Replica replica_;
  Clients clients_;
  const bool has_data_set_aside_;

  // The nodes with which this one may begin a cluster; empty as soon as it belongs to one.
  std::map<NodeId, Address> first_nodes_;
  std::optional<std::vector<NodeId>> reported_missing_;
  Prng prng_;
  // When the cluster may begin if no further node connects; Instant::max() if it must wait for one.
  Instant bootstrap_at_ = Instant::max();
  // The hello of a member that does not expect this node's data folder, or of another cluster that
  // this node must join.
  std::optional<wire::Hello> excluded_by_;
  bool is_outdated_ = false;  // a member works by rules that this node does not know
  std::optional<Rejoin> rejoin_;
  bool is_told_to_join_ = false;  // the operator was told to use --join

  std::vector<raft::Persist> unwritten_;  // the log batches of this turn
  bool has_work_ = false;                 // something was submitted while the turn ended
  Instant submitted_at_;                  // of the last request
  std::optional<Leadership> reported_;    // the last leadership that was logged
  Instant wall_clock_due_;
  // If no leader is known until then, clients that wait in commands such as BLPOP get an error, so
  // that they ask another node.
  Instant waiting_ends_at_ = Instant::max();
  // If a leadership transfer succeeds before this time, clients are asked to reconnect to the new
  // leader.
  Instant announces_until_;
  std::optional<Stop> stop_;
  bool is_shutdown_requested_ = false;  // by the SHUTDOWN command
  std::optional<Exit> exit_;
  Index users_known_;              // kv::Users::changed_at() when the clients were last told
  int wrong_passwords_ = 0;        // in the current minute
  Instant wrong_passwords_until_;  // the end of that minute
  std::set<std::string, std::less<>> missing_commands_;  // logged by report_missing_command()
};

}  // namespace holdfast::node
