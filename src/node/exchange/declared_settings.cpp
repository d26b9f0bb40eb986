#include "node/exchange/declared_settings.hpp"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "kv/request/transaction.hpp"
#include "node/exchange/drift.hpp"

namespace holdfast::node {

namespace {

constexpr Duration kComparisonPause = std::chrono::milliseconds(250);

std::string id_list(const std::set<NodeId>& ids) {
  std::string text;
  for (const NodeId id : ids) text += (text.empty() ? "" : ",") + std::to_string(id.value());
  return text;
}

}  // namespace

// Fills to_configure_, which is used only while the cluster's rules lack
// feature::kDeclaredSettings. The node then writes these settings directly, as CONFIG SET would.
// Settings that turn eviction on are left out, because the node can't know whether the other
// members agree.
DeclaredSettings::DeclaredSettings(Context& node, bool log_changes_users)
    : node_(node),
      topic_(node.own_writes.add({.needs = kv::feature::kCaches,
                                  .write_missing = [this] { write_missing(); },
                                  .begins_at_once = true})),
      log_changes_users_(log_changes_users),
      lines_(own_lines(node.options, false)),
      owes_start_(!lines_.empty()) {
  using kv::ClusterSettings;
  for (const auto& [name, value] : lines_) {
    if (!ClusterSettings::is_about_eviction(name) || value == ClusterSettings::default_of(name)) {
      to_configure_.insert(name);
    }
  }
}

void DeclaredSettings::options_reloaded() {
  const auto before = std::exchange(lines_, own_lines(node_.options, false));
  std::vector<std::pair<std::string, std::string>> changed;
  std::set_symmetric_difference(before.begin(), before.end(), lines_.cbegin(), lines_.cend(),
                                std::back_inserter(changed));
  for (const auto& [name, value] : changed) to_configure_.insert(name);
  known_.clear();
  logs_all_ = true;
  may_be_outdated_ = true;
  comparison_due_ = {};
  if (node_.replica.is_current()) write_missing();
}

// Until the cluster is bootstrapped, the nodes in --cluster count as its members.
std::set<NodeId> DeclaredSettings::members() const {
  std::set<NodeId> ids;
  for (const raft::Member& member : node_.raft().membership().members) ids.insert(member.id);
  if (!ids.empty() || !node_.options.join.empty()) return ids;
  ids.insert(node_.options.id);
  for (const NodeId id : node_.options.cluster | std::views::keys) ids.insert(id);
  return ids;
}

void DeclaredSettings::write_missing() {
  const kv::StateMachine& machine = node_.replica.machine();
  // Submit this node's settings in the very first turn, without waiting until the log is applied.
  // They then precede all requests of this node's clients.
  if (std::exchange(is_first_turn_, false)) {
    const bool with_password =
        !node_.options.password.empty() && (log_changes_users_ || machine.users().changed_at());
    if ((owes_start_ || with_password) && !members().empty()) declare(with_password);
    return;
  }
  if (!kv::has(node_.rules(), kv::feature::kDeclaredSettings)) return configure();
  const kv::Declarations& declared = machine.declarations();
  const bool is_awaited =
      declared.members().contains(node_.options.id) && !declared.has_declared(node_.options.id);
  // If the cluster has just become sharded, this node's declaration must now include its configured
  // password. Check the declaration at once, so that the password is recorded before anyone
  // restarts this node without a password.
  const bool is_sharded = machine.shards().is_sharded();
  may_be_outdated_ |= std::exchange(was_sharded_, is_sharded) != is_sharded;
  if (!std::exchange(may_be_outdated_, false) && !owes_start_ && !is_awaited) return;
  if (owes_start_ || must_declare(node_)) {
    declare(declares_password(node_));
  } else if (node_.raft().is_leader() && !declared.members().empty() &&
             declared.members() != members()) {
    node_.own_writes.submit(topic_, {std::string(kv::kSetMembers), id_list(members())});
  }
}

void DeclaredSettings::declare(bool with_password) {
  const bool has_started = std::exchange(owes_start_, false);
  std::vector<std::string> words{std::string(kv::kDeclare),
                                 std::to_string(node_.options.id.value()), has_started ? "1" : "0",
                                 id_list(members())};
  // A starting node does not know the cluster's rules version yet, and assumes the newest. If the
  // cluster then rejects a setting as too new, the node submits another declaration.
  const std::uint32_t rules = node_.replica.is_current() ? node_.rules() : kv::kRules;
  for (const auto& [name, value] : own_lines(node_.options, with_password, rules)) {
    words.insert(words.end(), {name, value});
  }
  node_.own_writes.submit(topic_, words, [this, has_started](const kv::Reply& reply) {
    owes_start_ |= has_started && reply.is_error();
  });
}

void DeclaredSettings::configure() {
  std::erase_if(to_configure_, [&](const std::string& name) {
    return kv::ClusterSettings::is_too_new(name, node_.rules());
  });
  if (to_configure_.empty()) return;
  std::vector<std::string> words{std::string(kv::kConfigure)};
  for (const std::string& name : to_configure_) {
    const bool is_given = lines_.contains(name);
    words.insert(words.end(),
                 {name, is_given ? lines_.at(name) : kv::ClusterSettings::default_of(name)});
  }
  node_.own_writes.submit(topic_, words,
                          [this, names = std::exchange(to_configure_, {})](const kv::Reply& reply) {
                            if (reply.is_error()) to_configure_.insert(names.begin(), names.end());
                          });
}

void DeclaredSettings::end_turn(Instant now) {
  if (now < comparison_due_) return;
  const bool is_current = node_.replica.is_current();
  if (is_current && node_.own_writes.under_way(topic_) > 0) return;
  if (is_current || now >= node_.started + kTimeToFindLeader) {
    comparison_due_ = now + kComparisonPause;
  }
  may_be_outdated_ = true;
  std::vector<health::Drift> found = find_drift(node_);
  for (const health::Drift& drift : found) {
    if ((!drift.is_problem && !logs_all_) || std::ranges::count(known_, drift) > 0) continue;
    node_.log(LogLevel::kWarning, "{}. {}", drift.text, drift.advice);
    known_.push_back(drift);
  }
  // find_drift() skips some checks until this node has caught up and declared its settings. Such a
  // partial result must not replace known_.
  if (!is_current || must_declare(node_)) return;
  known_ = std::move(found);
  logs_all_ = false;
}

}  // namespace holdfast::node
