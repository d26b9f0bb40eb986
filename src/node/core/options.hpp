#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/address.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "frontend/settings.hpp"
#include "replica/types.hpp"
#include "tls/context.hpp"

namespace holdfast::node {

using frontend::kNodeIdMax;
inline constexpr std::int64_t kClientsMax = 1'000'000;
inline constexpr std::size_t kIoThreadsMax = 128;

// The settings of a server, from flags, variables or a configuration file. docs/configuration.md
// describes each one.
struct Options {
  NodeId id{1};
  bool id_is_given = false;  // whether --id was given; `id` has a default
  std::string data;
  std::string config_file;  // empty: there is none
  Address listen{"127.0.0.1", 6379};
  Address peer_listen{"127.0.0.1", 16379};
  // The address that clients are given for this node. If absent, it follows from `listen`.
  std::optional<Address> advertise;
  // The address at which peers reach this node. If absent, this node's address in `cluster` is
  // used, or `peer_listen` if that has no usable one.
  std::optional<Address> advertise_peer;
  // These settings describe the port at which this node answers as a Redis Sentinel.
  std::optional<Address> sentinel_listen;
  std::optional<Address> advertise_sentinel;
  std::string sentinel_name = "mymaster";
  std::string sentinel_password;
  // A further port for data, at which a follower says that it is a replica. Without it, a node with
  // `sentinel_listen` says so at `listen`.
  std::optional<Address> replica_listen;
  std::optional<Address> advertise_replica;
  bool is_standalone = false;    // see frontend::Settings
  bool announces_moves = false;  // see frontend::Settings
  // The voters with which the cluster begins, and the addresses at which peers reach them. If it is
  // empty, this node joins the cluster of `join`. If that is empty too, it begins a cluster of one,
  // unless `id_is_given`.
  std::map<NodeId, Address> cluster;
  // Nodes that were given different names do not begin a cluster together.
  std::string cluster_name;
  // Client addresses of members of the cluster that this node joins. It asks them for everything
  // else that it must know about the cluster.
  std::vector<Address> join;
  bool join_as_learner = false;  // do not become a voter after joining
  bool repair = false;  // moves a damaged data folder aside, so that the node can join again

  std::string password;
  // With these, the node logs in at a member when it joins. Empty: `default`, and `password`.
  std::string join_user;
  std::string join_password;
  // Certificates with which this node proves itself to clients and nodes, and checks theirs. If it
  // has none, clients connect without TLS.
  tls::Files tls;
  tls::Demand client_certificates = tls::Demand::kNone;
  std::string cluster_secret;        // see PeerProof
  std::string other_cluster_secret;  // is also accepted from nodes that connect
  bool allow_plaintext = false;      // see server::Security
  bool protected_mode = true;        // see frontend::Settings
  std::size_t max_clients = 10'000;
  // Threads that read and write the sockets of clients. If absent, it follows from the processors.
  std::optional<std::size_t> io_threads;
  Duration idle_time_max{};  // see frontend::Settings
  // After this time without a message, the kernel checks whether a client still exists. Zero:
  // never.
  Duration keepalive_time = std::chrono::minutes(5);
  std::uint32_t databases = 16;
  std::size_t key_bytes_max = 64 << 10;
  std::size_t value_bytes_max = 64 << 20;
  std::uint64_t maxmemory = 0;                // zero: no limit
  std::uint64_t maxmemory_clients = 1 << 30;  // see frontend::Tunables
  // These two are replicated, and have the form that CONFIG GET shows; see CacheOptions.
  std::optional<std::string> caches;
  std::optional<std::string> maxmemory_policy;
  std::uint64_t segment_bytes = 64 << 20;
  std::uint64_t disk_reserve_bytes = 64 << 20;  // see storage::DiskReserve

  // Timeouts and limits for consensus, requests and snapshots. The node fills in the ids, the seeds
  // and the values that follow from other settings.
  replica::Config replica;

  std::string log_level = "info";
  bool logs_json = false;
  std::optional<Address> http_listen;  // absent: there is no HTTP port
  std::string build;                   // the program's version and commit
  bool enable_fault_injection = false;
  bool enable_debug_command = false;
};

// How the nodes of a cluster prove to each other that they belong to it.
enum class PeerProof : std::uint8_t {
  kNone,         // not at all
  kSecret,       // they know the same secret
  kCertificate,  // they have certificates with the names that certificate_name() returns
};
PeerProof peer_proof(const Options& options);
// The secret of PeerProof::kSecret: --cluster-secret-file, or else the password.
const std::string& peer_secret(const Options& options);

// A member that is silent for this long counts as down.
Duration down_after(const Options& options);

// The common name of a node's certificate: "node-3", or "node-3.shop" if --cluster-name is `shop`.
std::string certificate_name(NodeId node, const std::string& cluster_name);
// The node to which this common name belongs. Returns nullopt for every other name.
std::optional<NodeId> certified_node(const std::string& name, const std::string& cluster_name);

// Returns nothing if the options are valid, otherwise one line that says what is wrong and how to
// correct it.
std::optional<std::string> check(const Options& options);

// The address that clients are given for this node. `bound` is the one that it listens on.
Address advertised_address(const Options& options, const Address& bound);
// The address that clients are given for a further port, which listens on `bound`. `given` is the
// one from the settings, and `main` the result of advertised_address().
Address advertised_port(const Options& options, const std::optional<Address>& given,
                        const Address& bound, const Address& main);
// The address that peers are given for this node. `bound` is the one that it listens on.
Address advertised_peer_address(const Options& options, const Address& bound);

}  // namespace holdfast::node
