// Eviction scenarios with more data than a random run writes: megabytes, or tens of thousands of
// keys.

#include <algorithm>
#include <array>
#include <utility>

#include "kv/state/eviction.hpp"
#include "resp/errors.hpp"
#include "scenarios/kv_suite.hpp"
#include "sim/conversation.hpp"

namespace holdfast::sim {

namespace {

using Commands = Conversation::Commands;

// These scenarios use a small `maxmemory`, which leaves little headroom for the writes in flight.
// So the batches of writes must be small too.
constexpr std::uint64_t kSmallestMaxmemory = 4 << 20;
constexpr std::size_t kBatchBytes = 64 << 10;
constexpr std::size_t kLongValueBytes = 8000;
constexpr std::size_t kValuesThatFit = kSmallestMaxmemory / kLongValueBytes;
constexpr Duration kEvictionTime = std::chrono::seconds(10);

// Three servers, of which one has less memory than the others.
KvSetting with_little_memory(const ScenarioRun& run) {
  const std::uint64_t small = run.seed % 3 + 1;
  return {.servers = 3,
          .max_raft_state = kSmallestMaxmemory,
          .configure = [small](NodeId id, node::Options& options) {
            options.maxmemory = kSmallestMaxmemory * (id.value() == small ? 1 : 2);
            options.replica.batch_bytes_max = kBatchBytes;
          }};
}

const kv::StateMachine& state_at(KvSuite& kv, NodeId server) {
  return kv.cluster().process(server).program()->node()->replica().machine();
}

std::uint64_t cached_bytes_at(KvSuite& kv, NodeId server) {
  return state_at(kv, server).eviction().caches().front().bytes;
}

// Waits until all nodes have converged on the newest rules version (kv::kRules). A new cluster
// needs a moment to activate that version, and eviction depends on it.
void await_one_state(KvSuite& kv) {
  kv.wait_until([&] {
    return kv.cluster().has_converged() &&
           state_at(kv, kv.cluster().leader()).rules() == kv::kRules;
  });
}

// Sends a pipeline, and returns the first error among its replies, or an empty text.
std::string first_error(KvSuite& kv, NodeId server, const Commands& commands) {
  bool is_answered = false;
  Conversation conversation(kv.cluster(), 0, server);
  conversation.ask(commands, [&](const std::optional<resp::Value>& reply) {
    KvSuite::require(reply.has_value(), "a server closed a connection");
    is_answered = true;
  });
  kv.wait_until([&] { return is_answered; });
  return conversation.error();
}

void execute(KvSuite& kv, NodeId server, const Commands& commands) {
  const std::string error = first_error(kv, server, commands);
  KvSuite::require(error.empty(), commands.back().front() + " got the error " + error);
}

void execute(KvSuite& kv, const Commands& commands) {
  execute(kv, kv.rng().pick(kv.servers()), commands);
}

void set_for_cluster(KvSuite& kv, const std::string& setting, const std::string& value) {
  await_one_state(kv);
  execute(kv, {{"CONFIG", "SET", setting, value}});
  await_one_state(kv);
}

Commands expiring_writes(const std::string& prefix, std::size_t count, std::size_t value_bytes) {
  Commands commands;
  for (std::size_t number = 0; number < count; ++number) {
    commands.push_back(
        {"SET", prefix + std::to_string(number), std::string(value_bytes, 'v'), "EX", "9999"});
  }
  return commands;
}

void whole_store_with_crashes(ScenarioRun& run) {
  constexpr int kCrashes = 3;
  KvSuite kv(run, with_little_memory(run));
  // Give all messages the same delay, so that they keep their order as over TCP. With reordering, a
  // follower would have to resend most of the hundred batches that it forwards at once.
  NetworkConditions in_order;
  in_order.delay_max = in_order.delay_min;
  kv.cluster().network().set_conditions(in_order);
  const std::string policy =
      kv.rng().pick(std::vector{"allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru",
                                "volatile-lfu", "volatile-random", "volatile-ttl"});
  set_for_cluster(kv, "maxmemory-policy", policy);
  const auto clerk = kv.clerk();
  const bool spares_lasting_keys = policy.starts_with("volatile");
  if (spares_lasting_keys) kv.put(*clerk, "job", "kept");
  for (int round = 0; round < kCrashes; ++round) {
    const NodeId down = kv.rng().pick(kv.servers());
    kv.cluster().crash(down, kv.rng().chance(0.5));
    execute(kv, kv.rng().pick(kv.cluster().others(down)),
            expiring_writes(std::to_string(round) + ":", 2 * kValuesThatFit, kLongValueBytes));
    kv.cluster().start(down);
    const auto fits = [&] {
      return kv.cluster().has_converged() && cached_bytes_at(kv, down) <= kSmallestMaxmemory;
    };
    KvSuite::require(kv.within(kEvictionTime, fits), "the data exceeds the smallest maxmemory");
    kv.sleep(KvSuite::kElection);
    KvSuite::require(cached_bytes_at(kv, down) > kSmallestMaxmemory / 2, "too much was evicted");
  }
  if (spares_lasting_keys) kv.expect(*clerk, "job", "kept");
  kv.end();
}

// The stream of a feed can't be evicted, so writes must be refused when it fills the memory.
void feed_fills_the_memory(ScenarioRun& run) {
  constexpr std::size_t kWritesAtOnce = 32;
  KvSuite kv(run, with_little_memory(run));
  set_for_cluster(kv, "maxmemory-policy", "allkeys-lru");
  execute(kv, {{"FEED", "CREATE", "changes", "k", "VALUES", std::to_string(kLongValueBytes)}});
  const NodeId server = kv.rng().pick(kv.servers());
  const Commands writes = expiring_writes("k", kWritesAtOnce, kLongValueBytes);
  std::size_t written = 0;
  const auto is_full = [&] {
    return resp::classify_error(first_error(kv, server, writes)).code ==
           resp::ErrorCode::kOutOfMemory;
  };
  for (; !is_full(); written += kWritesAtOnce) {
    KvSuite::require(written < 3 * kValuesThatFit, "a feed has outgrown maxmemory");
  }
  KvSuite::require(written > kValuesThatFit / 2, "writes were refused too early");
  kv.end();
}

// Writes must not wait for eviction while a cache shrinks to a much lower budget. It is the new
// setting that has put the cache over its budget, not the writes.
void writes_pass_a_shrinking_cache(ScenarioRun& run) {
  constexpr std::size_t kKeys = 20'000;
  constexpr std::uint64_t kBudget = 16 << 10;
  KvSuite kv(run, {.servers = 3});
  await_one_state(kv);
  execute(kv, expiring_writes("c", kKeys, 1));
  const bool leader_changes = run.seed % 2 == 0;
  if (leader_changes) {
    set_for_cluster(kv, "caches", "prefix=c budget=1gb");
    kv.sleep(KvSuite::kElection);  // lets the nodes index the cache's keys for eviction
  }
  const NodeId first_leader = kv.cluster().leader();
  const NodeId server = kv.rng().pick(kv.cluster().others(first_leader));
  execute(kv, server, {{"CONFIG", "SET", "caches", "prefix=c budget=" + std::to_string(kBudget)}});
  if (leader_changes) kv.cluster().crash(first_leader, false);
  execute(kv, server, {{"SET", "job", "1"}});
  kv.note("cache_bytes_after_the_write", cached_bytes_at(kv, server));
  KvSuite::require(cached_bytes_at(kv, server) > 4 * kBudget,
                   "a write waited until the cache had shrunk");
  const auto fits = [&] { return cached_bytes_at(kv, server) <= kBudget; };
  KvSuite::require(kv.within(kEvictionTime, fits), "the cache does not shrink to its budget");
  kv.end();
}

}  // namespace

std::span<const Scenario> kv_eviction() {
  static constexpr auto kScenarios = std::to_array<Scenario>({
      {"WholeStoreIsEvicted", "holdfast",
       "any maxmemory-policy keeps the data within the smallest maxmemory, while servers crash",
       whole_store_with_crashes},
      {"FeedFillsTheMemory", "holdfast", "a feed that fills maxmemory makes writes get OOM",
       feed_fills_the_memory},
      {"WritesPassAShrinkingCache", "holdfast",
       "writes go on while a cache that is far above its budget shrinks",
       writes_pass_a_shrinking_cache},
  });
  return kScenarios;
}

}  // namespace holdfast::sim
