#include <algorithm>
#include <ranges>

#include "kv/state/scripts.hpp"
#include "kv/store/keyspace.hpp"
#include "lincheck/check.hpp"
#include "tools/admin/shards.hpp"
#include "toolsim/far_subscriber.hpp"
#include "toolsim/move_probes.hpp"
#include "toolsim/moving_pipeline.hpp"
#include "toolsim/relay_probes.hpp"
#include "toolsim/relayed_client.hpp"
#include "toolsim/store_copies.hpp"
#include "toolsim/trials.hpp"

namespace holdfast::sim {

namespace {

constexpr tools::MoveOptions kShardToolOptions{.timeout = std::chrono::seconds(20)};

class ShardTrial {
 public:
  ShardTrial(const Plan& plan, Observer* observer, Counters& counters)
      : plan_(plan),
        counters_(counters),
        world_(plan, plan.clerks + 3, observer, counters),
        recorder_(world_.cluster(kHomeShard)) {}

  void carry_out() {
    world_.begin();
    start_clerks();
    probes_.write_all_types();
    relay_probes_.write_keys();
    for (const ShardId shard : world_.shards() | std::views::drop(1)) add(shard);
    FarSubscriber subscriber(world_, plan_.clerks + 2, counters_);
    if (world_.rng().chance(0.3)) copies_.emplace(world_, counters_);
    {
      const MovingPipeline pipeline(world_, moves_, plan_.clerks + 3, counters_);
      do {
        if (copies_ && world_.rng().chance(0.1)) copies_->back_up();
        act();
        world_.run_for(world_.rng().between(Duration(), std::chrono::milliseconds(100)));
      } while (world_.has_faults());
    }
    add_lost_shards();
    while (is_removing_) remove_last();
    subscriber.await_message();
    subscriber.stop();
    for (const auto& clerk : clerks_) clerk->stop();
    world_.await([&] { return std::ranges::all_of(clerks_, &Client::is_idle); },
                 "a client got no answer");
    probes_.await_end_of_moves();
    if (world_.shards().size() > 1) probe_without_faults();
    world_.settle();
    check_agreement();
    check_history();
    if (copies_) copies_->finish(moves_.releases());
  }

  ShardedWorld& world() { return world_; }
  const Recorder& recorder() const { return recorder_; }

 private:
  using Violation = Monitor::Violation;

  void act() {
    const std::uint64_t draw = world_.rng().below(40);
    if (is_removing_ || (draw == 0 && world_.shards().size() > 1)) return remove_last();
    if (draw < 3)
      return run_tool("shard cancel", [](auto& own, auto& store) {
        return tools::cancel_moves(own, store, kShardToolOptions.timeout);
      });
    if (draw < 5)
      return run_tool("shard rebalance", [](auto& own, auto& store) {
        return tools::rebalance_shards(own, store, kShardToolOptions);
      });
    if (draw < 8) return relay_probes_.scan_during_moves();
    if (draw < 12) return change_catalog();
    if (draw < 19) return probes_.repeat_across_move();
    probes_.move(draw < 29 ? std::string(MovingPipeline::kKey)
                           : "k" + std::to_string(world_.rng().below(plan_.mix.keys)));
  }

  void probe_without_faults() {
    const std::uint64_t draw = world_.rng().below(5);
    if (draw == 0) probes_.move_beside_listeners();
    if (draw == 1) relay_probes_.move_beside_listeners();
    if (draw == 2) relay_probes_.crash_beside_cache();
    if (draw == 3) relay_probes_.scan_during_moves();
    if (draw == 4) relay_probes_.ask_starting_node();
    probes_.await_end_of_moves();
    if (copies_) {
      copies_->back_up_around([this] { probes_.move("k0"); });
    } else {
      probes_.read_at_former_owner();
    }
    probes_.await_end_of_moves();
  }

  void run_tool(const std::string& name, const ShardedWorld::Command& command) {
    world_.run(name, command);
  }

  void remove_last() {
    const bool must_succeed = !world_.has_faults();
    if (must_succeed) add_lost_shards();
    const ToolProcess& tool =
        world_.run("shard remove", [last = world_.shards().back()](auto& own, auto& store) {
          return tools::remove_shard(own, store, last, kShardToolOptions);
        });
    is_removing_ = !tool.has_succeeded();
    if (!is_removing_) return world_.retire_last();
    if (must_succeed)
      throw Violation("shard remove has failed after the faults:\n" + tool.errors() +
                      world_.describe());
  }

  // It may fail only while faults last.
  bool try_to_add(ShardId shard, bool rebalances) {
    const bool must_succeed = !world_.has_faults();
    const ToolProcess& tool = world_.run(
        "shard", [nodes = world_.addresses_of(shard), rebalances](auto& own, auto& store) {
          return tools::add_shard(own, store, {nodes, rebalances}, kShardToolOptions);
        });
    if (tool.has_succeeded() || !must_succeed) return tool.has_succeeded();
    throw Violation("shard add has failed after the faults:\n" + tool.errors() + world_.describe());
  }

  void add(ShardId shard) {
    do {
      world_.run_for(std::chrono::milliseconds(100));
      if (!world_.has_faults()) add_lost_shards();
    } while (!try_to_add(shard, true));
  }

  // Two shards lose each other if both replace all their members while they are apart.
  void add_lost_shards() {
    // A plan's window for snapshots may be too small for a new node to overtake the clients.
    clerks_rest_ = true;
    world_.recover();
    clerks_rest_ = false;
    for (const auto& [shard, group] :
         kv::ShardGroups(world_.newest_state(kHomeShard)->shards().groups)) {
      const auto is_member = [&, id = shard](const kv::ShardNode& node) {
        return world_.is_voter(id, node.id);
      };
      if (shard == kHomeShard || std::ranges::any_of(group.nodes, is_member)) continue;
      counters_.add("shards: added again");
      try_to_add(shard, false);
    }
  }

  // Each request has one key, because the keys of a family are in different slots.
  void start_clerks() {
    Mix mix = plan_.mix;
    mix.mset = mix.mget = mix.list = 0;
    mix.del += mix.put / 2 + 1;
    Pace pace = plan_.pace;
    pace.rests = &clerks_rest_;
    for (std::uint64_t number = 1; number <= plan_.clerks; ++number) {
      Rng rng = world_.rng().fork();
      const client::ClerkOptions options{.deadline = std::chrono::seconds(15),
                                         .try_timeout = std::chrono::seconds(1),
                                         .seed = rng.seed() | 1};
      const Workload workload(mix, number, rng.fork());
      if (number % 2 == 0) {
        clerks_.push_back(
            std::make_unique<RelayedClient>(world_, recorder_, workload, number, pace, counters_));
      } else {
        clerks_.push_back(std::make_unique<ClerkClient>(
            world_.cluster(kHomeShard), recorder_, workload, number, options, pace, rng.fork()));
      }
      clerks_.back()->start();
    }
  }

  // After a change was acknowledged at any shard, no shard has an earlier version.
  void change_catalog() {
    const std::string version = std::to_string(++library_version_);
    world_.ask(world_.any_shard(), {"SCRIPT", "LOAD", "return " + version});
    const auto loaded =
        world_.ask(world_.any_shard(), {"FUNCTION", "LOAD",
                                        "#!lua name=v" + version + "\nredis.register_function('f" +
                                            version + "', function() return 1 end)"});
    if (!loaded || loaded->is_error()) return;
    counters_.add("shards: changes of the catalog");
    const auto called = world_.ask(world_.any_shard(), {"FCALL", "f" + version, "0"});
    const std::string* error = called ? client::error_in(*called) : nullptr;
    if (error != nullptr && error->contains("Function not found"))
      throw Violation("a shard lacks a function whose loading was acknowledged");
  }

  void check_agreement() {
    const auto summary_of = [&](ShardId shard) {
      const kv::StateMachine& state = *world_.newest_state(shard);
      return std::tuple(state.shards().slots, state.shards().groups, state.shards().catalog_version,
                        state.scripts().libraries, state.kept_scripts().digest_of_loaded());
    };
    world_.await(
        [&] {
          return std::ranges::all_of(world_.shards(), [&](ShardId shard) {
            return world_.newest_state(shard) != nullptr &&
                   summary_of(shard) == summary_of(kHomeShard);
          });
        },
        "the shards did not agree on their slots, catalog and scripts in time");
  }

  void check_history() {
    lincheck::Options options;
    options.steps_max = 20'000'000;
    options.memory_bytes_max = 128 << 20;
    const lincheck::History history = recorder_.history();
    const lincheck::Result checked = lincheck::check_kv(history, options);
    if (checked.verdict == lincheck::Verdict::kNotLinearizable)
      throw Violation("the history is not linearizable:\n" + checked.text(history));
    counters_.add("shards: operations answered", recorder_.acknowledged());
  }

  const Plan& plan_;
  Counters& counters_;
  ShardedWorld world_;
  Recorder recorder_;
  MoveMonitor moves_{world_, counters_};
  MoveProbes probes_{world_, moves_, counters_};
  RelayProbes relay_probes_{world_, probes_, counters_};
  std::vector<std::unique_ptr<Client>> clerks_;
  std::optional<StoreCopies> copies_;
  bool clerks_rest_ = false;
  bool is_removing_ = false;
  std::uint64_t library_version_ = 0;
};

}  // namespace

RunResult try_shards(const Plan& plan, Observer* observer) {
  const ChecksThrow checks_throw;
  RunResult result;
  ShardTrial trial(plan, observer, result.counters);
  run_and_record([&] { trial.carry_out(); }, trial.world().events(), result);
  result.history = trial.recorder().history();
  result.counters.merge(trial.world().all_counters());
  return result;
}

}  // namespace holdfast::sim
