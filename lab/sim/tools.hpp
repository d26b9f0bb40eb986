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

// Runs the code of src/tools in a World, and injects two kinds of faults: a tool is interrupted or
// killed, or a node's address is reused by a foreign cluster. The run fails if a tool sends the
// foreign cluster anything but RAFT ID and PING.
class Tools {
 public:
  // A tool's main function, which gets the addresses from the command line. It must own its
  // captures.
  using Command = std::function<int(tools::Environment&, const client::Endpoints&)>;
  using StoreCommand = std::function<int(tools::Environment&, client::Cluster&)>;
  using Disk = std::unique_ptr<VirtualDisk>;

  explicit Tools(World& world) : world_(world) {}

  // Wraps `command` so that it gets a client::Cluster instead of endpoints. The cluster is allowed
  // to be one shard of a larger store.
  static Command on_store(StoreCommand command);
  // Starts a tool whose endpoints are the nodes of shard `at`. A null `disk` means an empty disk.
  ToolProcess& start(Command command, Disk disk = nullptr, ShardId at = kHomeShard);
  // Starts a tool and waits for its end. `name` is for reports.
  ToolProcess& run(const std::string& name, Command command, Disk disk = nullptr,
                   ShardId at = kHomeShard);
  void await_end(const std::string& name, ToolProcess& tool);
  void demand_success(const std::string& name, const ToolProcess& tool);
  // Like demand_success(), but tolerates two kinds of failure, after which the caller must retry: a
  // slot move did not fit into the budget of a cache at the target, or a wrong wall clock has left
  // the time of a shard behind. This tolerance ends World::kPatience after the fault phase, because
  // by then the workloads have removed their caches, and the time has caught up.
  void demand_moves(const std::string& name, const ToolProcess& tool);

  // Adds a server outside the store, such as S3, which tools reach at `address`. `streams`
  // simulates the connections to that server. Within `streams`, the server must be NodeId(1).
  void add_server(const Address& address, std::shared_ptr<Streams> streams) {
    servers_[address.to_string()] = std::move(streams);
  }
  // Waits until the fault phase is over, and then arms one more fault: one of the next few requests
  // from a tool makes the receiving node hang until wake_hung_node(). The fault never hits
  // `spared`, or a node that is needed for a majority.
  void hang_a_node(NodeId spared = {});

  // From now on, tools can't connect to the nodes of `cluster`, as behind a firewall. Null ends
  // that.
  void keep_out(const Cluster* cluster) { kept_out_ = cluster; }

  // Only World calls the following functions.
  void set_foreign_cluster(Cluster& cluster);
  void inject(const Fault& fault);
  void wake_hung_node();
  bool has_hung_node() const { return hung_.has_value(); }

 private:
  struct Reuse {
    Cluster* foreign = nullptr;
    NodeId node;  // the node of kHomeShard whose address `foreign` takes over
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
  const Cluster* kept_out_ = nullptr;
  std::optional<Hang> hang_;
  std::optional<Endpoint> hung_;
  std::optional<Strike> strike_;
  std::map<std::string, std::shared_ptr<Streams>> servers_;
  std::list<ToolProcess> processes_;
};

}  // namespace holdfast::sim
