#include "cli/commands.hpp"

#include <spdlog/async.h>
#include <spdlog/sinks/stdout_color_sinks.h>
#include <spdlog/spdlog.h>

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include "cli/config_file.hpp"
#include "cli/secrets.hpp"
#include "node/options.hpp"
#include "server/server.hpp"

namespace holdfast::cli {

namespace {

using node::Options;

constexpr std::size_t kMega = 1 << 20;

CLI::Option* add_address(CLI::App& command, const std::string& name, const std::string& help,
                         std::function<void(Address)> set) {
  const auto parse = [name, set = std::move(set)](const std::string& text) {
    const auto address = Address::parse(text);
    if (!address) throw CLI::ConversionError(name + ": '" + text + "' is not HOST:PORT");
    set(*address);
  };
  return command.add_option_function<std::string>(name, parse, help)->type_name("HOST:PORT");
}

void add_duration(CLI::App& command, const std::string& name, const std::string& help,
                  Duration& duration) {
  const std::map<std::string, std::int64_t> units{
      {"us", 1}, {"ms", 1'000}, {"s", 1'000'000}, {"m", 60'000'000}};
  const auto set = [&duration](std::int64_t count) { duration = Duration(count); };
  CLI::Validator with_unit = CLI::AsNumberWithUnit(units, CLI::AsNumberWithUnit::UNIT_REQUIRED);
  command.add_option_function<std::int64_t>(name, set, help)
      ->transform(with_unit.description(""))
      ->default_str(std::to_string(duration.count() / 1000) + "ms")
      ->type_name("TIME");
}

// Accepts a number of bytes, or a number with a unit. Units are powers of 1024: kb, mb, gb.
template <class Number>
void add_size(CLI::App& command, const std::string& name, const std::string& help, Number& size) {
  CLI::Validator with_unit = CLI::AsSizeValue(false);
  command.add_option(name, size, help)
      ->transform(with_unit.description(""))
      ->type_name("SIZE")
      ->default_str(size % kMega == 0 ? std::to_string(size / kMega) + "mb"
                                      : std::to_string(size >> 10) + "kb");
}

void add_node_options(CLI::App& command, Options& options) {
  const auto set_id = [&options](std::uint64_t id) {
    options.id = NodeId(id);
    options.id_is_given = true;
  };
  command
      .add_option_function<std::uint64_t>(
          "--id", set_id, "Number of this node in the cluster, from 1 on.\nIt must never change")
      ->check(CLI::Validator(CLI::Range(std::int64_t{1}, node::kNodeIdMax)).description(""))
      ->type_name("N")
      ->default_str("1");
  command
      .add_option("--data", options.data,
                  "Folder for this node's log and snapshots, created\nif it does not exist. This "
                  "option is required")
      ->type_name("DIR");
  add_address(command, "--listen", "Address to listen on for clients", [&options](Address address) {
    options.listen = std::move(address);
  })->default_str(options.listen.to_string());
  add_address(command, "--peer-listen", "Address to listen on for the other nodes",
              [&options](Address address) { options.peer_listen = std::move(address); })
      ->default_str(options.peer_listen.to_string());
  add_address(command, "--advertise",
              "Address at which clients reach this node, if it\ndiffers from --listen",
              [&options](Address address) { options.advertise = std::move(address); });
  add_address(command, "--advertise-peer",
              "Address at which the other nodes reach this one.\n"
              "The default is its address in --cluster, or else\n"
              "--peer-listen",
              [&options](Address address) { options.advertise_peer = std::move(address); });
  add_cluster_option(command, options,
                     "The nodes that begin a new cluster, this one\n"
                     "included, and the addresses at which the others\n"
                     "reach them. Give all nodes the same list, at later\n"
                     "starts, too. Without --cluster, --join and --id, a\n"
                     "new node is a cluster of its own");
  const auto set_join = [&options](const std::string& text) {
    std::string error;
    auto members = node::parse_addresses(text, error);
    if (!members) throw CLI::ConversionError("--join: " + error);
    options.join = std::move(*members);
  };
  command
      .add_option_function<std::string>("--join", set_join,
                                        "Client addresses (--listen) of some members of an\n"
                                        "existing cluster. If this node has no data yet,\n"
                                        "they add it to the cluster. Not with --cluster")
      ->type_name("HOST:PORT,…");
  command
      .add_option_function<std::string>(
          "--join-as",
          [&options](const std::string& as) { options.join_as_learner = as == "learner"; },
          "What a node that joins becomes. voter: it gets a\n"
          "vote when it has caught up. learner: it gets all\n"
          "data and serves clients, but has no vote")
      ->check(CLI::IsMember({"voter", "learner"}))
      ->default_str("voter");
  command.add_flag("--repair", options.repair,
                   "If this node's data is damaged, move it to the\n"
                   "folder damaged-N in --data, and get the data from\n"
                   "the other nodes. Needs --join, or --cluster with\n"
                   "several nodes. A majority of the voters must be up\n"
                   "without this node");
  command.add_option("--cluster-name", options.cluster_name,
                     "A name for the new cluster. Nodes that were given\n"
                     "different names do not begin a cluster together,\n"
                     "even if --cluster has a wrong address");
}

void add_security(CLI::App& command, Options& options) {
  add_password(command, options.password,
               "Password that clients must send with AUTH or\nHELLO. Without it, all clients of "
               "this machine have\naccess, and no others");
  command
      .add_option_function<std::string>(
          "--cluster-secret-file",
          [&options](const std::string& path) {
            options.cluster_secret = read_secret("--cluster-secret-file", path);
          },
          "File with a secret by which the nodes prove to each\n"
          "other that they belong together. The same on all\n"
          "nodes; it is never sent. The default is the password")
      ->type_name("FILE");
  command
      .add_option("--join-user", options.join_user,
                  "User as whom this node asks a member to add it, also\n"
                  "after its disk was replaced. The default is `default`")
      ->type_name("NAME");
  command
      .add_option_function<std::string>(
          "--join-password-file",
          [&options](const std::string& path) {
            options.join_password = read_secret("--join-password-file", path);
          },
          "File with the password of that user. The default is\n"
          "this node's own password")
      ->type_name("FILE");
  const auto add_file = [&](const std::string& name, std::string& path, const std::string& help) {
    command.add_option(name, path, help)->type_name("FILE");
  };
  add_file("--tls-cert-file", options.tls.certificate,
           "Certificate of this node. With it, clients connect\nwith TLS. `holdfast certs` makes "
           "one for a trial");
  add_file("--tls-key-file", options.tls.key, "Private key of that certificate");
  add_file(
      "--tls-ca-cert-file", options.tls.authorities,
      "Certificates of the authorities by which those of\nclients and other nodes are checked");
  const std::map<std::string, tls::Demand> demands{{"no", tls::Demand::kNone},
                                                   {"optional", tls::Demand::kOptional},
                                                   {"yes", tls::Demand::kRequired}};
  command
      .add_option_function<std::string>(
          "--tls-auth-clients",
          [&options, demands](const std::string& word) {
            options.client_certificates = demands.at(word);
          },
          "Whether clients must have a certificate. Its common\n"
          "name is the user that they are logged in as")
      ->check(CLI::IsMember({"no", "optional", "yes"}))
      ->default_str("no");
  command.add_flag("--allow-plaintext", options.allow_plaintext,
                   "Also accept clients and nodes that don't use TLS,\n"
                   "while a cluster changes to it");
  command
      .add_option("--protected-mode", options.protected_mode,
                  "yes: without a password or certificates, only this\n"
                  "machine can connect. no: trust everybody who can\n"
                  "reach the ports")
      ->type_name("yes|no")
      ->default_str("yes");
}

void add_limits(CLI::App& command, Options& options) {
  command.add_option("--max-clients", options.max_clients, "Maximum number of client connections")
      ->check(CLI::Validator(CLI::Range(std::int64_t{1}, node::kClientsMax)).description(""))
      ->capture_default_str();
  add_duration(
      command, "--timeout",
      "Close the connection of a client that is silent for\nthis long, unless it waits for "
      "something. 0ms: never",
      options.idle_time_max);
  add_duration(command, "--tcp-keepalive",
               "Check whether a client that is silent for this long\nstill exists. 0ms: never",
               options.keepalive_time);
  add_size(command, "--max-key-bytes",
           "Maximum size of a key. SIZE is a number of bytes,\nor has a unit: kb, mb or gb",
           options.key_bytes_max);
  command
      .add_option("--databases", options.databases,
                  "How many databases clients can SELECT. Set the same\nnumber on all nodes")
      ->capture_default_str();
  add_size(command, "--max-value-bytes", "Maximum size of a value", options.value_bytes_max);
  add_size(command, "--maxmemory",
           "When this node uses more memory than this, it\n"
           "refuses its clients' writes with an OOM error, but\n"
           "still serves reads and deletes. Each node checks\n"
           "only its own memory, so set the same value on all.\n"
           "0: no limit",
           options.maxmemory);
  add_size(command, "--maxmemory-clients",
           "Memory for what clients send, and for replies that\n"
           "they have not read. Beyond it, the client that takes\n"
           "the most is disconnected. 0: no limit",
           options.maxmemory_clients);
  add_size(command, "--max-pending-bytes",
           "Memory for requests that wait for a leader or to\n"
           "be executed. Beyond it, the node answers TRYAGAIN",
           options.replica.pending_bytes_max);
  add_size(command, "--segment-bytes", "Size of each file of the log", options.segment_bytes);
  add_size(command, "--disk-reserve",
           "Disk space to keep for deletes and a snapshot on a\n"
           "full disk, but at most a sixteenth of the disk",
           options.disk_reserve_bytes);
  add_size(command, "--log-memory",
           "Keep this much of the log in memory, too.\n"
           "Followers that lag get older entries from disk",
           options.replica.raft.log_memory_bytes);
  add_size(command, "--snapshot-log-bytes",
           "Write a snapshot when the log since the last one\n"
           "is larger than this and larger than the data",
           options.replica.snapshot_log_bytes);
  add_size(command, "--snapshot-rate",
           "Send at most this many bytes of snapshots per\nsecond, to all other nodes together",
           options.replica.snapshot_bytes_per_second);
  add_duration(command, "--election-timeout-min",
               "A follower starts an election when it has heard\n"
               "nothing from the leader for a random time between\n"
               "this and --election-timeout-max. At least 3 times\n"
               "--heartbeat-interval; set the same on all nodes.\n"
               "TIME needs a unit: us, ms, s or m",
               options.replica.raft.election_timeout_min);
  add_duration(command, "--election-timeout-max",
               "The longest such time. At least 1.5 times\n--election-timeout-min, at most 1m",
               options.replica.raft.election_timeout_max);
  add_duration(command, "--heartbeat-interval", "Time between two heartbeats of the leader",
               options.replica.raft.heartbeat_interval);
  add_duration(command, "--request-timeout",
               "A request fails after waiting this long for a\n"
               "leader or a majority. At least\n"
               "--election-timeout-max, at most 1h",
               options.replica.request_timeout);
}

// The log is written by a thread of its own. If nobody reads it, the oldest waiting lines are lost,
// and the server goes on.
void start_logging(const std::string& level) {
  constexpr std::size_t kWaitingLinesMax = 8192;
  spdlog::init_thread_pool(kWaitingLinesMax, 1);
  auto logger = std::make_shared<spdlog::async_logger>(
      "holdfast", std::make_shared<spdlog::sinks::stderr_color_sink_mt>(), spdlog::thread_pool(),
      spdlog::async_overflow_policy::overrun_oldest);
  logger->set_pattern("%Y-%m-%dT%H:%M:%S.%eZ %^%l%$ %v", spdlog::pattern_time_type::utc);
  logger->set_level(spdlog::level::from_str(level));
  spdlog::set_default_logger(std::move(logger));
}

// Writes the waiting lines, and ends the process. If that takes longer than a second, nobody reads
// them. Static objects are not destroyed; see server::ReadThreads.
[[noreturn]] void finish_logging_and_exit(int exit_code) {
  std::promise<void> written;
  auto is_written = written.get_future();
  std::thread([&written] {
    spdlog::shutdown();
    written.set_value();
  }).detach();
  is_written.wait_for(std::chrono::seconds(1));
  std::_Exit(exit_code);
}

}  // namespace

CLI::Option& add_cluster_option(CLI::App& command, node::Options& options,
                                const std::string& help) {
  const auto set = [&options](const std::string& text) {
    std::string error;
    auto cluster = node::parse_cluster(text, error);
    if (!cluster) throw CLI::ConversionError("--cluster: " + error);
    options.cluster = std::move(*cluster);
  };
  return *command.add_option_function<std::string>("--cluster", set, help)
              ->type_name("ID=HOST:PORT,…");
}

void add_server_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("server",
                                         "Run one node of a cluster.\n"
                                         "Exit code 3: its data is damaged or was lost\n"
                                         "Exit code 4: its disk failed\n"
                                         "Exit code 5: a bug in Holdfast; please report it");
  const auto options = std::make_shared<Options>();
  const auto config = std::make_shared<std::string>();
  add_node_options(*command, *options);
  command
      ->add_option("--config", *config,
                   "TOML file with the settings listed here, named\n"
                   "without the dashes. The command line takes\n"
                   "precedence")
      ->check(CLI::Validator(CLI::ExistingFile).description(""))
      ->type_name("FILE");
  add_security(*command, *options);
  add_limits(*command, *options);
  command
      ->add_option_function<std::string>(
          "--read-mode",
          [options](const std::string& mode) {
            options->replica.raft.lease_reads = mode == "lease";
          },
          "How a node makes sure that a read returns the\n"
          "newest data. read-index: the leader asks a\n"
          "majority. lease: the leader need not ask, since a\n"
          "majority has promised not to elect another one for\n"
          "a while; this is safe only if the nodes' clocks\n"
          "never stop and differ in speed by less than 10 %.\n"
          "Set the same mode on all nodes")
      ->check(CLI::IsMember({"read-index", "lease"}))
      ->default_str("read-index");
  command
      ->add_option("--log-level", options->log_level,
                   "Log messages of this level and above to stderr")
      ->check(CLI::IsMember({"debug", "info", "warn", "error"}))
      ->capture_default_str();
  command->add_flag("--enable-fault-injection", options->enable_fault_injection,
                    "For tests: allow RAFT CUT and RAFT HEAL, which\n"
                    "simulate a network failure between nodes");
  command->add_flag("--enable-debug-command", options->enable_debug_command,
                    "For tests: allow DEBUG SLEEP, which blocks a node");
  command->callback([command, options, config, &exit_code] {
    if (!config->empty()) apply_config_file(*command, *config);
    const char* secret = std::getenv("HOLDFAST_CLUSTER_SECRET");
    if (options->cluster_secret.empty() && secret != nullptr) options->cluster_secret = secret;
    if (const auto error = node::check(*options)) throw CLI::ValidationError(*error);
    start_logging(options->log_level);
    exit_code = static_cast<int>(server::run_server(*options));
    finish_logging_and_exit(exit_code);
  });
}

}  // namespace holdfast::cli
