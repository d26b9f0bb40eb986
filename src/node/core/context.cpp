#include "node/core/context.hpp"

#include <algorithm>
#include <ranges>

#include "base/patience.hpp"
#include "base/prng.hpp"

namespace holdfast::node {

namespace {

// A transaction is one write, so it may be as large as all waiting writes together. Its log entry
// must fit into a message to a peer.
std::size_t transaction_bytes_max(const Options& options) {
  constexpr std::size_t kEntryBytesMax = 768 << 20;
  return std::max(options.argument_bytes_max(),
                  std::min(options.replica.pending_bytes_max, kEntryBytesMax));
}

replica::Config make_config(const Options& options, std::uint64_t seed, const Environment& machine,
                            kv::LoadedValues::DiskWait disk_wait) {
  replica::Config config = options.replica;
  config.raft.id = options.id;
  config.raft.seed = seed;
  config.raft.lease_reads = options.has_leader_lease();
  config.raft.lease_reads_may_change = true;
  config.raft.disk_stall_max = stretched(config.raft.disk_stall_max);
  config.raft.commit_stall_max = stretched(config.raft.commit_stall_max);
  config.stopwatch = [&machine] { return machine.now(); };
  config.disk_wait = std::move(disk_wait);
  // A nearby majority commits several entries in this time, and clients hardly notice such a delay.
  config.raft.spare_interval = std::chrono::milliseconds(3);
  // The operator expects other members; see Peers::has_forgotten_sender().
  if (!options.join.empty()) config.raft.only_voter_wait = kTimeForMembersToConnect;
  if (options.cools_at_once) config.tiering.eagerness = replica::TieringConfig::Eagerness::kAtOnce;
  config.value_bytes_max = static_cast<std::uint32_t>(options.value_bytes_max);
  config.command_bytes_max = transaction_bytes_max(options);
  return config;
}

std::string describe(const std::map<NodeId, Address>& first_nodes, const std::string& name) {
  std::string text = name;
  for (const NodeId id : first_nodes | std::views::keys) {
    text += (text.empty() ? "" : " ") + std::to_string(id.value());
  }
  return text;
}

Peers::Self make_self(const Options& options, const Start& start) {
  const raft::Restored& restored = start.restored;
  const bool is_joining = restored.hard_state.is_joining();
  return {.id = options.id,
          .directory = start.directory,
          .client_address = start.client_address,
          .peer_address = start.peer_address,
          .cluster = options.cluster,
          .first_nodes = describe(first_nodes(options, start), options.cluster_name),
          .backup = restored.has_cluster() ? 0 : start.initial.snapshot.number,
          .added_at = is_joining ? Index() : restored.hard_state.votes_from.index,
          .added_term = is_joining ? Term() : restored.hard_state.votes_from.term,
          .is_joining = is_joining,
          .rules = options.replica.rules,
          .sentinel_address = start.sentinel_address ? start.sentinel_address->to_string() : "",
          .replica_address = start.replica_address ? start.replica_address->to_string() : "",
          .shard_address = start.shard_address ? start.shard_address->to_string() : ""};
}

}  // namespace

std::map<NodeId, Address> first_nodes(const Options& options, const Start& start) {
  if (!start.may_begin_cluster) return {};
  if (options.cluster.empty()) return {{options.id, start.peer_address}};
  return options.cluster;
}

frontend::Settings make_settings(const Options& options) {
  frontend::Settings settings(options);
  settings.transaction_bytes_max = transaction_bytes_max(options);
  return settings;
}

Context::Context(const Options& settings, Start& start, Environment& machine,
                 kv::LoadedValues::DiskWait disk_wait)
    : options(settings),
      environment(machine),
      started(environment.now()),
      peers(make_self(options, start)),
      replica(make_config(options, Prng(start.seed).next(), machine, std::move(disk_wait)),
              std::move(start.restored), start.seed, started, std::move(start.initial)) {
  // A client may log in before the first turn has looked at the peers.
  if (!raft().membership().members.empty()) link = frontend::Link::kElecting;
}

bool Context::is_up(NodeId node) const {
  if (node == options.id) return true;
  const auto known = reports.find(node);
  return environment.is_connected(node) && (known == reports.end() || !known->second.is_silent);
}

bool Context::can_serve(NodeId node) const {
  if (node == options.id) {
    return replica.is_ready() && accepts_clients && link != frontend::Link::kCutOff &&
           !is_catching_up() && is_shard_open() && replica.disks().read_refusal().empty();
  }
  const auto known = reports.find(node);
  return known != reports.end() && known->second.can_serve && is_up(node);
}

bool Context::is_catching_up() const {
  return (is_far_behind || replica.is_receiving_snapshot()) && !raft().is_leader() &&
         link != frontend::Link::kCutOff;
}

const wire::ServingState* Context::serving_state_of(NodeId peer) const {
  const auto known = reports.find(peer);
  if (known == reports.end()) return nullptr;
  const std::optional<wire::ServingState>& serving = known->second.serving;
  return serving ? &*serving : nullptr;
}

std::set<NodeId> Context::suspects() const {
  std::set<NodeId> suspects;
  if (raft().is_suspect()) suspects.insert(options.id);
  for (const auto& [peer, known] : reports) {
    if (known.is_suspect && is_up(peer)) suspects.insert(peer);
  }
  return suspects;
}

bool Context::is_election_possible(const std::set<NodeId>& suspects) const {
  const auto seeks_leader = [&](NodeId id) {
    if (id == options.id) return true;
    const wire::ServingState* serving = serving_state_of(id);
    return is_up(id) && serving != nullptr && serving->hears_receiver && !serving->is_current;
  };
  return raft().membership().has_quorum(seeks_leader, suspects);
}

bool Context::is_blocked_by_suspects() const {
  return !raft().leader() && is_election_possible({}) && !is_election_possible(suspects());
}

void Context::connect_to_peers() {
  auto all = peers.addresses();
  all.insert(far_peers.begin(), far_peers.end());
  environment.connect_to(all);
}

void Context::send_later(std::vector<replica::Outgoing> messages) {
  std::ranges::move(messages, std::back_inserter(outbox));
  has_work = true;
}

std::optional<Address> Context::reachable(NodeId node, std::optional<Address> address) const {
  if (!address || !address->is_wildcard()) return address;
  const std::vector<raft::Member>& members = raft().membership().members;
  const auto host_of = [](const std::string& text) {
    return Address::parse(text).value_or(Address()).host;
  };
  std::set<std::string> hosts;
  for (const raft::Member& member : members) hosts.insert(host_of(member.address));
  const auto member = std::ranges::find(members, node, &raft::Member::id);
  if (member != members.end() && hosts.size() == 1) return address;
  if (member != members.end()) address->host = host_of(member->address);
  const wire::Hello* hello = peers.hello_of(node);
  if (address->is_wildcard() && hello != nullptr) address->host = host_of(hello->peer_address);
  return address->is_wildcard() && node != options.id ? std::nullopt : address;
}

std::optional<Address> Context::address_to_move_to() const {
  const NodeId leader = raft().leader();
  if (leader != options.id) {
    if (auto address = client_address(leader)) return address;
  }
  for (const raft::Member& member : raft().membership().members) {
    if (member.id == options.id || !is_up(member.id)) continue;
    if (auto address = client_address(member.id)) return address;
  }
  return std::nullopt;
}

}  // namespace holdfast::node
