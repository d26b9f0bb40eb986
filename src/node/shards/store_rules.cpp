#include "node/shards/store_rules.hpp"

#include <algorithm>

#include "base/patience.hpp"
#include "base/version.hpp"

namespace holdfast::node {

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

void StoreRules::end_turn(Instant now) {
  constexpr Duration kTimeToRaiseRules = 2 * kTimeForMembersToConnect;
  if (are_served(node_.rules()) || has_warned_) return;
  const wire::Hello* leader = node_.peers.hello_of(node_.raft().leader());
  if (leader == nullptr || !kv::are_newer(kv::kRules, leader->rules))
    return unserved_since_.reset();
  const bool has_replayed = node_.replica.machine().applied_index() >= node_.raft().commit_index();
  if (!unserved_since_) unserved_since_ = now;
  if (!has_replayed || now < *unserved_since_ + stretched(kTimeToRaiseRules)) return;
  has_warned_ = true;
  node_.log(LogLevel::kError,
            "this node serves no client, because its leader keeps the rules {}: a member is down, "
            "or runs a release of Holdfast before 0.7.0. {}",
            node_.rules(), kHowToUpgrade);
}

}  // namespace holdfast::node
