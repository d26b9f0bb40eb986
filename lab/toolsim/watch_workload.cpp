#include <map>
#include <set>
#include <sstream>

#include "tools/watch/watch.hpp"
#include "toolsim/workloads.hpp"
#include "toolsim/writer.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;
using WatchedKeys = std::map<std::string, std::string>;

class WatchTrial {
 public:
  explicit WatchTrial(World& world) : world_(world) {}

  void run() {
    // Often give `watch` a very short feed, so that the tool falls behind and must notice the gap.
    //
    // This feed is also needed if shards are added later. The feed that `watch` itself creates on a
    // single shard has no hash tag, so `shard add` would reject it.
    if (world_.rng().chance(0.6) || world_.plan().late_shards > 0) {
      options_.feed = "changes{key}";
      world_.insist(
          {"FEED", "CREATE", options_.feed, options_.prefix, "MAXLEN", "3", "VALUES", "100"});
    }
    world_.moves().keep_moving(options_.prefix);
    Writer writer(world_, [this](std::uint64_t number) { return write(number); });
    start_watch();
    while (world_.has_faults()) follow(100ms);
    world_.recover();
    follow(1s);
    world_.tools().hang_a_node();
    follow(3s);
    writer.stop();
    const WatchedKeys& stored = states_.at(writer.acknowledged());
    for (const Instant end = world_.now() + World::kPatience; !is_ready_ || copy_ != stored;
         follow(100ms)) {
      if (world_.now() < end) continue;
      throw World::Violation("watch has not printed the state of the store:\n" + watch_->errors());
    }
    watch_->strike(ToolProcess::Blow::kInterrupt);
    world_.tools().await_end("watch", *watch_);
    world_.tools().demand_success("watch", *watch_);
  }

 private:
  // Returns the write with this number, which sets or deletes one key, and records the resulting
  // state.
  client::Words write(std::uint64_t number) {
    states_.resize(number);
    WatchedKeys state = states_.back();
    Rng rng(world_.plan().seed + number);
    const std::string key = options_.prefix + std::to_string(rng.below(12));
    const bool deletes = state.contains(key) && rng.chance(0.3);
    if (deletes) state.erase(key);
    if (!deletes) state[key] = std::to_string(number);
    known_.insert(states_.emplace_back(std::move(state)));
    if (deletes) return {"DEL", key};
    return {"SET", key, std::to_string(number)};
  }

  void start_watch() {
    copy_.clear();
    is_ready_ = false;
    watch_ = &world_.tools().start([options = options_](auto& environment, const auto& endpoints) {
      client::Cluster cluster(environment, endpoints);
      return tools::watch_prefix(environment, cluster, options, 30s);
    });
  }

  // Lets `time` pass and reads the tool's output. Restarts the tool if it has ended.
  void follow(Duration time) {
    world_.run_for(time);
    std::istringstream output(watch_->take_output());
    for (std::string line; std::getline(output, line);) read(line);
    if (!watch_->has_ended()) return;
    world_.tools().await_end("watch", *watch_);
    if (is_ready_ && !watch_->was_struck()) {
      throw World::Violation("watch has ended by itself:\n" + watch_->errors());
    }
    start_watch();
  }

  void read(const std::string& line) {
    std::string event, key, value;
    std::istringstream(line) >> event >> key >> value;
    if (event == "ready") is_ready_ = true;
    if (event == "reset") {
      world_.counters().add("tools: watch reads the state again");
      is_ready_ = false;
      copy_.clear();
    }
    std::erase(value, '"');
    if (value.empty()) copy_.erase(key);
    if (!value.empty()) copy_[key] = value;
    if (is_ready_ && !known_.contains(copy_)) {
      throw World::Violation("watch has printed a state that the store never had, at: " + line);
    }
  }

  World& world_;
  tools::WatchOptions options_{.prefix = "{key}:", .feed = {}};
  std::vector<WatchedKeys> states_{WatchedKeys()};  // after each write
  std::set<WatchedKeys> known_{WatchedKeys()};
  ToolProcess* watch_ = nullptr;
  WatchedKeys copy_;  // the keys as reconstructed from the tool's output
  bool is_ready_ = false;
};

// In some runs, the store starts with one shard, and the second is added while `watch` runs.
void prepare_for_watch(Plan& plan, Rng& rng) {
  prepare_for_tool(plan, rng);
  if (plan.shards == 2 && rng.chance(0.5)) plan.late_shards = 1;
}

}  // namespace

const Workload kWatchWorkload{.name = "watch",
                              .run = [](World& world) { WatchTrial(world).run(); },
                              .prepare = prepare_for_watch};

}  // namespace holdfast::sim
