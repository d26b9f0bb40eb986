// Restores a backup of an unsharded cluster into the running store, and kills the restore tool
// repeatedly. Then restores a backup of the store into another unsharded cluster.

#include <fmt/format.h>

#include "tools/restore/restore.hpp"
#include "toolsim/workloads.hpp"

namespace holdfast::sim {
namespace {

class RestoreTrial {
 public:
  explicit RestoreTrial(World& world) : world_(world) {}

  void run() {
    Cluster& source = new_cluster();
    fill(source);
    const ToolProcess& backup = back_up(source);
    check(source);
    const auto load = [&] {
      restore(backup, world_.cluster());
      is_restored_ = true;
    };
    world_.run_together({load, [&] { read_meanwhile(); }});
    world_.recover();
    const ToolProcess& of_store = back_up(world_.cluster());
    check(world_.cluster(world_.any_shard()));
    Cluster& single = new_cluster();
    restore(of_store, single);
    check(single);
  }

 private:
  static constexpr const char* kFile = "/backup";
  static constexpr int kKeys = 60;

  static std::string key_of(int number) { return "restored:" + std::to_string(number); }
  static std::string value_of(int number) { return key_of(number) + std::string(1000, '.'); }

  Cluster& new_cluster() {
    Cluster& cluster = world_.add_cluster(kHomeShard, 1);
    cluster.start_all();
    return cluster;
  }

  // Retries the commands until they succeed, and returns the last reply as text. For an array
  // reply, returns only the last element. REQUIRES: the commands are idempotent.
  std::string insist(Cluster& cluster, const Talk::Commands& commands) {
    for (const Instant end = world_.deadline();; world_.run_for(std::chrono::milliseconds(100))) {
      Talk talk(cluster.any_node(world_.rng()));
      if (const auto reply = talk.ask(commands)) {
        const auto& items = client::items_in(*reply);
        return client::text_in(items.empty() ? *reply : items.back());
      }
      if (world_.now() > end) throw World::Violation(commands.back()[0] + " gets: " + talk.error());
    }
  }

  void fill(Cluster& source) {
    Talk::Commands commands{{"ACL", "SETUSER", "ann", "on", ">secret", "~*", "+@all"},
                            {"SADD", "set", "a", "b"},
                            {"JSON.SET", "document", "$", R"({"n":1})"},
                            {"BF.ADD", "filter", "a"},
                            {"FT._CREATEIFNX", "index", "ON", "JSON", "SCHEMA", "$.n", "NUMERIC"},
                            {"FT.ALIASUPDATE", "alias", "index"}};
    for (int number = 0; number < kKeys; ++number)
      commands.push_back({"SET", key_of(number), value_of(number)});
    insist(source, commands);
    insist(source, {{"SELECT", "3"}, {"SET", "other", "database"}});
    session_ = insist(source, {{"SESSION", "OPEN"}});
    insist(source, {{"ONCE", session_, "1", "INCR", "visits"}});
  }

  void check(Cluster& cluster) {
    const auto expect = [&](const Talk::Commands& commands, const std::string& wanted) {
      if (const std::string got = insist(cluster, commands); got != wanted)
        throw World::Violation(fmt::format("after a restore, {} {} gets '{}'", commands.back()[0],
                                           commands.back()[1], got));
    };
    for (int number = 0; number < kKeys; ++number)
      expect({{"GET", key_of(number)}}, value_of(number));
    expect({{"AUTH", "ann", "secret"}, {"SCARD", "set"}}, "2");
    expect({{"BF.EXISTS", "filter", "a"}}, "1");
    expect({{"FT.SEARCH", "alias", "*", "NOCONTENT"}}, "document");
    expect({{"SELECT", "3"}, {"GET", "other"}}, "database");
    expect({{"ONCE", session_, "1", "INCR", "visits"}}, "1");
    const std::uint64_t token =
        std::stoull(insist(cluster, {{"SET", "lock", "v"}, {"REVISION", "lock"}}));
    if (token <= std::exchange(token_, token))
      throw World::Violation("after a restore, a revision repeats");
  }

  // Reads random keys during the restore, which must look atomic: once one key of the backup has
  // been seen, no other may be missing.
  void read_meanwhile() {
    for (bool has_seen_key = false; !is_restored_; world_.run_for(std::chrono::milliseconds(20))) {
      const std::string key = key_of(static_cast<int>(world_.rng().below(kKeys)));
      const auto reply = Talk(world_.any_node(world_.rng())).ask({{"EXISTS", key}});
      if (!reply) continue;
      const bool exists = client::number_in(*reply) == 1U;
      if (std::exchange(has_seen_key, exists) && !exists)
        throw World::Violation("a client sees a half-restored store");
    }
  }

  const ToolProcess& repeat(const std::string& name, const Tools::Command& command,
                            const ToolProcess* with_disk) {
    for (;;) {
      const bool is_calm = !world_.has_faults();
      if (is_calm) world_.recover();
      ToolProcess& tool =
          world_.tools().start(command, with_disk == nullptr ? nullptr : with_disk->copy_of_disk());
      const Duration life = world_.rng().mostly_low(Duration(), Duration(std::chrono::seconds(3)));
      if (!is_calm && !world_.run_until([&] { return tool.has_ended(); }, life))
        tool.strike(ToolProcess::Blow::kKill);
      world_.tools().await_end(name, tool);
      if (tool.errors().contains("resuming")) world_.counters().add("restores resumed");
      if (is_calm && !tool.was_struck()) world_.tools().demand_success(name, tool);
      if (tool.has_succeeded()) return tool;
      world_.run_for(std::chrono::milliseconds(50));
    }
  }

  const ToolProcess& back_up(Cluster& cluster) {
    const auto save = [nodes = cluster.addresses()](tools::Environment& own,
                                                    const client::Endpoints&) {
      return tools::back_up_to_file(own, {.addresses = nodes}, {.file = kFile});
    };
    return repeat("backup", save, nullptr);
  }

  void restore(const ToolProcess& backup, Cluster& into) {
    const auto load = [nodes = into.addresses()](tools::Environment& own,
                                                 const client::Endpoints&) {
      const auto file = tools::or_throw(own.disk().open(kFile, storage::OpenMode::kRead));
      return tools::load_into_store(own, {.addresses = nodes}, tools::StoreBackup(*file, kFile),
                                    {.file = kFile});
    };
    repeat("restore", load, &backup);
    world_.counters().add("restores into a running store");
  }

  World& world_;
  bool is_restored_ = false;
  std::string session_;
  std::uint64_t token_ = 0;  // the highest revision that any of the stores has given out
};

void prepare_restore(Plan& plan, Rng& rng) {
  plan.has_clients = plan.has_moves = plan.restored = false;
  plan.late_shards = 0;
  plan.require_right_clocks();
  plan.add_faults(FaultKind::kToolKilled, 6, {}, rng);
  // Lower the maximum value size, so that even a small backup takes many requests to restore.
  plan.configure = [](ShardId, NodeId, auto& options) {
    options.value_bytes_max = options.key_bytes_max = 2048;
  };
}

}  // namespace

const Workload kRestoreWorkload{.name = "restore",
                                .run = [](World& world) { RestoreTrial(world).run(); },
                                .prepare = prepare_restore};

}  // namespace holdfast::sim
