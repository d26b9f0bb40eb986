// To which cluster a node belongs: how a cluster begins, which peers the node accepts, and what it
// does when its own data is not what the cluster expects.

#include <algorithm>
#include <ranges>
#include <utility>

#include "node/bootstrap.hpp"
#include "node/node.hpp"

namespace holdfast::node {

void Node::follow(const raft::Membership& membership) {
  for (const raft::Member& member : membership.members) {
    if (member.id == options_.id || Address::parse(member.address)) continue;
    log(LogLevel::kError, "can't connect to node {}: its address '{}' is not HOST:PORT",
        member.id.value(), member.address);
  }
  const std::size_t members = membership.members.size();
  const bool began_alone = options_.cluster.size() <= 1 && options_.join.empty();
  if (began_alone && members > 1 && !std::exchange(is_told_to_join_, true)) {
    log(LogLevel::kWarning,
        "the cluster has {} members. Start this node with --join from now on: if it ever finds an "
        "empty disk, it then asks the others for its data, and does not begin a new cluster",
        members);
  }
  const bool was_in_cluster = peers_.cluster() != 0;
  const Index index = replica_.core().membership_index();
  peers_.set_members(membership, index, replica_.core().log().term_at(index).value_or(Term()));
  // The peers must learn that this node belongs to the cluster now. They get a hello only at the
  // beginning of a connection, so all connections are opened again.
  if (!was_in_cluster && peers_.cluster() != 0) environment_.connect_to({});
  environment_.connect_to(peers_.addresses());
}

// Begins a new cluster as soon as that is safe; see Bootstrap.
void Node::bootstrap() {
  constexpr Duration kTimeForRestored = std::chrono::seconds(3);
  const Instant due = std::exchange(bootstrap_at_, Instant::max());
  // Another node may have begun it, perhaps in this turn.
  if (replica_.core().membership().cluster != 0) return first_nodes_.clear();
  std::map<NodeId, wire::Hello> hellos{{options_.id, hello_to(options_.id)}};
  for (const NodeId id : first_nodes_ | std::views::keys) {
    const wire::Hello* hello = peers_.hello_of(id);
    if (hello == nullptr || !environment_.is_connected(id)) continue;
    if (hello->cluster != 0) return;  // it has begun the cluster, and will send the first entry
    hellos.emplace(id, *hello);
  }
  const Bootstrap bootstrap(first_nodes_, std::move(hellos));
  const Instant now = environment_.now();
  if (!bootstrap.is_complete()) {
    report_missing(bootstrap.missing());
    if (!bootstrap.has_restored_majority()) return;
    if (now < due) {
      bootstrap_at_ = std::min(due, now + kTimeForRestored);
      return;
    }
  }
  if (may_have_grown() && now < started_ + kTimeForMembersToConnect) {
    bootstrap_at_ = started_ + kTimeForMembersToConnect;
    return;
  }
  if (bootstrap.founder() != options_.id) return;
  const raft::Membership membership = bootstrap.membership(prng_.next() | 1);
  log(LogLevel::kInfo, "a new cluster begins: {}", raft::to_string(membership));
  first_nodes_.clear();
  replica_.begin_cluster(now, membership);
  follow(membership);
  has_work_ = true;
}

// A node that once began a cluster alone has no other first node that could tell it that its disk
// was replaced. So it gives the members that may have joined it time to connect. A node that has no
// --id and that other machines can't reach is not meant to get members, and starts at once.
bool Node::may_have_grown() const {
  const bool is_empty = !replica_.core().snapshot().index;
  return first_nodes_.size() == 1 && is_empty &&
         (options_.id_is_given || !options_.peer_listen.is_loopback());
}

void Node::report_missing(const std::vector<NodeId>& missing) {
  if (reported_missing_ == missing) return;
  reported_missing_ = missing;
  std::string names;
  for (const NodeId id : missing) {
    names += (names.empty() ? "" : ", ") + std::to_string(id.value()) + " at " +
             first_nodes_.at(id).to_string();
  }
  log(LogLevel::kInfo,
      "{} belongs to no cluster yet: a new cluster begins when all nodes of --cluster are "
      "connected. "
      "Missing: {}",
      options_.data, names);
}

// Whether this node's cluster has committed its first entry, and this node has it on disk. That
// entry comes after a snapshot without members, which is that of a backup, or the empty state.
bool Node::is_settled() const {
  const raft::Core& core = replica_.core();
  const Index start = core.snapshot().index;
  return !core.membership_at(start).members.empty() ||
         std::min(core.commit_index(), core.durable_index()) > start;
}

wire::Hello Node::hello_to(NodeId peer) const {
  wire::Hello hello = peers_.hello_to(peer, unix_ms());
  hello.is_settled = hello.cluster != 0 && is_settled();
  return hello;
}

// See Peers::has_lost_to(). After a restart, a node does not know what was committed, so this is
// only a first check.
bool Node::must_give_way_to(const wire::Hello& hello) {
  const raft::Core& core = replica_.core();
  const bool has_first_membership = core.membership_index() == core.snapshot().index.next();
  return has_first_membership && !is_settled() && peers_.has_lost_to(hello);
}

std::optional<std::string> Node::objection_to(const wire::Hello& hello,
                                              const wire::Hello* connected) {
  auto objection = peers_.objection_to(hello, connected);
  if (objection && (peers_.excludes_this_node(hello) || peers_.has_forgotten_sender(hello) ||
                    must_give_way_to(hello))) {
    excluded_by_ = hello;
  }
  if (objection && peers_.is_outdated_for(hello)) is_outdated_ = true;
  return objection;
}

void Node::end_as_excluded(const wire::Hello& hello) {
  if (peers_.cluster() != 0 && hello.cluster != peers_.cluster()) return end_as_superseded(hello);
  if (peers_.has_forgotten_sender(hello)) {
    if (!options_.join.empty()) return end_after_data_loss(&hello);
    log(LogLevel::kCritical,
        "node {} at {} was added to this cluster, but {} does not know that. If this disk was put "
        "back to an earlier state, start this node with --join {}. If that node has joined a copy "
        "of "
        "this one, stop it, and start this node again",
        hello.from.value(), hello.peer_address, options_.data, hello.client_address);
    return end(Exit::kDamaged);
  }
  if (peers_.cluster() != 0) {
    log(LogLevel::kCritical,
        "node {} says that another data folder has taken the place of {}, which is outdated. {}",
        hello.from.value(), options_.data,
        options_.repair ? "It is set aside, and this node joins the cluster again"
                        : "Start the node that has the newer one. If that is lost, start this node "
                          "with --repair");
    return options_.repair ? end_to_rejoin(true, &hello) : end(Exit::kDamaged);
  }
  const raft::Position votes_from = replica_.core().votes_from();
  const bool was_removed = hello.receiver_directory == 0 && votes_from != raft::HardState::kJoining;
  if (was_removed && votes_from.index) return stop_as_removed();
  if (was_removed) {
    log(LogLevel::kCritical,
        "the cluster exists already, and this node is not a member. To add it, start it with "
        "--join {} instead of --cluster",
        hello.client_address);
    return end(Exit::kFailed);
  }
  log(LogLevel::kWarning,
      "the cluster exists already, and {} does not have the data of this node: the disk was "
      "replaced, or the data was lost. This node joins the cluster again",
      options_.data);
  end_to_rejoin(false, &hello);
}

void Node::end_as_superseded(const wire::Hello& hello) {
  log(LogLevel::kWarning,
      "two new clusters began at once, and most nodes belong to the other one. This node's cluster "
      "never had a majority, so it has acknowledged no write. {} is set aside, and this node joins "
      "the other cluster",
      options_.data);
  end_to_rejoin(true, &hello);
}

void Node::end_after_data_loss(const wire::Hello* hello) {
  log(LogLevel::kError,
      "{} lacks log entries that this node had acknowledged: its disk was put back to an earlier "
      "state, or has lost data. The folder is set aside, and this node joins the cluster again",
      options_.data);
  end_to_rejoin(true, hello);
}

// If this node only stopped, it would not know after a restart what was committed. The leader would
// then overwrite what may be the last copy of these writes.
void Node::end_as_contradicted() {
  log(LogLevel::kCritical,
      "acknowledged writes are lost: the leader, node {}, lacks committed log entries. Probably "
      "the "
      "disk of another node was put back to an earlier state. {} has these writes. It is set "
      "aside, "
      "and this node joins the cluster again. See docs/operating.md, \"A disk that was put back\"",
      replica_.core().leader().value(), options_.data);
  end_to_rejoin(true);
}

// `hello` is that of a member whose connection was refused, if there is one.
void Node::end_to_rejoin(bool sets_data_aside, const wire::Hello* hello) {
  std::vector<Address> members;
  const auto add = [&](const wire::Hello* known) {
    if (known == nullptr) return;
    if (const auto address = Address::parse(known->client_address)) members.push_back(*address);
  };
  add(hello);
  for (const auto& [peer, addresses] : peers_.addresses()) add(peers_.hello_of(peer));
  if (!members.empty()) rejoin_ = {std::move(members), sets_data_aside};
  end(sets_data_aside ? Exit::kDamaged : Exit::kFailed);
}

void Node::end_as_outdated() {
  log(LogLevel::kCritical,
      "this version of Holdfast is too old for its cluster: start this node with the version that "
      "the other nodes run. Its data can stay as it is");
  end(Exit::kFailed);
}

// A node with damaged data still has an intact log, and its vote counts. If another node is down,
// the cluster may need both, so the damaged one stays until the healthy nodes are a majority.
//
// No acknowledged write is lost then. To the cluster, a node that sets its data aside is one that
// has crashed, until the others have committed its removal. That takes a majority without this
// node, which then has all committed entries.
bool Node::can_replace_damaged_data() const {
  const std::set<NodeId>& healthy = replica_.healthy_nodes();
  const raft::Core& core = replica_.core();
  // Perhaps no other node has the newest membership yet. By an older one, this node may be needed.
  const bool is_committed = core.membership_index() <= core.commit_index();
  return is_committed && !healthy.empty() && core.membership().has_quorum([&](NodeId node) {
    return healthy.contains(node) && environment_.is_connected(node);
  });
}

void Node::end_as_damaged() {
  if (has_data_set_aside_) {
    // If this happens again and again, the copies must not fill the disk.
    log(LogLevel::kCritical,
        "the data of this node is damaged, and {} has data already that was set aside earlier. "
        "This node stops. Test the memory of this machine, and then start the node with an empty "
        "folder",
        options_.data);
    return end(Exit::kDamaged);
  }
  log(LogLevel::kCritical,
      "the data of this node is damaged: {} is set aside, and this node joins the cluster again",
      options_.data);
  end_to_rejoin(true);
}

}  // namespace holdfast::node
