#include <fmt/format.h>

#include <algorithm>
#include <deque>

#include "tools/import/import.hpp"
#include "toolsim/redis_source.hpp"
#include "toolsim/workloads.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

constexpr std::uint16_t kSimulatedRedisPort = 6379;

Address address_of_master(std::size_t master) {
  return {fmt::format("redis{}", master), kSimulatedRedisPort};
}

class ClusterImportTrial {
 public:
  explicit ClusterImportTrial(World& world) : world_(world) {}

  void run() {
    start_masters(world_.rng().between(1, 3));
    check_fences();
    const Instant switch_at = world_.now() + world_.rng().between(1s, 1s + world_.plan().duration);
    while (world_.events().now() < switch_at) {
      supervise();
      world_.run_for(world_.rng().between(1ms, 600ms));
      if (world_.rng().chance(0.3)) strike();
    }
    if (masters_.front().is_of_cluster() && world_.rng().chance(0.2)) open_a_move();
    switch_over();
    world_.settle();
    check_values();
  }

 private:
  using Violation = Monitor::Violation;
  enum class Step : std::uint8_t { kFollow, kSwitch, kBoth };

  // Starts the source's Redis masters. Slot ranges are assigned to them round-robin, so each master
  // has keys for several of Holdfast's shards.
  void start_masters(std::size_t count) {
    constexpr std::size_t kRangeSlots = 1024;
    std::vector<RedisSource::Range> ranges;
    const bool is_cluster = count > 1 || world_.rng().chance(0.5);
    for (std::size_t first = 0; first < kSlotCount && is_cluster; first += kRangeSlots)
      ranges.push_back({first, first + kRangeSlots - 1, address_of_master(ranges.size() % count)});
    std::vector<client::Words> keys(count);
    for (int number = 0; number < 18; ++number) {
      const std::string key = fmt::format("key{}", number * 37);
      keys[key_slot(key) / kRangeSlots % count].push_back(key);
    }
    for (std::size_t master = 0; master < count; ++master) {
      masters_.emplace_back(world_.events(), world_.rng().fork(), keys[master], ranges);
      if (SourceDocuments::are_part_of(world_.plan())) masters_.back().load_json_module();
      world_.tools().add_server(address_of_master(master),
                                {shared_masters_, &masters_.back().streams()});
    }
  }

  // Restarts all running nodes of the shard. Until they elect a leader and replay their logs, they
  // may not know that they are part of a sharded store. The import must cope with that.
  void restart(Cluster& shard) {
    for (const NodeId node : shard.nodes()) {
      if (!shard.process(node).is_running()) continue;
      shard.crash(node, false);
      shard.start(node);
    }
    world_.counters().add("tools: an import meets a shard that is starting");
  }

  // Starts the import tool with the addresses of a random source master and a random shard.
  ToolProcess& start(Step step) {
    const client::Server source{address_of_master(world_.rng().below(masters_.size()))};
    const ShardId entry = world_.any_shard();
    if (world_.rng().chance(step == Step::kSwitch ? 0.5 : 0.1)) restart(world_.cluster(entry));
    const auto main = [step, source](tools::Environment& own, client::Cluster& store) {
      tools::importing::Options options;
      options.replaces = true;
      return step == Step::kSwitch
                 ? tools::importing::switch_over(own, source, store)
                 : tools::importing::follow(own, source, store, options, step == Step::kBoth);
    };
    return world_.tools().start(Tools::on_store(main), nullptr, entry);
  }

  void supervise() {
    if (follower_ == nullptr || follower_->has_ended()) follower_ = &start(Step::kFollow);
  }

  void strike() {
    const std::size_t index = world_.rng().below(masters_.size());
    RedisSource& master = masters_[index];
    const std::uint64_t draw = world_.rng().below(8);
    if (draw == 0) master.hang(world_.rng().between(Duration(), 4s));
    if (draw == 1) master.close_connections();
    if (draw == 2) fail_over(master, master.offset() - world_.rng().below(master.offset() / 9 + 1));
    if (draw == 3 || draw == 4) follower_->strike(ToolProcess::Blow::kKill);
    if (draw > 4) fail_over_between_shards(index);
  }

  // Replaces `master` by a replica. This avoids two cases that would stop the import for good:
  // - A second failover of the same master, which the tool can't tell from a restart.
  // - A failover that loses writes, unless the source is a Redis Cluster.
  void fail_over(RedisSource& master, std::uint64_t kept_offset) {
    if (master.has_failed_over()) return;
    master.fail_over(master.is_of_cluster() ? kept_offset : UINT64_MAX);
    world_.counters().add("tools: a master of the source fails over");
  }

  // Kills the tool while one shard has imported more of a master's writes than another shard. The
  // master then fails over, and loses those extra writes.
  void fail_over_between_shards(std::size_t index) {
    std::vector<std::uint64_t> offsets;
    const auto differ = [&] {
      offsets.clear();
      for (const ShardId shard : world_.shards()) {
        const kv::StateMachine* state = world_.newest_state(shard);
        if (state == nullptr || state->import_state().masters.empty() ||
            state->import_state().phase != kv::ImportState::Phase::kFollowing)
          return false;
        offsets.push_back(state->import_state().masters[index].progress.offset);
      }
      return std::ranges::min(offsets) < std::ranges::max(offsets);
    };
    if (masters_[index].has_failed_over()) return;
    const ShardId late = world_.any_shard();
    Streams& streams = world_.cluster(late).streams();
    for (const NodeId node : world_.cluster(late).nodes()) streams.cut(ToolProcess::kClient, node);
    world_.run_for(500ms);
    if (world_.run_until(differ, 1s)) {
      follower_->strike(ToolProcess::Blow::kKill);
      fail_over(masters_[index], std::ranges::min(offsets));
      world_.counters().add("tools: a failover loses writes that only some shards have");
    }
    streams.heal();
  }

  // Begins a slot migration in the source, which must stop `import --follow`. The migration is then
  // cancelled, so that the import can continue.
  void open_a_move() {
    world_.recover();
    if (follower_ != nullptr) follower_->strike(ToolProcess::Blow::kKill);
    const auto has_ended = [this] { return follower_->has_ended(); };
    follower_ = &start(Step::kFollow);
    world_.await([&] { return has_ended() || follower_->errors().contains(", lag "); },
                 "the import did not catch up");
    if (has_ended()) return;  // the tool gave up on a hanging master
    RedisSource& master = masters_[world_.rng().below(masters_.size())];
    master.set_moving(true);
    world_.await(has_ended, "the import goes on although the source moves a slot");
    master.set_moving(false);
    world_.counters().add("tools: the source moves a slot to a new master");
  }

  std::size_t count_open_shards() {
    return static_cast<std::size_t>(std::ranges::count_if(world_.shards(), [&](ShardId shard) {
      const kv::StateMachine* state = world_.newest_state(shard);
      return state != nullptr && state->import_state().phase == kv::ImportState::Phase::kSwitched;
    }));
  }

  void check_fences() {
    if (!std::ranges::all_of(masters_, &RedisSource::refuses_writes) && count_open_shards() > 0)
      throw Violation("a shard takes writes, and so does a master of the source");
    timers_.after(5ms, [this] { check_fences(); });
  }

  // Waits until the import has begun. That can take long, because the tool may still be blocked on
  // a connection that died silently during the faults.
  void await_begin() {
    const auto has_begun = [&] {
      const kv::StateMachine* state = world_.newest_state(kHomeShard);
      return follower_->has_ended() || (state != nullptr && !state->import_state().source.empty());
    };
    world_.await(has_begun, "the import did not begin");
  }

  // Retries the switch-over until it succeeds. The first attempts are killed at random times,
  // possibly when only some of the shards have been opened for writes.
  void switch_over() {
    const bool is_separate = world_.rng().chance(0.5);
    for (std::uint64_t kills = world_.rng().below(4), calm_attempts = 0;;) {
      const bool is_calm = kills == 0 && !world_.has_faults();
      if (is_calm) world_.recover();
      is_separate ? supervise() : follower_->strike(ToolProcess::Blow::kKill);
      if (is_calm && is_separate) await_begin();
      ToolProcess& tool = start(is_separate ? Step::kSwitch : Step::kBoth);
      if (kills > 0) {
        --kills;
        timers_.after(world_.rng().mostly_low(0ms, 2s),
                      [&tool] { tool.strike(ToolProcess::Blow::kKill); });
      }
      const bool is_killed_early = !is_calm && world_.rng().chance(0.3);
      world_.await([&] { return tool.has_ended() || (is_killed_early && count_open_shards() > 0); },
                   "the switch-over did not end in time");
      tool.strike(ToolProcess::Blow::kKill);
      if (tool.has_succeeded()) return world_.counters().add("tools: cluster has succeeded");
      if (count_open_shards() % world_.shards().size() != 0)
        world_.counters().add("tools: a switch-over has opened only some shards");
      if (is_calm && ++calm_attempts > 2) {
        throw Violation("the switch-over has failed after the faults:\n" + tool.errors() +
                        follower_->errors());
      }
      world_.run_for(500ms);
    }
  }

  std::string ask(const client::Words& words) { return client::text_in(world_.insist(words)); }

  void check_values() {
    for (const RedisSource& master : masters_) {
      for (const std::string& key : master.keys()) {
        if (const std::string found = ask({"GET", key}); found != master.value(key)) {
          throw Violation(
              fmt::format("writes to {} are lost or doubled\nacknowledged: {}\nstored: {}", key,
                          master.value(key), found));
        }
        master.documents().check(key, [this](const client::Words& words) { return ask(words); });
        ask({"SET", key, "newer"});
      }
    }
    const ToolProcess& repeated = start(Step::kFollow);
    world_.await([&] { return repeated.has_ended(); }, "a repeated import did not end");
    if (!repeated.has_succeeded() || ask({"GET", masters_.back().keys().back()}) != "newer")
      throw Violation("a repeated import has failed, or has copied again:\n" + repeated.errors());
  }

  World& world_;
  // Ownership is shared because running tools may still use the masters after this object is gone.
  std::shared_ptr<std::deque<RedisSource>> shared_masters_ =
      std::make_shared<std::deque<RedisSource>>();
  std::deque<RedisSource>& masters_ = *shared_masters_;
  Timers timers_{world_.events()};
  ToolProcess* follower_ = nullptr;
};

void prepare_for_cluster_import(Plan& plan, Rng& rng) {
  plan.has_clients = plan.has_moves = false;
  // Sometimes make snapshots rare, so that a restarted node learns of shards only by replaying its
  // log.
  if (rng.chance(0.5)) plan.replica.snapshot_log_bytes = 1 << 20;
}

}  // namespace

const Workload kClusterImportWorkload{.name = "cluster",
                                      .run = [](World& world) { ClusterImportTrial(world).run(); },
                                      .prepare = prepare_for_cluster_import};

}  // namespace holdfast::sim
