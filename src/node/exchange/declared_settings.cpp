#include "node/exchange/declared_settings.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "kv/request/transaction.hpp"
#include "node/exchange/drift.hpp"

namespace holdfast::node {

namespace {

constexpr Duration kComparisonPause = std::chrono::milliseconds(250);

std::string id_list(const std::set<NodeId>& ids) {
  return fmt::format("{}", fmt::join(ids | std::views::transform(&NodeId::value), ","));
}

}  // namespace

DeclaredSettings::DeclaredSettings(Context& node, bool log_changes_users,
                                   std::function<health::View()> view)
    : node_(node),
      topic_(node.own_writes.add(
          {.write_missing = [this] { write_missing(); }, .begins_at_once = true})),
      log_changes_users_(log_changes_users),
      tiering_(node, std::move(view)),
      owes_start_(!own_lines(node.options, false).empty()) {}

void DeclaredSettings::options_reloaded() {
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
  may_be_outdated_ |= tiering_.update(node_.now());
  // A declaration without data-tiering would withdraw one that the log may have, so it must wait.
  // This happens only until a snapshot has that setting.
  if (tiering_.is_undecided()) {
    is_first_turn_ = false;
    return;
  }
  // Submit this node's settings in the very first turn, without waiting until the log is applied.
  // They then precede all requests of this node's clients.
  if (std::exchange(is_first_turn_, false)) {
    const bool with_password =
        !node_.options.password.empty() && (log_changes_users_ || machine.users().changed_at());
    if ((owes_start_ || with_password) && !members().empty()) declare(with_password);
    return;
  }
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
  for (const auto& [name, value] : lines_to_declare(node_, with_password)) {
    words.insert(words.end(), {name, value});
  }
  node_.own_writes.submit(topic_, words, [this, has_started](const kv::Reply& reply) {
    owes_start_ |= has_started && reply.is_error();
  });
}

void DeclaredSettings::end_turn(Instant now) {
  if (tiering_.update(now)) {
    may_be_outdated_ = true;
    if (node_.replica.is_current()) write_missing();
  }
  if (now < comparison_due_) return;
  const bool is_current = node_.replica.is_current();
  if (is_current && node_.own_writes.under_way(topic_) > 0) return;
  if (is_current || now >= node_.started + kTimeToFindLeader) {
    comparison_due_ = now + kComparisonPause;
  }
  may_be_outdated_ = true;
  std::vector<health::Drift> found = find_drift(node_);
  for (const health::Drift& drift : found) {
    // The sizes in an obstacle to tiering change all the time.
    const auto is_same = [&](const health::Drift& known) {
      return node_.tiering_obstacle ? known.text == drift.text : known == drift;
    };
    if ((!drift.is_problem && !logs_all_) || std::ranges::any_of(known_, is_same)) continue;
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
