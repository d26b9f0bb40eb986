#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/client_stream.hpp"
#include "sim/clock.hpp"
#include "sim/log_pipe.hpp"
#include "sim/mapped_memory.hpp"
#include "sim/observer.hpp"
#include "sim/program.hpp"
#include "sim/snapshot_pipe.hpp"
#include "wire/frame.hpp"

namespace holdfast::sim {

// A simulated machine: a disk, a clock and, while it is up, a process that runs a program. It
// provides the node::Environment that server::Machine provides with real sockets, threads and
// files.
//
// Work takes virtual time: a turn lasts longer the more it copies, writes and executes, and the
// next turn can't begin before that time is over.
class Process final : private node::Environment,
                      private LogPipe::Events,
                      private SnapshotPipe::Events {
 public:
  // The cluster around the machine. The process reports events to it, and sends messages through
  // it.
  class Surroundings {
   public:
    virtual ~Surroundings() = default;
    // The process has read this state from its disk. Its program does not exist yet.
    virtual void restored(Process& process, const raft::Restored& restored) = 0;
    virtual void started(Process& process, const std::vector<std::string>& notes) = 0;
    // The program has given these batches to the log.
    virtual void written(Process& process, const std::vector<raft::Persist>& batches) = 0;
    // These batches are durable.
    virtual void made_durable(Process& process, const std::vector<raft::Persist>& batches) = 0;
    virtual void send(Process& process, std::vector<replica::Outgoing> messages) = 0;
    virtual void connect_to(Process& process,
                            const std::map<NodeId, std::vector<Address>>& peers) = 0;
    virtual bool is_connected(const Process& process, NodeId peer) const = 0;
    virtual void logged(Process& process, node::LogLevel level, const std::string& line) = 0;
    virtual void turn_ended(Process& process) = 0;
    // The node has ended because it must join its cluster again; see node::Node::rejoin().
    virtual void must_join(Process& process) = 0;
    // The node has ended because its disk was put back, and must be started again.
    virtual void must_restart(Process& process) = 0;
    // The program has ended by itself, or could not start.
    virtual void ended(Process& process, node::Exit exit, const std::string& reason) = 0;
    virtual void frame_refused(Process& process, NodeId from) = 0;
    virtual Streams& streams() = 0;
  };

  Process(sim::Events& events, Rng rng, NodeId id, Clock clock, Surroundings& surroundings);
  ~Process() override;

  // Starts the program with the data on the disk. The other arguments are documented in Boot.
  void start(const StartProgram& start_program, std::uint64_t seed, bool joins = false,
             const std::optional<raft::HardState>& added = {});
  // Gives a machine that is down another disk, an empty one by default. Returns the old one.
  VirtualDisk replace_disk(VirtualDisk disk = {});
  // Kills the process as `kill -9` does. With `power_lost`, the machine loses power too, so data
  // that was not synced may be lost.
  void crash(bool power_lost);
  // Like SIGSTOP and SIGCONT. Events that arrive during the pause are handled after it.
  void pause();
  void resume();
  // Makes the current pause a command that takes long: the peers hear that the node is alive.
  void work_during_pause();
  void jump_clock(Duration ahead);  // the monotonic one
  // The machine's wall clock is ahead of the right time by this much from now on, also after a
  // restart. Negative if it is behind.
  void set_wall_clock_ahead(Duration ahead) { wall_ahead_ = ahead; }
  void set_disk_speed(const DiskSpeed& speed) { disk_speed_ = speed; }
  void set_allocated_bytes(std::size_t bytes) { allocated_bytes_ = bytes; }  // see --maxmemory
  // From now on, the memory of the node's data is added to these bytes.
  void count_memory() { counts_memory_ = true; }
  // The size also holds for later disks of this machine.
  void set_disk_size(std::uint64_t bytes) { disk_.set_space(disk_size_ = bytes); }
  // Deletes the data folder, the log, the oldest segment or the snapshots. If the last segment is
  // among them, nothing may become durable after the log has looked for its files, which it does
  // within a second, as in the server. REQUIRES: the program runs.
  void delete_files(Rng& rng, bool takes_whole_folder = false);
  void free_disk() { disk_.set_space(disk_size_); }  // undoes VirtualDisk::fill()
  void fragment_heap() { is_fragmented_ = true; }    // for good
  // Installs the version of Holdfast that knows these rules (kv::kRules). It runs from the next
  // start on.
  void set_known_rules(std::uint32_t version) { known_rules_ = version; }
  std::uint32_t known_rules() const { return known_rules_; }
  void repair_at_next_start() { repairs_ = true; }
  // The longest time between an event and the end of its turn. Events within that time share the
  // turn.
  void set_turn_time(Duration time) { turn_time_ = time; }

  void frame_arrived(NodeId from, std::string_view bytes);
  void link_was_reset(NodeId peer);
  // Returns false if the process does not accept clients.
  bool stream_accepted(StreamId id);
  void stream_received(StreamId id, std::string_view bytes);
  void stream_closed(StreamId id);
  // Calls `input` with the program: at once if the process is up, at resume() if it is paused, and
  // never if it is down.
  void input(std::move_only_function<void(Program&)> input);

  NodeId id() const { return id_; }
  Health health() const { return health_; }
  bool is_running() const { return program_ != nullptr; }
  Program* program() { return program_.get(); }
  const Program* program() const { return program_.get(); }
  VirtualDisk& disk() { return disk_; }
  // The counts that this machine is known to have stored durably on its present disk.
  const storage::Counts& stored_counts() const { return stored_counts_; }
  // The audit log of all incarnations. It is empty unless the options name one.
  const std::vector<frontend::AuditEntry>& audit_log() const { return audit_log_; }
  // The id of the data folder that the program uses; zero if it uses none.
  std::uint64_t directory() const { return folder_ ? folder_->identity().directory : 0; }
  // Increases with each start and each end of the process, so that events of an earlier incarnation
  // can be recognized and ignored.
  std::uint64_t incarnation() const { return incarnation_; }
  // Whether the machine has ever lost its power or its disk.
  bool has_died() const { return pop_notes_.was_ever_lost(); }
  std::uint64_t pauses() const { return pauses_; }
  // The time without the errors of the machine's clock, and with the work of the running turn.
  Instant true_time() const { return events_.now() + spent_; }
  Instant true_time_of(Instant local) const { return clock_.when(local); }
  SeenNode observe() const;

 private:
  void run(std::move_only_function<void(Program&)>& input);
  void send_alive_until(Instant until);
  void schedule_turn();
  void turn();
  void schedule_wake();
  void finish(node::Exit exit);
  void end(Health health);
  void spend(Duration time) { spent_ += time; }
  wire::FrameReader& reader_of(NodeId peer);

  // node::Environment
  Instant now() const override { return clock_.read(true_time()); }
  std::uint64_t unix_time_us() const override;
  void log(node::LogLevel level, const std::string& line) override;
  void write_audit(const frontend::AuditEntry& entry, const node::AuditStamp& /*stamp*/) override {
    audit_log_.push_back(entry);
  }
  void write_log(std::vector<raft::Persist> batches) override;
  bool write_log_now(std::vector<raft::Persist>& batches, Duration patience) override;
  void store_counts(const storage::Counts& counts) override;
  node::BootMemory map_pop_notes(std::size_t size) override { return pop_notes_.map(size); }
  void run(std::vector<replica::SnapshotJob> jobs) override;
  void run(replica::LongRead read) override;
  void run(std::vector<kv::ColdRead> reads) override;
  void connect_to(const std::map<NodeId, std::vector<Address>>& peers) override;
  bool is_connected(NodeId peer) const override;
  void send(std::vector<replica::Outgoing> messages) override;
  void read_peers() override {}  // each message is an event of its own
  void begin_work(wire::Alive alive, Duration patience) override {
    alive_ = alive;
    patience_ = patience;
  }
  void end_work() override;  // long work is simulated by work_during_pause()
  void stop_accepting_clients() override { accepts_ = false; }
  std::size_t allocated_bytes() const override;
  health::Host host() const override;
  std::size_t wasted_bytes() const override { return is_fragmented_ ? std::size_t{1} << 30 : 0; }
  void move_memory(const MemoryMove& move) override {
    move([this](const void* /*block*/) { return ++blocks_seen_ % 3 != 0; });
  }
  std::vector<std::pair<std::string, std::string>> process_info() const override { return {}; }
  void sleep(Duration duration) override { spend(duration); }
  void cut(const std::set<NodeId>&) override {}

  void made_durable(std::vector<raft::Persist> batches) override;
  void log_persisted(Ticket last) override;
  void disk_room_changed(storage::DiskRoom room) override;
  void log_failed(const std::string& reason) override;
  void snapshot_done(replica::SnapshotResult result) override;

  sim::Events& events_;
  Rng rng_;
  NodeId id_;
  Clock clock_;
  Duration wall_ahead_{};
  Surroundings& surroundings_;
  VirtualDisk disk_;
  DiskSpeed disk_speed_;
  MappedMemory pop_notes_;
  storage::Counts stored_counts_;
  bool has_deleted_files_ = false;
  Instant durable_until_ = Instant::max();  // see delete_files()
  Duration turn_time_{50};
  std::size_t allocated_bytes_ = 1;
  std::uint64_t disk_size_ = UINT64_MAX;
  std::uint64_t reserve_bytes_ = 0;  // of the whole reserve
  bool counts_memory_ = false;
  bool is_fragmented_ = false;
  std::uint64_t blocks_seen_ = 0;
  std::uint32_t known_rules_ = kv::kRules;
  bool repairs_ = false;
  Health health_ = Health::kDown;

  std::uint64_t incarnation_ = 0;
  std::uint64_t pauses_ = 0;
  std::optional<storage::DataFolder> folder_;
  std::unique_ptr<LogPipe> log_;
  std::unique_ptr<SnapshotPipe> snapshots_;
  std::unique_ptr<Program> program_;
  std::map<StreamId, std::unique_ptr<NodeStream>> clients_;
  std::map<NodeId, wire::FrameReader> readers_;
  std::vector<std::move_only_function<void(Program&)>> backlog_;  // waits for resume()
  std::string last_error_;  // the newest error that the program has logged
  std::vector<frontend::AuditEntry> audit_log_;
  std::optional<wire::Alive> alive_;  // of the last begin_work()
  std::vector<NodeId> peers_;
  Duration patience_{};
  bool accepts_ = true;
  bool is_writing_now_ = false;
  bool turn_is_due_ = false;
  Instant wake_at_ = Instant::max();
  Duration spent_{};                // virtual time that the running turn has taken so far
  Instant busy_until_;              // the end of the last turn's work
  std::uint64_t stopped_runs_ = 0;  // of scripts, at the last end_work()
};

}  // namespace holdfast::sim
