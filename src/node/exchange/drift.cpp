#include "node/exchange/drift.hpp"

#include <algorithm>
#include <optional>
#include <ranges>
#include <string>
#include <utility>

#include "config/setting.hpp"
#include "frontend/core/login.hpp"
#include "health/text.hpp"
#include "kv/state/eviction.hpp"

namespace holdfast::node {

namespace {

using health::Drift;
using health::nodes_text;

std::string shown_value(std::string_view value) {
  constexpr std::size_t kShownMax = 200;
  return fmt::format("'{}{}'", value.substr(0, kShownMax), value.size() > kShownMax ? "..." : "");
}

// Returns why the configured `value` is not in effect, or nullopt if it is about to take effect.
std::optional<std::string> obstacle(const Context& node, std::string_view setting,
                                    std::string_view value) {
  if (setting == kv::kTieringSetting && value == "no")
    return "Only CONFIG SET turns it off, because it checks that the data fits into memory.";
  if (setting == kv::kTieringSetting && node.tiering_obstacle) {
    if (node.tiering_obstacle->empty()) return std::nullopt;
    return "It stays off, because " + *node.tiering_obstacle + ".";
  }
  const kv::Declarations& declared = node.replica.machine().declarations();
  std::vector<NodeId> objecting;
  for (const auto& [id, other] : declared.values_of(setting)) {
    if (other != value) objecting.push_back(id);
  }
  if (!objecting.empty()) {
    return fmt::format("It differs on {}. Give all nodes the same value.", nodes_text(objecting));
  }
  std::vector<NodeId> awaited;
  for (const NodeId id : declared.members()) {
    if (!declared.has_declared(id)) awaited.push_back(id);
  }
  if (awaited.empty()) {
    return "CONFIG SET or another node's settings have overruled it. Repeat it with CONFIG SET, or "
           "correct the settings.";
  }
  std::erase_if(awaited, [&](NodeId id) { return node.is_up(id); });
  if (awaited.empty()) return std::nullopt;
  return fmt::format("It waits for the settings of {}. Start all members, or use CONFIG SET.",
                     nodes_text(awaited));
}

std::optional<Drift> setting_drift(const Context& node, std::string_view setting) {
  const kv::StateMachine& machine = node.replica.machine();
  const std::string in_force = kv::ClusterSettings{machine.request_limits(), machine.key_events(),
                                                   machine.eviction().settings()}
                                   .get(setting);
  const std::string initial = kv::ClusterSettings::default_of(setting);
  const auto lines = own_lines(node.options, false);
  const auto line = lines.find(setting);
  const bool is_given = line != lines.end();
  if (in_force == (is_given ? line->second : initial)) return std::nullopt;
  std::string text =
      fmt::format("{} is {} in the settings, but {} in the cluster", setting,
                  is_given ? shown_value(line->second) : "missing", shown_value(in_force));
  if (is_given) {
    auto advice = obstacle(node, setting, line->second);
    return advice ? std::optional(Drift{std::move(text), std::move(*advice)}) : std::nullopt;
  }
  std::vector<NodeId> sources;
  for (const auto& [id, value] : machine.declarations().values_of(setting)) {
    if (value == in_force) sources.push_back(id);
  }
  if (!sources.empty()) {
    return Drift{
        std::move(text),
        fmt::format("It comes from the settings of {}. Remove it there, or give it to all nodes.",
                    nodes_text(sources))};
  }
  if (!kv::ClusterSettings::is_about_eviction(setting)) return std::nullopt;
  return Drift{std::move(text),
               fmt::format("Keys may be evicted. To end that: CONFIG SET {} {}", setting,
                           shown_value(initial)),
               false};
}

std::optional<Drift> password_drift(const Context& node) {
  const kv::User* user = node.replica.machine().users().find(kv::kDefaultUser);
  if (user == nullptr && node.options.password.empty() &&
      node.replica.machine().declarations().last_password() != kv::kNoPassword) {
    return Drift{"password is missing in the settings, so clients need the last one of this shard",
                 "Give this node its password again. To let clients in without one: ACL SETUSER "
                 "default nopass"};
  }
  if (user == nullptr || !user->is_on() || node.options.password.empty()) return std::nullopt;
  if (kv::has_password(*user, frontend::password_rule(node.options.password))) {
    if (user->password_hashes().size() == 1) return std::nullopt;
    return Drift{"password is not the only one that lets clients in as the user default",
                 "To revoke another one: ACL SETUSER default <OLD-PASSWORD", false};
  }
  return Drift{user->needs_no_password()
                   ? "password does not count: the cluster's user default needs none"
                   : "password does not count: the cluster's user default has another one, which "
                     "still lets clients in",
               "Give all nodes the same password. If they have it, put it in force with: "
               "ACL SETUSER default resetpass >PASSWORD. If no administrator can log in, set "
               "rescue-password-file first"};
}

std::optional<Drift> memory_limit_drift(const Context& node) {
  const Options& options = node.options;
  if (!node.replica.machine().tiering().is_on || options.maxmemory != 0 || options.cools_eagerly())
    return std::nullopt;
  return Drift{"data-tiering moves no value to the disk, because there is no limit of memory",
               "Set memory-limit or maxmemory, before the data outgrows the memory."};
}

std::optional<Drift> rescue_drift(const Context& node) {
  if (node.options.rescue_password.empty()) {
    const kv::User* user = node.replica.machine().users().find(kv::kRescueUser);
    if (user == nullptr || !user->is_administrator(kv::Logins::kPasswords)) return std::nullopt;
    return Drift{"the user rescue can still log in as an administrator",
                 "When another administrator can log in, run ACL DELUSER rescue."};
  }
  return Drift{"rescue-password admits the user rescue with all permissions",
               "When an administrator can log in again, remove the setting, and run ACL DELUSER "
               "rescue."};
}

// Whether the store has a node that is not connected, and whose address is not on loopback.
bool misses_remote_node(const Context& node) {
  const auto is_missed = [&](NodeId peer, const std::string& text) {
    const auto address = Address::parse(text);
    return peer != node.options.id && address && !stays_on_loopback(*address) &&
           !node.environment.is_connected(peer);
  };
  const raft::Membership& membership = node.raft().membership();
  if (membership.members.empty()) return names_remote_nodes(node.options);
  for (const raft::Member& member : membership.members) {
    if (is_missed(member.id, member.address)) return true;
  }
  const kv::ShardState& shards = node.replica.machine().shards();
  for (const auto& [shard, group] : shards.groups) {
    for (const kv::ShardNode& far : group.nodes) {
      if (shard != shards.own && is_missed(far_node(shard, far.id), far.peer_address)) return true;
    }
  }
  return false;
}

bool is_password_of_client(const Context& node, const std::string& secret) {
  if (secret.empty()) return false;
  const std::string rule = frontend::password_rule(secret);
  return secret == node.options.password ||
         std::ranges::any_of(node.replica.machine().users().all(),
                             [&](const auto& user) { return kv::has_password(user.second, rule); });
}

std::optional<Drift> secret_drift(const Context& node) {
  if (admits_only_loopback(node.options) && misses_remote_node(node)) {
    return Drift{
        "cluster-secret-file is not set, so only nodes on loopback are admitted, but there are "
        "others. A client's password admits no node",
        std::string(kHowToAdmitNodes) + "."};
  }
  if (!is_password_of_client(node, node.options.cluster_secret)) return std::nullopt;
  return Drift{
      "cluster-secret-file has the password of a client, which can thus pose as a node",
      "Give the nodes a secret of their own; see \"Change the secret\" in docs/security.md."};
}

// Compares the actual members with those in the node's settings. A difference is normal after a
// membership change. It counts as a problem only if the cluster is smaller than configured, because
// it then survives fewer failures than the operator expects.
std::optional<Drift> member_drift(const Options& options, const raft::Membership& membership) {
  if (!membership.contains(options.id)) return std::nullopt;
  const char* advice =
      "The members are stored in the data folder. Change them with `holdfast member`, or start new "
      "nodes with --join and an empty folder; or correct the setting.";
  if (!options.join.empty() && membership.members.size() == 1) {
    return Drift{"join is set, but the node is the only member of its cluster", advice};
  }
  // If --auto-join is set, membership changes are expected, so don't compare the members.
  if (options.cluster.empty() || options.auto_join) return std::nullopt;
  std::vector<NodeId> members;
  std::vector<NodeId> moved;
  for (const raft::Member& member : membership.members) {
    members.push_back(member.id);
    const auto given = options.cluster.find(member.id);
    if (given == options.cluster.end() || given->second.port == 0) continue;
    if (given->second.to_string() != member.address) moved.push_back(member.id);
  }
  const auto ids = options.cluster | std::views::keys;
  if (const std::vector<NodeId> listed(ids.begin(), ids.end()); listed != members) {
    return Drift{fmt::format("cluster lists {} in the settings, but the cluster consists of {}",
                             nodes_text(listed), nodes_text(members)),
                 advice, listed.size() > members.size()};
  }
  if (moved.empty()) return std::nullopt;
  return Drift{fmt::format("cluster has another address for {} than the cluster has stored",
                           nodes_text(moved)),
               "Store it with `holdfast member move`, or correct the setting.", false};
}

}  // namespace

kv::Declarations::Lines own_lines(const Options& options, bool with_password) {
  static const Options kNone;
  kv::Declarations::Lines lines;
  for (const config::Setting& row : config::settings()) {
    if (row.name == kv::kReadModeSetting && options.has_leader_lease()) continue;
    if (row.owner == config::Owner::kCluster && !row.is_equal(options, kNone)) {
      lines.emplace(row.name, row.text(options));
    }
  }
  if (with_password) lines.emplace(kv::kPasswordSetting, frontend::password_rule(options.password));
  return lines;
}

kv::Declarations::Lines lines_to_declare(const Context& node, bool with_password) {
  kv::Declarations::Lines lines = own_lines(node.options, with_password);
  if (node.tiering_obstacle) lines.erase(std::string(kv::kTieringSetting));
  return lines;
}

bool declares_password(const Context& node) {
  const kv::StateMachine& machine = node.replica.machine();
  return machine.users().find(kv::kDefaultUser) != nullptr ||
         (!node.options.password.empty() && machine.shards().is_sharded());
}

bool must_declare(const Context& node) {
  const NodeId self = node.options.id;
  if (!node.raft().membership().contains(self)) return false;
  const kv::StateMachine& machine = node.replica.machine();
  const kv::Declarations& declared = machine.declarations();
  if (!declared.members().empty() && !declared.has_declared(self)) return true;
  return declared.lines_of(self) != lines_to_declare(node, declares_password(node));
}

std::vector<Drift> find_drift(const Context& node) {
  std::vector<Drift> found;
  const auto add = [&](std::optional<Drift> drift) {
    if (drift) found.push_back(std::move(*drift));
  };
  add(secret_drift(node));
  if (!node.options.other_cluster_secret.empty()) {
    add(Drift{"other-cluster-secret-file admits nodes with a second secret",
              "Remove it when all nodes use the new secret."});
  }
  const bool is_current = node.replica.is_current();
  if (is_current || node.now() >= node.started + kTimeToFindLeader) {
    add(member_drift(node.options, node.raft().membership()));
  }
  if (is_current) add(rescue_drift(node));
  if (is_current) add(memory_limit_drift(node));
  if (!is_current || must_declare(node)) return found;
  for (const std::string_view setting : kv::ClusterSettings::kNames)
    add(setting_drift(node, setting));
  add(password_drift(node));
  return found;
}

std::vector<Drift> advise_for(const std::set<frontend::Library>& libraries, const Context& node) {
  const Options& options = node.options;
  const bool has_stack_exchange = libraries.contains(frontend::Library::kStackExchange);
  // Cluster mode is needless only with a single shard. With several, it lets the libraries send
  // each request straight to the right shard.
  const bool is_needless_cluster =
      !options.is_standalone && !node.replica.machine().shards().has_several();
  std::vector<Drift> found;
  if (has_stack_exchange && options.sentinel_listen && !options.replica_listen) {
    found.push_back(
        {"replica-listen is not set, so StackExchange.Redis, which has connected, sends no write "
         "to a follower",
         "Set replica-listen on all nodes. Then it can write at any node, also behind a load "
         "balancer.",
         false});
  }
  if (has_stack_exchange && is_needless_cluster) {
    found.push_back(
        {"redis-mode is cluster, so StackExchange.Redis, which has connected, needs the addresses "
         "of all nodes, and refuses commands on keys of several slots",
         "Set redis-mode to standalone on all nodes, unless other clients need a Redis Cluster.",
         false});
  }
  if (libraries.contains(frontend::Library::kRueidis) && is_needless_cluster) {
    found.push_back(
        {"redis-mode is cluster, so rueidis, which has connected, refuses commands on keys of "
         "several slots unless it uses the sentinels or ForceSingleClient",
         "If it needs them, set redis-mode to standalone on all nodes, and give it the sentinels "
         "or a single address.",
         false});
  }
  return found;
}

}  // namespace holdfast::node
