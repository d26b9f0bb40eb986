#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "sim/plan.hpp"
#include "sim/tool_process.hpp"

namespace holdfast::sim {

class World;

// Runs the code of src/tools in a world, and injects the faults that concern tools: they are
// interrupted or killed, and the address of a node leads to a foreign cluster. That cluster must be
// asked nothing but its id and PING.
class Tools {
 public:
  // Gets the addresses that the user names on the command line. It must own what it uses.
  using Command = std::function<int(tools::Environment&, const client::Endpoints&)>;
  using StoreCommand = std::function<int(tools::Environment&, client::Cluster&)>;
  using Disk = std::unique_ptr<VirtualDisk>;

  explicit Tools(World& world) : world_(world) {}

  // The command gets a client::Cluster that accepts shards.
  static Command on_store(StoreCommand command);
  // The tool's endpoints are the nodes of the shard `at`. Without a disk, it gets an empty one.
  ToolProcess& start(Command command, Disk disk = nullptr, ShardId at = kHomeShard);
  // Starts a tool and waits for its end. `name` is for reports.
  ToolProcess& run(const std::string& name, Command command, Disk disk = nullptr,
                   ShardId at = kHomeShard);
  void await_end(const std::string& name, ToolProcess& tool);
  void demand_success(const std::string& name, const ToolProcess& tool);
  // The same for a tool that moves slots, and is repeated until it succeeds. A move evicts nothing,
  // so a full cache stops it. The workloads end their caches soon after the faults.
  void demand_moves(const std::string& name, const ToolProcess& tool);

  // The tools reach the node 1 of `streams` at this address.
  void add_server(const Address& address, std::shared_ptr<Streams> streams) {
    servers_[address.to_string()] = std::move(streams);
  }
  // Waits for the caller's turn and for the store's recovery. Then one of the next requests of a
  // tool makes its node hang until wake_hung_node(), if a majority remains without that node.
  void hang_a_node(NodeId spared = {});

  // These are for the world.
  void set_foreign_cluster(Cluster& cluster);
  void inject(const Fault& fault);
  void wake_hung_node();
  bool has_hung_node() const { return hung_.has_value(); }

 private:
  struct Reuse {
    Cluster* foreign = nullptr;
    NodeId node;  // of the home shard; the same one in the whole run
    Instant until;
  };
  struct Hang {
    std::uint64_t requests_left = 0;
    NodeId spared;
  };
  struct Strike {
    std::uint64_t waits_left = 0;
    ToolProcess::Blow blow = ToolProcess::Blow::kKill;
  };

  client::Endpoints draw_endpoints(Cluster& cluster);
  std::optional<Route> route(const Address& address, bool is_given,
                             const std::shared_ptr<bool>& knows_cluster);
  Route route_to_foreign_cluster();
  void request_sent(Endpoint to);
  void tool_waited(ToolProcess& tool);

  World& world_;
  Reuse reuse_;
  std::optional<Hang> hang_;
  std::optional<Endpoint> hung_;
  std::optional<Strike> strike_;
  std::map<std::string, std::shared_ptr<Streams>> servers_;
  std::list<ToolProcess> processes_;
};

}  // namespace holdfast::sim
