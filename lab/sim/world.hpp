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

// The simulated store of a plan: its shards, the network between them, and the faults of both.
// Workloads are sequential functions that run side by side, and let virtual time pass with the
// functions below. Each of these may throw, and a workload must not catch that.
class World {
 public:
  using Violation = Monitor::Violation;
  using Condition = Tasks::Condition;
  using Configure = Plan::Configure;

  // After the faults, all that is awaited must happen within this time. A switch-over whose
  // follower was killed takes longest: it waits a minute, and perhaps for a dead connection.
  static constexpr Duration kPatience = std::chrono::seconds(90);
  // The clients with the numbers from 1 to this one may be cut off from nodes.
  static constexpr std::uint64_t kClientsMax = 8;

  // REQUIRES: `plan` and `counters` outlive the world.
  World(const Plan& plan, Observer* observer, Counters& counters);
  ~World();
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // Starts the nodes, and joins the shards with `holdfast shard add`.
  void begin();
  // The times of the plan count from now. After its duration, nodes that end are started again.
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
  // Waits until the faults are over and each other workload has ended or waits here. The caller
  // then has the store for itself until it ends. REQUIRES: the caller is a workload's own function.
  void await_turn();

  // Faults.
  bool has_faults() const { return now() < calm_at_; }
  Instant calm_at() const { return calm_at_; }
  // Begins a further fault now, unless the faults are over.
  void strike(ShardId shard, const Fault& fault);
  // Cuts the shard, or only one of its nodes, off from all other shards for this time.
  void isolate(ShardId shard, Duration lasts, NodeId only = {});
  // Waits until the faults have ended, and all members have the entries that were committed then.
  void recover();
  // Also waits until the members of each shard have equal states, which needs a pause in the
  // writes.
  void settle();

  // Shards and nodes.
  std::vector<ShardId> shards() const;
  ShardId any_shard() { return rng_.pick(shards()); }
  ShardId other_than(ShardId shard);  // returns `shard` if there is no other one
  Cluster& cluster(ShardId shard = kHomeShard) { return *store_.at(shard); }
  Cluster& planned_cluster(ShardId shard);  // also before it is added, and after it has left
  // The node may be down, or a spare one that is no member.
  Endpoint any_node(Rng& rng);
  // The state of the shard's node that has applied the most; null if no node runs.
  const kv::StateMachine* newest_state(ShardId shard) { return cluster(shard).newest_state(); }
  // Whether all shards have had this feature in force at all times, and keep it.
  bool always_has(kv::Feature feature) const;
  bool keys_may_expire_early() const;  // see Cluster
  // Changes the options of all nodes that start from now on.
  void configure(Configure change) { configure_.push_back(std::move(change)); }

  // Returns new machines at new addresses, whose nodes get `--shard`. They are not yet started and
  // are no part of the store. The plan's faults spare them.
  Cluster& add_cluster(ShardId shard, std::size_t nodes);
  // Runs `holdfast shard add` until it succeeds, and adopts the cluster.
  void add_shard(Cluster& added, bool rebalances);
  // From now on, this cluster is its shard. If it replaces another one, the checks of moves end.
  void adopt(Cluster& added);
  // A removal of the shard begins. It may take effect long before the tool learns of that.
  void note_leaving(ShardId shard) { leaving_.insert(shard); }
  // The shard has left the store, so shards() leaves it out. Its nodes go on.
  void retire(ShardId shard) { store_.erase(shard); }

  // Commands.
  // Sends a command once, to any node of the shard. Returns nothing if no reply comes within 3 s.
  std::optional<resp::Value> ask(ShardId shard, const client::Words& words);
  // Repeats a command until the store has executed it. REQUIRES: it may be executed twice.
  resp::Value insist(const client::Words& words, std::uint32_t database = 0);

  const Plan& plan() const { return plan_; }
  MoveMonitor& moves() { return moves_; }
  Tools& tools() { return tools_; }
  Events& events() { return events_; }
  Counters& counters() { return counters_; }
  Counters counters_of_clusters() const;
  Rng& rng() { return rng_; }
  std::string describe();  // returns what each shard knows, for a violation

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
  std::set<ShardId> leaving_;  // see note_leaving()
  MoveMonitor moves_{*this};
  Tools tools_{*this};
};

}  // namespace holdfast::sim
