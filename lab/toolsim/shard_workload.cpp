#include <fmt/format.h>

#include <algorithm>

#include "toolsim/store_copies.hpp"
#include "toolsim/workloads.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

// Checks that sessions, blocked clients and subscriptions follow a moving slot, and that store-wide
// commands stay correct. A check (a "probe") is abandoned if its client gets an error or loses its
// connection.
class MoveProbes {
 public:
  explicit MoveProbes(World& world)
      : world_(world), moves_(world.moves()), rng_(world.rng().fork()) {}

  void run() {
    write_keys();
    if (world_.plan().has_right_clocks() && rng_.chance(0.4)) copies_.emplace(world_);
    world_.run_together({[this] { probe_during_faults(); }, [this] { keep_pipeline(); }});
    world_.await_turn();
    if (world_.shards().size() > 1 && !world_.keys_may_expire_early()) probe_without_faults();
    if (copies_) copies_->finish(moves_.releases());
  }

 private:
  using Violation = World::Violation;
  static constexpr const char* kPipelineKey = "{k0}pipeline";

  void count(const std::string& what) { world_.counters().add("shards: " + what); }
  std::string fresh_key() { return fmt::format("probe{}", ++probes_); }
  std::optional<std::string> answer(ShardId shard, const client::Words& words) {
    const auto reply = world_.ask(shard, words);
    return reply && !reply->is_error() ? std::optional(client::text_in(*reply)) : std::nullopt;
  }
  Endpoint leader_of(ShardId shard) {
    Cluster& cluster = world_.cluster(shard);
    world_.await([&] { return cluster.leader() != NodeId(); }, "a shard has elected no leader");
    return {&cluster, cluster.leader()};
  }
  Endpoint restart_leader(ShardId shard) {
    const Endpoint leader = leader_of(shard);
    leader.cluster->crash(leader.node, false);
    leader.cluster->start(leader.node);
    return leader;
  }

  // Writes the test keys. The frequently moved slot of {k0} gets collections, and keys that expire
  // during the run.
  void write_keys() {
    const std::string script =
        "for i = 1, 12 do "
        "redis.call('rpush', '{k0}list', i) redis.call('hset', '{k0}hash', i, i) "
        "redis.call('zadd', '{k0}zset', i, i) redis.call('sadd', '{k0}set', i) "
        "redis.call('xadd', '{k0}stream', '*', 'n', i) "
        "redis.call('set', '{k0}' .. i, i, 'px', 700 * i) "
        "redis.call('hpexpire', '{k0}hash', 900 * i, 'fields', 1, i) end "
        "redis.call('xgroup', 'create', '{k0}stream', 'g', 0) "
        "redis.call('xreadgroup', 'group', 'g', 'c', 'count', 5, 'streams', '{k0}stream', '>')";
    Talk::Commands commands{{"EVAL", script, "1", "{k0}list"}};
    std::vector<std::string> keys;
    while (keys.size() < 8)
      commands.push_back({"SET", keys.emplace_back(fmt::format("fixed-{}", keys.size())), "v"});
    if (Talk(leader_of(kHomeShard)).ask(commands)) fixed_keys_ = keys;
  }

  void probe_during_faults() {
    for (; world_.has_faults(); world_.run_for(rng_.between(1ms, 100ms))) {
      if (copies_ && rng_.chance(0.1)) copies_->back_up();
      const std::uint64_t draw = rng_.below(8);
      if (draw == 0) scan_during_moves();
      if (draw == 1) change_catalog();
      if (draw == 2 || draw == 3) repeat_across_move();
      if (draw > 3) moves_.move(kPipelineKey);
    }
  }

  void probe_without_faults() {
    const std::uint64_t draw = rng_.below(5);
    if (draw == 0) move_beside_cluster_clients();
    if (draw == 1) move_beside_listeners();
    if (draw == 2) crash_beside_cache();
    if (draw == 3) scan_during_moves();
    if (draw == 4) ask_starting_node();
    moves_.await_end();
    if (copies_) {
      copies_->back_up_around([this] { moves_.move(kPipelineKey); });
    } else {
      read_at_former_owner();
    }
    moves_.await_end();
  }

  // Pipelines INCR commands while the key's slot moves. They must execute in the order sent, and
  // none may get TRYAGAIN because of the move.
  void keep_pipeline() {
    const auto is_moving = [this, slot = key_slot(kPipelineKey)] { return moves_.is_moving(slot); };
    while (world_.has_faults() && world_.run_until(is_moving, world_.calm_at() - world_.now())) {
      const ShardId shard = rng_.chance(0.6) ? moves_.owner_of(kPipelineKey) : world_.any_shard();
      Talk talk(world_.cluster(shard).any_node(rng_));
      std::uint64_t last = 0;
      bool was_owner = false;
      for (int left = 200; left > 0 && talk.is_open(); --left) {
        if (rng_.chance(0.003)) talk.send({{"SHARD", "ONLY"}});
        if (is_moving()) talk.send({{"INCR", kPipelineKey}});
        world_.run_for(rng_.between(0ms, 20ms));
        was_owner = was_owner || moves_.owner_of(kPipelineKey) == shard;
        while (const auto reply = talk.receive(0ms)) {
          check_increment(*reply, last);
          if (!was_owner) check_not_overtaken(*reply);
        }
      }
    }
  }

  // Epochs keep forwarded writes in order, so none of them may fail because a later one came first.
  static void check_not_overtaken(const resp::Value& reply) {
    if (client::is_error(reply, resp::ErrorCode::kClusterDown) &&
        client::error_in(reply)->contains("came first"))
      throw Violation("a client got " + *client::error_in(reply));
  }

  void check_increment(const resp::Value& reply, std::uint64_t& last) {
    if (client::is_error(reply, resp::ErrorCode::kSlotMoving))
      throw Violation("a client got " + *client::error_in(reply));
    const auto number = client::number_in(reply);
    if (!number) return;
    if (*number <= std::exchange(last, *number))
      throw Violation("a write has overtaken an earlier one of its pipeline");
    count("pipelined writes");
  }

  // Checks that a function can be called at every shard once any shard has acknowledged its
  // FUNCTION LOAD.
  void change_catalog() {
    const std::string name = fresh_key();
    world_.ask(world_.any_shard(), {"SCRIPT", "LOAD", "return '" + name + "'"});
    const std::string library = fmt::format(
        "#!lua name={0}\nredis.register_function('{0}', function() return 1 end)", name);
    if (!answer(world_.any_shard(), {"FUNCTION", "LOAD", library})) return;
    count("changes of the catalog");
    Talk talk(world_.any_node(rng_));
    if (!talk.ask({{"FCALL", name, "1", name}}) && talk.error().contains("Function not found"))
      throw Violation("a shard lacks a function whose loading was acknowledged");
  }

  // Checks that a ONCE request is not executed again when it is retried at the slot's new owner. At
  // random, the check first closes the session at just the old owner, to simulate an expiry there.
  void repeat_across_move() {
    const std::string key = fresh_key();
    const auto session = answer(world_.any_shard(), {"SESSION", "OPEN"});
    if (!session) return;
    const client::Words request{"ONCE", *session, "1", "INCR", key};
    const auto first = answer(moves_.owner_of(key), request);
    if (!first) return;
    if (world_.has_faults() && rng_.chance(0.5)) {
      world_.isolate(moves_.owner_of(key), 300ms);
      world_.ask(moves_.owner_of(key), {"SESSION", "CLOSE", *session});
    }
    moves_.move(key);
    const auto second = answer(moves_.owner_of(key), request);
    if (second && second != first)
      throw Violation("a request in a session was executed at two shards");
    count(second ? "repetitions answered" : "repetitions refused");
  }

  void check_keys(const std::vector<std::string>& found, const std::string& command) {
    for (const std::string& key : fixed_keys_) {
      if (const auto times = std::ranges::count(found, key); times != 1)
        throw Violation(fmt::format("{} has returned {} {} times", command, key, times));
    }
    count("whole answers to " + command);
  }

  void scan_during_moves() {
    if (fixed_keys_.empty()) return;
    Talk talk(world_.any_node(rng_));
    std::vector<std::string> found;
    std::string cursor = "0";
    for (int pages = 0; pages == 0 || cursor != "0"; ++pages) {
      if (pages == 1 || pages == 3) moves_.move(rng_.pick(fixed_keys_));
      const auto page = talk.ask({{"SCAN", cursor, "COUNT", "20"}});
      if (!page) return;
      cursor = client::text_in(client::items_in(*page).at(0));
      std::ranges::copy(texts_of(client::items_in(*page).at(1)), std::back_inserter(found));
    }
    check_keys(found, "SCAN");
    if (const auto keys = talk.ask({{"KEYS", "fixed-*"}})) check_keys(texts_of(*keys), "KEYS");
  }

  // Checks that a node which has just restarted does not answer from stale state.
  void ask_starting_node() {
    Talk talk(restart_leader(world_.any_shard()));
    if (const auto keys = talk.ask({{"KEYS", "fixed-*"}}))
      check_keys(texts_of(*keys), "KEYS after a start");
    if (talk.error().contains("shard add"))
      throw Violation("a starting node has answered " + talk.error());
  }

  // Isolates a slot's old owner before that shard learns that the move has ended. Checks that the
  // old owner does not answer a read with its stale value.
  void read_at_former_owner() {
    const std::string key = fresh_key();
    const ShardId from = moves_.owner_of(key), to = world_.other_than(from);
    if (!answer(from, {"SET", key, "old"}) || !moves_.plan(key, to)) return;
    world_.await([&] { return moves_.owner_of(key_slot(key)) == to; }, "a slot did not move");
    world_.isolate(from, 300ms);
    if (!answer(to, {"SET", key, "new"})) return;
    if (answer(from, {"GET", key}).value_or("new") != "new")
      throw Violation("a shard has answered a read of a slot that it had given away");
    count("reads at the former owner");
  }

  // Moves a slot while cluster-aware clients use it. A blocked client must be redirected, and the
  // key's arrival must cause no keyspace notification at the target.
  void move_beside_cluster_clients() {
    const std::string key = fresh_key();
    const ShardId from = moves_.owner_of(key), to = world_.other_than(from);
    world_.insist({"SET", key, "v"});
    world_.insist({"CONFIG", "SET", "notify-keyspace-events", "Kn"});
    Talk waiter(leader_of(from)), subscriber(leader_of(to));
    if (!waiter.ask({{"SHARD", "ONLY"}})) return;
    waiter.send({{"BLPOP", "{" + key + "}queue", "0"}});
    subscriber.ask({{"SHARD", "ONLY"}, {"SUBSCRIBE", "__keyspace@0__:" + key}});
    if (!moves_.plan(key, to)) return;
    world_.await([&] { return waiter.has_news(); },
                 "a client still waits for a key whose slot has moved");
    moves_.await_end();
    if (subscriber.receive(10ms)) throw Violation("a key has caused an event by moving to a shard");
    count("waiting clients sent on");
  }

  // Checks that BLPOP and SSUBSCRIBE keep working across a slot move for clients that are not
  // cluster-aware.
  void move_beside_listeners() {
    const std::string key = fresh_key();
    Talk waiter(world_.any_node(rng_)), subscriber(world_.any_node(rng_));
    if (!subscriber.ask({{"SSUBSCRIBE", key}})) return;
    waiter.send({{"BLPOP", key, "0"}});
    moves_.move(key);
    if (!Talk(world_.any_node(rng_)).ask({{"RPUSH", key, "job"}, {"SPUBLISH", key, "news"}}))
      return;
    world_.await([&] { return waiter.has_news(); }, "a waiting client has not followed its slot");
    world_.await([&] { return subscriber.has_news(); }, "a subscriber has missed a message");
    if (const auto job = waiter.receive(); job && client::is_error(*job, resp::ErrorCode::kMoved))
      throw Violation("a client without cluster mode got MOVED");
    count("listeners that have followed");
  }

  // Checks that a client with CLIENT TRACKING gets an invalidation even if the node that served its
  // forwarded read has crashed.
  void crash_beside_cache() {
    const std::string key = fresh_key();
    const ShardId owner = moves_.owner_of(key);
    Talk cache(world_.cluster(world_.other_than(owner)).any_node(rng_));
    if (!cache.ask({{"HELLO", "3"}, {"CLIENT", "TRACKING", "ON"}, {"GET", key}})) return;
    restart_leader(owner);
    world_.insist({"SET", key, "new"});
    world_.await([&] { return cache.has_news(); }, "a client keeps an old value in its cache");
    count("caches emptied");
  }

  World& world_;
  MoveMonitor& moves_;
  Rng rng_;
  std::optional<StoreCopies> copies_;
  std::vector<std::string> fixed_keys_;  // keys that are written once and never changed
  std::uint64_t probes_ = 0;
};

}  // namespace

const Workload kShardWorkload{.name = "shard",
                              .run = [](World& world) { MoveProbes(world).run(); },
                              .prepare = [](Plan& plan, Rng&) { plan.mix.del *= 3; },
                              .shards_min = 2};

}  // namespace holdfast::sim
