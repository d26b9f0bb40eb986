#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/conversation.hpp"

namespace holdfast::sim {

// Checks that a cluster looks like one server from each of its nodes, after all faults have ended.
// So it finds what the faults have left behind. Each check throws a Monitor::Violation. It does
// nothing while a node runs an older version, and gives up if the members change.
class AnyNodeCheck {
 public:
  AnyNodeCheck(Cluster& cluster, Counters& counters);

  // The subscribers of all nodes are counted everywhere, and those of a node that is cut off are
  // not. REQUIRES: no other client has subscribed to `channel`, although many may have before.
  void check_subscribers(const std::string& channel);
  // Workers at all nodes share one token, and none of them starves.
  void check_waiters();

 private:
  struct Worker {
    Worker(Cluster& cluster, NodeId at) : node(at), conversation(cluster, 0, at) {}
    NodeId node;
    Conversation conversation;
    int turns = 0;
  };

  bool is_steady() const;
  std::optional<resp::Value> call(NodeId node, const std::vector<std::string>& words);
  void demand_count(const std::string& channel, const std::vector<NodeId>& at,
                    const std::function<std::size_t()>& count);
  void take_token(Worker& worker);
  void return_token(Worker& worker);

  Cluster& cluster_;
  Counters& counters_;
  const raft::Membership membership_;
  std::vector<NodeId> members_;
  int turns_ = 0;
  bool has_lost_token_ = false;
};

}  // namespace holdfast::sim
