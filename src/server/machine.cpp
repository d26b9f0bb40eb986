#include "server/machine.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <csignal>
#include <thread>
#include <utility>

#include "base/prng.hpp"
#include "server/entry_monitor.hpp"
#include "server/join.hpp"
#include "server/monitoring/log_format.hpp"
#include "server/net/listener.hpp"
#include "server/process_info.hpp"
#include "server/service_manager.hpp"
#include "storage/disk/posix_disk.hpp"

namespace holdfast::server {

namespace {

Address bound_address(const tcp::acceptor& acceptor, const std::string& host) {
  return {host, acceptor.local_endpoint().port()};
}

node::Start make_start(const node::Options& options, Machine::Parts& parts) {
  const Address clients = bound_address(parts.clients, options.listen.host);
  const Address peers = bound_address(parts.peers, options.peer_listen.host);
  node::Start start{.client_address = node::advertised_address(options, clients),
                    .peer_address = node::advertised_peer_address(options, peers),
                    .directory = parts.recovered.folder.identity().directory,
                    .may_begin_cluster = parts.recovered.may_begin_cluster,
                    .has_data_set_aside = parts.recovered.folder.was_set_aside(),
                    .restored = std::move(parts.recovered.stored.restored),
                    .initial = std::move(parts.recovered.stored.initial),
                    .seed = random_number(),
                    .counts = std::move(parts.recovered.counts)};
  if (options.sentinel_listen) start.replica_address = start.client_address;
  for (const Machine::ExtraPort& further : parts.further_ports) {
    const auto advertised = [&](const std::optional<Address>& given, const Address& listen) {
      return node::advertised_port(options, given, bound_address(further.acceptor, listen.host),
                                   start.client_address);
    };
    if (further.port == node::Port::kSentinel)
      start.sentinel_address = advertised(options.advertise_sentinel, *options.sentinel_listen);
    if (further.port == node::Port::kReplica)
      start.replica_address = advertised(options.advertise_replica, *options.replica_listen);
    if (further.port == node::Port::kShard)
      start.shard_address = advertised(options.advertise_shard, *options.shard_listen);
  }
  return start;
}

}  // namespace

Machine::Machine(EventLoop& loop, node::Options& options, Parts parts)
    : loop_(loop),
      signals_(loop.executor(), SIGTERM, SIGINT),
      options_(options),
      added_at_(parts.recovered.stored.restored.hard_state.votes_from),
      startup_bytes_(parts.startup_bytes),
      sensors_(parts.sensors),
      busy_(parts.busy),
      audit_(parts.audit),
      node_(options, make_start(options, parts), *this),
      folder_(std::move(parts.recovered.folder)),
      peers_(loop, std::move(parts.peers), random_number(), node_, std::move(parts.peer_security),
             options.cluster_name, node::admits_only_loopback(options)),
      work_watch_(options.replica.raft.heartbeat_interval,
                  [this](const wire::Alive& alive) { peers_.send_to_all(alive); }),
      snapshot_worker_(std::move(parts.recovered.stored.snapshots)),
      log_(std::move(parts.recovered.stored.wal), *this, parts.sensors) {
  if (parts.io_threads > 0) io_threads_.emplace(loop, arrivals_, parts.io_threads);
  add_port(node::Port::kData, std::move(parts.clients), std::move(parts.client_security));
  for (ExtraPort& further : parts.further_ports) {
    add_port(further.port, std::move(further.acceptor), std::move(further.security));
  }
}

void Machine::add_port(node::Port port, tcp::acceptor acceptor, std::optional<Security> security) {
  if (security && audit_ != nullptr)
    security->failed = std::bind_front(&node::Node::handshake_failed, &node_);
  // The sentinel has little to do, and its clients have a limit of their own.
  IoThreads* threads = io_threads_ && port != node::Port::kSentinel ? &*io_threads_ : nullptr;
  clients_.emplace_back(loop_, std::move(acceptor), std::move(security), options_, threads,
                        port != node::Port::kSentinel ? &arrivals_ : nullptr,
                        port == node::Port::kData ? busy_ : health::AskBusy(),
                        [this, port](std::string address, node::ClientStream& stream,
                                     std::optional<std::string> name) {
                          return node_.accept(std::move(address), stream, std::move(name), port);
                        });
}

node::Exit Machine::run() {
  std::unique_lock lock(node_mutex_);
  node_lock_ = &lock;
  wait_for_signals();
  node_.start();
  watch_for_removal();
  for (ClientSockets& port : clients_) port.start();
  try {
    while (!node_.exit()) run_turn();
  } catch (const std::exception& error) {
    EntryMonitor::exit_if_executing(error);
    throw;
  }
  node_.close_clients();
  if (io_threads_) io_threads_->hand_over();
  count_writer_.reset();
  // The jobs that have not begun are dropped, since a snapshot can be made again later.
  snapshot_thread_.stop();
  snapshot_thread_.join();
  log_.close();
  // The log's thread may have reported a failure while it closed the log. Handle that report, since
  // it changes the exit code.
  loop_.run_until(Instant());
  storage::PosixDisk disk;
  const auto recorded =
      node::record_commit(disk, options_.data, folder_, node_.replica().core(), *node_.exit());
  if (!recorded) spdlog::warn("can't store the commit index: {}", recorded.error().message());
  if (const auto counts = node_.counts_of_suspect()) {
    if (const auto written = storage::write_counts(disk, options_.data, *counts); !written) {
      spdlog::critical("can't store that the disk was put back: {}", written.error().message());
      return node::Exit::kDiskFailed;
    }
  }
  return *node_.exit();
}

void Machine::store_counts(const storage::Counts& counts) {
  if (!count_writer_) count_writer_.emplace(1);
  asio::post(*count_writer_, [this, dir = options_.data, counts] {
    storage::PosixDisk disk;
    const auto written = storage::write_counts(disk, dir, counts);
    asio::post(loop_.executor(), [this, error = written ? "" : written.error().message()] {
      node_.counts_stored(error);
    });
  });
}

node::BootMemory Machine::map_pop_notes(std::size_t size) {
  const std::string path = options_.data + "/pops";
  const MappedFile& file = pop_notes_.emplace(path, size);
  if (file.bytes().empty()) {
    spdlog::warn(
        "can't map {}: {}. If this process crashes, only other members can tell which popped "
        "elements it has not delivered",
        path, file.error());
  }
  return {file.bytes(), boot_id()};
}

void Machine::run_turn() {
  Instant deadline = node_.next_deadline();
  if (io_threads_) {
    deadline = std::min(deadline, io_threads_->prepare_wait(!node_.replica().backlog().is_free()));
  }
  loop_.run_until(deadline);
  if (node_.has_stalled()) arrivals_.report_closes();
  arrivals_.deliver();
  if (io_threads_) io_threads_->deliver();
  const Ticket persisted(persisted_);
  if (std::exchange(reported_persisted_, persisted) != persisted) node_.log_persisted(persisted);
  if (cold_readers_) {
    for (kv::ColdRead& read : cold_readers_->take_done()) node_.cold_read_done(std::move(read));
  }
  node_.end_turn();
  if (io_threads_) io_threads_->hand_over();
  for (ClientSockets& port : clients_) port.end_turn();
  if (removal_watch_ && !node_.replica().core().membership().members.empty()) {
    removal_watch_->stop();
  }
  const Instant end = now();
  turn_meter_.turn_ended(end);
  peers_.end_turn(end);
}

void Machine::wait_for_signals() {
  signals_.async_wait([this](const ErrorCode& error, int number) {
    if (error) return;
    notify_service_manager("STOPPING=1");
    node_.stop(number == SIGTERM ? "SIGTERM" : "SIGINT");
    wait_for_signals();
  });
}

// Normally the other members notify a removed node. But a node that was only just added knows no
// other member yet, and after its removal none connects to it. So it asks the members that --join
// names, until one of them connects.
void Machine::watch_for_removal() {
  const bool was_added = static_cast<bool>(added_at_.index);
  if (!was_added || !node_.replica().core().membership().members.empty()) return;
  if (options_.join.empty()) {
    spdlog::warn(
        "no member has connected to this node yet; if it may have been removed from the cluster, "
        "start it with --join, so that it can ask the members");
    return;
  }
  removal_watch_.emplace(std::chrono::seconds(2), [this](const std::stop_token& stop) {
    if (!was_removed(options_, added_at_, stop)) return;
    asio::post(loop_.executor(), [this] {
      removal_watch_->stop();
      node_.removed_before_start();
    });
  });
}

std::uint64_t Machine::unix_time_us() const {
  const auto since = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(std::chrono::duration_cast<Duration>(since).count());
}

void Machine::log_always(const std::string& line) {
  log_unfiltered(spdlog::level::info, line);
}

void Machine::log(node::LogLevel level, const std::string& line) {
  switch (level) {
    case node::LogLevel::kDebug:
      return spdlog::debug(line);
    case node::LogLevel::kInfo:
      return spdlog::info(line);
    case node::LogLevel::kWarning:
      return spdlog::warn(line);
    case node::LogLevel::kError:
      return spdlog::error(line);
    case node::LogLevel::kCritical:
      return spdlog::critical(line);
  }
}

bool Machine::write_log_now(std::vector<raft::Persist>& batches, Duration patience) {
  // While the node's own thread waits for the disk here, the log's thread may run the node's turns
  // and get here as well. It must not wait for the disk too, so it returns false.
  std::unique_lock<std::mutex>* lock = std::exchange(node_lock_, nullptr);
  if (lock == nullptr) return false;
  if (io_threads_) io_threads_->hand_over();
  const bool is_durable = log_.write_now(batches, *lock, patience);
  node_lock_ = lock;
  return is_durable;
}

void Machine::run(std::vector<replica::SnapshotJob> jobs) {
  for (replica::SnapshotJob& next : jobs) {
    asio::post(snapshot_thread_, [this, job = std::move(next)]() mutable {
      if (std::holds_alternative<replica::job::ReturnMemory>(job)) {
        return_free_memory();
      } else if (auto result = snapshot_worker_.run(std::move(job))) {
        asio::post(loop_.executor(), [this, done = std::move(*result)]() mutable {
          node_.snapshot_done(std::move(done));
        });
      }
    });
  }
}

void Machine::run(replica::LongRead read) {
  if (!readers_) {
    readers_.emplace(options_.replica.lane_threads, [this](replica::Completion completion) {
      asio::post(loop_.executor(), [this, done = std::move(completion)]() mutable {
        node_.read_done(std::move(done));
      });
    });
  }
  readers_->run(std::move(read));
}

void Machine::run(std::vector<kv::ColdRead> reads) {
  if (!cold_readers_) cold_readers_.emplace([this] { loop_.wake(); });
  cold_readers_->run(std::move(reads));
}

void Machine::run_turns_meanwhile() {
  const std::unique_lock lock(node_mutex_, std::try_to_lock);
  while (lock && !node_.exit() && log_.is_written_by_node()) run_turn();
}

std::size_t room_for_clients(const node::Options& options) {
  // The sentinel port has as many places again.
  const std::size_t ports = options.sentinel_listen ? 2 : 1;
  return (make_room_for_clients(ports * options.max_clients) + ports - 1) / ports;
}

std::optional<std::string> Machine::prepare_for(const node::Options& wanted) {
  if (wanted.max_clients <= options_.max_clients) return std::nullopt;
  const std::size_t room = room_for_clients(wanted);
  if (room >= wanted.max_clients) return std::nullopt;
  return fmt::format("the limit of open files allows only {} clients; see ulimit -n", room);
}

void Machine::options_changed(const node::Options& before) {
  follow_log_settings(options_, before);
}

std::size_t Machine::allocated_bytes() const {
  return memory_.used_bytes(now());
}

std::size_t Machine::wasted_bytes() const {
  if (memory_.allocator() != Allocator::kJemalloc) return 0;
  memory_.used_bytes(now());  // makes the totals current
  const JemallocBytes totals = jemalloc_totals();
  return totals.active - std::min(totals.active, totals.allocated);
}

std::vector<std::pair<std::string, std::string>> Machine::process_info() const {
  auto lines = server::process_info(allocated_bytes(), memory_.allocator());
  turn_meter_.add_info(now(), lines);
  lines.emplace_back("used_memory_startup", std::to_string(startup_bytes_));
  lines.emplace_back("io_threads_active", io_threads_ ? "1" : "0");
  peers_.add_info(now(), lines);
  lines.emplace_back("audit_enabled", audit_ != nullptr ? "1" : "0");
  lines.emplace_back("audit_lost_lines",
                     std::to_string(audit_ != nullptr ? audit_->facts().lost_lines : 0));
  return lines;
}

health::Host Machine::host() const {
  health::Host host = sensors_ != nullptr ? sensors_->read() : health::Host();
  host.link_failures = peers_.failures();
  if (audit_ != nullptr) host.disk.audit = audit_->facts();
  if (busy_) host.busy = busy_();
  return host;
}

void Machine::sleep(Duration duration) {
  end_work();  // the node must look as if it hung
  std::this_thread::sleep_for(duration);
}

void Machine::log_persisted(Ticket ticket) {
  persisted_ = ticket.value();
  loop_.wake();
}

void Machine::disk_room_changed(storage::DiskRoom room, const std::string& reason) {
  asio::post(loop_.executor(), [this, room, reason] { node_.disk_room_changed(room, reason); });
}

void Machine::log_failed(const std::string& reason) {
  asio::post(loop_.executor(), [this, reason] { node_.log_failed(reason); });
}

}  // namespace holdfast::server
