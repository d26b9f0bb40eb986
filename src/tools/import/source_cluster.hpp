#pragma once

#include <map>
#include <string>
#include <vector>

#include "tools/import/source_routes.hpp"

namespace holdfast::tools::importing {

// Thrown if the import can never resume from its stored position, so that it needs a new full copy.
struct MustStartOver : Failure {
  using Failure::Failure;
};

// Asks the nodes of a Redis Cluster which servers are its masters. A master is identified by its
// slots, because these stay the same through failovers.
class SourceCluster {
 public:
  struct Node {
    Address announced;
    std::string hostname = {};
    Words ids = {};  // cluster node ids: several for a proxy, none if unknown
  };
  struct Master {
    Node node;
    SlotSet slots;
  };
  struct Layout {
    std::vector<Master> masters;  // in the order of their first slots
    SlotSet unserved;
    bool is_up = false;

    // Returns the master that has exactly these slots. If there is none, throws:
    // - LinkLost, if some slots currently have no master;
    // - MustStartOver otherwise, because slots have moved.
    const Master& master_of(const SlotSet& slots) const;
  };

  // `named` is connected to the server that the user has named.
  SourceCluster(SourceRoutes routes, Link& named);

  // Returns the current masters, and remembers all nodes for later calls. Throws Failure if no node
  // answers.
  Layout ask(Environment& environment);
  // Connects to `node`. Tries its possible addresses until the server that answers has the node's
  // id.
  Link open(Environment& environment, const Node& node);
  // Throws MustStartOver if the source is being resharded: `master` is migrating a slot, or `slots`
  // is no longer the exact slot set of any master.
  void require_settled(Link& master, const SlotSet& slots);

 private:
  Layout ask_node(Link& node);
  void remember(const Node& node);
  std::vector<Address> addresses_of(const Node& node) const;

  SourceRoutes routes_;
  Words named_ids_;
  bool has_one_master_ = false;
  std::vector<Node> nodes_;                 // the node that answered most recently is first
  std::map<std::string, Address> reached_;  // announced address -> the address that last worked
};

// Whether this node of a Redis Cluster says that it is the master of all slots, and moves none.
bool has_all_slots(Link& node);

}  // namespace holdfast::tools::importing
