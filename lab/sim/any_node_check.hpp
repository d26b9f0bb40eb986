#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/conversation.hpp"
#include "sim/world.hpp"

namespace holdfast::sim {

// Checks that a store behaves like a single server at each of its nodes. The checks run after the
// faults, to find stale state that the faults left behind. They are skipped if a node runs an older
// version or the membership changes. A failed check throws Monitor::Violation.
class AnyNodeCheck {
 public:
  explicit AnyNodeCheck(World& world);

  bool is_steady(const Endpoint* hanging = nullptr) const;  // ignores the member that hangs

  // Checks that each node counts the subscribers of all nodes, except those of a partitioned node.
  // REQUIRES: no other client is still subscribed to `channel`.
  void check_subscribers(const std::string& channel, bool cuts_a_node);
  // Checks that no worker starves when workers at all nodes compete for one list element (the
  // token) with blocking pops.
  void check_waiters();
  // Checks that all nodes obey a setting at the moment of its OK, and that a follower that hangs
  // delays that reply only shortly. It leaves `cross-slot-commands` at `split`.
  void check_settings();

 private:
  struct Worker {
    explicit Worker(Endpoint at) : node(at), conversation(at) {}
    Endpoint node;
    Conversation conversation;
    int turns = 0;
  };

  void demand_count(const std::string& channel, const std::vector<Endpoint>& at,
                    const std::function<std::size_t()>& count);
  void demand_setting(const Endpoint& at, bool splits, const Endpoint* hanging);
  void take_token(Worker& worker);
  void return_token(Worker& worker);

  World& world_;
  std::map<ShardId, raft::Membership> memberships_;
  std::vector<Endpoint> members_;
  int turns_ = 0;
  bool has_lost_token_ = false;
};

}  // namespace holdfast::sim
