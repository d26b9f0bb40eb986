#include "server/net/peer_network.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "node/core/options.hpp"

namespace holdfast::server {

namespace {

// Each peer has room for two connections. These further ones are for nodes that join, and for
// connections that a peer has given up before this node has noticed.
constexpr std::size_t kSpareInboxes = 256;

bool is_bulk(const wire::PeerMessage& message) {
  if (std::holds_alternative<wire::Forward>(message)) return true;
  if (std::holds_alternative<wire::SnapshotChunk>(message)) return true;
  if (const auto* report = std::get_if<wire::Report>(&message)) return report->waiters.has_value();
  if (std::holds_alternative<wire::ChannelFrame>(message)) return true;
  const auto* raft = std::get_if<raft::Message>(&message);
  const auto* append = raft != nullptr ? std::get_if<raft::AppendRequest>(raft) : nullptr;
  return append != nullptr && !append->entries.empty();
}

}  // namespace

PeerNetwork::PeerNetwork(EventLoop& loop, tcp::acceptor acceptor, std::uint64_t seed,
                         node::PeerEvents& node, std::optional<Security> security,
                         std::string cluster_name, bool dials_only_loopback)
    : loop_(loop),
      cluster_name_(std::move(cluster_name)),
      dials_only_loopback_(dials_only_loopback),
      node_(node),
      prng_(seed),
      transport_(loop.executor(), std::move(acceptor), "a peer", std::move(security),
                 [this](Channel channel) { accepted(std::move(channel)); }) {
  transport_.start();
}

void PeerNetwork::connect_to(const std::map<NodeId, std::vector<Address>>& peers) {
  std::erase_if(peers_, [&](const auto& peer) { return !peers.contains(peer.first); });
  for (const auto& [id, addresses] : peers) {
    Peer& peer = peers_[id];
    if (peer.control && peer.address == addresses.front()) {
      peer.control->set_addresses(addresses);
      peer.bulk->set_addresses(addresses);
      continue;
    }
    peer = Peer{.address = addresses.front(),
                .control = make_link(id, addresses),
                .bulk = nullptr,
                .reported_failure = {}};
    peer.bulk = shard_of(id) ? peer.control : make_link(id, addresses);
    node_.peer_link_reset(id);
  }
}

std::unique_ptr<PeerLink> PeerNetwork::make_link(NodeId id, const std::vector<Address>& addresses) {
  PeerLink::Events& events = *this;
  return std::make_unique<PeerLink>(
      loop_.executor(),
      PeerLink::Config{.peer = id,
                       .addresses = addresses,
                       .seed = prng_.next(),
                       .transport = &transport_,
                       .certificate_name = node::certificate_name(node_in_shard(id), cluster_name_),
                       .is_only_for_loopback = dials_only_loopback_},
      events);
}

const PeerInbox* PeerNetwork::inbox_of(NodeId peer) const {
  const auto found =
      std::ranges::find_if(inboxes_, [&](const auto& inbox) { return inbox->peer() == peer; });
  return found == inboxes_.end() ? nullptr : found->get();
}

void PeerNetwork::send(std::vector<replica::Outgoing> messages) {
  for (const replica::Outgoing& outgoing : messages) {
    const auto found = peers_.find(outgoing.to);
    if (found == peers_.end() || cut_.contains(outgoing.to)) continue;
    Peer& peer = found->second;
    output_.add((is_bulk(outgoing.message) ? peer.bulk : peer.control)->send(outgoing.message));
  }
  for (const Peer& peer : peers_ | std::views::values) {
    peer.control->flush();
    peer.bulk->flush();
  }
}

void PeerNetwork::send_to_all(const wire::Alive& alive) {
  for (const auto& [id, peer] : peers_) {
    if (cut_.contains(id) || peer.control->is_sending()) continue;
    peer.control->send(alive);
    peer.control->flush();
  }
}

void PeerNetwork::read_arrived() {
  // This copy is needed because an inbox that closes is removed from the list.
  const auto inboxes = inboxes_;
  for (const auto& inbox : inboxes) {
    if (inbox->peer()) inbox->read_arrived();
  }
}

void PeerNetwork::end_turn(Instant now) {
  input_.end_turn(now);
  output_.end_turn(now);
}

void PeerNetwork::reset_statistics() {
  input_.reset();
  output_.reset();
}

void PeerNetwork::add_info(Instant now,
                           std::vector<std::pair<std::string, std::string>>& lines) const {
  input_.add_info(now, "input", lines);
  output_.add_info(now, "output", lines);
}

void PeerNetwork::cut(std::set<NodeId> peers) {
  const std::set<NodeId> before = std::exchange(cut_, std::move(peers));
  for (const NodeId id : peers_ | std::views::keys) node_.peer_link_reset(id);
  // If a peer's process ended while its messages were dropped, this node learns of it now.
  for (const NodeId id : before) {
    if (!cut_.contains(id) && inbox_of(id) == nullptr) lost(id);
  }
}

bool PeerNetwork::is_connected(NodeId peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && found->second.control->is_up();
}

health::LinkFailures PeerNetwork::failures() const {
  health::LinkFailures all;
  for (const auto& [id, peer] : peers_) {
    if (shard_of(id) || peer.control->is_up() || peer.reported_failure.empty()) continue;
    all[std::to_string(id.value())] =
        "at " + peer.failed_at.to_string() + ": " + peer.reported_failure;
  }
  return all;
}

void PeerNetwork::accepted(Channel channel) {
  NodeId certified;
  if (channel.session && channel.session->has_peer_certificate()) {
    const std::string name = channel.session->peer_name();
    const auto node = node::certified_node(name, cluster_name_);
    if (!node) {
      return refusals_.report(
          remote_address(channel.socket),
          "its certificate is not one of a node of this cluster, but of '" + name + "'");
    }
    certified = *node;
  }
  make_room_for_inbox();
  PeerInbox::Events& events = *this;
  const auto inbox = std::make_shared<PeerInbox>(loop_, std::move(channel), certified, events);
  inboxes_.push_back(inbox);
  inbox->start();
}

// If there are too many connections, closes the oldest one that has not introduced itself,
// otherwise the oldest one of a non-member, otherwise the oldest. So non-members can't keep members
// or other shards from connecting.
void PeerNetwork::make_room_for_inbox() {
  if (inboxes_.size() < 2 * peers_.size() + kSpareInboxes) return;
  auto victim = std::ranges::find_if(inboxes_, [](const auto& inbox) { return !inbox->peer(); });
  if (victim == inboxes_.end()) {
    victim = std::ranges::find_if(inboxes_, [&](const auto& inbox) {
      return !shard_of(inbox->peer()) && !node_.is_member(inbox->peer());
    });
  }
  const auto inbox = victim == inboxes_.end() ? inboxes_.front() : *victim;
  inbox->close("too many connections");
}

std::optional<std::string> PeerNetwork::objection_to(const wire::Hello& hello) {
  const PeerInbox* connected = inbox_of(hello.from);
  return node_.objection_to(hello, connected == nullptr ? nullptr : &connected->hello());
}

void PeerNetwork::link_up(NodeId id, const wire::Hello& hello) {
  leave_predecessors(hello);
  node_.peer_introduced(hello);
  const auto found = peers_.find(id);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  if (!peer.is_reported_connected) spdlog::info("peer {}: connected", peer_name(id));
  peer.is_reported_connected = true;
  peer.reported_failure.clear();
  node_.peer_link_reset(id);
}

void PeerNetwork::link_down(NodeId id, const PeerLink::Failure& failure) {
  Peer& peer = peers_.at(id);
  if (peer.reported_failure != failure.reason) {
    spdlog::warn("peer {} at {}: {}; trying again", peer_name(id), failure.address.to_string(),
                 failure.reason);
  }
  peer.is_reported_connected = false;
  peer.reported_failure = failure.reason;
  peer.failed_at = failure.address;
  node_.peer_link_reset(id);
  if (failure.by_peer && inbox_of(id) == nullptr) lost(id);
}

void PeerNetwork::link_overflowed(NodeId id) {
  spdlog::warn("peer {}: it receives messages too slowly, so the waiting ones were dropped",
               peer_name(id));
  node_.peer_link_reset(id);
}

void PeerNetwork::introduced(const wire::Hello& hello) {
  leave_predecessors(hello);
  node_.peer_introduced(hello);
  // The peer is reachable, so connect to it without waiting for the pause after earlier failures.
  if (const auto found = peers_.find(hello.from); found != peers_.end()) {
    found->second.control->dial_now();
    found->second.bulk->dial_now();
  }
}

// A process with the same id may still run, with the data folder that the sender of the hello has
// replaced. The node judges a peer by its last hello, so messages of that process must not arrive
// any more: its votes and acknowledgements would count as those of the new member.
void PeerNetwork::leave_predecessors(const wire::Hello& hello) {
  const auto inboxes = inboxes_;
  for (const auto& inbox : inboxes) {
    const bool is_predecessor =
        inbox->peer() == hello.from && inbox->hello().directory != hello.directory;
    if (is_predecessor) inbox->close("another process has taken the place of this node");
  }
  if (const auto found = peers_.find(hello.from); found != peers_.end()) {
    found->second.control->leave_other_than(hello.directory);
    found->second.bulk->leave_other_than(hello.directory);
  }
}

void PeerNetwork::received(NodeId from, wire::PeerMessage message) {
  // The peer is reachable. After a network failure, this node's own attempts to connect to it may
  // hang while the peer's connections still work.
  if (const auto peer = peers_.find(from); peer != peers_.end()) {
    peer->second.control->redial_if_hung();
    peer->second.bulk->redial_if_hung();
  }
  if (!cut_.contains(from)) node_.peer_message(from, std::move(message));
}

void PeerNetwork::is_receiving(NodeId from) {
  if (!cut_.contains(from)) node_.peer_is_sending(from);
}

void PeerNetwork::closed(PeerInbox& inbox, const std::string& reason) {
  inboxes_.remove_if([&inbox](const auto& kept) { return kept.get() == &inbox; });
  if (!reason.empty()) refusals_.report(inbox.address(), reason);
  if (inbox.peer() && inbox_of(inbox.peer()) == nullptr) lost(inbox.peer());
}

void PeerNetwork::lost(NodeId id) {
  if (!cut_.contains(id)) node_.peer_lost(id);
}

}  // namespace holdfast::server
