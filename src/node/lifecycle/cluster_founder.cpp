#include "node/lifecycle/cluster_founder.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "node/lifecycle/bootstrap.hpp"
#include "replica/writes/restored_cluster.hpp"

namespace holdfast::node {

void ClusterFounder::maybe_begin_cluster() {
  constexpr Duration kTimeForRestored = std::chrono::seconds(3);
  if (first_nodes_.empty()) return;
  const Instant due = std::exchange(due_, Instant::max());
  // Another node may have begun it, perhaps in this turn.
  if (node_.raft().membership().cluster != 0) return first_nodes_.clear();
  std::map<NodeId, wire::Hello> hellos{{node_.options.id, identity_.hello_to(node_.options.id)}};
  for (const NodeId id : first_nodes_ | std::views::keys) {
    const wire::Hello* hello = node_.peers.hello_of(id);
    if (hello == nullptr || !node_.environment.is_connected(id)) continue;
    if (hello->cluster != 0) return;  // it has begun the cluster, and will send the first entry
    hellos.emplace(id, *hello);
  }
  const Bootstrap bootstrap(first_nodes_, std::move(hellos));
  const Instant now = node_.now();
  if (!bootstrap.is_complete()) {
    report_missing(bootstrap.missing());
    if (!bootstrap.has_restored_majority()) return;
    if (now < due) {
      due_ = std::min(due, now + kTimeForRestored);
      return;
    }
  }
  if (may_have_grown() && now < node_.started + kTimeForMembersToConnect) {
    due_ = node_.started + kTimeForMembersToConnect;
    return;
  }
  if (bootstrap.founder() != node_.options.id) return;
  const raft::Membership membership =
      bootstrap.membership(replica::new_cluster_id(prng_.next(), bootstrap.floor()));
  node_.log(LogLevel::kInfo, "a new cluster begins: {}", raft::to_string(membership));
  first_nodes_.clear();
  node_.replica.elections().begin_cluster(now, membership);
  identity_.follow(membership);
  node_.has_work = true;
}

// A node that once began a cluster alone has no other first node that could tell it that its disk
// was replaced. So it gives the members that may have joined it time to connect. A node that has no
// --id and that other machines can't reach is not meant to get members, and starts at once.
bool ClusterFounder::may_have_grown() const {
  const bool is_empty = !node_.raft().snapshot().index;
  return first_nodes_.size() == 1 && is_empty &&
         (node_.options.id_is_given || !node_.options.peer_listen.is_loopback());
}

void ClusterFounder::report_missing(const std::vector<NodeId>& missing) {
  if (reported_missing_ == missing) return;
  reported_missing_ = missing;
  std::string names;
  for (const NodeId id : missing) {
    names += (names.empty() ? "" : ", ") + std::to_string(id.value()) + " at " +
             first_nodes_.at(id).to_string();
  }
  node_.log(LogLevel::kInfo,
            "{} belongs to no cluster yet: a new cluster begins when all nodes of --cluster are "
            "connected. "
            "Missing: {}",
            node_.options.data, names);
}

}  // namespace holdfast::node
