#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>

#include "sim/run.hpp"
#include "toolsim/tool_process.hpp"

namespace holdfast::sim {

// The surroundings in which a tool is tried: a cluster with the faults of a plan, and a second
// cluster that is found at a reused address. A trial is sequential code that starts tools and lets
// virtual time pass. Each function that lets time pass may throw Monitor::Violation.
//
// The world itself checks that the second cluster is asked nothing but its id and PING, and that
// it never changes.
class World {
 public:
  using Violation = Monitor::Violation;
  using Condition = std::function<bool()>;
  // Gets the addresses that the user names on the command line.
  using Command = std::function<int(tools::Environment&, const client::Endpoints&)>;

  // Without faults, or while a minority hangs, a tool must be done within this time. A switch-over
  // whose follower was killed takes longest: it waits a minute, and perhaps for a dead connection.
  static constexpr Duration kToolTime = std::chrono::seconds(90);

  World(const Plan& plan, Observer* observer, Counters& counters);

  // Returns when both clusters have begun.
  void begin();
  void check_other_cluster();

  void run_for(Duration time);
  bool run_until(const Condition& condition, Duration at_most);
  // Throws if the condition is still false kToolTime after the faults have ended.
  void await(const Condition& condition, const std::string& complaint);
  bool has_faults() const { return cluster_.now() < Events::kStart + plan_.duration; }
  // Waits until the faults have ended and all members have caught up.
  void settle();
  // One of the next requests of a tool makes its node hang for the rest of the run, if a majority
  // remains without that node. The node `spared` never hangs.
  void hang_a_node(NodeId spared = {});

  ToolProcess& start(Command command,
                     std::unique_ptr<VirtualDisk> disk = std::make_unique<VirtualDisk>());
  // Starts a tool and waits for its end. `name` is for reports.
  ToolProcess& run(const std::string& name, Command command,
                   std::unique_ptr<VirtualDisk> disk = std::make_unique<VirtualDisk>());
  void await_end(const std::string& name, ToolProcess& tool);
  static void demand_success(const std::string& name, const ToolProcess& tool);
  // The tools reach the node 1 of `streams` at this address.
  void add_server(const Address& address, std::shared_ptr<Streams> streams) {
    server_ = {address, std::move(streams)};
  }

  // Repeats a command until the cluster has executed it. REQUIRES: it may be executed twice.
  resp::Value ask(const client::Words& words);

  const Plan& plan() const { return plan_; }
  Cluster& cluster() { return cluster_; }
  Counters& counters() { return counters_; }
  Rng& rng() { return rng_; }

 private:
  struct Reuse {
    NodeId node;  // the same one in the whole run
    Instant until = {};
  };
  struct Hang {
    std::uint64_t requests_left = 0;
    NodeId spared;
  };
  struct Strike {
    std::uint64_t waits_left = 0;
    ToolProcess::Blow blow = ToolProcess::Blow::kKill;
  };

  void inject(const Fault& fault);
  client::Endpoints draw_endpoints();
  std::optional<Route> route(const Address& address, bool is_given,
                             const std::shared_ptr<bool>& knows_cluster);
  void request_sent(NodeId node);
  void tool_waited(ToolProcess& tool);

  const Plan& plan_;
  Counters& counters_;
  Rng rng_;
  Cluster cluster_;
  Faults faults_;
  Plan other_plan_;
  Cluster other_;
  std::optional<Index> other_committed_;
  Reuse reuse_;
  std::optional<Hang> hang_;
  bool is_hang_armed_ = false;  // only one node ever hangs for good
  std::optional<Strike> strike_;
  std::pair<Address, std::shared_ptr<Streams>> server_;
  std::string violation_;  // found on the thread of a tool
  std::list<ToolProcess> tools_;
};

// A client of the cluster that makes the writes 1, 2, 3 and so on, each exactly once and in order.
class Writer {
 public:
  using Commands = std::function<client::Words(std::uint64_t number)>;
  struct Write {
    Instant begun;
    Instant acknowledged = Instant::max();
  };

  Writer(World& world, Commands commands);

  // Returns when the last write has been acknowledged.
  void stop();
  const std::vector<Write>& writes() const { return writes_; }
  std::uint64_t acknowledged() const { return acknowledged_; }

 private:
  void write();

  World& world_;
  Commands commands_;
  Rng rng_;
  ClerkDriver driver_;
  std::vector<Write> writes_;
  std::uint64_t acknowledged_ = 0;
  bool is_stopped_ = false;
};

}  // namespace holdfast::sim
