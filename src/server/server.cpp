#include "server/server.hpp"

#include <spdlog/spdlog.h>
#include <sys/resource.h>

#include <csignal>
#include <tuple>
#include <utility>

#include "base/prng.hpp"
#include "health/lost_writes.hpp"
#include "kv/machine/self_test.hpp"
#include "kv/state/scripts.hpp"
#include "node/lifecycle/recovery.hpp"
#include "server/cgroup.hpp"
#include "server/entry_monitor.hpp"
#include "server/examination.hpp"
#include "server/heap.hpp"
#include "server/join.hpp"
#include "server/machine.hpp"
#include "server/monitoring/hangup_thread.hpp"
#include "server/monitoring/http_port.hpp"
#include "server/net/listener.hpp"
#include "server/net/unix_socket.hpp"
#include "server/security.hpp"
#include "server/service_manager.hpp"
#include "storage/disk/posix_disk.hpp"

namespace holdfast::server {

namespace {

using node::Exit;
using Rejoin = std::optional<node::Rejoin>;

// All replicas allow a script the same memory, so a node can't refuse one for its own limits.
void warn_of_memory_limits() {
  constexpr rlim_t kOtherBytes = 512 << 20;  // for the program, its threads and little data
  constexpr rlim_t kScriptBytes = script::Limits().memory_bytes_max;
  for (const auto& [resource, option] : {std::pair{RLIMIT_AS, 'v'}, std::pair{RLIMIT_DATA, 'd'}}) {
    rlimit limit{};
    if (::getrlimit(resource, &limit) != 0 || limit.rlim_cur >= kScriptBytes + kOtherBytes)
      continue;
    spdlog::warn(
        "ulimit -{} allows {} MiB, but by default a script may use {} MiB besides the data; a "
        "script that needs more than is left ends this node",
        option, limit.rlim_cur >> 20, kScriptBytes >> 20);
  }
}

// Opens --sentinel-listen, --replica-listen, --shard-listen and --unixsocket, if they are set.
std::expected<std::vector<Machine::ExtraPort>, std::string> open_further_ports(
    EventLoop& loop, const node::Options& options, UnixSocket& unix_socket) {
  std::vector<Machine::ExtraPort> ports;
  for (const auto& [port, address, flag] :
       {std::tuple(node::Port::kSentinel, options.sentinel_listen, "--sentinel-listen"),
        std::tuple(node::Port::kReplica, options.replica_listen, "--replica-listen"),
        std::tuple(node::Port::kShard, options.shard_listen, "--shard-listen")}) {
    if (!address) continue;
    auto acceptor = listen_on(loop.executor(), *address, flag);
    if (!acceptor) return std::unexpected(acceptor.error());
    auto security = client_security(options);
    if (!security) return std::unexpected(security.error());
    spdlog::info("{} is {}", flag,
                 Address{address->host, acceptor->local_endpoint().port()}.to_string());
    ports.push_back({port, std::move(*acceptor), std::move(*security)});
  }
  if (options.unix_socket.empty()) return ports;
  auto acceptor = unix_socket.open(loop.executor(), options);
  if (!acceptor) return std::unexpected(acceptor.error());
  spdlog::info("--unixsocket is {}", options.unix_socket);
  ports.push_back({node::Port::kUnixSocket, std::move(*acceptor), std::nullopt});
  return ports;
}

void fit_clients_to_open_files(node::Options& options) {
  const std::size_t room = room_for_clients(options);
  if (room < options.max_clients) {
    spdlog::warn(
        "the limit of open files allows {} clients, not {} (--max-clients); raise it "
        "with ulimit -n",
        room, options.max_clients);
    options.max_clients = room;
  }
}

// A pool opens all its connections at once, for example after a failover. Each unfinished handshake
// takes a file, so the limit is raised only if the process may open that many more.
void allow_bursts(const node::Options& options, std::optional<Security>& clients,
                  std::vector<Machine::ExtraPort>& further_ports) {
  constexpr std::size_t kHandshakesMax = 2048;
  const std::size_t files = (options.sentinel_listen ? 2 : 1) * options.max_clients +
                            (1 + further_ports.size()) * kHandshakesMax;
  if (!clients || make_room_for_clients(files) < files) return;
  clients->handshakes_max = kHandshakesMax;
  for (Machine::ExtraPort& further : further_ports) {
    if (further.security) further.security->handshakes_max = kHandshakesMax;
  }
}

// The parts that stay while the node reads its data, and when it starts again to join its cluster.
struct Monitoring {
  explicit Monitoring(const node::Options& options)
      : sensors(disk, options.data, usable_memory(), cgroup_memory_limit().has_value()) {}

  EntryMonitor entries{[](const std::string& line) { spdlog::info("{}", line); }};
  const health::AskBusy busy = [this] { return entries.busy(); };
  storage::PosixDisk disk;
  Sensors sensors;
  std::unique_ptr<AuditThread> audit;  // null without --audit-log
  Mailbox mailbox;
  HttpPort http{mailbox, busy};
  const std::size_t startup_bytes = MemoryMeter().used_bytes(now());  // before any data is read
};

// Returns the exit code if the port can't be opened.
std::optional<Exit> open_http_port(const node::Options& options, HttpPort& port) {
  if (!options.http_listen) return std::nullopt;
  auto security = client_security(options);
  const auto url = security ? port.open(*options.http_listen, std::move(*security))
                            : std::unexpected(security.error());
  if (!url) {
    spdlog::critical("{}", url.error());
    return security ? Exit::kFailed : Exit::kUsage;
  }
  spdlog::info("the page, the probes and the metrics are at {}", *url);
  return std::nullopt;
}

// Only a wrong path stops the node. If the disk has no room for the file, the thread keeps trying.
bool open_audit_log(const node::Options& options, Monitoring& monitoring) {
  if (options.audit_log.empty()) return true;
  AuditFile file(options.audit_log);
  if (const auto opened = file.follow_path(); !opened && !file.examine()) {
    spdlog::critical("{}", opened.error());
    return false;
  }
  monitoring.audit = std::make_unique<AuditThread>(std::move(file));
  return true;
}

ChangeOptions changer_of(Mailbox& mailbox) {
  return [&mailbox](config::Change change) {
    mailbox.post([change = std::move(change)](node::Node& node) {
      node.reload_options([&](node::Options& changed) {
        const std::size_t clients_before = changed.max_clients;
        change(changed);
        if (changed.max_clients != clients_before) fit_clients_to_open_files(changed);
      });
    });
  };
}

// `rejoin` is set if the node must be started again to join its cluster.
Exit serve(node::Options& options, node::Recovered recovered, Monitoring& monitoring,
           Rejoin& rejoin) {
  EventLoop loop;
  auto clients = listen_on(loop.executor(), options.listen, "--listen");
  auto peers = clients ? listen_on(loop.executor(), options.peer_listen, "--peer-listen")
                       : std::move(clients);
  if (!peers) {
    spdlog::critical("{}", peers.error());
    return Exit::kFailed;
  }
  auto client_security = server::client_security(options);
  auto peer_security = server::peer_security(options);
  for (const auto* security : {&client_security, &peer_security}) {
    if (*security) continue;
    spdlog::critical("{}", security->error());
    return Exit::kUsage;
  }
  UnixSocket unix_socket;
  auto further_ports = open_further_ports(loop, options, unix_socket);
  if (!further_ports) {
    spdlog::critical("{}", further_ports.error());
    return Exit::kFailed;
  }
  if (options.allow_plaintext) {
    spdlog::warn("--allow-plaintext: clients and nodes may connect without TLS and proof");
  }
  fit_clients_to_open_files(options);
  allow_bursts(options, *client_security, *further_ports);
  warn_of_memory_limits();
  const auto clients_port = clients->local_endpoint().port();
  const auto peers_port = peers->local_endpoint().port();
  Sensors& sensors = monitoring.sensors;
  sensors.set_reserve_bytes(node::largest_reserve_bytes(monitoring.disk, options));
  sensors.measure();  // the data folder may be new
  if (auto& security = *client_security) {
    sensors.set_certificate(security->context);
    security->renewed = std::bind_front(&Sensors::set_certificate, &sensors);
  }
  const std::size_t io_threads =
      options.io_threads.value_or(default_io_threads(usable_processors()));
  options.io_threads = io_threads;  // for CONFIG GET
  if (io_threads > 0)
    spdlog::info("{} threads serve the sockets of clients (--io-threads)", io_threads);
  Machine machine(loop, options,
                  {.clients = std::move(*clients),
                   .peers = std::move(*peers),
                   .recovered = std::move(recovered),
                   .client_security = std::move(*client_security),
                   .peer_security = std::move(*peer_security),
                   .further_ports = std::move(*further_ports),
                   .io_threads = io_threads,
                   .startup_bytes = monitoring.startup_bytes,
                   .sensors = &sensors,
                   .busy = monitoring.busy,
                   .audit = monitoring.audit.get()});
  const Mailbox::Opening opening(monitoring.mailbox, loop.executor(), machine.node());
  spdlog::info("ready: clients on {}, peers on {}",
               Address{options.listen.host, clients_port}.to_string(),
               Address{options.peer_listen.host, peers_port}.to_string());
  // This must not wait for a leader: the other nodes may be started only after this one.
  notify_service_manager("READY=1");
  const Exit code = machine.run();
  // If the node was told to stop meanwhile, it must not start again.
  const bool is_suspect = machine.node().counts_of_suspect() && code != Exit::kDiskFailed;
  if (!machine.node().is_stopping()) rejoin = is_suspect ? node::Rejoin() : machine.node().rejoin();
  if (!rejoin) spdlog::info("stopped");
  return code;
}

// A node that was told to join again knows that its cluster exists, so it does not give up.
std::expected<node::Recovered, node::StartError> recover(storage::Disk& disk,
                                                         node::Options& options, bool joins_again) {
  for (;;) {
    node::Joiner members = make_joiner(options, joins_again);
    auto recovered = node::recover(disk, options, random_number(), members,
                                   [](const std::string& line) { spdlog::info("{}", line); });
    if (recovered || !joins_again || !members.has_timed_out()) return recovered;
    spdlog::error(
        "{}. This node keeps trying. It needs a majority of the voters that have their data: start "
        "them, or see docs/disasters.md, \"When a majority is gone for good\"",
        recovered.error().message);
    // The members that this node has heard from may be down. Others will connect to it.
    if (!options.cluster.empty()) options.join.clear();
  }
}

Exit recover_and_serve(node::Options& options, bool joins_again, Monitoring& monitoring,
                       Rejoin& rejoin) {
  monitoring.sensors.measure();
  if (const std::string folder = monitoring.sensors.read().disk.lost_writes; !folder.empty()) {
    const health::Problem problem = health::lost_writes_at(options.id, folder);
    spdlog::error("{} {}", problem.text, problem.advice);
  }
  make_room_for_clients(options.max_clients);  // the recovery opens all cold files
  auto recovered = recover(monitoring.disk, options, joins_again);
  if (!recovered) {
    spdlog::critical("{}", recovered.error().message);
    return recovered.error().code;
  }
  for (const std::string& note : recovered->stored.notes) spdlog::warn("{}", note);
  const raft::Restored& restored = recovered->stored.restored;
  spdlog::info("recovered: {} log entries after entry {}, a snapshot up to entry {}, term {}",
               restored.last_index().value() - restored.base.index.value(),
               restored.base.index.value(), restored.snapshot.last.index.value(),
               restored.hard_state.term.value());
  return serve(options, std::move(*recovered), monitoring, rejoin);
}

void prepare_memory(const node::Options& options) {
  return_free_memory_in_background();
  if (find_allocator() == Allocator::kOther) {
    spdlog::warn(
        "another allocator has taken the place of jemalloc, probably by LD_PRELOAD. So used_memory "
        "and --maxmemory count the resident memory, which may stay high when keys are deleted");
  }
  if (const auto warning = memory_limit_warning(options.maxmemory, cgroup_memory_limit())) {
    spdlog::warn("{}", *warning);
  }
}

bool passes_self_test() {
  try {
    const auto failed = kv::self_test();
    if (!failed) return true;
    spdlog::critical(
        "the self-test has failed ({}): this build of Holdfast computes other results than it "
        "must, so its data would differ from that of other nodes. Use a package, or build it with "
        "Debian's compiler and Lua; see docs/install.md",
        *failed);
  } catch (const std::bad_alloc& error) {
    spdlog::critical("can't run the self-test: {}", error.what());
  }
  return false;
}

}  // namespace

Exit run_server(node::Options options, const ReloadSettings& reload) {
  // By default, these signals would end the process. They are sent by programs that rotate logs, by
  // terminals that are closed, and by the system when a file is too large or a connection is
  // closed.
  for (const int number : {SIGHUP, SIGUSR1, SIGUSR2, SIGPIPE, SIGXFSZ})
    std::signal(number, SIG_IGN);
  spdlog::info("Holdfast node {}, data in {}", options.id.value(), options.data);
  if (!passes_self_test()) return Exit::kFailed;
  if (const auto obstacle = obstacle_to_first_start(options)) {
    spdlog::critical("{}", obstacle->text);
    return *obstacle->exit;
  }
  prepare_memory(options);
  Monitoring monitoring(options);
  options.replica.entry_in_execution = &EntryMonitor::entry();
  options.replica.activity = &monitoring.entries.activity();
  options.replica.lane_threads = usable_processors();
  if (!open_audit_log(options, monitoring)) return Exit::kFailed;
  if (const auto code = open_http_port(options, monitoring.http)) return *code;
  const HangupThread hangups(std::bind_front(reload, changer_of(monitoring.mailbox)));
  const std::vector<Address> given = options.join;
  for (bool joins_again = false;; joins_again = true) {
    Rejoin rejoin;
    const Exit code = recover_and_serve(options, joins_again, monitoring, rejoin);
    if (!rejoin) return code;
    if (rejoin->members.empty()) continue;
    options.join = rejoin->members;
    options.join.insert(options.join.end(), given.begin(), given.end());
    if (rejoin->removed_directory != 0) {
      const Address address = node::advertised_peer_address(options, options.peer_listen);
      const auto added = make_joiner(options, true).add(address, rejoin->removed_directory);
      if (!added) {
        spdlog::critical("can't join the cluster: {}", added.error());
        return code;
      }
    }
    if (!rejoin->sets_data_aside) continue;
    if (const auto moved = storage::DataFolder::set_aside(monitoring.disk, options.data); !moved) {
      spdlog::critical("can't set the data aside: {}", moved.error().message);
      return code;
    }
  }
}

}  // namespace holdfast::server
