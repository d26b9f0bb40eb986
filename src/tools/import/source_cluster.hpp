#pragma once

#include <vector>

#include "tools/import/servers.hpp"

namespace holdfast::tools::importing {

// The import can't go on from its stored position, however often it is repeated.
struct MustStartOver : Failure {
  using Failure::Failure;
};

// Asks the nodes of a Redis Cluster which servers are its masters. A master is identified by its
// slots, because these stay the same through failovers.
class SourceCluster {
 public:
  struct Master {
    Address address;
    SlotSet slots;
  };
  struct Layout {
    std::vector<Master> masters;  // in the order of their first slots
    SlotSet unserved;
    bool is_up = false;

    // Throws LinkLost if nobody has these slots at the moment, and MustStartOver if some have
    // moved.
    const Master& master_of(const SlotSet& slots) const;
  };

  explicit SourceCluster(Server node) : nodes_{std::move(node)} {}

  // Throws Failure if no node answers. It learns the other nodes for later calls.
  Layout ask(Environment& environment);
  // Throws Failure if this master moves slots, or has seen that its slots were moved.
  void require_settled(Link& master, const SlotSet& slots);

 private:
  Layout ask_node(Link& node);

  std::vector<Server> nodes_;  // the one that has answered last comes first
};

}  // namespace holdfast::tools::importing
