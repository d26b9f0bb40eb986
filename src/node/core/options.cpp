#include "node/core/options.hpp"

#include <algorithm>
#include <set>

#include "config/memory_limit.hpp"

namespace holdfast::node {

namespace {

constexpr std::size_t kNodesMax = 9;
constexpr std::uint64_t kClientBytesMin = 1 << 20;
constexpr std::size_t kHostBytesMax = 255;  // the longest host name (RFC 1035, 2.3.4)
constexpr std::size_t kNameBytesMax = 100;

std::string describe_cluster(const std::map<NodeId, Address>& cluster) {
  std::string text;
  for (const auto& [id, address] : cluster) {
    if (!text.empty()) text += ",";
    text += std::to_string(id.value()) + "=" + address.to_string();
  }
  return text;
}

std::optional<std::string> check_cluster(const Options& options) {
  if (options.cluster.empty() && options.auto_join) {
    return "--auto-join needs --cluster, with this node and at least one member";
  }
  if (options.cluster.empty()) return std::nullopt;
  if (!options.cluster.contains(options.id)) {
    return "--cluster has no address for this node: it lists " + describe_cluster(options.cluster) +
           ", and --id is " + std::to_string(options.id.value());
  }
  if (options.cluster.size() > kNodesMax) {
    return "--cluster lists " + std::to_string(options.cluster.size()) + " nodes; at most " +
           std::to_string(kNodesMax) + " are supported";
  }
  if (options.cluster_name.size() > kNameBytesMax) {
    return "--cluster-name can have at most " + std::to_string(kNameBytesMax) + " bytes";
  }
  std::set<std::string> seen;
  for (const auto& [id, address] : options.cluster) {
    if (!id || id.value() > kNodeIdMax) {
      return "--cluster: node ids are numbers from 1 to " + std::to_string(kNodeIdMax);
    }
    if (address.port == 0 && options.cluster.size() > 1) {
      return "--cluster: node " + std::to_string(id.value()) + " needs a port";
    }
    if (!seen.insert(address.to_string()).second) {
      return "--cluster: two nodes have the address " + address.to_string();
    }
  }
  return std::nullopt;
}

// Clients and peers on other machines must be able to connect to the advertised addresses.
std::optional<std::string> check_advertised(const Options& options) {
  for (const auto& [flag, address] : {std::pair("--advertise", options.advertise),
                                      std::pair("--advertise-peer", options.advertise_peer),
                                      std::pair("--advertise-sentinel", options.advertise_sentinel),
                                      std::pair("--advertise-replica", options.advertise_replica),
                                      std::pair("--advertise-shard", options.advertise_shard)}) {
    if (address && (address->is_wildcard() || address->port == 0))
      return std::string(flag) + " needs a host and a port to connect to";
  }
  if (!options.shard_listen && (options.advertise_shard || options.shard > 1)) {
    return std::string(options.shard > 1 ? "--shard" : "--advertise-shard") +
           " needs --shard-listen";
  }
  const auto own = options.cluster.find(options.id);
  if (options.advertise_peer && own != options.cluster.end() &&
      own->second != *options.advertise_peer) {
    return "--advertise-peer is " + options.advertise_peer->to_string() +
           ", but --cluster says that this node is at " + own->second.to_string();
  }
  return std::nullopt;
}

std::optional<std::string> check_sentinel(const Options& options) {
  const std::string& name = options.sentinel_name;
  const auto is_visible = [](char c) { return c > ' ' && c <= '~' && c != ','; };
  if (name.empty() || name.size() > kNameBytesMax || !std::ranges::all_of(name, is_visible)) {
    return "--sentinel-name needs 1 to " + std::to_string(kNameBytesMax) +
           " ASCII characters, without spaces and commas";
  }
  if (options.advertise_sentinel && !options.sentinel_listen) {
    return "--advertise-sentinel needs --sentinel-listen";
  }
  if (options.advertise_replica && !options.replica_listen) {
    return "--advertise-replica needs --replica-listen";
  }
  return std::nullopt;
}

std::optional<std::string> check_join(const Options& options) {
  if (options.join.empty()) return std::nullopt;
  if (!options.cluster.empty()) {
    return "--join and --cluster can't be used together: a node that joins asks the cluster for "
           "its members";
  }
  const bool has_address = !options.peer_listen.is_wildcard() && options.peer_listen.port != 0;
  if (!options.advertise_peer && !has_address) {
    return "--peer-listen " + options.peer_listen.to_string() +
           " is not an address that other nodes can connect to; give one with --advertise-peer "
           "HOST:PORT";
  }
  return std::nullopt;
}

std::optional<std::string> check_security(const Options& options) {
  if (options.tls.certificate.empty() != options.tls.key.empty()) {
    return "--tls-cert-file and --tls-key-file belong together";
  }
  if (options.tls.certificate.empty() && !options.tls.authorities.empty()) {
    return "--tls-ca-cert-file needs --tls-cert-file, the certificate of this node";
  }
  if (options.client_certificates != tls::Demand::kNone && options.tls.authorities.empty()) {
    return "--tls-auth-clients needs --tls-ca-cert-file, by which the clients' certificates are "
           "checked";
  }
  if (!options.other_cluster_secret.empty() && peer_proof(options) != PeerProof::kSecret) {
    return "--other-cluster-secret-file needs a first secret: --cluster-secret-file";
  }
  const bool is_open = peer_proof(options) == PeerProof::kNone && options.protected_mode &&
                       !options.peer_listen.is_loopback();
  if (is_open) {
    return "other machines can connect to --peer-listen " + options.peer_listen.to_string() +
           ", and nothing proves that they are nodes of this cluster. Give all nodes the same "
           "--cluster-secret-file FILE, with any secret text, or "
           "certificates. If nobody else can reach this port: --protected-mode no";
  }
  return std::nullopt;
}

std::optional<std::string> check_hosts(const Options& options) {
  std::vector<Address> addresses{options.listen, options.peer_listen};
  for (const auto& address :
       {options.advertise, options.advertise_peer, options.sentinel_listen,
        options.advertise_sentinel, options.replica_listen, options.advertise_replica,
        options.shard_listen, options.advertise_shard, options.http_listen}) {
    if (address) addresses.push_back(*address);
  }
  for (const auto& [id, address] : options.cluster) addresses.push_back(address);
  for (const Address& address : options.join) addresses.push_back(address);
  for (const Address& address : addresses) {
    if (address.host.size() > kHostBytesMax) {
      return "the host '" + address.host.substr(0, 20) + "…' is longer than " +
             std::to_string(kHostBytesMax) + " bytes";
    }
  }
  return std::nullopt;
}

// The election timeout must be several heartbeats long, so that followers do not start an election
// when one or two heartbeats are late.
std::optional<std::string> check_times(const Options& options) {
  if (options.replica.raft.election_timeout_min < 3 * options.replica.raft.heartbeat_interval) {
    return "--election-timeout-min must be at least three times --heartbeat-interval";
  }
  if (options.replica.raft.election_timeout_max <
      options.replica.raft.election_timeout_min * 3 / 2) {
    return "--election-timeout-max must be at least 1.5 times --election-timeout-min, or "
           "candidates would often split the vote";
  }
  if (options.replica.request_timeout < options.replica.raft.election_timeout_max) {
    return "--request-timeout must be at least --election-timeout-max, so that a request can "
           "wait through an election";
  }
  return std::nullopt;
}

std::optional<std::string> check_limits(const Options& options) {
  if (options.key_bytes_max > options.value_bytes_max) {
    return "--max-key-bytes must be between 1 and --max-value-bytes";
  }
  if (options.replica.pending_bytes_max < 2 * options.value_bytes_max) {
    return "--max-pending-bytes must be at least twice --max-value-bytes";
  }
  const std::uint64_t client_bytes = options.client_bytes_max();
  if (client_bytes != 0 && client_bytes < std::min(kClientBytesMin, 2 * options.value_bytes_max)) {
    return "--maxmemory-clients must be 0, or at least 1mb";
  }
  if (options.data_tiering == "yes" && options.maxmemory == 0 && !options.cools_eagerly()) {
    return "--data-tiering needs a limit of memory, because values go to the disk only when the "
           "memory gets short. Set --memory-limit or --maxmemory above 0, or remove both";
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> check(const Options& options) {
  if (options.data.empty())
    return "--data DIR is missing: name the folder for this node's log and snapshots";
  if (auto error = check_hosts(options)) return error;
  if (auto error = check_join(options)) return error;
  if (auto error = check_advertised(options)) return error;
  if (auto error = check_cluster(options)) return error;
  if (auto error = check_sentinel(options)) return error;
  if (options.repair && options.join.empty() && options.cluster.size() < 2) {
    return "--repair needs --join HOST:PORT, the client address of a member, or --cluster with "
           "several nodes: this node gets its data from the others";
  }
  if (auto error = check_times(options)) return error;
  if (auto error = check_limits(options)) return error;
  if (auto error = config::check_memory_limit(options)) return error;
  return check_security(options);
}

const std::string& peer_secret(const Options& options) {
  return options.cluster_secret.empty() ? options.password : options.cluster_secret;
}

bool admits_only_loopback(const Options& options) {
  if (!options.cluster_secret.empty() || peer_proof(options) == PeerProof::kCertificate)
    return false;
  return options.protected_mode || !options.password.empty();
}

bool names_remote_nodes(const Options& options) {
  // If this node listens on loopback, the names of the others most likely lead there too.
  if (options.peer_listen.is_loopback()) return false;
  const auto is_remote = [&](const auto& node) {
    return node.first != options.id && !stays_on_loopback(node.second);
  };
  return std::ranges::any_of(options.cluster, is_remote) ||
         !std::ranges::all_of(options.join, stays_on_loopback);
}

Address advertised_address(const Options& options, const Address& bound) {
  if (options.advertise) return *options.advertise;
  if (!bound.is_wildcard()) return bound;
  const auto own = options.cluster.find(options.id);
  return own == options.cluster.end() ? bound : Address{own->second.host, bound.port};
}

Address advertised_port(const Options& options, const std::optional<Address>& given,
                        const Address& bound, const Address& main) {
  if (given) return *given;
  const bool is_beside_main = bound.is_wildcard() || bound.host == options.listen.host;
  return {is_beside_main ? main.host : bound.host, bound.port};
}

Address advertised_peer_address(const Options& options, const Address& bound) {
  if (options.advertise_peer) return *options.advertise_peer;
  const auto own = options.cluster.find(options.id);
  const bool is_named = own != options.cluster.end() && !own->second.is_wildcard();
  return is_named && own->second.port != 0 ? own->second : bound;
}

}  // namespace holdfast::node
