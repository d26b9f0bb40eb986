// Checks the guarantees of docs/messages.md for blocked clients. During random faults, an error
// reply may be correct, and would prove nothing. So each scenario runs after the fault phase, and
// injects a single fault of its own.

#include <fmt/format.h>

#include <list>

#include "toolsim/promise.hpp"

namespace holdfast::sim {

namespace {

class WaitingScene {
 public:
  WaitingScene(World& world, std::string tag)
      : world_(world),
        rng_(world.rng().fork()),
        tag_(std::move(tag)),
        owner_(world.cluster(world.moves().owner_of(tag_))) {}

  void play_any() {
    const std::vector scenes{&WaitingScene::fail_far_leader, &WaitingScene::fail_far_leader,
                             &WaitingScene::move_slot, &WaitingScene::move_slot_during_stall,
                             &WaitingScene::stall_node_of_workers};
    (this->*rng_.pick(scenes))();
  }

 private:
  static constexpr Duration kSettling = std::chrono::seconds(3);

  std::string key(const char* name) const { return "{" + tag_ + "}" + name; }
  Cluster& far_cluster() { return world_.cluster(world_.other_than(owner_.shard())); }

  Endpoint follower_of(Cluster& cluster) {
    world_.await([&] { return static_cast<bool>(cluster.leader()); }, "a calm shard has no leader");
    return {&cluster, rng_.pick(cluster.others(cluster.leader()))};
  }

  void begin_waiting(Endpoint node) {
    world_.insist({"EVAL", "redis.pcall('xgroup', 'create', KEYS[1], 'group', '$', 'mkstream')",
                   "1", key("stream")});
    Talk::Commands commands{
        {"BLPOP", key("list"), "0"},
        {"XREAD", "COUNT", "1", "BLOCK", "0", "STREAMS", key("stream"), "$"},
        {"XREADGROUP", "GROUP", "group", "one", "BLOCK", "0", "STREAMS", key("stream"), ">"}};
    rng_.shuffle(commands);
    for (const client::Words& command : commands)
      waiters_.emplace_back(command[0], node).second.send({command});
    world_.run_for(kSettling);
  }

  // Adds one job to the list and the stream. The script is idempotent, because insist() may retry.
  void add_job() {
    const std::string script =
        "if redis.call('xlen', KEYS[1]) > 0 then return end "
        "redis.call('xadd', KEYS[1], '*', 'job', 1) redis.call('rpush', KEYS[2], 'job')";
    world_.insist({"EVAL", script, "2", key("stream"), key("list")});
  }

  void expect_jobs(const std::string& event) {
    for (auto& [command, talk] : waiters_) {
      const std::optional<resp::Value> reply = talk.receive(5 * kSettling);
      if (reply && !client::items_in(*reply).empty()) continue;
      throw World::Violation(fmt::format("waiting clients: after {}, {} has got {}", event, command,
                                         reply && reply->is_error() ? *error_text(*reply)
                                         : talk.is_open()           ? "no job"
                                                                    : "disconnected"));
    }
    world_.counters().add("promises: clients have waited through " + event);
  }

  void move_to(ShardId shard) {
    const Instant deadline = world_.deadline();
    while (!world_.moves().plan(tag_, shard) && world_.now() < deadline)
      world_.run_for(kSettling / 10);
    world_.await([&] { return world_.moves().owner_of(key_slot(tag_)) == shard; },
                 "a slot does not move");
  }

  void fail_far_leader() {
    begin_waiting(far_cluster().any_node(rng_));
    world_.await([this] { return static_cast<bool>(owner_.leader()); },
                 "a calm shard has no leader");
    const NodeId leader = owner_.leader();
    if (rng_.chance(0.5)) {
      owner_.pause(leader);
      add_job();
      expect_jobs("the stall of a leader");
      owner_.resume(leader);
    } else {
      owner_.crash(leader, rng_.chance(0.5));
      add_job();
      expect_jobs("the crash of a leader");
      owner_.start(leader);
    }
  }

  void move_slot() {
    begin_waiting(world_.any_node(rng_));
    const Duration delay = rng_.mostly_low(Duration(0), kSettling / 2);
    world_.run_together({[this] { move_to(far_cluster().shard()); },
                         [this, delay] {
                           world_.run_for(delay);
                           add_job();
                         }});
    expect_jobs("a move");
  }

  void move_slot_during_stall() {
    const Endpoint node = follower_of(world_.cluster(world_.any_shard()));
    begin_waiting(node);
    node.cluster->pause(node.node);
    move_to(far_cluster().shard());
    add_job();
    move_to(owner_.shard());
    node.cluster->resume(node.node);
    expect_jobs("two moves while their node stalled");
  }

  void stall_node_of_workers() {
    const Endpoint node = follower_of(far_cluster());
    begin_waiting(node);
    node.cluster->pause(node.node);
    world_.run_for(rng_.between(kSettling / 10, 2 * kSettling));
    add_job();
    world_.run_for(kSettling);
    const resp::Value pending = world_.insist({"XPENDING", key("stream"), "group"});
    if (client::number_in(world_.insist({"LLEN", key("list")})) != 1U ||
        client::number_in(client::items_in(pending).at(0)) != 0U)
      throw World::Violation("waiting clients: a stalled node has taken a job");
    // A new worker must get the job, although the workers at the stalled node have waited longer.
    waiters_.clear();
    waiters_.emplace_back("BLPOP", owner_.any_node(rng_))
        .second.send({{"BLPOP", key("list"), "0"}});
    expect_jobs("the stall of earlier ones");
    node.cluster->resume(node.node);
  }

  World& world_;
  Rng rng_;
  std::string tag_;
  Cluster& owner_;
  std::list<std::pair<std::string, Talk>> waiters_;  // each blocked client's command and connection
};

void check_waiting(World& world) {
  world.await_turn();
  for (const char* tag : {"waited:a", "waited:b"}) {
    WaitingScene(world, tag).play_any();
    world.recover();
    world.moves().await_end();
  }
}

void prepare_waiting(Plan& plan, Rng& rng) {
  Promise::prepare(plan, rng);
  plan.duration = std::chrono::seconds(1);
  plan.faults.clear();
  plan.nodes = 3;
  plan.spares = plan.late_shards = 0;
  plan.has_moves = false;
  plan.stream_conditions.tear = 0;
}

}  // namespace

const Workload kWaitingWorkload{
    .name = "waiting", .run = check_waiting, .prepare = prepare_waiting, .shards_min = 2};

}  // namespace holdfast::sim
