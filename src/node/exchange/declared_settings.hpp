#pragma once

#include <functional>
#include <set>
#include <vector>

#include "health/facts.hpp"
#include "kv/state/declarations.hpp"
#include "node/core/context.hpp"
#include "node/exchange/tiering_gate.hpp"

namespace holdfast::node {

// Writes ("declares") this node's values for cluster-wide settings to the Raft log.
// kv::Declarations then decides which values apply.
//
// This class also warns the operator if this node's values differ from those in effect. After a
// start or reload, every difference is reported. Later, a new difference is reported only if it has
// health::Drift::is_problem set.
class DeclaredSettings {
 public:
  // `log_changes_users` says that the log found at startup may contain changes to ACL users.
  DeclaredSettings(Context& node, bool log_changes_users, std::function<health::View()> view);

  void options_reloaded();
  void end_turn(Instant now);

 private:
  std::set<NodeId> members() const;
  void write_missing();
  void declare(bool with_password);

  Context& node_;
  const OwnWrites::TopicId topic_;
  const bool log_changes_users_;
  TieringGate tiering_;
  bool is_first_turn_ = true;
  bool owes_start_;  // the settings that the node started with are not declared yet
  // Tells write_missing() to compare this node's settings with its recorded declaration. The flag
  // avoids making that comparison in every turn.
  bool may_be_outdated_ = true;
  bool was_sharded_ = false;
  Instant comparison_due_;
  std::vector<health::Drift> known_;  // the differences found by the last comparison
  bool logs_all_ = true;
};

}  // namespace holdfast::node
