#include "node/lifecycle/identity.hpp"

#include <algorithm>
#include <utility>

namespace holdfast::node {

void Identity::follow(const raft::Membership& membership) {
  for (const raft::Member& member : membership.members) {
    if (member.id == node_.options.id || Address::parse(member.address)) continue;
    node_.log(LogLevel::kError, "can't connect to node {}: its address '{}' is not HOST:PORT",
              member.id.value(), member.address);
  }
  const std::size_t members = membership.members.size();
  const bool began_alone = node_.options.cluster.size() <= 1 && node_.options.join.empty();
  if (began_alone && members > 1 && !std::exchange(is_told_to_join_, true)) {
    node_.log(
        LogLevel::kWarning,
        "the cluster has {} members. Start this node with --join from now on: if it ever finds an "
        "empty disk, it then asks the others for its data, and does not begin a new cluster",
        members);
  }
  asking_since_.clear();
  const bool was_in_cluster = node_.peers.cluster() != 0;
  const Index index = node_.raft().membership_index();
  node_.peers.set_members(membership, index, node_.raft().log().term_at(index).value_or(Term()));
  // The peers must learn that this node belongs to the cluster now. They get a hello only at the
  // beginning of a connection, so all connections are opened again.
  if (!was_in_cluster && node_.peers.cluster() != 0) node_.environment.connect_to({});
  node_.connect_to_peers();
}

// Whether this node's cluster has committed its first entry, and this node has it on disk. That
// entry comes after a snapshot without members, which is that of a backup, or the empty state.
bool Identity::is_settled() const {
  const raft::Core& core = node_.raft();
  const Index start = core.snapshot().index;
  return !core.membership_at(start).members.empty() ||
         std::min(core.commit_index(), core.durable_index()) > start;
}

wire::Hello Identity::hello_to(NodeId peer) const {
  wire::Hello hello = node_.peers.hello_to(peer, node_.unix_ms());
  hello.is_settled = hello.cluster != 0 && is_settled();
  return hello;
}

// See Peers::has_lost_to(). After a restart, a node does not know what was committed, so this is
// only a first check.
bool Identity::must_give_way_to(const wire::Hello& hello) {
  const raft::Core& core = node_.raft();
  const bool has_first_membership = core.membership_index() == core.snapshot().index.next();
  return has_first_membership && !is_settled() && node_.peers.has_lost_to(hello);
}

std::optional<std::string> Identity::objection_to(const wire::Hello& hello,
                                                  const wire::Hello* connected) {
  auto objection = node_.peers.objection_to(hello, connected);
  if (objection && (node_.peers.excludes_this_node(hello) ||
                    node_.peers.has_forgotten_sender(hello) || must_give_way_to(hello))) {
    excluded_by_ = hello;
  }
  if (objection && node_.peers.is_outdated_for(hello)) is_outdated_ = true;
  return objection;
}

// Usually the leader answers a removed node. But one that was down for long may know only members
// that don't lead. A follower's membership may be outdated, so it answers only if it has all that
// the leader has applied, and if the peer has found no leader for a while.
void Identity::maybe_tell_removal(NodeId peer) {
  const raft::Core& core = node_.raft();
  const wire::Hello* hello = node_.peers.hello_of(peer);
  const wire::ServingState* leader = node_.serving_state_of(core.leader());
  const bool is_current = node_.link == frontend::Link::kUp && leader != nullptr &&
                          leader->is_current && leader->applied <= core.commit_index() &&
                          core.membership_index() <= core.commit_index();
  if (core.membership().contains(peer) || hello == nullptr ||
      hello->added_at > core.membership_index()) {
    asking_since_.erase(peer);
    return;
  }
  const Instant since = asking_since_.try_emplace(peer, node_.now()).first->second;
  if (!is_current || node_.now() - since < config::down_after(node_.options)) return;
  asking_since_.erase(peer);
  node_.send_later({{peer, raft::Message(raft::Removed{core.term()})}});
}

bool Identity::end_if_unfit() {
  const raft::Core& core = node_.raft();
  has_served_ = has_served_ || node_.replica.is_current();
  if (is_outdated_ || kv::are_newer(node_.rules(), node_.options.replica.rules))
    return end_as_outdated(), true;
  if (core.is_contradicted()) return end_as_contradicted(), true;
  if (core.has_forgotten()) return end_after_data_loss(), true;
  if (can_replace_damaged_data()) return end_as_damaged(), true;
  return false;
}

void Identity::end_if_excluded() {
  if (!excluded_by_) return;
  const wire::Hello hello = *std::exchange(excluded_by_, std::nullopt);
  if (node_.peers.cluster() != 0 && hello.cluster != node_.peers.cluster())
    return end_as_superseded(hello);
  if (node_.peers.has_forgotten_sender(hello)) {
    if (!node_.options.join.empty()) return end_after_data_loss(&hello);
    node_.log(
        LogLevel::kCritical,
        "node {} at {} was added to this cluster, but {} does not know that. If this disk was put "
        "back to an earlier state, start this node with --join {}. If that node has joined a copy "
        "of "
        "this one, stop it, and start this node again",
        hello.from.value(), hello.peer_address, node_.options.data, hello.client_address);
    return node_.end(Exit::kDamaged);
  }
  if (node_.peers.cluster() != 0) {
    node_.log(
        LogLevel::kCritical,
        "node {} says that another data folder has taken the place of {}, which is outdated. {}",
        hello.from.value(), node_.options.data,
        node_.options.repair
            ? "It is set aside, and this node joins the cluster again"
            : "Start the node that has the newer one. If that is lost, start this node "
              "with --repair");
    return node_.options.repair ? end_to_rejoin(true, &hello) : node_.end(Exit::kDamaged);
  }
  const raft::Position votes_from = node_.raft().votes_from();
  const bool was_removed = hello.receiver_directory == 0 && votes_from != raft::HardState::kJoining;
  if (was_removed && votes_from.index) return end_as_removed(&hello);
  if (was_removed && node_.options.auto_join) {
    node_.log(LogLevel::kInfo, "the cluster exists already, so this node joins it (--auto-join)");
    return end_to_rejoin(false, &hello);
  }
  if (was_removed) {
    node_.log(LogLevel::kCritical,
              "the cluster exists already, and this node is not a member. To add it, start it with "
              "--join {} instead of --cluster",
              hello.client_address);
    return node_.end(Exit::kFailed);
  }
  node_.log(LogLevel::kWarning,
            "the cluster exists already, and {} does not have the data of this node: the disk was "
            "replaced, or the data was lost. This node joins the cluster again",
            node_.options.data);
  end_to_rejoin(false, &hello);
}

// A node that has served since its start was removed on purpose just now, so it does not return.
void Identity::end_as_removed(const wire::Hello* hello) {
  if (!node_.options.auto_join || has_served_ || shutdown_.is_asked())
    return shutdown_.stop_as_removed();
  node_.log(LogLevel::kWarning,
            "this node was removed from the cluster earlier, and joins it again (--auto-join)");
  end_to_rejoin(false, hello);
  if (rejoin_ && node_.peers.cluster() != 0) rejoin_->removed_directory = directory_;
}

void Identity::end_as_superseded(const wire::Hello& hello) {
  node_.log(
      LogLevel::kWarning,
      "two new clusters began at once, and most nodes belong to the other one. This node's cluster "
      "never had a majority, so it has acknowledged no write. {} is set aside, and this node joins "
      "the other cluster",
      node_.options.data);
  end_to_rejoin(true, &hello);
}

void Identity::end_after_data_loss(const wire::Hello* hello) {
  node_.log(
      LogLevel::kError,
      "{} lacks log entries that this node had acknowledged: its disk was put back to an earlier "
      "state, or has lost data. The folder is set aside, and this node joins the cluster again",
      node_.options.data);
  end_to_rejoin(true, hello);
}

// This folder may have the last copy of these writes.
void Identity::end_as_contradicted() {
  node_.log(
      LogLevel::kCritical,
      "acknowledged writes are lost: the leader, node {}, lacks committed log entries. Probably "
      "the "
      "disk of another node was put back to an earlier state. {} has these writes. It is set "
      "aside, "
      "and this node joins the cluster again. See docs/disasters.md, \"A disk that was put back\"",
      node_.raft().leader().value(), node_.options.data);
  end_to_rejoin(true);
}

// `hello` is that of a member whose connection was refused, if there is one.
void Identity::end_to_rejoin(bool sets_data_aside, const wire::Hello* hello) {
  std::vector<Address> members;
  const auto add = [&](const wire::Hello* known) {
    if (known == nullptr) return;
    if (const auto address = Address::parse(known->client_address)) members.push_back(*address);
  };
  add(hello);
  for (const auto& [peer, addresses] : node_.peers.addresses()) add(node_.peers.hello_of(peer));
  if (!members.empty()) rejoin_ = {std::move(members), sets_data_aside};
  node_.end(sets_data_aside ? Exit::kDamaged : Exit::kFailed);
}

void Identity::end_as_outdated() {
  node_.log(
      LogLevel::kCritical,
      "this version of Holdfast is too old for its cluster: start this node with the version that "
      "the other nodes run. Its data can stay as it is");
  node_.end(Exit::kFailed);
}

// A node with damaged data still has an intact log, and its vote counts. If another node is down or
// a suspect, the cluster may need both, so the damaged one stays until the healthy nodes are a
// quorum.
//
// No acknowledged write is lost then. To the cluster, a node that sets its data aside is one that
// has crashed, until the others have committed its removal. That takes a majority without this
// node, which then has all committed entries.
bool Identity::can_replace_damaged_data() const {
  const std::set<NodeId>& healthy = node_.replica.state_check().healthy_nodes();
  const raft::Core& core = node_.raft();
  // Perhaps no other node has the newest membership yet. By an older one, this node may be needed.
  const bool is_committed = core.membership_index() <= core.commit_index();
  // Only a node's report shows whether it is a suspect.
  const auto helps = [&](NodeId node) {
    return healthy.contains(node) && node_.environment.is_connected(node) &&
           node_.serving_state_of(node) != nullptr;
  };
  return is_committed && !healthy.empty() && core.membership().has_quorum(helps, node_.suspects());
}

void Identity::end_as_damaged() {
  if (has_data_set_aside_) {
    // If this happens again and again, the copies must not fill the disk.
    node_.log(
        LogLevel::kCritical,
        "the data of this node is damaged, and {} has data already that was set aside earlier. "
        "This node stops. Test the memory of this machine, and then start the node with an empty "
        "folder",
        node_.options.data);
    return node_.end(Exit::kDamaged);
  }
  node_.log(
      LogLevel::kCritical,
      "the data of this node is damaged: {} is set aside, and this node joins the cluster again",
      node_.options.data);
  end_to_rejoin(true);
}

}  // namespace holdfast::node
