#include "sim/clock_jumps.hpp"

#include <fmt/format.h>

#include <cstdlib>

#include "sim/clock.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

constexpr std::int64_t kJumpKeys = 4;
constexpr std::int64_t kJumpLifeMs = 1'000'000;

std::string jump_key(std::int64_t number, std::string_view kind) {
  return fmt::format("{{jump{}}}{}", number, kind);
}

class ClockJumps {
 public:
  explicit ClockJumps(World& world) : world_(world), rng_(world.plan().seed ^ 0x4a756d70) {}

  void run() {
    choose_shards();
    for (std::int64_t key = 0; key < kJumpKeys; ++key)
      world_.insist({"SET", jump_key(key, "expired"), "v", "PX", "1"});
    jump();
    write_relative_expiries();
    set_majority_right();
    await_right_time();
    write_absolute_expiries();
    check_keys();
    for (Cluster* cluster : jumping_) set_clocks(*cluster, cluster->nodes(), Duration());
    if (world_.shards().size() > 1) move_keys();
    if (rng_.chance(0.5)) restart_shards();
    check_keys();
    await_right_time();
  }

 private:
  std::int64_t true_ms() const { return unix_time(world_.now()) / 1ms; }
  std::int64_t number_from(const client::Words& words) {
    resp::Value reply = world_.insist(words);
    if (!client::items_in(reply).empty()) reply = resp::Value(client::items_in(reply).front());
    const auto* number = std::get_if<std::int64_t>(&reply.value);
    if (number == nullptr) throw World::Violation(words[0] + " has failed");
    return *number;
  }

  void choose_shards() {
    const ShardId sure = rng_.pick(world_.shards());
    for (const ShardId shard : world_.shards()) {
      if (shard != sure && rng_.chance(0.5)) continue;
      jumping_.push_back(&world_.cluster(shard));
      jumping_.back()->allow_wrong_wall_clocks();
    }
  }

  static void set_clocks(Cluster& cluster, const std::vector<NodeId>& nodes, Duration ahead) {
    for (const NodeId node : nodes) cluster.process(node).set_wall_clock_ahead(ahead);
  }

  // Returns all nodes but a random minority of the voters. A voter that is down tells nobody its
  // time, so it counts as a part of that minority.
  std::vector<NodeId> majority_of(Cluster& cluster) {
    std::vector<NodeId> nodes = cluster.nodes();
    std::vector<NodeId> voters = nodes;
    std::erase_if(voters, [&](NodeId node) { return !cluster.membership().is_voter(node); });
    const std::size_t minority = (voters.size() - 1) / 2;
    const std::size_t down =
        std::erase_if(voters, [&](NodeId node) { return !cluster.is_up(node); });
    rng_.shuffle(voters);
    voters.resize(rng_.between(0, minority - std::min(minority, down)));
    for (const NodeId spared : voters) std::erase(nodes, spared);
    return nodes;
  }

  void jump() {
    const bool restarts = rng_.chance(0.7);
    std::vector<Duration> errors{40s, 3min, 8h, std::chrono::years(12)};
    if (!restarts) errors.emplace_back(-3min);
    const Duration error = rng_.pick(errors);
    world_.counters().add("runs with wall clocks that jump");
    world_.counters().add(restarts ? "wall clocks: a majority is ahead after a restart of all nodes"
                                   : "wall clocks: a majority jumps while the nodes run");
    for (Cluster* cluster : jumping_) {
      cluster->report_action("a majority of the wall clocks jumps");
      set_clocks(*cluster, majority_of(*cluster), error);
    }
    if (restarts) restart_shards();
    world_.run_for(rng_.mostly_low(1ms, restarts ? 3s : 40s));
  }

  // The nodes start again by themselves, because the faults have ended.
  void restart_shards() {
    for (Cluster* cluster : jumping_) {
      for (const NodeId node : cluster->nodes()) cluster->crash(node, rng_.chance(0.5));
    }
    world_.recover();
  }

  void write_relative_expiries() {
    const std::string life = std::to_string(kJumpLifeMs);
    written_from_ms_ = true_ms();
    for (std::int64_t key = 0; key < kJumpKeys; ++key) {
      world_.insist({"SET", jump_key(key, "string"), "v", "PX", life});
      world_.insist({"HSETEX", jump_key(key, "hash"), "PX", life, "FIELDS", "1", "f", "v"});
    }
    written_until_ms_ = true_ms();
  }

  void set_majority_right() {
    for (Cluster* cluster : jumping_) {
      cluster->report_action("a majority of the wall clocks is right again");
      set_clocks(*cluster, majority_of(*cluster), Duration());
    }
    right_by_ = world_.now() + 1min;
    // A leader believes that the clock of a peer was set back only after this time.
    constexpr Duration kReadingTime = 22s;
    const Duration before_crash = rng_.between(0s, kReadingTime);
    world_.run_for(before_crash);
    Cluster& cluster = *rng_.pick(jumping_);
    const NodeId leader = cluster.leader();
    if (leader && rng_.chance(0.4)) {
      cluster.crash(leader, rng_.chance(0.5));
      // If it leads again, no clock tells it how much time has passed since the last entry.
      unmeasured_ms_ = (before_crash + 3s) / 1ms;
    }
    world_.run_for(kReadingTime - before_crash);
  }

  // Returns by how much the time of a key's shard is certainly wrong.
  std::int64_t time_error_ms(std::int64_t key) {
    const std::int64_t from_ms = true_ms();
    world_.insist({"SET", jump_key(key, "probe"), "v", "PX", std::to_string(kJumpLifeMs)});
    const std::int64_t until_ms = true_ms();
    const std::int64_t ms = number_from({"PEXPIRETIME", jump_key(key, "probe")}) - kJumpLifeMs;
    return ms - std::clamp(ms, from_ms, until_ms);
  }

  void await_right_time() {
    // A monotonic clock that runs too fast or too slow delays the correction of small errors.
    const std::int64_t error_max_ms = world_.plan().skew_ppm_max == 0 ? 500 : 2000;
    for (std::int64_t key = 0; key < kJumpKeys;) {
      const bool is_late = world_.now() > right_by_;
      const std::int64_t error_ms = time_error_ms(key);
      if (std::abs(error_ms) <= error_max_ms) {
        ++key;
      } else if (is_late) {
        throw World::Violation(
            fmt::format("a minute after the clocks were set right, the time is wrong by {} ms\n{}",
                        error_ms, world_.describe()));
      } else {
        world_.run_for(2s);
      }
    }
  }

  void write_absolute_expiries() {
    expiry_ms_ = true_ms() + kJumpLifeMs;
    for (std::int64_t key = 0; key < kJumpKeys; ++key)
      world_.insist({"SET", jump_key(key, "absolute"), "v", "PXAT", std::to_string(expiry_ms_)});
  }

  // The cluster time may run a tenth faster or slower than a monotonic clock, which may be off by
  // 5 %. Each new leader may move it by another second.
  void check_time_left(const client::Words& words) {
    const std::int64_t passed_min_ms = true_ms() - written_until_ms_;
    const std::int64_t passed_ms = kJumpLifeMs - number_from(words);
    const std::int64_t passed_max_ms = true_ms() - written_from_ms_;
    const std::int64_t slack_ms = passed_max_ms * 16 / 100 + 3000;
    if (passed_ms >= passed_min_ms - unmeasured_ms_ - slack_ms &&
        passed_ms <= passed_max_ms + slack_ms)
      return;
    throw World::Violation(fmt::format("{} has lost {} ms of its time to live in {} ms", words[1],
                                       passed_ms, passed_min_ms));
  }

  void check_keys() {
    for (std::int64_t key = 0; key < kJumpKeys; ++key) {
      check_time_left({"PTTL", jump_key(key, "string")});
      check_time_left({"HPTTL", jump_key(key, "hash"), "FIELDS", "1", "f"});
      if (number_from({"EXISTS", jump_key(key, "expired")}) != 0)
        throw World::Violation("an expired key has returned after the clocks jumped");
      const std::int64_t ms = number_from({"PEXPIRETIME", jump_key(key, "absolute")});
      if (ms != expiry_ms_)
        throw World::Violation(fmt::format("an absolute expiry is off by {} ms", ms - expiry_ms_));
    }
  }

  void move_keys() {
    for (std::int64_t key = 0; key < kJumpKeys; ++key) {
      world_.moves().move(jump_key(key, "string"));
      world_.moves().await_end();
    }
  }

  World& world_;
  Rng rng_;
  std::vector<Cluster*> jumping_;
  std::int64_t written_from_ms_ = 0;  // these two bound the true time of the relative expiries
  std::int64_t written_until_ms_ = 0;
  std::int64_t expiry_ms_ = 0;      // the absolute one
  std::int64_t unmeasured_ms_ = 0;  // keys may live longer by this time
  Instant right_by_;
};

}  // namespace

void check_clock_jumps(World& world) {
  if (world.keys_may_expire_early()) return;  // a majority of the clocks was wrong already
  ClockJumps(world).run();
  world.settle();
}

}  // namespace holdfast::sim
