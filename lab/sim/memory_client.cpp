#include "sim/memory_client.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/state/eviction.hpp"
#include "sim/recorder.hpp"

namespace holdfast::sim {

namespace {

constexpr std::int64_t kFittingKeys = 26;     // of about 700 bytes
constexpr std::int64_t kFeedEntriesMax = 30;  // of 4,000 bytes
constexpr std::size_t kBufferBytes = 30'000;

// Returns null if the node does not run.
const kv::StateMachine* machine_at(Cluster& cluster, NodeId id) {
  Program* program = cluster.process(id).program();
  node::Node* node = program == nullptr ? nullptr : program->node();
  return node == nullptr ? nullptr : &node->replica().machine();
}

std::string script_that_writes(const std::string& prefix, std::int64_t count) {
  return "for i = 1, " + std::to_string(count) + " do redis.call('set', '" + prefix +
         "' .. i, string.rep('v', 520), 'ex', 9999) end return 0";
}

}  // namespace

MemoryClient::MemoryClient(Cluster& cluster, Counters& counters, Rng rng)
    : cluster_(cluster),
      counters_(counters),
      rng_(rng),
      policy_(kv::kMemoryPolicies[rng_.between(1, kv::kMemoryPolicies.size() - 1)]) {}

void MemoryClient::stop() {
  stopped_ = true;
  connection_.reset();
  for (const NodeId id : cluster_.nodes()) cluster_.process(id).set_allocated_bytes(1);
}

void MemoryClient::begin_round() {
  check_accounts(cluster_);
  const NodeId burdened = rng_.pick(cluster_.nodes());
  for (const NodeId id : cluster_.nodes()) {
    cluster_.process(id).set_allocated_bytes(id == burdened ? kBufferBytes : 1);
  }
  connection_ = std::make_unique<Conversation>(cluster_, 1, rng_.pick(cluster_.nodes()));
  const std::string begin = "redis.call('flushdb') redis.call('set', 'round', ARGV[1]) return 0";
  ask({{"DEL", kEndlessFeed}, {"CONFIG", "SET", "maxmemory-policy", policy_}},
      [=, this](std::int64_t) {
        ask({{"EVAL", begin, "0", std::to_string(++round_)},
             {"FEED", "CREATE", "bounded", "key:", "VALUES", "600", "MAXBYTES", "2048"},
             {"FEED", "CREATE", kEndlessFeed, "fed", "VALUES", "4000"}},
            [this](std::int64_t) {
              run_script(script_that_writes("key:", kFittingKeys), [this](std::int64_t) {
                later(std::chrono::milliseconds(600), [this] { check_fitting_keys(); });
              });
            });
      });
}

void MemoryClient::check_fitting_keys() {
  run_script("return #redis.call('keys', 'key:*')", [this](std::int64_t count) {
    if (count >= 0 && count != kFittingKeys) {
      throw Monitor::Violation("a key was evicted although the data fits");
    }
    counters_.add("keys that fit stayed", count >= 0 ? 1 : 0);
    if (rng_.chance(0.4)) return fill_feed();
    if (rng_.chance(0.3)) return trim_sorted_set();
    run_script(script_that_writes("key:more", rng_.chance(0.5) ? 20 : 80), [this](std::int64_t) {
      later(std::chrono::milliseconds(300), [this] { fill_feed(); });
    });
  });
}

void MemoryClient::trim_sorted_set() {
  run_script(
      "for i = 1, 400 do redis.call('zadd', 'events', i, i) end redis.call('expire', 'events', "
      "9999) "
      "return redis.call('zremrangebyrank', 'events', 0, 299)",
      [this](std::int64_t removed) {
        counters_.add("sorted sets trimmed", removed > 0 ? 1 : 0);
        fill_feed();
      });
}

void MemoryClient::fill_feed() {
  const std::string script =
      "redis.call('setrange', 'fed', 3999, 'v') return redis.call('xlen', '" +
      std::string(kEndlessFeed) + "')";
  run_script(script, [this](std::int64_t entries) {
    if (entries > kFeedEntriesMax) throw Monitor::Violation("a feed has outgrown maxmemory");
    entries < 0 ? later(
                      std::chrono::milliseconds(100), [this] { begin_round(); })
                : fill_feed();
  });
}

void MemoryClient::check_limit() {
  const auto fits = [this] {
    const kv::StateMachine* machine =
        cluster_.leader() ? machine_at(cluster_, cluster_.leader()) : nullptr;
    if (machine == nullptr || machine->needs_sweep()) return false;
    const raft::Membership membership = cluster_.membership();
    return !machine->eviction().settings().has_policy() ||
           std::ranges::all_of(membership.members, [&](const raft::Member& member) {
             return !member.votes || !cluster_.is_up(member.id) ||
                    machine->memory() <= maxmemory_of(member.id);
           });
  };
  if (!cluster_.run_until(fits, std::chrono::seconds(30))) {
    throw Monitor::Violation("the data does not shrink to the smallest maxmemory");
  }
}

void MemoryClient::run_script(const std::string& body, Then then) {
  const std::string guard = "if redis.call('get', 'round') ~= ARGV[1] then return -1 end ";
  ask({{"EVAL", guard + body, "0", std::to_string(round_)}}, std::move(then));
}

void MemoryClient::later(Duration at_most, std::function<void()> then) {
  constexpr std::uint64_t kEvent = std::uint64_t{59} << 56;  // for Events::at()
  cluster_.events().after(rng_.between(Duration(0), at_most), kEvent,
                          [this, alive = alive_, then = std::move(then)] {
                            if (*alive && !stopped_) then();
                          });
}

void MemoryClient::ask(const Conversation::Commands& commands, Then then) {
  connection_->ask(commands, [this, then = std::move(then)](const auto& reply) {
    const std::string& error = connection_->error();
    if (!reply || !error.empty()) {
      counters_.add("writes refused by a small maxmemory",
                    is_error(error, resp::ErrorCode::kOutOfMemory) ? 1 : 0);
      return later(std::chrono::milliseconds(300), [this] { begin_round(); });
    }
    const auto* number = std::get_if<std::int64_t>(&reply->value);
    then(number == nullptr ? 0 : *number);
  });
}

void check_accounts(Cluster& cluster) {
  for (const NodeId id : cluster.nodes()) {
    const kv::StateMachine* machine = machine_at(cluster, id);
    if (machine != nullptr && !machine->has_right_account()) {
      throw Monitor::Violation("the account of memory is wrong at node " +
                               std::to_string(id.value()));
    }
  }
}

}  // namespace holdfast::sim
