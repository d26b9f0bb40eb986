#include "node/shards/shard_links.hpp"

#include <algorithm>

#include "kv/state/scripts.hpp"
#include "kv/store/keyspace.hpp"
#include "kv/store/moving_keys.hpp"
#include "node/exchange/move_status.hpp"
#include "storage/restore.hpp"

namespace holdfast::node {

namespace {

constexpr Duration kShardReportInterval = std::chrono::milliseconds(500);

}  // namespace

wire::Hello ShardLinks::hello_to(NodeId peer) const {
  wire::Hello hello = node_.peers.hello_to(peer, node_.unix_ms());
  hello.from = far_node(state().own ? state().own : ShardId(node_.options.shard), hello.from);
  if (state().is_sharded() && is_listed())
    hello.testimony = testimonies_.about(state(), peer).encoded();
  return hello;
}

// Compares this cluster's id with the one that the catalog has for this shard. They differ after a
// restore from a backup, because the catalog describes the old store until kv::Renumber is applied.
bool ShardLinks::is_listed() const {
  return state().find_group(state().own)->cluster == node_.raft().membership().cluster;
}

std::optional<std::string> ShardLinks::objection_to(const wire::Hello& hello) {
  const NodeId self = hello_to(hello.from).from;
  if (hello.to == self)
    testimonies_.hear(hello.from, {hello.cluster, Testimony::decode(hello.testimony)});
  const ShardId shard = shard_of(hello.from);
  const kv::ShardGroup* known = state().find_group(shard);
  if (known == nullptr || known->cluster == 0 || !is_listed())
    return fmt::format("this node does not know a shard {} yet", shard.value());
  if (known->cluster != hello.cluster || shard == state().own)
    return fmt::format("it says that it is shard {}, which is another cluster", shard.value());
  if (hello.to == self) return std::nullopt;
  return fmt::format("it reached node {} at the address that it has for node {}", peer_name(self),
                     peer_name(hello.to));
}

// Records a peer that has just connected. The sequence number of its last report is reset, because
// a restarted peer counts from 1 again, and its reports would be discarded as old.
void ShardLinks::introduced(const wire::Hello& hello) {
  FarNode& far = nodes_[hello.from];
  if (std::exchange(clusters_[hello.from], hello.cluster) != hello.cluster) far = {};
  if (far.report) far.report->number = 0;
  const auto address = Address::parse(hello.peer_address);
  if (address && !address->is_wildcard()) far.address = address;
  report_due_ = {};
}

void ShardLinks::lost(NodeId peer) {
  if (!node_.environment.is_connected(peer)) nodes_.erase(peer);
}

bool ShardLinks::accepts(NodeId peer) const {
  const kv::ShardGroup* known = state().find_group(shard_of(peer));
  const auto cluster = clusters_.find(peer);
  return known != nullptr && cluster != clusters_.end() && cluster->second == known->cluster;
}

std::uint64_t ShardLinks::history_of(ShardId shard) const {
  const kv::ShardGroup* known = state().find_group(shard);
  if (known == nullptr) return 0;
  const auto generation = generations_.find(known->cluster);
  return known->cluster + (generation == generations_.end() ? 0 : generation->second);
}

kv::CommitMark ShardLinks::own_mark() const {
  const raft::Core& core = node_.raft();
  if (!core.is_leader() || core.log().term_at(core.commit_index()) != core.term()) return {};
  return {core.membership().cluster, state().recovery.generation, core.term(), core.commit_index(),
          process_};
}

const ShardReport* ShardLinks::receive(NodeId from, std::string_view encoded) {
  auto report = ShardReport::decode(encoded);
  const kv::ShardGroup* known = state().find_group(shard_of(from));
  if (!report || known == nullptr || known->cluster != report->group.cluster) return nullptr;
  FarNode& far = nodes_[from];
  if (far.report && report->number <= far.report->number) return nullptr;
  if (!far.report || agrees(*report)) far.agreed_at = node_.now();
  far.clock.add(node_.now(), static_cast<std::int64_t>(report->unix_ms - node_.unix_ms()));
  testimonies_.hear(from, {known->cluster, report->testimony});
  testimonies_.note_mark(state(), shard_of(from), report->mark);
  std::uint64_t& generation = generations_[known->cluster];
  generation = std::max(generation, report->standing.generation);
  far.report = std::move(report);
  far.heard_at = node_.now();
  if (far.report->standing.leads && contact_of(shard_of(from)) == from)
    groups_[shard_of(from)] = {far.report->group, *known};
  return &*far.report;
}

ShardReport::Standing ShardLinks::standing() const {
  return {.term = node_.raft().term(),
          .leads = node_.raft().is_leader(),
          .leader = node_.raft().leader(),
          .is_cut_off = node_.link == frontend::Link::kCutOff,
          .catalog_version = state().catalog_version,
          .script_flushes = state().script_flushes,
          .loaded_scripts = node_.replica.machine().kept_scripts().digest_of_loaded(),
          .rules = node_.rules(),
          .rules_known = node_.peers.known_rules(),
          .is_ready = node_.replica.is_ready(),
          .is_asking = node_.is_asking_shards,
          .stop = node_.shard_stop,
          .generation = state().recovery.generation};
}

ShardReport ShardLinks::own_report() const {
  const kv::StateMachine& machine = node_.replica.machine();
  return {.number = told_.number + 1,
          .standing = standing(),
          .slots = state().slots,
          .group = own_group(),
          .keys = machine.keyspace(0).size() - kv::hidden_size(machine.keyspace(0)),
          .memory_bytes = node_.environment.allocated_bytes(),
          .applied = machine.applied_index(),
          .unix_ms = node_.unix_ms(),
          .moves = move_status(node_),
          .process = process_,
          .learners = own_members(false),
          .unready = unready_members(),
          .settings = machine.digest_of_settings(),
          .clock_offset_ms = machine.keyspace(0).clock_offset_ms()};
}

std::set<NodeId> ShardLinks::unready_members() const {
  std::set<NodeId> unready;
  for (const raft::Member& member : node_.raft().membership().members) {
    if (!node_.can_serve(member.id)) unready.insert(member.id);
  }
  return unready;
}

bool ShardLinks::has_news() const {
  const kv::Moves& moves = state().moves;
  return told_.standing != standing() || told_.slots != state().slots ||
         told_.moves.outgoing_step != (moves.outgoing ? moves.outgoing->step : Index()) ||
         told_.moves.is_receiving != moves.incoming.has_value();
}

bool ShardLinks::agrees(const ShardReport& report) const {
  return report.slots == state().slots &&
         report.standing.catalog_version == state().catalog_version;
}

kv::ShardGroup ShardLinks::own_group() const {
  const std::uint64_t cluster = node_.raft().membership().cluster;
  const kv::ShardGroup* listed = state().find_group(state().own);
  return {.cluster = cluster,
          .origin = listed == nullptr ? cluster : listed->origin,
          .nodes = own_members(true)};
}

// Returns this shard's voters or learners with their addresses. For a member that has not connected
// since this node started, the addresses are taken from the catalog.
std::vector<kv::ShardNode> ShardLinks::own_members(bool voters) const {
  const kv::ShardGroup* listed = state().find_group(state().own);
  const wire::Hello own_hello = node_.peers.hello_to(NodeId(), 0);
  std::vector<kv::ShardNode> nodes;
  for (const raft::Member& member : node_.raft().membership().members) {
    if (member.votes != voters) continue;
    kv::ShardNode& node = nodes.emplace_back(kv::ShardNode{member.id, "", "", ""});
    if (listed != nullptr) {
      const auto known = std::ranges::find(listed->nodes, member.id, &kv::ShardNode::id);
      if (known != listed->nodes.end()) node = *known;
    }
    node.peer_address = member.address;
    const wire::Hello* hello =
        member.id == node_.options.id ? &own_hello : node_.peers.hello_of(member.id);
    if (hello == nullptr) continue;
    if (const auto peer = Address::parse(hello->peer_address); peer && !peer->is_wildcard())
      node.peer_address = hello->peer_address;
    // Replace a wildcard host, such as 0.0.0.0, with the host of the peer address. Do so even if
    // this whole shard runs on one machine, because other shards' clients may be elsewhere.
    const auto reachable = [&](const std::string& text) {
      auto address = Address::parse(text);
      if (address && address->is_wildcard())
        address->host = Address::parse(node.peer_address).value_or(*address).host;
      return address ? address->to_string() : "";
    };
    node.client_address = reachable(hello->client_address);
    node.shard_address = reachable(hello->shard_address);
  }
  return nodes;
}

void ShardLinks::connect() {
  // Forget the member list that a shard has reported, and use the catalog's list, in two cases:
  // - The catalog no longer lists the cluster that sent the report.
  // - The shard is unreachable, and its catalog entry has changed since the report.
  std::erase_if(groups_, [this](const auto& entry) {
    const auto& [shard, reported] = entry;
    const auto listed = state().groups.find(shard);
    if (listed == state().groups.end() || listed->second.cluster != reported.members.cluster)
      return true;
    return listed->second != reported.listed && nodes_up(shard).empty();
  });
  std::map<NodeId, std::vector<Address>> peers;
  const auto add = [&](NodeId peer, const std::optional<Address>& address) {
    if (address && std::ranges::count(peers[peer], *address) == 0) peers[peer].push_back(*address);
  };
  for (const auto& [peer, far] : nodes_) add(peer, far.address);
  for (const auto& [shard, listed] : state().groups) {
    if (shard == state().own || !is_listed()) continue;
    const auto reported = groups_.find(shard);
    const kv::ShardGroup& group = reported == groups_.end() ? listed : reported->second.members;
    for (const kv::ShardNode& node : group.nodes)
      add(far_node(shard, node.id), Address::parse(node.peer_address));
    // The leader may be a new member that knows only former members of this shard. Then a follower
    // is the only one who can tell its address.
    const ShardReport* contact = report_of(contact_of(shard));
    if (contact == nullptr || contact->standing.leads) continue;
    for (const kv::ShardNode& node : contact->group.nodes) {
      if (node.id == contact->standing.leader)
        add(far_node(shard, node.id), Address::parse(node.peer_address));
    }
  }
  if (peers == node_.far_peers) return;
  node_.far_peers = std::move(peers);
  node_.connect_to_peers();
}

void ShardLinks::end_turn(Instant now) {
  if (now < report_due_ && !has_news()) return;
  report_due_ = now + kShardReportInterval;
  connect();
  told_ = own_report();
  told_.health = node_.shard_health;
  if (node_.is_shard_open()) told_.mark = own_mark();
  for (const NodeId peer : node_.far_peers | std::views::keys) {
    told_.testimony = testimonies_.about(state(), peer);
    const Payload encoded(told_.encoded());
    // A peer without a channel gets a plain wire::Report. For example, a peer whose cluster was
    // replaced has no channel, but needs this report to learn that it was replaced.
    if (accepts(peer)) {
      channels_.announce(peer, ShardReportMessage{encoded.view()});
    } else {
      node_.outbox.push_back({peer, wire::Report{.shard = encoded}});
    }
  }
}

const ShardReport* ShardLinks::report_of(NodeId peer) const {
  const auto found = nodes_.find(peer);
  const bool is_up = found != nodes_.end() && found->second.report &&
                     node_.now() - found->second.heard_at < config::down_after(node_.options) &&
                     node_.environment.is_connected(peer) && accepts(peer);
  return is_up ? &*found->second.report : nullptr;
}

std::vector<NodeId> ShardLinks::nodes_up(ShardId shard) const {
  std::vector<NodeId> up;
  for (const NodeId peer : nodes_ | std::views::keys) {
    if ((!shard || shard_of(peer) == shard) && report_of(peer) != nullptr) up.push_back(peer);
  }
  return up;
}

// Picks the node with the highest term, and within that term the leader. The term comes first,
// because a hung leader still seems to be up and leading after its successor is elected.
NodeId ShardLinks::contact_of(ShardId shard) const {
  NodeId best;
  std::pair<Term, bool> best_rank;
  for (const NodeId peer : nodes_up(shard)) {
    const ShardReport::Standing& standing = nodes_.at(peer).report->standing;
    const std::pair rank(standing.term, standing.leads);
    if (standing.is_cut_off || standing.stop != kv::StopReason::kNone ||
        (best && rank <= best_rank))
      continue;
    best = peer;
    best_rank = rank;
  }
  return best;
}

std::vector<NodeId> ShardLinks::contacts() const {
  std::vector<NodeId> peers;
  for (const ShardId shard : state().groups | std::views::keys) {
    if (const NodeId peer = contact_of(shard)) peers.push_back(peer);
  }
  return peers;
}

frontend::ShardStatus ShardLinks::status_of(ShardId shard) const {
  frontend::ShardStatus status;
  const auto take = [&](const ShardReport& report) {
    status.term = report.standing.term;
    status.applied = report.applied;
    status.keys = report.keys;
    status.memory_bytes = report.memory_bytes;
    status.moves = report.moves;
    status.learners = report.learners;
    status.unready = report.unready;
    status.stop = report.standing.stop;
    status.catalog_version = report.standing.catalog_version;
    status.generation = report.standing.generation;
  };
  if (!state().is_sharded() || shard == state().own) {
    take(own_report());
    status.group = own_group();
    status.backup_tag = storage::backup_tag_of(node_.peers.hello_to(NodeId(), 0).directory);
    status.leader = node_.raft().leader();
    if (node_.link != frontend::Link::kCutOff)
      status.contact = status.leader ? status.leader : node_.options.id;
    for (const kv::ShardNode& node : status.group.nodes) {
      if (node_.is_up(node.id)) status.up.insert(node.id);
    }
    status.agrees = static_cast<bool>(status.leader);
    return status;
  }
  if (const auto listed = state().groups.find(shard); listed != state().groups.end()) {
    status.group = groups_.contains(shard) ? groups_.at(shard).members : listed->second;
    if (!is_listed()) status.group = {.origin = listed->second.origin};
  }
  const NodeId contact = contact_of(shard);
  status.contact = node_in_shard(contact);
  status.agrees = static_cast<bool>(contact);
  status.has_answered = status.group.cluster != 0 && testimonies_.has_heard(status.group.cluster);
  for (const NodeId peer : nodes_up(shard)) {
    const ShardReport& report = *nodes_.at(peer).report;
    status.up.insert(node_in_shard(peer));
    if (!contact) status.stop = std::max(status.stop, report.standing.stop);
    if (peer == contact || !contact) status.health = report.health;
    if (peer == contact) {
      take(report);
      // Send clients to the shard's leader, even if this node has no link to it. A follower would
      // redirect them again, and phpredis 5 crashes at a second MOVED to a node that is new to it.
      if (std::ranges::count(status.group.nodes, report.standing.leader, &kv::ShardNode::id) > 0)
        status.contact = report.standing.leader;
      status.disagrees_for = node_.now() - nodes_.at(peer).agreed_at;
      status.clock_ahead_ms = nodes_.at(peer).clock.ahead_ms();
    }
    if (peer == contact && report.standing.leads) status.leader = status.contact;
    if (!report.standing.is_cut_off) status.agrees &= agrees(report);
  }
  return status;
}

}  // namespace holdfast::node
