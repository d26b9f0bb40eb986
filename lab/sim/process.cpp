#include "sim/process.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "kv/state/script_guard.hpp"
#include "replica/leases/local_reads.hpp"
#include "sim/monitor.hpp"
#include "storage/cold/cold_format.hpp"

namespace holdfast::sim {

namespace {

constexpr std::uint64_t kTurn = std::uint64_t{7} << 56;  // an event, for Events::at()
constexpr std::uint64_t kWake = std::uint64_t{8} << 56;
constexpr std::uint64_t kDiskDone = std::uint64_t{9} << 56;
constexpr std::uint64_t kReadDone = std::uint64_t{31} << 56;
constexpr std::uint64_t kSnapshotJobDone = std::uint64_t{15} << 56;

constexpr std::size_t kFrameBytesMax = 1 << 26;

// How much virtual time work takes. These are the times of a slow machine, so that large values and
// long logs cause delays.
constexpr Duration kTurnCost(5);
constexpr Duration kEntryCost(2);
constexpr std::size_t kBytesPerMicrosecond = 500;

Duration cost_of_bytes(std::size_t bytes) {
  return Duration(static_cast<std::int64_t>(bytes / kBytesPerMicrosecond));
}

storage::IoError read_failure() {
  return {storage::IoError::Kind::kIo, "the log", "read", "simulated"};
}

std::size_t bytes_of(const std::vector<raft::Persist>& batches) {
  std::size_t bytes = 0;
  for (const raft::Persist& batch : batches) {
    for (const raft::Entry& entry : batch.entries) bytes += entry.payload.size();
  }
  return bytes;
}

}  // namespace

Process::Process(sim::Events& events, Rng rng, NodeId id, Clock clock, Surroundings& surroundings)
    : events_(events), rng_(rng), id_(id), clock_(clock), surroundings_(surroundings) {}

Process::~Process() = default;

void Process::start(const StartProgram& start_program, std::uint64_t seed, bool joins,
                    const std::optional<raft::HardState>& added) {
  if (program_) return;
  ++incarnation_;
  last_error_.clear();
  spent_ = Duration();
  accepts_ = true;
  node::Environment& environment = *this;
  auto started = start_program({.id = id_,
                                .disk = disk_,
                                .environment = environment,
                                .seed = seed,
                                .known_rules = known_rules_,
                                .repairs = std::exchange(repairs_, false),
                                .joins = joins,
                                .added = added,
                                .restored = [this](const raft::Restored& restored) {
                                  surroundings_.restored(*this, restored);
                                }});
  if (!started) {
    health_ = started.error().code == node::Exit::kDamaged ? Health::kRefused : Health::kDown;
    return surroundings_.ended(*this, started.error().code, started.error().message);
  }
  health_ = Health::kUp;
  folder_ = std::move(started->folder);
  reserve_bytes_ = started->reserve_bytes;
  LogPipe::Events& log_events = *this;
  log_ = std::make_unique<LogPipe>(events_, rng_, disk_speed_, std::move(started->wal), log_events,
                                   kDiskDone | id_.value());
  SnapshotPipe::Events& snapshot_events = *this;
  snapshots_ = std::make_unique<SnapshotPipe>(events_, rng_, std::move(started->snapshots),
                                              snapshot_events, kSnapshotJobDone | id_.value());
  program_ = std::move(started->program);
  surroundings_.started(*this, started->notes);
  turn_is_due_ = false;
  wake_at_ = Instant::max();
  if (program_->node() != nullptr) program_->node()->start();
  schedule_turn();
}

VirtualDisk Process::replace_disk(VirtualDisk disk) {
  CHECK(!program_);
  disk.set_space(disk_size_);
  stored_counts_ = {};
  pop_notes_.erase();
  return std::exchange(disk_, std::move(disk));
}

void Process::delete_files(Rng& rng, bool takes_whole_folder) {
  const std::string log = storage::log_dir(kFolder);
  const std::string snapshots = storage::snapshot_dir(kFolder);
  std::vector<std::string> segments = disk_.paths();
  std::erase_if(segments, [](const std::string& path) { return !path.ends_with(".seg"); });
  has_deleted_files_ = true;
  const std::uint64_t choice = takes_whole_folder ? 0 : rng.below(4);
  if (choice == 0) {
    for (const std::string& dir :
         {log, snapshots, storage::cold_dir(kFolder), std::string(kFolder)})
      disk_.erase_dir(dir);
  } else if (choice < 3) {
    disk_.erase_dir(choice == 1 ? log : snapshots);
  } else if (!segments.empty()) {
    disk_.erase(segments.front());
  }
  const Instant looks_at = events_.now() + rng.between(Duration(1), std::chrono::seconds(1));
  if (choice < 2) durable_until_ = std::min(durable_until_, looks_at);
  events_.at(looks_at, kDiskDone | id_.value(), [this, incarnation = incarnation_] {
    if (incarnation == incarnation_) log_->sync_without_batches();
  });
}

void Process::crash(bool power_lost) {
  if (log_) log_->interrupt(disk_);
  if (snapshots_) snapshots_->interrupt(disk_);
  end(Health::kDown);
  if (power_lost) {
    const auto kept =
        rng_.pick(std::vector{VirtualDisk::Unsynced::kLost, VirtualDisk::Unsynced::kRandom,
                              VirtualDisk::Unsynced::kRandom});
    disk_.power_on(kept, rng_.prng());
    pop_notes_.lose_power();
  } else {
    disk_.kill_process();
  }
}

void Process::end(Health health) {
  ++incarnation_;
  health_ = health;
  // The node's ends of client connections end with the process. Streams::node_died() notifies the
  // clients.
  program_.reset();
  clients_.clear();
  log_.reset();
  snapshots_.reset();
  folder_.reset();
  readers_.clear();
  backlog_.clear();
  alive_.reset();
  busy_until_ = Instant();
  has_deleted_files_ = false;
  durable_until_ = Instant::max();
}

// The program has ended by itself. After a clean exit, the log is closed, which writes the
// remaining batches.
void Process::finish(node::Exit exit) {
  const bool must_join = program_->node()->rejoin().has_value();
  if (exit == node::Exit::kClean) {
    program_->node()->close_clients();
    log_->close();
  }
  if (!node::record_commit(disk_, kFolder, *folder_, program_->core(), exit)) {
    log(node::LogLevel::kWarning, "can't store the commit index");
  }
  const auto counts = program_->node()->counts_of_suspect();
  const bool must_restart = counts && storage::write_counts(disk_, kFolder, *counts);
  if (must_restart) stored_counts_ = *counts;
  end(Health::kDown);
  disk_.kill_process();
  if (must_restart) return surroundings_.must_restart(*this);
  must_join ? surroundings_.must_join(*this) : surroundings_.ended(*this, exit, last_error_);
}

void Process::pause() {
  if (health_ != Health::kUp) return;
  health_ = Health::kPaused;
  ++pauses_;
}

void Process::work_during_pause() {
  if (health_ == Health::kPaused && alive_) send_alive_until(events_.now() + patience_);
}

// The node measures the runs of scripts that are stopped for their work, so these must take time.
void Process::end_work() {
  constexpr Duration kStoppedRunCost = std::chrono::milliseconds(10);
  const node::Node* node = program_ ? program_->node() : nullptr;
  if (node == nullptr) return;
  const std::uint64_t runs = node->replica().machine().script_guard().full_stops();
  const std::uint64_t before = std::min(runs, std::exchange(stopped_runs_, runs));
  spend(kStoppedRunCost * static_cast<std::int64_t>(runs - before));
}

void Process::send_alive_until(Instant until) {
  events_.after(raft::Config().heartbeat_interval, kWake | id_.value(),
                [this, until, pause = pauses_] {
                  if (health_ != Health::kPaused || pause != pauses_ || events_.now() > until)
                    return;
                  for (const NodeId peer : peers_) send({{peer, *alive_}});
                  send_alive_until(until);
                });
}

void Process::resume() {
  if (health_ != Health::kPaused) return;
  health_ = Health::kUp;
  for (auto& waiting : std::exchange(backlog_, {})) {
    if (program_) run(waiting);
  }
  schedule_turn();
}

void Process::jump_clock(Duration ahead) {
  clock_.jump(events_.now(), ahead);
  if (program_ && health_ == Health::kUp) schedule_wake();
}

void Process::input(std::move_only_function<void(Program&)> input) {
  if (!program_) return;
  if (health_ == Health::kPaused) return backlog_.push_back(std::move(input));
  run(input);
}

void Process::run(std::move_only_function<void(Program&)>& input) {
  spent_ = Duration();
  input(*program_);
  schedule_turn();
}

void Process::frame_arrived(NodeId from, std::string_view bytes) {
  if (!program_) return;
  wire::FrameReader& reader = reader_of(from);
  reader.feed(bytes);
  for (auto item = reader.next();; item = reader.next()) {
    if (!item) {
      readers_.erase(from);
      return surroundings_.frame_refused(*this, from);
    }
    if (!*item) return;
    auto* message = std::get_if<wire::PeerMessage>(&**item);
    if (message == nullptr) continue;  // the hello
    input([from, message = std::move(*message)](Program& program) mutable {
      program.receive(from, std::move(message));
    });
  }
}

// A new reader expects a hello first. The nodes have exchanged their hellos already, when PeerLinks
// connected them, so the reader gets one here.
wire::FrameReader& Process::reader_of(NodeId peer) {
  const auto found = readers_.find(peer);
  if (found != readers_.end()) return found->second;
  wire::Hello hello;
  hello.from = peer;
  hello.to = id_;
  auto& reader = readers_.emplace(peer, wire::FrameReader(kFrameBytesMax)).first->second;
  reader.feed(wire::encode(hello));
  return reader;
}

void Process::link_was_reset(NodeId peer) {
  readers_.erase(peer);
  input([peer](Program& program) { program.link_reset(peer); });
}

// A paused process accepts connections too, because in reality the kernel does that.
bool Process::stream_accepted(StreamId id) {
  if (!program_ || !accepts_ || program_->node() == nullptr) return false;
  const node::Environment& environment = *this;
  auto stream = std::make_unique<NodeStream>(surroundings_.streams(), id, environment);
  NodeStream& accepted = *clients_.emplace(id, std::move(stream)).first->second;
  const bool is_shard_port = surroundings_.streams().is_at_shard_port(id);
  input([id, &accepted,
         port = is_shard_port ? node::Port::kShard : node::Port::kData](Program& program) {
    accepted.start(program.node()->accept("client:" + std::to_string(id), accepted, {}, port));
  });
  return true;
}

void Process::stream_received(StreamId id, std::string_view bytes) {
  input([this, id, bytes = std::string(bytes)](Program&) {
    const auto client = clients_.find(id);
    if (client == clients_.end()) return;
    client->second->received(bytes);
    client->second->deliver();
  });
}

void Process::stream_closed(StreamId id) {
  if (const auto client = clients_.find(id); client != clients_.end())
    client->second->note_hang_up();
  input([this, id](Program&) {
    if (const auto client = clients_.find(id); client != clients_.end()) {
      client->second->closed_by_client();
    }
  });
}

void Process::schedule_turn() {
  if (turn_is_due_ || !program_) return;
  turn_is_due_ = true;
  const Duration gathering = rng_.mostly_low(Duration(1), turn_time_);
  const Instant at = std::max(events_.now() + gathering, busy_until_);
  events_.at(at, kTurn | id_.value(), [this, incarnation = incarnation_] {
    if (incarnation == incarnation_) turn();
  });
}

void Process::turn() {
  turn_is_due_ = false;
  if (health_ == Health::kPaused) return;  // resume() schedules another turn
  spent_ = kTurnCost;
  const Index applied = program_->applied_index();
  for (const auto& client : clients_) client.second->deliver();
  program_->end_turn();
  const auto entries = program_->applied_index().value() - applied.value();
  spend(kEntryCost * static_cast<std::int64_t>(entries));
  busy_until_ = events_.now() + std::exchange(spent_, Duration());
  std::erase_if(clients_, [](const auto& client) { return !client.second->is_open(); });
  const std::uint64_t incarnation = incarnation_;
  surroundings_.turn_ended(*this);
  if (incarnation != incarnation_) return;
  const auto* node = program_->node();
  if (node != nullptr && node->exit()) return finish(*node->exit());
  schedule_wake();
}

void Process::schedule_wake() {
  const Instant at = clock_.when(program_->next_deadline());
  if (at <= events_.now()) return schedule_turn();
  if (at >= wake_at_ || at == Instant::max()) return;
  wake_at_ = at;
  events_.at(at, kWake | id_.value(), [this, incarnation = incarnation_, at] {
    if (incarnation != incarnation_ || wake_at_ != at) return;
    wake_at_ = Instant::max();
    if (health_ != Health::kPaused) schedule_wake();
  });
}

std::uint64_t Process::unix_time_us() const {
  const Duration error = std::chrono::milliseconds(37) * id_.value() % kWallClockErrorMax;
  return static_cast<std::uint64_t>((unix_time(events_.now()) + error + wall_ahead_).count());
}

std::size_t Process::allocated_bytes() const {
  const bool has_data = counts_memory_ && program_ != nullptr;
  return allocated_bytes_ + (has_data ? program_->node()->replica().machine().memory() : 0);
}

// Measures the disk as the server does, so temporary files count as free space.
health::Host Process::host() const {
  health::Host host;
  if (disk_size_ == UINT64_MAX) return host;
  host.disk.size_bytes = disk_size_;
  // The size of the disk may have been lowered since the start.
  host.folder_bytes_max = disk_size_ - std::min(reserve_bytes_, disk_size_ / 16);
  host.disk.free_bytes = disk_.space_left();
  for (const std::string& path : disk_.paths()) {
    if (path.ends_with(storage::kTemporarySuffix)) {
      host.disk.free_bytes += disk_.size_of(path);
    } else if (path.starts_with(kFolder + "/") && path != kFolder + "/reserve") {
      host.folder_bytes += disk_.size_of(path);
    }
  }
  return host;
}

void Process::log(node::LogLevel level, const std::string& line) {
  if (level >= node::LogLevel::kError) last_error_ = line;
  surroundings_.logged(*this, level, line);
}

void Process::write_log(std::vector<raft::Persist> batches) {
  pop_notes_.write_back();
  spend(cost_of_bytes(bytes_of(batches)));
  surroundings_.written(*this, batches);
  log_->write(std::move(batches));
}

// In the server, timing decides whether the node's own thread writes the log, so it is random here.
// While that thread waits for the disk, another one may run turns of the node.
bool Process::write_log_now(std::vector<raft::Persist>& batches, Duration patience) {
  const node::Node* running = program_->node();
  const replica::LocalReads* reads =
      running == nullptr ? nullptr : &running->replica().local_reads();
  if (reads != nullptr && reads->is_on() && now() < reads->lease_end())
    throw Monitor::Violation("a node with a lease would let its reads wait for its disk");
  if (is_writing_now_ || log_->is_busy() || disk_speed_.hangs || rng_.chance(0.3)) return false;
  const Duration time = log_->draw_time();
  if (time > patience) return false;
  surroundings_.written(*this, batches);
  log_->begin_now(std::exchange(batches, {}));
  if (rng_.chance(0.2)) {
    is_writing_now_ = true;
    program_->end_turn();
    is_writing_now_ = false;
  }
  spend(time);
  return log_->finish_now();
}

void Process::store_counts(const storage::Counts& counts) {
  constexpr Duration kLookAgainAfter = std::chrono::milliseconds(100);
  const Duration time = disk_speed_.hangs ? kLookAgainAfter : log_->draw_time();
  events_.after(time, kDiskDone | id_.value(), [this, incarnation = incarnation_, counts] {
    if (incarnation != incarnation_) return;
    if (disk_speed_.hangs) return store_counts(counts);
    const auto written = storage::write_counts(disk_, kFolder, counts);
    if (written) stored_counts_ = counts;
    input([error = written ? "" : written.error().message()](Program& program) {
      program.node()->counts_stored(error);
    });
  });
}

void Process::run(std::vector<replica::SnapshotJob> jobs) {
  snapshots_->run(std::move(jobs));
}

// The read is executed at the end of its time, so its collections have often changed meanwhile.
void Process::run(replica::LongRead read) {
  log(node::LogLevel::kDebug, "a long read is executed on a copy");
  const Duration time =
      rng_.mostly_low(std::chrono::microseconds(50), std::chrono::milliseconds(200));
  events_.after(time, kReadDone | id_.value(),
                [this, incarnation = incarnation_, read = std::move(read)]() mutable {
                  if (incarnation != incarnation_) return;
                  input([done = replica::execute(std::move(read))](Program& program) mutable {
                    program.node()->read_done(std::move(done));
                  });
                });
}

// Each read takes its own time, so they end in any order. A disk that stalls delays them, too.
void Process::run(std::vector<kv::ColdRead> reads) {
  for (kv::ColdRead& read : reads) {
    read.took = rng_.mostly_low(std::chrono::microseconds(20), std::chrono::milliseconds(10));
    if (rng_.chance(disk_speed_.stall))
      read.took += rng_.between(Duration(), disk_speed_.stall_max);
    const Duration time = read.took;
    events_.after(time, kReadDone | id_.value(),
                  [this, incarnation = incarnation_, read = std::move(read)]() mutable {
                    if (incarnation != incarnation_) return;
                    read.execute();
                    input([done = std::move(read)](Program& program) mutable {
                      program.node()->cold_read_done(std::move(done));
                    });
                  });
  }
}

void Process::connect_to(const std::map<NodeId, std::vector<Address>>& peers) {
  peers_.clear();
  for (const auto& peer : peers) peers_.push_back(peer.first);
  surroundings_.connect_to(*this, peers);
}

bool Process::is_connected(NodeId peer) const {
  return surroundings_.is_connected(*this, peer);
}

void Process::send(std::vector<replica::Outgoing> messages) {
  surroundings_.send(*this, std::move(messages));
}

void Process::made_durable(std::vector<raft::Persist> batches) {
  if (events_.now() > durable_until_)
    throw Monitor::Violation("a node takes writes to a deleted log for durable");
  surroundings_.made_durable(*this, batches);
}

void Process::log_persisted(Ticket last) {
  input([last](Program& program) { program.persisted(last); });
}

void Process::disk_room_changed(storage::DiskRoom room) {
  input([room](Program& program) { program.disk_room_changed(room); });
}

// The process ends, as the server does: after a failed write it is unknown which data is on disk.
void Process::log_failed(const std::string& reason) {
  events_.after(Duration(0), kDiskDone | id_.value(), [this, incarnation = incarnation_, reason] {
    if (incarnation != incarnation_) return;
    end(Health::kDown);
    disk_.kill_process();
    surroundings_.ended(*this, node::Exit::kDiskFailed, reason);
  });
}

void Process::snapshot_done(replica::SnapshotResult result) {
  if (auto* loaded = std::get_if<replica::result::EntriesLoaded>(&result)) {
    // The log on disk must have all entries that the core still needs.
    CHECK(loaded->entries || has_deleted_files_ || !program_->core().log().contains(loaded->first));
    if (rng_.chance(disk_speed_.read_failure)) loaded->entries = std::unexpected(read_failure());
  }
  input([result = std::move(result)](Program& program) mutable {
    program.snapshot_done(std::move(result));
  });
}

SeenNode Process::observe() const {
  SeenNode seen;
  seen.id = id_;
  seen.health = health_;
  if (!program_) return seen;
  const raft::Core& core = program_->core();
  if (core.is_leader()) seen.role = replica::Role::kLeader;
  if (core.is_candidate()) seen.role = replica::Role::kCandidate;
  if (core.is_pre_candidate()) seen.role = replica::Role::kPreCandidate;
  seen.term = core.term();
  seen.leader = core.leader();
  seen.last = core.log().last_index();
  seen.commit = core.commit_index();
  seen.applied = program_->applied_index();
  return seen;
}

}  // namespace holdfast::sim
