#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/backbone.hpp"
#include "sim/faults.hpp"
#include "sim/move_monitor.hpp"
#include "sim/tasks.hpp"
#include "sim/tools.hpp"

namespace holdfast::sim {

// The simulated store that a Plan describes: its shards, the network between them, and their
// faults. Workloads are sequential functions that run concurrently, and let virtual time pass by
// calling the methods below. Any method may throw, and a workload must not catch the exception.
class World {
 public:
  using Violation = Monitor::Violation;
  using Condition = Tasks::Condition;
  using Configure = Plan::Configure;

  // Timeout for anything that is awaited after the faults have ended. The slowest case is an
  // import's switch-over after `import --follow` was killed. That takes a minute, and perhaps also
  // the timeout of a dead connection.
  static constexpr Duration kPatience = std::chrono::seconds(90);
  // Only the clients numbered 1 to kClientsMax may be cut off from nodes.
  static constexpr std::uint64_t kClientsMax = 8;

  // REQUIRES: `plan` and `counters` outlive the world.
  World(const Plan& plan, Observer* observer, Counters& counters);
  ~World();
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // Starts the nodes, and joins the shards with `holdfast shard add`.
  void begin();
  // Schedules the plan's faults relative to now. They end after Plan::duration. From then on, any
  // node that exits is restarted.
  void schedule_faults();

  // Time.
  Instant now() const { return events_.now(); }
  void run_for(Duration time) { tasks_.wait(nullptr, time); }
  // The condition is evaluated after each event, so it must be cheap, and must not wait.
  bool run_until(const Condition& condition, Duration at_most) {
    return tasks_.wait(condition, at_most);
  }
  // Throws if the condition is still false at deadline().
  void await(const Condition& condition, const std::string& complaint);
  Instant deadline() const { return std::max(now(), calm_at_) + kPatience; }
  // Runs these functions side by side, and returns when all have returned.
  void run_together(std::vector<std::function<void()>> bodies) {
    tasks_.run_together(std::move(bodies));
  }
  // Blocks until the faults are over and all other workloads have ended or are blocked here. The
  // calling workload then has the store to itself for the rest of its run.
  // REQUIRES: called from a workload's top-level task.
  void await_turn();

  // Faults.
  bool has_faults() const { return now() < calm_at_; }
  Instant calm_at() const { return calm_at_; }
  // Injects an extra fault now, unless the fault phase is over.
  void strike(ShardId shard, const Fault& fault);
  // Temporarily cuts the shard off from all other shards. If `only` is set, cuts off just that
  // node.
  void isolate(ShardId shard, Duration lasts, NodeId only = {});
  // Waits until the faults have ended, and all members have applied the entries committed by then.
  void recover();
  // Like recover(), but also waits until the members of each shard have equal states. That requires
  // a pause in the writes.
  void settle();

  // Shards and nodes.
  std::vector<ShardId> shards() const;
  ShardId any_shard() { return rng_.pick(shards()); }
  ShardId other_than(ShardId shard);  // returns `shard` if there is no other one
  Cluster& cluster(ShardId shard = kHomeShard) { return *store_.at(shard); }
  // Like cluster(), but also works before the shard has joined the store and after it has left.
  Cluster& planned_cluster(ShardId shard);
  // Returns a random node, which may be down, or be a spare node that is not a member.
  Endpoint any_node(Rng& rng);
  // Returns the most up-to-date state among the shard's running nodes, or null if none runs.
  const kv::StateMachine* newest_state(ShardId shard) { return cluster(shard).newest_state(); }
  // Whether nodes with wrong wall clocks have become a majority of any shard, through a membership
  // change. That shard's time may then be wrong, and its keys may expire early.
  bool keys_may_expire_early() const;
  // Whether a machine has lost its power or its disk, or was removed. Its last message may have
  // been lost then, which can double a job. The workload `queues` checks exactly when that is
  // allowed.
  bool has_lost_machine() const;
  // Changes the options of all nodes that start from now on.
  void configure(Configure change) { configure_.push_back(std::move(change)); }

  // Creates a cluster at new addresses, whose nodes are configured with `--shard`. It is not yet
  // started or part of the store, and the plan's faults do not affect it.
  Cluster& add_cluster(ShardId shard, std::size_t nodes);
  // Runs `holdfast shard add` until it succeeds, and then calls adopt().
  void add_shard(Cluster& added, bool rebalances);
  // Makes `added` the current cluster of its shard. If `added` came from add_cluster(), MoveMonitor
  // stops checking slot moves for the rest of the run.
  void adopt(Cluster& added);
  // Records that the shard may leave the store at any moment. Call this when its removal begins,
  // because the removal may take effect long before the tool reports it.
  void note_leaving(ShardId shard) { leaving_.insert(shard); }
  // Removes a shard that has left the store from shards(). Its nodes keep running.
  void retire(ShardId shard) { store_.erase(shard); }

  // Commands.
  // Sends a command once, to any node of the shard. Returns nothing if no reply comes within 3 s.
  std::optional<resp::Value> ask(ShardId shard, const client::Words& words);
  // Retries a command until the store has executed it. REQUIRES: the command is idempotent.
  resp::Value insist(const client::Words& words, std::uint32_t database = 0);

  const Plan& plan() const { return plan_; }
  MoveMonitor& moves() { return moves_; }
  Tools& tools() { return tools_; }
  Events& events() { return events_; }
  Counters& counters() { return counters_; }
  Counters counters_of_clusters() const;
  Rng& rng() { return rng_; }
  std::string describe();  // describes each shard's state, for failure messages

 private:
  struct Site;

  Cluster& add_site(ShardId shard, Plan plan, Observer* observer);
  void form_store();
  void check_way_back();
  void cut_between_shards(const Fault& fault);
  void await_members(Site& site);
  void introduce_lost_shards();
  bool try_to_add(Cluster& added, bool rebalances);
  Site& site_of(ShardId shard);

  const Plan& plan_;
  Counters& counters_;
  Rng rng_;
  Instant calm_at_;
  std::vector<Configure> configure_;
  Events events_;
  Tasks tasks_{events_};
  Backbone backbone_;
  std::vector<std::unique_ptr<Site>> sites_;
  std::map<ShardId, Cluster*> store_;
  std::set<ShardId> leaving_;  // the shards whose removal has begun
  MoveMonitor moves_{*this};
  Tools tools_{*this};
};

}  // namespace holdfast::sim
