#include "node/core/peers.hpp"

#include <algorithm>
#include <ranges>

#include "node/core/options.hpp"

namespace holdfast::node {

namespace {

constexpr std::ptrdiff_t kNonMembersMax = 64;

std::string name_of(NodeId id) {
  return "node " + std::to_string(id.value());
}

// Each connection has its own hellos, so one from before the sender has begun a cluster may arrive
// after a later one. If it counted, this node would ignore that cluster's messages for ever. But
// the sender may also have restarted before it stored the cluster's first entry; then its time is
// later.
bool was_overtaken(const wire::Hello& hello, const wire::Hello& known) {
  return hello.directory == known.directory && hello.cluster == 0 && known.cluster != 0 &&
         hello.unix_ms <= known.unix_ms;
}

// Whether a membership knows nothing of a node that was added at this committed entry. A higher
// index is not enough: a leader that was cut off may have appended that membership to its own log.
bool is_older(raft::Position membership, raft::Position added) {
  return membership.index < added.index || (membership.term && membership.term < added.term);
}

}  // namespace

void Peers::set_members(const raft::Membership& membership, Index index, Term term) {
  membership_term_ = term;
  membership_ = membership;
  membership_index_ = membership.members.empty() ? Index() : index;
  for (Peer& peer : peers_ | std::views::values) peer.member_address.reset();
  for (const raft::Member& member : membership.members) {
    const auto address = Address::parse(member.address);
    if (member.id != self_.id && address) peers_[member.id].member_address = address;
  }
  if (membership.members.empty()) {
    for (const auto& [id, address] : self_.cluster) {
      if (id != self_.id) peers_[id].member_address = address;
    }
  }
  std::erase_if(peers_, [](const auto& peer) {
    return !peer.second.member_address && !peer.second.is_connected;
  });
}

wire::Hello Peers::hello_to(NodeId peer, std::uint64_t unix_ms) const {
  const raft::Member* member = membership_.find(peer);
  wire::Hello hello;
  hello.from = self_.id;
  hello.to = peer;
  hello.cluster = cluster();
  hello.directory = self_.directory;
  hello.added_at = self_.added_at;
  hello.added_term = self_.added_term;
  hello.receiver_directory = member == nullptr ? 0 : member->directory;
  hello.membership_index = membership_index_;
  hello.membership_term = membership_term_;
  hello.client_address = self_.client_address.to_string();
  hello.peer_address = self_.peer_address.to_string();
  hello.unix_ms = unix_ms;
  hello.rules = self_.rules;
  hello.rules_in_force = rules_in_force_;
  hello.sentinel_address = self_.sentinel_address;
  hello.replica_address = self_.replica_address;
  hello.shard_address = self_.shard_address;
  if (cluster() != 0) return hello;
  hello.first_nodes = self_.first_nodes;
  hello.backup = self_.backup;
  return hello;
}

std::optional<std::string> Peers::objection_to(const wire::Hello& hello,
                                               const wire::Hello* connected) const {
  if (!hello.from || hello.from.value() > kNodeIdMax) {
    return "it says that it is " + name_of(hello.from) + ", which is not a valid id";
  }
  if (hello.to != self_.id) {
    return "it reached " + name_of(self_.id) + " at the address that it has for " +
           name_of(hello.to) + ": check the addresses in --cluster";
  }
  if (hello.from == self_.id) {
    return "it says that it is " + name_of(hello.from) +
           ", which is the id of this node: check its --id";
  }
  // Two processes with different addresses use the same id. After a restart this does not happen,
  // because the connections of the old process are closed by then. But if the other process has the
  // data folder of a former member, it was replaced, and may hang without closing its connections.
  const bool is_replaced =
      connected != nullptr && cluster() != 0 && !has_expected_folder(*connected);
  if (connected != nullptr && !is_replaced && connected->peer_address != hello.peer_address) {
    return "it says that it is " + name_of(hello.from) +
           ", but another node with this id is connected from " + connected->peer_address +
           ": check its --id";
  }
  if (auto objection = objection_to_data(hello)) return objection;
  if (auto objection = objection_to_rules(hello)) return objection;
  if (peers_.contains(hello.from)) return std::nullopt;
  if (!Address::parse(hello.peer_address)) {
    return "it is not a member, and its hello has no valid address for connecting to it";
  }
  const auto is_non_member = [](const Peer& peer) { return !peer.member_address; };
  if (std::ranges::count_if(peers_ | std::views::values, is_non_member) >= kNonMembersMax) {
    return "too many non-members are connected already";
  }
  return std::nullopt;
}

// Checks the clusters and the data folders of both nodes.
std::optional<std::string> Peers::objection_to_data(const wire::Hello& hello) const {
  if (cluster() == 0 && hello.cluster == 0) return objection_to_first_node(hello);
  if (cluster() != 0 && hello.cluster != 0 && cluster() != hello.cluster) {
    return "it belongs to another cluster";
  }
  if (excludes_this_node(hello)) return "it expects another data folder of this node";
  if (has_forgotten_sender(hello)) return "this node has forgotten that it was added";
  if (cluster() == 0) {
    if (hello.receiver_directory == self_.directory) return std::nullopt;
    return self_.backup != 0 ? "it belongs to a cluster that exists already, and this node was "
                               "restored to begin a new one"
                             : "it has not heard yet that this node was added";
  }
  if (has_expected_folder(hello)) return std::nullopt;
  return hello.cluster == 0 ? "its data was lost" : "it has an old data folder";
}

std::optional<std::string> Peers::objection_to_first_node(const wire::Hello& hello) const {
  if (hello.first_nodes.empty()) return "it waits until a cluster adds it";
  if (hello.first_nodes != self_.first_nodes && !self_.first_nodes.empty()) {
    return "it wants to begin a cluster of the nodes " + hello.first_nodes +
           ", and this node one of " + self_.first_nodes +
           ": --cluster and --cluster-name must be the same on all nodes";
  }
  const bool differ = hello.backup != 0 && self_.backup != 0 && hello.backup != self_.backup;
  if (differ) return "it was restored from another backup than this node, or with other options";
  return std::nullopt;
}

std::optional<std::string> Peers::objection_to_rules(const wire::Hello& hello) const {
  if (kv::are_newer(rules_in_force_, hello.rules)) {
    return "its version of Holdfast is too old for this cluster: upgrade " + name_of(hello.from);
  }
  if (kv::are_newer(hello.rules_in_force, self_.rules)) {
    return "the version of Holdfast on this node is too old for its cluster: upgrade this node";
  }
  return std::nullopt;
}

bool Peers::is_outdated_for(const wire::Hello& hello) const {
  const bool is_own_cluster = hello.cluster != 0 && hello.to == self_.id;
  return is_own_cluster && kv::are_newer(hello.rules_in_force, self_.rules) &&
         !objection_to_data(hello);
}

std::uint32_t Peers::known_rules() const {
  std::uint32_t known = membership_.members.empty() ? 0 : self_.rules;
  for (const raft::Member& member : membership_.members) {
    if (member.id == self_.id) continue;
    const auto peer = peers_.find(member.id);
    const bool is_known = peer != peers_.end() && peer->second.is_connected &&
                          has_expected_folder(*peer->second.hello);
    known = std::min(known, is_known ? peer->second.hello->rules : 0);
  }
  return known;
}

bool Peers::has_expected_folder(const wire::Hello& hello) const {
  // The peer was added after the newest membership that this node knows, so nothing is known about
  // its folder.
  if (is_older({membership_index_, membership_term_}, {hello.added_at, hello.added_term}))
    return true;
  const raft::Member* member = membership_.find(hello.from);
  const bool is_any = member == nullptr || member->directory == 0;
  return is_any ? hello.cluster != 0 : member->directory == hello.directory;
}

bool Peers::excludes_this_node(const wire::Hello& hello) const {
  // A restored node begins a new cluster, so other clusters do not concern it. But it may have been
  // absent when the others began the new one. Until that is settled, this node may be needed to
  // begin yet another one.
  const bool was_absent = hello.receiver_directory == raft::kAbsentDirectory && hello.is_settled;
  const bool is_concerned =
      cluster() != 0 ? hello.cluster == cluster() : self_.backup == 0 || was_absent;
  if (hello.cluster == 0 || hello.to != self_.id || !is_concerned) return false;
  if (self_.is_joining) return true;
  const raft::Position theirs{hello.membership_index, hello.membership_term};
  if (!theirs.index || is_older(theirs, {self_.added_at, self_.added_term})) return false;
  if (hello.receiver_directory == self_.directory) return false;
  // A removed member may have kept its data, and may be added again.
  return cluster() == 0 || hello.receiver_directory != 0;
}

// No entry is committed without the only voter. So it knows of each member that was added, unless a
// later membership has removed that member.
bool Peers::has_forgotten_sender(const wire::Hello& hello) const {
  if (cluster() == 0 || hello.cluster != cluster() || hello.to != self_.id) return false;
  const bool is_only_voter = membership_.has_quorum([&](NodeId id) {
    return id == self_.id && membership_.find(id)->directory == self_.directory;
  });
  return is_only_voter && hello.added_at > membership_index_ && !membership_.contains(hello.from);
}

// After a restore, a majority of the first nodes is enough to begin a cluster, so two nodes may
// each begin one. For example, the link between nodes 1 and 2 is cut, and both reach node 3:
//
//  1. Node 1 begins cluster A, and node 2 begins cluster B. Each writes the first entry to its own
//     log. Node 3 is a member of both, and they need its acknowledgement.
//  2. Node 3 stores the first entry of A. From then on, it accepts messages of A only.
//  3. The entry is committed, and A serves clients. Node 2 is left alone with B.
//
// The same happens if node 1 dies after step 1, and the others begin a cluster without it.
//
// Node 2 may give up its log if no write in it was ever acknowledged. This is the proof. A data
// folder belongs to one cluster only (see accepts_messages_of). So a member of B whose folder
// belongs to A has never stored an entry of B, and never will. Neither has a member that was absent
// when B began: it must join first, and no entry can be committed before that. If the remaining
// members are no majority, then B has never committed an entry, and never can.
//
// While that is not proved, node 2 keeps its log. For example, if node 3 has lost its disk, it may
// have acknowledged entries of B before.
bool Peers::has_lost_to(const wire::Hello& hello) {
  const bool is_other = hello.cluster != 0 && cluster() != 0 && hello.cluster != cluster();
  if (!is_other || !hello.is_settled || hello.to != self_.id) return false;
  const raft::Member* sender = membership_.find(hello.from);
  if (sender != nullptr && sender->directory == hello.directory) elsewhere_.insert(hello.from);
  const bool may_commit = membership_.has_quorum([&](NodeId id) {
    return membership_.find(id)->directory != raft::kAbsentDirectory && !elsewhere_.contains(id);
  });
  const bool is_expected = hello.receiver_directory == self_.directory ||
                           hello.receiver_directory == raft::kAbsentDirectory;
  return !may_commit && is_expected;
}

bool Peers::add(const wire::Hello& hello) {
  const auto [found, is_new] = peers_.try_emplace(hello.from);
  if (found->second.is_connected && was_overtaken(hello, *found->second.hello)) return false;
  found->second.hello = hello;
  found->second.is_connected = true;
  return is_new;
}

bool Peers::lost(NodeId peer) {
  const auto found = peers_.find(peer);
  if (found == peers_.end()) return false;
  found->second.is_connected = false;
  if (found->second.member_address) return false;
  peers_.erase(found);
  return true;
}

bool Peers::accepts_messages_of(NodeId peer) const {
  const wire::Hello* hello = hello_of(peer);
  // Until this node has a membership, it accepts connections only from members that expect its data
  // folder.
  if (membership_.members.empty()) return hello != nullptr && hello->cluster != 0;
  if (hello == nullptr) return true;
  // Two nodes may have begun a cluster each, and this node accepted both while it belonged to none.
  const bool is_of_other_cluster = hello->cluster != 0 && hello->cluster != cluster();
  return !is_of_other_cluster && has_expected_folder(*hello);
}

// Whether --cluster has new addresses for all members. The machines may have been copied for the
// move, and the originals may still run at the old addresses.
bool Peers::has_cluster_moved() const {
  const auto has_new_address = [this](const raft::Member& member) {
    const auto given = self_.cluster.find(member.id);
    if (given == self_.cluster.end() || given->second.to_string() == member.address) return false;
    return member.id != self_.id || given->second == self_.peer_address;
  };
  return membership_.contains(self_.id) &&
         std::ranges::all_of(membership_.members, has_new_address);
}

std::map<NodeId, std::vector<Address>> Peers::addresses() const {
  const bool has_moved = has_cluster_moved();
  std::map<NodeId, std::vector<Address>> all;
  for (const auto& [id, peer] : peers_) {
    std::vector<Address>& addresses = all[id];
    const auto add = [&](const std::optional<Address>& address) {
      const bool is_new = address && std::ranges::find(addresses, *address) == addresses.end();
      if (is_new) addresses.push_back(*address);
    };
    if (!has_moved) add(peer.member_address);
    if (peer.hello) add(Address::parse(peer.hello->peer_address));
    // After a move of the whole cluster, only --cluster has the new addresses.
    if (const auto given = self_.cluster.find(id); given != self_.cluster.end()) add(given->second);
  }
  return all;
}

std::optional<Address> Peers::client_address(NodeId peer) const {
  if (peer == self_.id) return self_.client_address;
  const wire::Hello* hello = hello_of(peer);
  return hello == nullptr ? std::nullopt : Address::parse(hello->client_address);
}

const wire::Hello* Peers::hello_of(NodeId peer) const {
  const auto found = peers_.find(peer);
  return found == peers_.end() || !found->second.hello ? nullptr : &*found->second.hello;
}

}  // namespace holdfast::node
