#pragma once

#include <atomic>
#include <boost/asio/thread_pool.hpp>
#include <list>
#include <mutex>
#include <optional>
#include <string>

#include "node/node.hpp"
#include "replica/worker/snapshot_worker.hpp"
#include "server/audit_thread.hpp"
#include "server/cold_read_threads.hpp"
#include "server/heap.hpp"
#include "server/log_thread.hpp"
#include "server/mapped_file.hpp"
#include "server/net/client_sockets.hpp"
#include "server/net/event_loop.hpp"
#include "server/net/peer_network.hpp"
#include "server/net/periodic_thread.hpp"
#include "server/read_threads.hpp"
#include "server/turn_meter.hpp"
#include "server/work_watch.hpp"

namespace holdfast::server {

// The environment of a node in the server: sockets, threads, signals and clocks.
//
// The node's thread runs an event loop. In each turn it handles the events that have arrived, then
// calls Node::end_turn(). The threads that write the log and the snapshots, and those that
// execute long reads or read cold values, report to the same loop.
class Machine final : private node::Environment, private LogThread::Events {
 public:
  struct ExtraPort {
    node::Port port;
    tcp::acceptor acceptor;
    std::optional<Security> security;
  };
  struct Parts {
    tcp::acceptor clients;
    tcp::acceptor peers;
    node::Recovered recovered;
    std::optional<Security> client_security = {};
    std::optional<Security> peer_security = {};
    std::vector<ExtraPort> further_ports = {};  // for clients
    std::size_t io_threads = 0;
    std::size_t startup_bytes = 0;  // of the process without its data
    Sensors* sensors = nullptr;     // must outlive the machine
    health::AskBusy busy = {};
    AuditThread* audit = nullptr;  // must outlive the machine; null without an audit log
  };

  // REQUIRES: `loop` and `options` outlive this object.
  Machine(EventLoop& loop, node::Options& options, Parts parts);

  // Runs the node until it ends, and returns why.
  node::Exit run();
  node::Node& node() { return node_; }

 private:
  void add_port(node::Port port, tcp::acceptor acceptor, std::optional<Security> security);
  void wait_for_signals();
  void watch_for_removal();
  void run_turn();

  // node::Environment
  Instant now() const override { return server::now(); }
  std::uint64_t unix_time_us() const override;
  void log(node::LogLevel level, const std::string& line) override;
  void log_always(const std::string& line) override;
  void write_audit(const frontend::AuditEntry& entry, const node::AuditStamp& stamp) override {
    if (audit_ != nullptr) audit_->write(entry, stamp);
  }
  void write_log(std::vector<raft::Persist> batches) override { log_.write(std::move(batches)); }
  bool write_log_now(std::vector<raft::Persist>& batches, Duration patience) override;
  void store_counts(const storage::Counts& counts) override;
  node::BootMemory map_pop_notes(std::size_t size) override;
  void run(std::vector<replica::SnapshotJob> jobs) override;
  void run(replica::LongRead read) override;
  void run(std::vector<kv::ColdRead> reads) override;
  void connect_to(const std::map<NodeId, std::vector<Address>>& peers) override {
    peers_.connect_to(peers);
  }
  bool is_connected(NodeId peer) const override { return peers_.is_connected(peer); }
  void send(std::vector<replica::Outgoing> messages) override { peers_.send(std::move(messages)); }
  void read_peers() override { peers_.read_arrived(); }
  void begin_work(wire::Alive alive, Duration patience) override {
    work_watch_.begin(alive, patience);
  }
  void end_work() override { work_watch_.end(); }
  void stop_accepting_clients() override {
    for (ClientSockets& port : clients_) port.stop_accepting();
  }
  std::optional<std::string> prepare_for(const node::Options& wanted) override;
  void options_changed(const node::Options& before) override;
  std::size_t allocated_bytes() const override;
  std::size_t wasted_bytes() const override;
  void move_memory(const MemoryMove& move) override { move_blocks(move); }
  std::vector<std::pair<std::string, std::string>> process_info() const override;
  void reset_statistics() override {
    turn_meter_.reset();
    peers_.reset_statistics();
  }
  health::Host host() const override;
  void keep_backup_record(const std::string& line) override {
    if (sensors_ != nullptr) sensors_->keep_backup_record(line);
  }
  std::string backup_record() const override {
    return sensors_ != nullptr ? sensors_->backup_record() : std::string();
  }
  void sleep(Duration duration) override;
  void cut(const std::set<NodeId>& peers) override {
    end_work();  // the other thread reads which peers are cut
    peers_.cut(peers);
  }

  // LogThread::Events
  void log_persisted(Ticket ticket) override;
  void disk_room_changed(storage::DiskRoom room, const std::string& reason) override;
  void log_failed(const std::string& reason) override;
  void run_turns_meanwhile() override;
  void wake_loop() override { loop_.wake(); }

  EventLoop& loop_;
  asio::signal_set signals_;
  const node::Options& options_;
  const raft::Position added_at_;  // the log position at which this node was added; zero if unknown
  const std::size_t startup_bytes_;
  mutable MemoryMeter memory_;
  TurnMeter turn_meter_;
  Sensors* sensors_;
  const health::AskBusy busy_;
  AuditThread* audit_;
  std::optional<MappedFile> pop_notes_;
  node::Node node_;
  const storage::DataFolder folder_;  // holds the lock until all other parts are destroyed
  Arrivals arrivals_{loop_};
  std::optional<IoThreads> io_threads_;
  std::list<ClientSockets> clients_;  // one for each port
  PeerNetwork peers_;

  std::mutex node_mutex_;  // held by the thread that runs the node's turns
  // The lock of the node's own thread. Null while another thread runs the turns.
  std::unique_lock<std::mutex>* node_lock_ = nullptr;
  std::atomic<std::uint64_t> persisted_ = 0;  // the newest ticket that the log's thread reported
  Ticket reported_persisted_;                 // the newest ticket that was reported to the node
  // These members come last, because their threads use the other members.
  WorkWatch work_watch_;
  std::optional<ReadThreads> readers_;  // started for the first long read
  std::optional<ColdReadThreads> cold_readers_;
  std::optional<asio::thread_pool> count_writer_;  // started for the first write
  replica::SnapshotWorker snapshot_worker_;        // only the snapshot thread uses it
  asio::thread_pool snapshot_thread_{1};
  LogThread log_;
  std::optional<PeriodicThread> removal_watch_;
};

// Raises the limit of open files for --max-clients, and returns how many clients it then allows.
std::size_t room_for_clients(const node::Options& options);

}  // namespace holdfast::server
