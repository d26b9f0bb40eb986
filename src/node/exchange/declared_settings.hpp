#pragma once

#include <set>
#include <string>
#include <vector>

#include "health/facts.hpp"
#include "kv/state/declarations.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Writes this node's settings for the whole cluster to the log, where kv::Declarations decides what
// is in force. Logs how they differ from the cluster's state: all differences after the start and
// after each reload, and later each new problem.
class DeclaredSettings {
 public:
  // `log_changes_users`: see replica::InitialState.
  DeclaredSettings(Context& node, bool log_changes_users);

  void options_reloaded();
  void end_turn(Instant now);

 private:
  std::set<NodeId> members() const;
  void write_missing();
  void declare(bool with_password);
  void configure();

  Context& node_;
  const OwnWrites::TopicId topic_;
  const bool log_changes_users_;
  kv::Declarations::Lines lines_;  // without the password
  bool is_first_turn_ = true;
  bool owes_start_;  // the log has yet to learn that the node has started with lines
  // Until the cluster has declarations, these settings are to be written as by CONFIG SET.
  std::set<std::string> to_configure_;
  bool may_be_outdated_ = true;  // the recorded lines are not looked at in every turn
  bool was_sharded_ = false;
  Instant comparison_due_;
  std::vector<health::Drift> known_;  // at the last comparison
  bool logs_all_ = true;
};

}  // namespace holdfast::node
