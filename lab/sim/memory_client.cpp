#include "sim/memory_client.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "health/refusals.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/state/eviction.hpp"
#include "sim/recorder.hpp"
#include "sim/state_checks.hpp"

namespace holdfast::sim {

namespace {

constexpr std::int64_t kFittingKeys = 26;     // about 700 bytes each
constexpr std::int64_t kFeedEntriesMax = 30;  // 4,000 bytes each
constexpr std::size_t kBufferBytes = 30'000;

std::string script_that_writes(const std::string& prefix, std::int64_t count) {
  return "for i = 1, " + std::to_string(count) + " do redis.call('set', '" + prefix +
         "' .. i, string.rep('v', 520), 'ex', 9999) end return 0";
}

}  // namespace

MemoryClient::MemoryClient(World& world, Rng rng)
    : world_(world),
      rng_(rng),
      policy_(kv::kMemoryPolicies[rng_.between(1, kv::kMemoryPolicies.size() - 1)]) {
  world.moves().keep_moving(kEndlessFeed);
}

void MemoryClient::stop() {
  timers_.cancel();
  connection_.reset();
  burden({});
}

void MemoryClient::burden(Endpoint node) {
  if (burdened_.node) burdened_.cluster->process(burdened_.node).set_allocated_bytes(1);
  if (node.node) node.cluster->process(node.node).set_allocated_bytes(kBufferBytes);
  burdened_ = node;
}

void MemoryClient::begin_round() {
  check_accounts(world_);
  burden(world_.any_node(rng_));
  entry_ = world_.any_node(rng_);
  connection_ = std::make_unique<Conversation>(entry_, 1);
  const std::string begin =
      "for i = 1, 80 do redis.call('del', '{m}key:' .. i, '{m}key:more' .. i) end "
      "redis.call('del', '{m}events', '{m}fed', '{m}bounded', '{m}endless') "
      "redis.call('set', KEYS[1], ARGV[1]) return 0";
  ask({{"DEL", kEndlessFeed}, {"CONFIG", "SET", "maxmemory-policy", policy_}},
      [=, this](std::int64_t) {
        ask({{"EVAL", begin, "1", "{m}round", std::to_string(++round_)},
             {"FEED", "CREATE", "{m}bounded", "{m}key:", "VALUES", "600", "MAXBYTES", "2048"},
             {"FEED", "CREATE", kEndlessFeed, "{m}fed", "VALUES", "4000"}},
            [this](std::int64_t) {
              run_script(script_that_writes("{m}key:", kFittingKeys), [this](std::int64_t) {
                later(std::chrono::milliseconds(600), [this] { check_fitting_keys(); });
              });
            });
      });
}

void MemoryClient::check_fitting_keys() {
  const std::string script =
      "local n = 0 for i = 1, 80 do n = n + redis.call('exists', '{m}key:' .. i) end return n";
  run_script(script, [this](std::int64_t count) {
    if (count >= 0 && count != kFittingKeys) {
      throw Monitor::Violation("a key was evicted although the data fits");
    }
    world_.counters().add("keys that fit stayed", count >= 0 ? 1 : 0);
    if (rng_.chance(0.4)) return fill_feed();
    if (rng_.chance(0.3)) return trim_sorted_set();
    run_script(script_that_writes("{m}key:more", rng_.chance(0.5) ? 20 : 80), [this](std::int64_t) {
      later(std::chrono::milliseconds(300), [this] { fill_feed(); });
    });
  });
}

void MemoryClient::trim_sorted_set() {
  run_script(
      "for i = 1, 400 do redis.call('zadd', '{m}events', i, i) end redis.call('expire', "
      "'{m}events', "
      "9999) "
      "return redis.call('zremrangebyrank', '{m}events', 0, 299)",
      [this](std::int64_t removed) {
        world_.counters().add("sorted sets trimmed", removed > 0 ? 1 : 0);
        fill_feed();
      });
}

void MemoryClient::fill_feed() {
  const std::string script =
      "redis.call('setrange', '{m}fed', 3999, 'v') return redis.call('xlen', '" +
      std::string(kEndlessFeed) + "')";
  run_script(script, [this](std::int64_t entries) {
    if (entries > kFeedEntriesMax) throw Monitor::Violation("a feed has outgrown maxmemory");
    entries < 0 ? later(
                      std::chrono::milliseconds(100), [this] { begin_round(); })
                : fill_feed();
  });
}

void MemoryClient::check_limit() {
  Cluster& owner = world_.cluster(world_.moves().owner_of(kEndlessFeed));
  const auto fits = [&] {
    const kv::StateMachine* machine = owner.leader() ? owner.state_of(owner.leader()) : nullptr;
    if (machine == nullptr || machine->needs_sweep()) return false;
    const raft::Membership membership = owner.membership();
    // With data tiering, simulated nodes never cool a quarter of their values.
    const std::uint64_t bytes = machine->memory() - machine->cold_totals().coolable_memory;
    return !machine->eviction().settings().has_policy() ||
           std::ranges::all_of(membership.members, [&](const raft::Member& member) {
             return !member.votes || !owner.is_up(member.id) || bytes <= maxmemory_of(member.id);
           });
  };
  if (!world_.run_until(fits, std::chrono::seconds(30))) {
    throw Monitor::Violation("the data does not shrink to the smallest maxmemory");
  }
}

void MemoryClient::run_script(const std::string& body, Then then) {
  const std::string guard = "if redis.call('get', KEYS[1]) ~= ARGV[1] then return -1 end ";
  ask({{"EVAL", guard + body, "1", "{m}round", std::to_string(round_)}}, std::move(then));
}

void MemoryClient::later(Duration at_most, std::function<void()> then) {
  timers_.after(rng_.between(Duration(0), at_most), std::move(then));
}

// A node forgets its refusals after some seconds, and at a restart. With shards, another node may
// have refused the write.
void MemoryClient::check_that_refusal_is_reported(Instant asked_at) {
  constexpr std::uint64_t kRecentSeconds = 3;
  if (world_.shards().size() > 1 || !entry_.cluster->is_up(entry_.node) ||
      world_.now() - asked_at > std::chrono::seconds(kRecentSeconds))
    return;
  Program* program = entry_.cluster->process(entry_.node).program();
  node::Node* node = program == nullptr ? nullptr : program->node();
  if (node == nullptr) return;
  const health::Facts facts = node->sample().view.own();
  if (facts.uptime_seconds <= kRecentSeconds) return;
  if (!facts.memory.shortage.has_refused && !health::is_memory_full(facts))
    throw Monitor::Violation("a node refuses a write with OOM, but does not report that");
  world_.counters().add("refusals that a node has reported");
}

void MemoryClient::ask(const Conversation::Commands& commands, Then then) {
  connection_->ask(
      commands, [this, then = std::move(then), asked_at = world_.now()](const auto& reply) {
        const std::string& error = connection_->error();
        if (error.contains(kv::kOutOfMemoryCause)) check_that_refusal_is_reported(asked_at);
        if (!reply || !error.empty()) {
          world_.counters().add("writes refused by a small maxmemory",
                                is_error(error, resp::ErrorCode::kOutOfMemory) ? 1 : 0);
          return later(std::chrono::milliseconds(300), [this] { begin_round(); });
        }
        const auto* number = std::get_if<std::int64_t>(&reply->value);
        then(number == nullptr ? 0 : *number);
      });
}

void check_accounts(World& world) {
  for (const ShardId shard : world.shards()) {
    for (const NodeId id : world.cluster(shard).nodes()) {
      const kv::StateMachine* machine = world.cluster(shard).state_of(id);
      if (machine == nullptr || has_right_account(*machine)) continue;
      throw Monitor::Violation("the account of memory is wrong at node " +
                               std::to_string(id.value()));
    }
  }
}

}  // namespace holdfast::sim
