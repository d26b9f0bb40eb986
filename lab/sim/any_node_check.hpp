#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/conversation.hpp"
#include "sim/world.hpp"

namespace holdfast::sim {

// Checks that a store looks like one server from each of its nodes, after all faults have ended.
// So it finds what the faults have left behind. Each check throws a Monitor::Violation. It does
// nothing while a node runs an older version, and gives up if the members change.
class AnyNodeCheck {
 public:
  explicit AnyNodeCheck(World& world);

  bool is_steady() const;

  // The subscribers of all nodes are counted everywhere, and those of a node that is cut off are
  // not. REQUIRES: no other client has subscribed to `channel`, although many may have before.
  void check_subscribers(const std::string& channel, bool cuts_a_node);
  // Workers at all nodes share one token, and none of them starves.
  void check_waiters();

 private:
  struct Worker {
    explicit Worker(Endpoint at) : node(at), conversation(at) {}
    Endpoint node;
    Conversation conversation;
    int turns = 0;
  };

  void demand_count(const std::string& channel, const std::vector<Endpoint>& at,
                    const std::function<std::size_t()>& count);
  void take_token(Worker& worker);
  void return_token(Worker& worker);

  World& world_;
  std::map<ShardId, raft::Membership> memberships_;
  std::vector<Endpoint> members_;
  int turns_ = 0;
  bool has_lost_token_ = false;
};

}  // namespace holdfast::sim
