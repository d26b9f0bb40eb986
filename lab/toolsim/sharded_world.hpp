#pragma once

#include <deque>
#include <functional>
#include <list>

#include "sim/backbone.hpp"
#include "sim/run.hpp"
#include "toolsim/tool_process.hpp"

namespace holdfast::sim {

// Two to four clusters that are to become the shards of one store. Each has the conditions of the
// plan and faults of its own, and the network between them has partitions. As with World, a trial
// is sequential code that lets virtual time pass.
class ShardedWorld {
 public:
  using Violation = Monitor::Violation;
  using Condition = std::function<bool()>;
  using Command = std::function<int(tools::Environment&, client::Cluster&)>;

  // Only the first shard is shown to the observer. Without `count`, the seed decides.
  ShardedWorld(const Plan& plan, std::uint64_t clients, Observer* observer, Counters& counters,
               std::uint64_t count = 0);

  // Returns when all clusters have begun.
  void begin();
  bool has_faults() const { return events_.now() < Events::kStart + plan_.duration; }
  // Waits until the faults have ended and the members of each shard have equal states.
  void settle();
  // The same while clients go on: the members need only have caught up.
  void recover();
  void run_for(Duration time) {
    run_until([] { return false; }, time);
  }
  bool run_until(const Condition& condition, Duration at_most);
  // `look` is called after each event from now on.
  void watch(std::function<void()> look) { look_ = std::move(look); }
  void strike(ShardId shard, const Fault& fault) {
    shards_.at(shard.value() - 1).faults.strike(fault);
  }
  // Cuts the shard, or only one of its nodes, off from all other shards for this time.
  void isolate(ShardId shard, Duration lasts, NodeId only = {});
  // Throws if the condition is still false long after the faults have ended.
  void await(const Condition& condition, const std::string& complaint);

  // Starts a tool in the background. It is killed when it has waited so many times.
  ToolProcess& start(ToolProcess::Main main,
                     std::unique_ptr<VirtualDisk> disk = std::make_unique<VirtualDisk>(),
                     std::uint64_t waits = UINT64_MAX);
  // Runs a tool whose endpoints are the home shard's nodes. It may be killed while faults last.
  const ToolProcess& run(const std::string& name, Command command);
  // Sends a command to a random node of the shard, once. Returns nothing if no reply comes soon.
  std::optional<resp::Value> ask(ShardId shard, client::Words words);

  std::vector<ShardId> shards() const;
  // The last shard has left the store, so shards() leaves it out. Its nodes go on.
  void retire_last() { ++retired_; }
  Cluster& cluster(ShardId shard) { return shards_.at(shard.value() - 1).cluster; }
  std::vector<Address> addresses_of(ShardId shard);
  // The state of the node that has applied the most; null if no node runs.
  const kv::StateMachine* newest_state(ShardId shard);
  bool is_voter(ShardId shard, NodeId node);  // according to that node itself
  ShardId any_shard() { return rng_.pick(shards()); }
  Events& events() { return events_; }
  Rng& rng() { return rng_; }
  std::string describe();  // what each shard knows, for a violation
  Counters all_counters() const;

 private:
  struct Shard {
    Shard(ShardedWorld& world, ShardId id, std::uint64_t clients, Observer* observer);

    Plan plan;
    Cluster cluster;
    Faults faults;
  };

  void cut_between_shards();

  const Plan& plan_;
  Counters& counters_;
  Rng rng_;
  Events events_;
  Backbone backbone_;
  std::deque<Shard> shards_;
  std::list<ToolProcess> tools_;
  std::size_t retired_ = 0;
  std::function<void()> look_ = [] {};
};

}  // namespace holdfast::sim
