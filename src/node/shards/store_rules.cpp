#include "node/shards/store_rules.hpp"

#include <algorithm>

#include "base/patience.hpp"

namespace holdfast::node {
namespace {

// A node counts as joined to its store once all shards have reported to it, or at the latest this
// long after catching up with its log. Before that, meeting an incompatible peer makes the node
// exit. Afterwards, the node only refuses the peer.
constexpr Duration kTimeToJoinStore = std::chrono::seconds(10);

constexpr std::string_view kWaysFromRelays =
    "A store with shards can't be upgraded node by node from 0.4.0 to this version. Either upgrade "
    "all nodes to 0.5.0 first, or stop all nodes at once and start them with this version";

}  // namespace

StoreRules::StoreRules(Context& node, const ShardLinks& links)
    : node_(node),
      links_(links),
      may_replay_shards_(node.options.shard_listen && node.raft().log().last_index()) {}

// Returns the newest rules that the nodes of all shards know, or zero if that is still unclear. As
// an exception, a restored shard that has not joined a store yet considers only its own nodes,
// because joining may require newer rules.
std::uint32_t StoreRules::known() const {
  if (may_replay_shards_ && !node_.replica.is_current()) return 0;
  std::uint32_t known = node_.peers.known_rules();
  if (!kv::are_newer(known, node_.rules()) || !state().has_several() || !links_.is_listed())
    return known;
  for (const auto& [shard, group] : state().groups) {
    if (shard == state().own || group.cluster == 0) continue;
    const ShardReport* report = links_.report_of(links_.contact_of(shard));
    if (report == nullptr) return 0;
    const ShardReport::Standing& standing = report->standing;
    known = std::min(known, std::max(standing.rules, standing.leads ? standing.rules_known : 0));
  }
  return known;
}

bool StoreRules::have_all(kv::Feature feature) const {
  const auto has_it = [&](const auto& listed) {
    const auto rules = in_force_.find(listed.second.cluster);
    return rules == in_force_.end() || kv::has(rules->second, feature);
  };
  return kv::has(node_.rules(), feature) && std::ranges::all_of(state().groups, has_it);
}

// Ignores a report from a node that is replaying its log, because its rules may be outdated.
void StoreRules::note_report(const ShardReport& report) {
  if (!report.standing.is_ready) return;
  std::uint32_t& rules = in_force_[report.group.cluster];
  rules = std::max(rules, report.standing.rules);
}

bool StoreRules::would_relay(std::uint32_t rules_of_older_peer) const {
  return !kv::has(rules_of_older_peer, kv::feature::kForwarding) ||
         (current_since_ && !have_all(kv::feature::kForwarding));
}

// Refuses a peer that forwards requests by the protocol of release 0.4.0. While this node is
// catching up, it accepts the members of its own shard anyway, because it needs their log.
std::optional<std::string> StoreRules::objection_to(const wire::Hello& hello) {
  const bool is_judged = state().has_several() && (shard_of(hello.from) || current_since_);
  if (hello.never_relays || !is_judged || !would_relay(hello.rules)) return std::nullopt;
  refuse(hello.from);
  return "it forwards requests as release 0.4.0 does";
}

void StoreRules::introduced(const wire::Hello& hello) {
  if (hello.never_relays) {
    older_peers_.erase(hello.from);
  } else {
    older_peers_[hello.from] = hello.rules;
  }
}

void StoreRules::lost(NodeId peer) {
  if (!node_.environment.is_connected(peer)) older_peers_.erase(peer);
}

void StoreRules::refuse(NodeId peer) {
  if (has_joined_ && std::exchange(has_warned_, true)) return;
  if (node_.exit) return;
  node_.log(has_joined_ ? LogLevel::kError : LogLevel::kCritical,
            "node {} forwards requests between shards as release 0.4.0 does. {}. {}",
            peer_name(peer), kWaysFromRelays,
            has_joined_ ? "That node is refused"
                        : "This node stops; the version that it has run before can use its data");
  if (!has_joined_) node_.end(Exit::kFailed);
}

void StoreRules::end_turn(Instant now) {
  if (!current_since_ && node_.replica.is_current()) current_since_ = now;
  if (!current_since_) return;
  for (const auto& [peer, rules] : older_peers_) {
    if (state().has_several() && would_relay(rules)) refuse(peer);
  }
  if (has_joined_) return;
  const auto has_reported = [this](const auto& listed) {
    return listed.first == state().own || in_force_.contains(listed.second.cluster);
  };
  has_joined_ = std::ranges::all_of(state().groups, has_reported) ||
                now - *current_since_ >= stretched(kTimeToJoinStore);
}

}  // namespace holdfast::node
