#include "sim/settings_drift.hpp"

#include <algorithm>
#include <utility>

#include "base/version.hpp"
#include "kv/state/declarations.hpp"
#include "kv/state/eviction.hpp"

namespace holdfast::sim {

namespace {

constexpr Duration kWatchPause = std::chrono::milliseconds(20);
constexpr Duration kTimeToDeclare = std::chrono::seconds(30);

node::Node* node_of(Cluster& cluster, NodeId id) {
  Program* program = cluster.process(id).program();
  return program == nullptr ? nullptr : program->node();
}

}  // namespace

SettingsDrift::SettingsDrift(bool of_caches, Rng rng)
    : rng_(rng),
      setting_(of_caches ? kv::kCachesSetting : kv::kPolicySetting),
      off_(kv::ClusterSettings::default_of(setting_)),
      choices_{of_caches ? "db=0 prefix=unused: budget=1024 policy=lru" : "allkeys-lru",
               of_caches ? "db=9 budget=2048 policy=ttl" : "volatile-ttl", std::nullopt} {
  if (rng_.chance(0.5)) choices_.emplace_back(off_);
  if (rng_.chance(0.5)) objector_ = NodeId(1);
}

void SettingsDrift::choose(NodeId id, node::Options& options) {
  if (id == objector_) {
    lines_[id] = off_;
  } else if (!lines_.contains(id) || choices_.size() == 1 || rng_.chance(0.7)) {
    lines_[id] = rng_.pick(choices_);
  }
  (setting_ == kv::kCachesSetting ? options.caches : options.maxmemory_policy) = lines_[id];
  has_read_mode_ = options.read_mode == "local";
  has_tiering_ = options.data_tiering.has_value();
}

std::string SettingsDrift::in_force(node::Node& node) const {
  return kv::ClusterSettings{.caches = node.replica().machine().eviction().settings()}.get(
      setting_);
}

void SettingsDrift::watch(Cluster& cluster) {
  constexpr std::uint64_t kEvent = std::uint64_t{53} << 56;  // event tag for Events::at()
  if (!objector_ || cluster.was_ever_no_member(objector_)) return;
  for (const NodeId id : cluster.nodes()) {
    node::Node* node = node_of(cluster, id);
    if (node != nullptr && in_force(*node) != off_) {
      throw Monitor::Violation("eviction was turned on against the settings of a member");
    }
  }
  cluster.events().after(kWatchPause, kEvent, [this, &cluster] { watch(cluster); });
}

// Restarts the members one by one, and waits until the cluster has recorded their new settings.
// Returns false if the membership changed meanwhile, or a member does not serve yet.
bool SettingsDrift::restart_all(Cluster& cluster) {
  const raft::Membership membership = cluster.membership();
  std::vector<NodeId> left;
  for (const raft::Member& member : membership.members) {
    node::Node* node = node_of(cluster, member.id);
    if (node == nullptr || !are_served(node->replica().machine().rules())) return false;
    left.push_back(member.id);
  }
  if (left.empty() || membership.is_joint()) return false;
  const auto has_declared = [&](const raft::Member& member) {
    node::Node* node = node_of(cluster, member.id);
    if (node == nullptr || !node->replica().is_current()) return false;
    const kv::Declarations& declared = node->replica().machine().declarations();
    const auto values = declared.values_of(setting_);
    const Line line = values.contains(member.id) ? Line(values.at(member.id)) : std::nullopt;
    const auto lacks = [&](std::string_view setting) {
      return !declared.values_of(setting).contains(member.id);
    };
    if (has_read_mode_ && lacks(kv::kReadModeSetting)) return false;
    if (has_tiering_ && lacks(kv::kTieringSetting)) return false;
    return line == lines_.at(member.id) &&
           (declared.members().empty() ||
            (declared.has_declared(member.id) &&
             std::ranges::equal(declared.members(), membership.members, {}, {},
                                &raft::Member::id)));
  };
  const auto is_settled = [&] {
    return std::ranges::all_of(membership.members, has_declared) && cluster.has_converged();
  };
  while (!left.empty()) {
    const NodeId id = rng_.pick(left);
    std::erase(left, id);
    cluster.report_action("restart with other settings", id);
    cluster.crash(id, false);
    cluster.start(id);
    if (cluster.run_until(is_settled, kTimeToDeclare)) continue;
    if (cluster.membership() != membership) return false;
    throw Monitor::Violation("the cluster has not recorded the settings of its members in time");
  }
  return cluster.membership() == membership;
}

void SettingsDrift::check_members(Cluster& cluster) const {
  bool has_line = false;
  std::string value;
  const raft::Membership membership = cluster.membership();
  for (const raft::Member& member : membership.members) {
    node::Node& node = *node_of(cluster, member.id);
    const Line& line = lines_.at(member.id);
    value = in_force(node);
    has_line |= line.has_value();
    if (line == off_ && value != off_) {
      throw Monitor::Violation("eviction is on against the settings of a member");
    }
    const auto is_about_setting = [&](const health::Drift& drift) {
      return drift.text.starts_with(setting_);
    };
    if (std::ranges::any_of(node.sample().view.own().drift, is_about_setting) !=
        (value != line.value_or(off_))) {
      throw Monitor::Violation("a node is wrong about whether its settings are in force");
    }
  }
  if (!has_line && value != off_) {
    throw Monitor::Violation("eviction outlives the settings that turned it on");
  }
}

void SettingsDrift::check_restarts(Cluster& cluster, Counters& counters) {
  if (!restart_all(cluster)) return;
  check_members(cluster);
  objector_ = NodeId();
  // Use a value with which no node has been started before.
  const Line same = setting_ == kv::kCachesSetting ? "db=8 budget=4096 policy=lfu" : "allkeys-lfu";
  for (const Line& line : {same, Line()}) {
    choices_ = {line};
    if (!restart_all(cluster)) return;
    check_members(cluster);
    if (line && in_force(*node_of(cluster, cluster.leader())) != line) {
      throw Monitor::Violation("a setting that all members were given is not in force");
    }
  }
  counters.add("settings changed by restarts");
}

}  // namespace holdfast::sim
