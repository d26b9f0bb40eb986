#include "cli/server_command.hpp"

#include <spdlog/async.h>
#include <spdlog/sinks/stdout_color_sinks.h>
#include <spdlog/spdlog.h>

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <future>
#include <memory>
#include <thread>

#include "base/version.hpp"
#include "cli/cli.hpp"
#include "cli/commands.hpp"
#include "cli/settings/arguments.hpp"
#include "kv/core/cache_settings.hpp"
#include "kv/core/call.hpp"
#include "server/monitoring/hangup_thread.hpp"
#include "server/monitoring/log_format.hpp"
#include "storage/data_folder.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/legacy_formats.hpp"

// Writes the counts of branches. It is null except in the first stage of `scripts/build tuned`.
extern "C" [[gnu::weak]] void __gcov_dump();

namespace holdfast::cli {

namespace {

using node::Options;

template <class Target>
CLI::Option* add_address(Settings& settings, const std::string& name, const std::string& help,
                         Target& address) {
  return settings.add(name, "HOST:PORT", help, [&address](const Given& given, Remarks&) {
    address = read_address(given.text);
  });
}

void add_node_options(Settings& settings, Options& options) {
  const auto set_id = [&options](std::uint64_t id) {
    options.id = NodeId(id);
    options.id_is_given = true;
  };
  settings
      .add_number("id", "Number of this node in the cluster, from 1 on.\nIt must never change",
                  node::kNodeIdMax, set_id)
      ->default_str("1");
  settings.add_path("data", "DIR",
                    "Folder for this node's log and snapshots, created\nif it does not exist. This "
                    "option is required",
                    options.data);
  add_address(settings, "listen", "Address to listen on for clients", options.listen)
      ->default_str(options.listen.to_string());
  add_address(settings, "peer-listen", "Address to listen on for the other nodes",
              options.peer_listen)
      ->default_str(options.peer_listen.to_string());
  add_address(settings, "http-listen",
              "Address to listen on for HTTP: a page about the\n"
              "cluster, /livez, /readyz and /metrics. Off unless\n"
              "it is given",
              options.http_listen);
  add_address(settings, "advertise",
              "Address at which clients reach this node, if it\ndiffers from --listen",
              options.advertise);
  add_address(settings, "advertise-peer",
              "Address at which the other nodes reach this one.\n"
              "The default is its address in --cluster, or else\n"
              "--peer-listen",
              options.advertise_peer);
}

void add_failover_options(Settings& settings, Options& options) {
  add_address(settings, "sentinel-listen",
              "Address at which this node answers as a Redis\n"
              "Sentinel, so that clients find another node by\n"
              "themselves. By default there is none",
              options.sentinel_listen);
  settings
      .add_text("sentinel-name",
                "Name of the master for which clients ask there.\nThe same on all nodes",
                options.sentinel_name)
      ->default_str(options.sentinel_name);
  settings.add_secret("sentinel-password", SecretKind::kPassword,
                      "Password for --sentinel-listen. Without it, anybody\n"
                      "who can connect learns the nodes' addresses",
                      "File that contains that password", options.sentinel_password);
  add_address(settings, "advertise-sentinel",
              "Address at which clients reach --sentinel-listen,\nif it differs",
              options.advertise_sentinel);
  add_address(settings, "replica-listen",
              "A second address for clients, at which a follower\n"
              "calls itself a replica. Without it, a node with\n"
              "--sentinel-listen does so at --listen",
              options.replica_listen);
  add_address(settings, "advertise-replica",
              "Address at which clients reach --replica-listen,\nif it differs",
              options.advertise_replica);
  settings.add_either("redis-mode",
                      "The mode that INFO, HELLO and CLUSTER show. Choose\n"
                      "standalone for libraries that take cluster mode\n"
                      "from that, and then refuse commands on several keys",
                      "cluster", "standalone", options.is_standalone);
  settings.add_flag("announce-moves",
                    "Before this node stops, tell clients that support\n"
                    "MOVING the address of another one. They never\n"
                    "return to their DNS name or load balancer",
                    options.announces_moves);
}

void add_cluster_options(Settings& settings, Options& options, ServerList& members) {
  settings.add_list(
      "cluster", "ID=HOST:PORT,…",
      "The nodes that begin a new cluster, this one\n"
      "included, and the addresses at which the others\n"
      "reach them. Give all nodes the same list, at later\n"
      "starts, too. Without --cluster, --join and --id, a\n"
      "new node is a cluster of its own",
      [&options](const Given& given, Remarks&) { options.cluster = read_cluster(given.text); });
  settings.add_list(
      "join", "HOST:PORT,…",
      "Client addresses (--listen) or URLs of some members\n"
      "of an existing cluster. If this node has no data\n"
      "yet, they add it to the cluster. Not with --cluster",
      [&members](const Given& given, Remarks&) { members = read_servers(given.text); });
  settings.add_either("join-as",
                      "What a node that joins becomes. voter: it gets a\n"
                      "vote when it has caught up. learner: it gets all\n"
                      "data and serves clients, but has no vote",
                      "voter", "learner", options.join_as_learner);
  settings.add_flag("repair",
                    "If this node's data is damaged, move it to the\n"
                    "folder damaged-N in --data, and get the data from\n"
                    "the other nodes. Needs --join, or --cluster with\n"
                    "several nodes. A majority of the voters must be up\n"
                    "without this node",
                    options.repair);
  settings.add_text("cluster-name",
                    "A name for the new cluster. Nodes that were given\n"
                    "different names do not begin a cluster together,\n"
                    "even if --cluster has a wrong address",
                    options.cluster_name);
}

void add_security(Settings& settings, Options& options) {
  settings.add_secret("password", SecretKind::kPassword,
                      "Password that clients must send with AUTH or\nHELLO. Without it, all "
                      "clients of this machine have\naccess, and no others",
                      "File that contains the password", options.password);
  settings.add_secret("cluster-secret", SecretKind::kKey, "",
                      "File with a secret by which the nodes prove to each\n"
                      "other that they belong together. The same on all\n"
                      "nodes; it is never sent. The default is the password",
                      options.cluster_secret);
  settings.add_text("join-user",
                    "User as whom this node asks a member to add it, also\n"
                    "after its disk was replaced. The default is `default`",
                    options.join_user);
  settings.add_secret("join-password", SecretKind::kPassword, "",
                      "File with the password of that user. The default is\n"
                      "this node's own password",
                      options.join_password);
  settings.add_path(
      "tls-cert-file", "FILE",
      "Certificate of this node. With it, clients connect\nwith TLS. `holdfast certs` "
      "makes one for a trial",
      options.tls.certificate);
  settings.add_path("tls-key-file", "FILE", "Private key of that certificate", options.tls.key);
  settings.add_path(
      "tls-ca-cert-file", "FILE",
      "Certificates of the authorities by which those of\nclients and other nodes are checked",
      options.tls.authorities);
  const std::map<std::string, tls::Demand> demands{{"no", tls::Demand::kNone},
                                                   {"optional", tls::Demand::kOptional},
                                                   {"yes", tls::Demand::kRequired}};
  settings
      .add_choice("tls-auth-clients",
                  "Whether clients must have a certificate. Its common\n"
                  "name is the user that they are logged in as",
                  {"no", "optional", "yes"},
                  [&options, demands](const std::string& word) {
                    options.client_certificates = demands.at(word);
                  })
      ->default_str("no");
  settings.add_flag("allow-plaintext",
                    "Also accept clients and nodes that don't use TLS,\n"
                    "while a cluster changes to it",
                    options.allow_plaintext);
  settings
      .add_choice("protected-mode",
                  "yes: without a password or certificates, only this\n"
                  "machine can connect. no: trust everybody who can\n"
                  "reach the ports",
                  {"yes", "no"},
                  [&options](const std::string& word) { options.protected_mode = word == "yes"; })
      ->default_str("yes");
}

void add_limits(Settings& settings, Options& options) {
  settings
      .add_number("max-clients", "Maximum number of client connections", node::kClientsMax,
                  [&options](std::uint64_t count) { options.max_clients = count; })
      ->default_str(std::to_string(options.max_clients));
  settings.add_number(
      "io-threads",
      "Threads for the sockets of clients. 0: the node's own\nthread. Default: half "
      "of the processors, at most 4;\n0 with fewer than 4 processors",
      node::kIoThreadsMax, [&options](std::uint64_t count) { options.io_threads = count; }, 0);
  // As in Redis, these two take seconds without a unit.
  settings.add_time("timeout",
                    "Close the connection of a client that is silent for\nthis long, unless it "
                    "waits for something. 0: never",
                    options.idle_time_max, BareTime::kSeconds);
  settings.add_time("tcp-keepalive",
                    "Check whether a client that is silent for this long\nstill exists. 0: never",
                    options.keepalive_time, BareTime::kSeconds);
  settings.add_size(
      "max-key-bytes",
      "Maximum size of a key. SIZE is a number of bytes,\nor has a unit: kb, mb or gb",
      options.key_bytes_max);
  settings
      .add_number("databases",
                  "How many databases clients can SELECT. Set the same\nnumber on all nodes",
                  kv::kDatabasesMax,
                  [&options](std::uint64_t count) {
                    options.databases = static_cast<std::uint32_t>(count);
                  })
      ->default_str(std::to_string(options.databases));
  settings.add_size("max-value-bytes", "Maximum size of a value", options.value_bytes_max);
  settings.add_size("maxmemory",
                    "When this node uses more memory than this, it\n"
                    "refuses its clients' writes with an OOM error, but\n"
                    "still serves reads and deletes. Each node checks\n"
                    "only its own memory, so set the same value on all.\n"
                    "0: no limit",
                    options.maxmemory);
  settings.add_choice("maxmemory-policy",
                      "Evict any key at --maxmemory, as Redis does. This\n"
                      "holds for the whole cluster, like --caches",
                      {kv::kMemoryPolicies.begin(), kv::kMemoryPolicies.end()},
                      [&options](const std::string& name) { options.maxmemory_policy = name; });
  settings.add_list("caches", "CACHE",
                    "Keys that may be evicted, such as 'db=1 budget=1gb'\n"
                    "or 'prefix=page: budget=256mb policy=lfu'. The\n"
                    "node sets this for the whole cluster when it starts",
                    [&options](const Given& given, Remarks&) {
                      kv::CacheSettings parsed;
                      const auto result = parsed.set_caches(given.text);
                      if (!result) throw BadValue(result.error());
                      options.caches = parsed.caches();
                    });
  settings.add_size("maxmemory-clients",
                    "Memory for what clients send, and for replies that\n"
                    "they have not read. Beyond it, the client that takes\n"
                    "the most is disconnected. 0: no limit",
                    options.maxmemory_clients);
  settings.add_size("max-pending-bytes",
                    "Memory for requests that wait for a leader or to\n"
                    "be executed. Beyond it, the node answers TRYAGAIN",
                    options.replica.pending_bytes_max);
  settings.add_size("segment-bytes", "Size of each file of the log", options.segment_bytes);
  settings.add_size("disk-reserve",
                    "Disk space to keep for deletes and a snapshot on a\n"
                    "full disk, but at most a sixteenth of the disk",
                    options.disk_reserve_bytes);
  settings.add_size("log-memory",
                    "Keep this much of the log in memory, too.\n"
                    "Followers that lag get older entries from disk",
                    options.replica.raft.log_memory_bytes);
  settings.add_size("snapshot-log-bytes",
                    "Write a snapshot when the log since the last one\n"
                    "is larger than this and larger than the data",
                    options.replica.snapshot_log_bytes);
  settings.add_size(
      "snapshot-rate",
      "Send at most this many bytes of snapshots per\nsecond, to all other nodes together",
      options.replica.snapshot_bytes_per_second);
}

void add_timeouts(Settings& settings, Options& options) {
  settings.add_time("election-timeout-min",
                    "A follower starts an election when it has heard\n"
                    "nothing from the leader for a random time between\n"
                    "this and --election-timeout-max. At least 3 times\n"
                    "--heartbeat-interval; set the same on all nodes.\n"
                    "TIME needs a unit: us, ms, s, m or h",
                    options.replica.raft.election_timeout_min);
  settings.add_time("election-timeout-max",
                    "The longest such time. At least 1.5 times\n--election-timeout-min, at most 1m",
                    options.replica.raft.election_timeout_max);
  settings.add_time("heartbeat-interval", "Time between two heartbeats of the leader",
                    options.replica.raft.heartbeat_interval);
  settings.add_time("request-timeout",
                    "A request fails after waiting this long for a\n"
                    "leader or a majority. At least\n"
                    "--election-timeout-max, at most 1h",
                    options.replica.request_timeout);
}

void add_modes(Settings& settings, Options& options) {
  settings.add_either("read-mode",
                      "How a node makes sure that a read returns the\n"
                      "newest data. read-index: the leader asks a\n"
                      "majority. lease: the leader need not ask, since a\n"
                      "majority has promised not to elect another one for\n"
                      "a while; this is safe only if the nodes' clocks\n"
                      "never stop and differ in speed by less than 10 %.\n"
                      "Set the same mode on all nodes",
                      "read-index", "lease", options.replica.raft.lease_reads);
  settings
      .add_choice("log-level", "Log messages of this level and above to stderr",
                  {"debug", "info", "warn", "error"},
                  [&options](const std::string& level) { options.log_level = level; })
      ->default_str(options.log_level);
  settings.add_either("log-format", "json: each line of the log is a JSON object", "text", "json",
                      options.logs_json);
  settings.add_flag("enable-fault-injection",
                    "For tests: allow RAFT CUT and RAFT HEAL, which\n"
                    "simulate a network failure between nodes",
                    options.enable_fault_injection);
  settings.add_flag("enable-debug-command", "For tests: allow DEBUG SLEEP, which blocks a node",
                    options.enable_debug_command);
}

// An operator's shell may have these variables for the client commands, with a client's
// certificate. So a server only takes them if they alone give it a certificate.
void ignore_tls_variables_of_clients(Settings& settings) {
  const bool has_own = settings.is_given("tls-cert-file", Source::kFlag) ||
                       settings.is_given("tls-cert-file", Source::kFile);
  if (!has_own && settings.is_given("tls-cert-file", Source::kVariable)) return;
  for (const char* name : {"tls-cert-file", "tls-key-file", "tls-ca-cert-file"}) {
    settings.ignore_variable(name,
                             "client commands read it, too, so a server only does if its "
                             "certificate comes from HOLDFAST_TLS_CERT_FILE alone");
  }
}

void take_members(const ServerList& members, const Settings& settings, Options& options) {
  options.join = members.addresses;
  take_login(members, settings.source_of("join"),
             {options.join_user, settings.source_of("join-user")},
             {options.join_password, settings.source_of("join-password")});
  for (const Address& member : options.join) {
    if (member.port == 0) settings.refuse("--join: " + member.to_string() + " needs a port");
  }
  if (members.uses_tls && options.tls.certificate.empty()) {
    settings.refuse("--join with rediss:// needs --tls-cert-file, the certificate of this node");
  }
}

// The first release had no protected mode. Its nodes start with their old command lines, so they
// stay open to other machines until a setting shows that their operator has made a choice.
void keep_openness_of_first_release(Settings& settings, Options& options) {
  const bool has_chosen = settings.source_of("protected-mode") != Source::kDefault ||
                          node::peer_proof(options) != node::PeerProof::kNone ||
                          !options.tls.certificate.empty();
  if (has_chosen || (options.listen.is_loopback() && options.peer_listen.is_loopback())) return;
  storage::PosixDisk disk;
  const auto folder = storage::read_identity(disk, options.data).value_or(std::nullopt);
  if (!folder || (folder->version != storage::legacy::kOldFolderVersion &&
                  folder->version != storage::kConvertedFolderVersion)) {
    return;
  }
  options.protected_mode = false;
  settings.warn(
      "THIS NODE IS NOT PROTECTED: everybody who can reach its ports can read and change all data. "
      "It runs as with --protected-mode no, because its data folder comes from the first release. "
      "Give all nodes a --password-file, or set --protected-mode no if nobody else can reach them");
}

// The log is written by a thread of its own. If nobody reads it, the oldest waiting lines are lost,
// and the server goes on.
void start_logging(const Options& options) {
  constexpr std::size_t kWaitingLinesMax = 8192;
  spdlog::init_thread_pool(kWaitingLinesMax, 1);
  auto logger = std::make_shared<spdlog::async_logger>(
      "holdfast", std::make_shared<spdlog::sinks::stderr_color_sink_mt>(), spdlog::thread_pool(),
      spdlog::async_overflow_policy::overrun_oldest);
  logger->set_level(spdlog::level::from_str(options.log_level));
  spdlog::set_default_logger(std::move(logger));
  server::set_log_format(options);
}

// Writes the waiting lines, and ends the process. If that takes longer than a second, nobody reads
// them. Static objects are not destroyed; see server::ReadThreads.
[[noreturn]] void finish_logging_and_exit(int exit_code) {
  // This keeps the logger, so that neither of the threads that use it now destroys it.
  const auto logger = spdlog::default_logger();
  std::promise<void> written;
  auto is_written = written.get_future();
  std::thread([&written] {
    spdlog::shutdown();
    written.set_value();
  }).detach();
  is_written.wait_for(std::chrono::seconds(1));
  if (__gcov_dump != nullptr) __gcov_dump();
  std::_Exit(exit_code);
}

}  // namespace

void add_cluster_option(CLI::App& command, node::Options& options, const std::string& help) {
  const auto set = [&options](const std::string& text, Remarks&) {
    options.cluster = read_cluster(text);
  };
  add_value(command, "--cluster", help, set)->type_name("ID=HOST:PORT,…");
}

ServerSettings::ServerSettings(CLI::App& command) : settings_(command) {
  options_.build = version_number() + " (" + commit() + ")";
  add_node_options(settings_, options_);
  add_cluster_options(settings_, options_, members_);
  settings_.add_config(
      "TOML file with the settings listed here, named\n"
      "without the dashes. A flag takes precedence over\n"
      "its variable, and that over the file. SIGHUP\n"
      "reloads those that can change",
      options_.config_file);
  add_security(settings_, options_);
  add_failover_options(settings_, options_);
  add_limits(settings_, options_);
  add_timeouts(settings_, options_);
  add_modes(settings_, options_);
}

const Options& ServerSettings::read() {
  settings_.collect();
  ignore_tls_variables_of_clients(settings_);
  settings_.note_misspelled_variables();
  settings_.read();
  take_members(members_, settings_, options_);
  keep_openness_of_first_release(settings_, options_);
  if (const auto error = node::check(options_)) settings_.refuse(*error);
  return options_;
}

void add_server_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("server",
                                         "Run one node of a cluster.\n"
                                         "Exit code 3: its data is damaged or was lost\n"
                                         "Exit code 4: its disk failed\n"
                                         "Exit code 5: a bug in Holdfast; please report it");
  const auto settings = std::make_shared<ServerSettings>(*command);
  command->callback([settings, &exit_code] {
    const Options& options = settings->read();
    server::HangupThread::block_signal();
    start_logging(options);
    for (const auto& [is_warning, text] : settings->notes()) {
      spdlog::log(is_warning ? spdlog::level::warn : spdlog::level::info, "{}", text);
    }
    Reload reload = settings->reload();
    exit_code =
        static_cast<int>(server::run_server(options, std::bind_front(&Reload::run, &reload)));
    finish_logging_and_exit(exit_code);
  });
}

}  // namespace holdfast::cli
