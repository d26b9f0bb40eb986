// Moves hashes, while they are being written, to a shard that lacks the memory or disk space for
// all of them.

#include <fmt/format.h>

#include "tools/admin/shard_moves.hpp"
#include "toolsim/workloads.hpp"

namespace holdfast::sim {
namespace {

class SmallTarget {
 public:
  static constexpr ShardId kShard{2};
  static constexpr std::uint64_t kBytesMax = 200 << 10;

  static void prepare(Plan& plan, Rng& rng) {
    plan.has_clients = plan.has_moves = false;
    plan.late_shards = 0;
    plan.require_right_clocks();
    plan.replica.pending_bytes_max = 1 << 20;
    plan.replica.state_chunk_bytes = rng.between(2000, 20'000);
    plan.replica.snapshot_send_chunk_bytes = 20'000;
    if (rng.chance(0.4)) return;
    plan.configure = [](ShardId shard, NodeId, node::Options& options) {
      if (shard == kShard) options.maxmemory = kBytesMax;
    };
  }

  explicit SmallTarget(World& world) : world_(world), rng_(world.rng().fork()) {}

  void run() {
    limit_target();
    fill();
    world_.run_together(
        {[this] { keep_writing(); }, [this] { keep_moving(); }, [this] { watch(); }});
    world_.await_turn();
    check_end();
  }

 private:
  static constexpr std::size_t kHashes = 6, kFields = 40, kFieldBytes = 1000;

  void limit_target() {
    Cluster& target = world_.cluster(kShard);
    for (const NodeId node : target.nodes()) {
      target.process(node).count_memory();
      if (!world_.plan().configure || world_.plan().has_tiering)
        target.process(node).set_disk_size(4 * kBytesMax);
    }
    // The nodes must measure their disks first. A tiered cache evicts if these shrink after a move.
    if (world_.plan().has_tiering) world_.run_for(std::chrono::seconds(1));
    if (rng_.chance(0.5))
      world_.ask(kHomeShard, {"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"});
  }

  std::string new_key_at(ShardId shard) {
    for (;;) {
      std::string key = fmt::format("room{}", ++last_key_);
      if (world_.moves().owner_of(key) == shard) return key;
    }
  }

  // Returns random bytes. They do not compress, so snapshots are as large as the data.
  std::string new_value() {
    std::string value(kFieldBytes, 0);
    for (char& byte : value) byte = static_cast<char>(rng_.between(0, 255));
    return value;
  }

  void fill() {
    own_key_ = new_key_at(kShard);
    std::vector<std::function<void()>> writes;
    writes.emplace_back([this] { world_.insist({"SET", own_key_, "kept"}); });
    while (hashes_.size() < kHashes) {
      client::Words words{"HSET", hashes_.emplace_back(new_key_at(kHomeShard))};
      for (std::size_t field = 0; field < kFields; ++field)
        words.insert(words.end(), {std::to_string(field), new_value()});
      writes.emplace_back([this, words] { world_.insist(words); });
    }
    world_.run_together(std::move(writes));
  }

  void keep_writing() {
    for (; world_.has_faults(); world_.run_for(std::chrono::milliseconds(30))) {
      const std::string key = rng_.pick(hashes_);
      const std::string field = std::to_string(rng_.between(0, kFields - 1));
      world_.ask(world_.moves().owner_of(key), {"HSET", key, field, new_value()});
    }
  }

  // Sends SHARD PLAN directly, without a tool's capacity check, so the nodes themselves must stop a
  // move that does not fit.
  void keep_moving() {
    for (; world_.has_faults(); world_.run_for(std::chrono::seconds(1))) {
      plan_all();
      world_.run_for(std::chrono::milliseconds(rng_.between(100, 2000)));
      world_.moves().plan(rng_.pick(hashes_), kHomeShard);
    }
    world_.recover();
    submit_plan({"SHARD", "PLAN", "100", "1000000"});
  }

  // Retries SHARD PLAN at kHomeShard, the only shard that accepts it. World::insist() can't be
  // used, because it picks any shard.
  void submit_plan(const client::Words& words) {
    for (const Instant end = world_.deadline();; world_.run_for(std::chrono::milliseconds(50))) {
      const auto reply = world_.ask(kHomeShard, words);
      if (reply && client::error_in(*reply) == nullptr) return;
      demand(world_.now() < end, "shard 1 did not take a plan");
    }
  }

  void plan_all() { submit_plan({"SHARD", "PLAN", "100", "1000000", "0", "16383", "2"}); }

  bool is_overfilled() const {
    const kv::StateMachine* state = world_.newest_state(kShard);
    return state != nullptr && state->state_bytes() > kBytesMax;
  }

  void watch() {
    world_.run_until([this] { return is_overfilled() || !world_.has_faults(); }, World::kPatience);
    demand(!is_overfilled(), "a move has filled its target beyond its limit");
  }

  void check_end() {
    plan_all();
    world_.await([this] { return has_any_moved(); }, "no hash has moved into a shard with room");
    world_.run_for(std::chrono::seconds(1));
    demand(!is_overfilled(), "a move has filled its target beyond its limit");
    const ToolProcess& tool = world_.tools().run(
        "shard move", Tools::on_store([](tools::Environment& environment, client::Cluster& store) {
          tools::cancel_moves(environment, store, World::kPatience);
          return tools::move_slots(environment, store, SlotSpan(), kShard, {});
        }));
    demand(!tool.has_succeeded() && tool.errors().contains("no room"),
           "a move without room has not said so: " + tool.errors());
    world_.moves().await_end();
    demand(client::text_in(world_.insist({"GET", own_key_})) == "kept", "a move has evicted a key");
    demand(client::text_in(world_.insist({"SET", own_key_, new_value()})) == "OK",
           "the target of a move refuses writes");
    for (const std::string& key : hashes_)
      demand(client::number_in(world_.insist({"HLEN", key})) == kFields, key + " has lost fields");
  }

  bool has_any_moved() const {
    return std::ranges::any_of(
        hashes_, [this](const std::string& key) { return world_.moves().owner_of(key) == kShard; });
  }

  static void demand(bool holds, const std::string& complaint) {
    if (!holds) throw World::Violation(complaint);
  }

  World& world_;
  Rng rng_;
  std::size_t last_key_ = 0;
  std::string own_key_;  // a key that the target shard owns from the start
  std::vector<std::string> hashes_;
};

}  // namespace

const Workload kRoomWorkload{.name = "room",
                             .run = [](World& world) { SmallTarget(world).run(); },
                             .prepare = SmallTarget::prepare,
                             .shards_min = 2};

}  // namespace holdfast::sim
