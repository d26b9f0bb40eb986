#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "kv/core/import_state.hpp"
#include "tools/import/import.hpp"
#include "toolsim/redis_source.hpp"
#include "toolsim/workloads.hpp"
#include "toolsim/writer.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

client::Server source_server() {
  return {.address = {"redis", 6379}};
}

// `holdfast import URL --follow --replace`, perhaps with --switch-over.
Tools::Command follow_command(bool switches) {
  return [switches](auto& environment, const auto& endpoints) {
    client::Cluster cluster(environment, endpoints);
    cluster.accept_shards();
    tools::importing::Options options;
    options.replaces = true;
    return tools::importing::follow(environment, source_server(), cluster, options, switches);
  };
}

int switch_over_command(tools::Environment& environment, const client::Endpoints& endpoints) {
  client::Cluster cluster(environment, endpoints);
  cluster.accept_shards();
  return tools::importing::switch_over(environment, source_server(), cluster);
}

client::Words append_at_cluster(std::uint64_t number) {
  return {"APPEND", RedisSource::kKey, fmt::format("c{},", number)};
}

// Tests `import --follow` and its switch-over. The Redis source and Holdfast each have a client
// that keeps trying to append to the same key. The two servers must never accept writes at the same
// time. If they did, the source's last appends would be missing from the final value.
class FollowTrial {
 public:
  explicit FollowTrial(World& world)
      : world_(world),
        source_(std::make_shared<RedisSource>(world.cluster().events(), world.rng().fork())) {
    source_->streams().set_conditions(world.plan().stream_conditions);
    if (SourceDocuments::are_part_of(world.plan())) source_->load_json_module();
    world.tools().add_server(source_server().address, {source_, &source_->streams()});
    schedule_faults();
  }

  void run() {
    Rng& rng = world_.rng();
    const Instant switch_at = world_.now() + rng.between(1s, world_.plan().duration * 3 / 2);
    follow_until([&] { return phase() == "following"; });
    if (world_.shards().size() > 1) world_.moves().move(RedisSource::kKey);
    writer_.emplace(world_, append_at_cluster);
    follow_until([&] { return world_.now() >= switch_at || !world_.has_faults(); });
    if (rng.chance(0.2)) return lose_source();
    switch_over(rng.chance(0.5));
    follow_until([&] { return writer_->acknowledged() > 0; }, false);
    if (follower_ != nullptr) world_.tools().await_end("import", *follower_);
    source_->documents().check(RedisSource::kKey, [this](const client::Words& words) {
      return client::text_in(world_.insist(words));
    });
    repeat_commands();
    check_writes();
  }

 private:
  void schedule_faults() {
    const Instant calm = world_.calm_at();
    for (const Fault& fault : world_.plan().faults) {
      const Instant begin = world_.now() + fault.at;
      if (fault.kind != FaultKind::kSourceFails || begin >= calm) continue;
      const Instant end = std::min(begin + fault.lasts, calm);
      timers_.after(begin - world_.now(), [this, how = fault.draw % 3, time = end - begin] {
        if (how == 0) return source_->hang(time);
        if (how == 1) return source_->close_connections();
        source_->streams().cut(ToolProcess::kClient, NodeId(1));
      });
      timers_.after(end - world_.now(), [this] { source_->streams().heal(); });
    }
    timers_.after(calm - world_.now(), [this] { source_->streams().set_conditions({}); });
  }

  std::string phase() {
    return client::Fields::of_pairs(world_.insist({"IMPORT", "STATUS"})).text("phase");
  }
  std::string stored() { return client::text_in(world_.insist({"GET", RedisSource::kKey})); }

  // Lets the import run until `condition` holds. With `supervises`, restarts it whenever it has
  // ended.
  void follow_until(const World::Condition& condition, bool supervises = true) {
    const Instant calm = std::max(world_.now(), world_.calm_at());
    for (; !condition(); world_.run_for(300ms)) {
      if (supervises) supervise();
      if (world_.now() < calm + World::kPatience) continue;
      throw World::Violation("the import makes no progress:\n" +
                             (follower_ == nullptr ? "" : follower_->errors()));
    }
  }

  void supervise() {
    if (follower_ != nullptr && !follower_->has_ended()) return;
    if (follower_ != nullptr) world_.tools().await_end("import", *follower_);
    follower_ = &world_.tools().start(follow_command(false));
  }

  // Retries the switch-over until the cluster accepts writes. If `is_separate`, `import --follow`
  // keeps running as a separate process.
  void switch_over(bool is_separate) {
    if (!is_separate) std::exchange(follower_, nullptr)->strike(ToolProcess::Blow::kKill);
    for (; phase() != "switched"; world_.run_for(500ms)) {
      const bool is_calm = !world_.has_faults();
      if (is_calm) {
        world_.recover();
        if (is_separate) catch_up();
        if (phase() == "switched") return;
        world_.tools().hang_a_node();
      }
      if (is_separate) supervise();
      const bool was_open = !source_->refuses_writes();
      const ToolProcess& tool = world_.tools().run(
          "switch-over", is_separate ? switch_over_command : follow_command(true));
      if (tool.has_succeeded() && (phase() != "switched" || !source_->refuses_writes())) {
        throw World::Violation("a switch-over reports success, but has not happened");
      }
      if (is_separate && tool.exit_code() == 1 && was_open && source_->refuses_writes()) {
        throw World::Violation("a switch-over has given up, and left the source closed:\n" +
                               tool.errors());
      }
      // Tolerate one failed attempt after the fault phase. Tools::hang_a_node() can still make a
      // node hang in the middle of the switch-over.
      if (is_calm && ++calm_attempts_ > 1) world_.tools().demand_success("switch-over", tool);
    }
  }

  void catch_up() {
    const std::string value = source_->value();
    follow_until([&] { return stored().starts_with(value); });
  }

  // Reruns the import commands after the switch-over, as a supervisor or a second operator might.
  void repeat_commands() {
    if (source_->has_saved_settings() && world_.rng().chance(0.3)) {
      lost_value_ = source_->value();
      source_->restart();
    }
    for (const bool switches : {false, true})
      world_.tools().run("import", follow_command(switches));
    world_.tools().run("switch-over", switch_over_command);
    world_.recover();
    world_.tools().run("import", follow_command(false));
  }

  void check_writes() {
    writer_->stop();
    std::string expected = lost_value_ + source_->value();
    for (std::uint64_t n = 1; n <= writer_->acknowledged(); ++n) {
      expected += append_at_cluster(n).back();
    }
    const std::string found = stored();
    if (found != expected) {
      throw World::Violation(fmt::format(
          "writes are lost or doubled after a switch-over\nacknowledged: {}\nstored: {}", expected,
          found));
    }
    if (!source_->refuses_writes()) throw World::Violation("both sides take writes");
  }

  // Restarts the source empty. Holdfast then has the only copy of the data, and the import must not
  // overwrite it.
  void lose_source() {
    world_.recover();
    catch_up();
    const std::string copied = stored();
    const std::string value = source_->value();
    source_->restart();
    world_.counters().add("tools: the source restarts empty");
    supervise();
    world_.tools().await_end("import", *follower_);
    const bool has_switched = world_.tools().run("import", follow_command(true)).has_succeeded();
    const std::string kept = stored();
    if (has_switched || !kept.starts_with(copied) || !value.starts_with(kept)) {
      throw World::Violation("an import has replaced the only copy of the data by: " + kept);
    }
  }

  World& world_;
  std::shared_ptr<RedisSource> source_;
  Timers timers_{world_.events()};
  std::optional<Writer> writer_;
  ToolProcess* follower_ = nullptr;
  std::string lost_value_;  // the source's value before it restarted empty
  int calm_attempts_ = 0;
};

// Disables slot moves, because a store rejects them during `import --follow`.
void prepare_for_follow(Plan& plan, Rng& rng) {
  prepare_for_tool(plan, rng);
  plan.has_moves = false;
  plan.add_faults(FaultKind::kSourceFails, 3, 4s, rng);
}

// Checks that `holdfast import --end` restores the original expiry times, even while slots move. An
// import shifts expiry times far into the future, so that no key expires meanwhile. This function
// writes keys with shifted times, as a killed import would leave them.
void end_during_moves(World& world, const client::Words& keys) {
  constexpr std::uint64_t kExpiryMs = 9'000'000'000'000;
  for (int round = 0; round < 4; ++round) {
    for (const std::string& key : keys)
      world.insist({"SET", key, "v", "PXAT", std::to_string(kv::kKeyShift.added_ms + kExpiryMs)});
    for (const std::string& key : keys)
      world.moves().plan(key, world.other_than(world.moves().owner_of(key)));
    world.tools().demand_success(
        "end", world.tools().run("end", Tools::on_store(tools::importing::end_import)));
    for (const std::string& key : keys) {
      if (client::number_in(world.insist({"PEXPIRETIME", key})) != kExpiryMs)
        throw World::Violation("import --end reports success, but holds the expiry of " + key);
    }
    world.run_for(6s);  // wait until the tool's temporary block on slot moves has expired
  }
}

// Runs the one-time copy `holdfast import URL` while the keys' slots move. After the faults, it
// must succeed even if a move has just begun.
void copy_during_moves(World& world) {
  const client::Words keys{"a", "b", "c", "d"};
  const auto source = std::make_shared<RedisSource>(world.events(), world.rng().fork(), keys);
  world.tools().add_server(source_server().address, {source, &source->streams()});
  for (const std::string& key : keys) world.moves().keep_moving(key);
  const auto command = Tools::on_store([](auto& environment, auto& store) {
    return tools::importing::copy_server(
        environment, source_server(), store,
        {.existing_keys = tools::importing::ExistingKeys::kReplaced});
  });
  for (; world.has_faults(); world.run_for(world.rng().between(100ms, 1s)))
    world.tools().run("copy", command);
  world.await_turn();
  std::map<std::string, std::string> before;
  for (const std::string& key : keys) before[key] = source->value(key);
  world.moves().plan(keys[0], world.other_than(world.moves().owner_of(keys[0])));
  world.tools().demand_success("copy", world.tools().run("copy", command));
  for (const std::string& key : keys) {
    const std::string stored = client::text_in(world.insist({"GET", key}));
    if (!stored.starts_with(before[key]) || !source->value(key).starts_with(stored))
      throw World::Violation("an import reports success, but has not copied the key " + key);
  }
  end_during_moves(world, keys);
}

}  // namespace

const Workload kImportWorkload{.name = "import",
                               .run = [](World& world) { FollowTrial(world).run(); },
                               .prepare = prepare_for_follow};
const Workload kCopyWorkload{.name = "copy",
                             .run = copy_during_moves,
                             .prepare = [](Plan& plan, Rng&) { plan.has_clients = false; },
                             .shards_min = 2};

}  // namespace holdfast::sim
