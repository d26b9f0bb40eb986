#include "sim/cache_client.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/state/eviction.hpp"

namespace holdfast::sim {

namespace {

// A key takes at least 64 bytes, so fewer than half of kCachedKeys fit into the budget.
constexpr std::int64_t kCachedKeys = 32;
constexpr const char* kCacheBudget = " budget=1kb";
constexpr int kBudgetAttempts = 20;

}  // namespace

void CacheClient::stop() {
  timers_.cancel();
  checker_.reset();
  writer_.reset();
}

void CacheClient::begin_round() {
  ++round_;
  writer_.reset();
  checker_ = connect();
  const std::string policy = rng_.pick(std::vector{"lru", "lfu", "ttl", "random"});
  ask({{"CONFIG", "SET", "caches", "prefix=" + prefix() + kCacheBudget + " policy=" + policy}},
      [this](std::int64_t) { write_neighbours(); });
}

// Writes two keys that are just outside the cache, and so must never be evicted:
// - A key with the cache's prefix, but in database 1. A sharded store lacks MOVE, so needs SELECT.
// - A key with a shorter prefix.
void CacheClient::write_neighbours() {
  const std::vector<std::string> set{"SET", prefix(), "kept"};
  Commands commands = world_.plan().shards > 1
                          ? Commands{{"SELECT", "1"}, set, {"SELECT", "0"}}
                          : Commands{{"MULTI"}, set, {"MOVE", prefix(), "1"}, {"EXEC"}};
  commands.push_back({"SET", neighbour(), "kept"});
  ask(commands, [this](std::int64_t) { overflow(); });
}

void CacheClient::overflow() {
  Commands commands;
  for (std::int64_t number = 0; number < kCachedKeys; ++number) {
    const std::string key = prefix() + std::to_string(number);
    const Commands writes{{"SET", key, "v"}, {"SET", key, "v", "EX", "9999"}, {"RPUSH", key, "v"}};
    commands.push_back(rng_.pick(writes));
  }
  if (rng_.chance(0.3))
    return ask(commands, [this](std::int64_t) { await_budget(kBudgetAttempts); });
  writer_ = connect();
  writer_->ask(commands, [](const auto&) {});
  later(std::chrono::milliseconds(rng_.chance(0.5) ? 3 : 30), [this] { end_declaration(); });
}

// Polls until the cache has shrunk to its budget. Faults can delay the eviction indefinitely, so
// running out of attempts is not a failure.
void CacheClient::await_budget(int attempts) {
  ask({with_all_keys("TOUCH")}, [this, attempts](std::int64_t count) {
    const bool fits = count < kCachedKeys / 2;
    world_.counters().add("caches that shrank to their budgets", fits ? 1 : 0);
    if (fits || attempts == 0) return check_neighbours();
    later(std::chrono::milliseconds(50), [this, attempts] { await_budget(attempts - 1); });
  });
}

// Removes the cache from the setting `caches`, and checks that no key is evicted afterwards, not
// even by an eviction that was already in flight. The initial key count is read directly from the
// state machines. A counting command would run after such an eviction, and so would miss the loss.
void CacheClient::end_declaration() {
  ask({{"CONFIG", "SET", "caches", ""}}, [this](std::int64_t) {
    count_keys(keys_in_states_without_caches(), [this](std::int64_t count) {
      count_keys(count, [this](std::int64_t) { check_neighbours(); });
    });
  });
}

std::int64_t CacheClient::keys_in_states_without_caches() {
  if (world_.plan().shards > 1 || world_.keys_may_expire_early()) return 0;
  std::int64_t most = 0;
  for (const NodeId id : world_.cluster().nodes()) {
    const kv::StateMachine* state = world_.cluster().state_of(id);
    if (state == nullptr || !state->eviction().caches().empty()) continue;
    std::int64_t count = 0;
    for (std::int64_t number = 0; number < kCachedKeys; ++number)
      count += state->keyspace(0).find(prefix() + std::to_string(number)) != nullptr ? 1 : 0;
    most = std::max(most, count);
  }
  return most;
}

// Checks that at least `at_least` keys remain. The DEL changes nothing, but makes the pipelined
// EXISTS go through the log, behind any eviction that is already there.
void CacheClient::count_keys(std::int64_t at_least, Then then) {
  ask({{"DEL", prefix() + "none"}, with_all_keys("EXISTS")},
      [at_least, then = std::move(then)](std::int64_t count) {
        if (count < at_least) throw Monitor::Violation("a key was evicted from no cache");
        then(count);
      });
}

void CacheClient::check_neighbours() {
  const auto require_one = [](std::int64_t count) {
    if (count != 1) throw Monitor::Violation("a key beside a cache has vanished");
  };
  ask({with_all_keys("DEL"), {"DEL", neighbour()}}, [this, require_one](std::int64_t count) {
    require_one(count);
    ask({{"SELECT", "1"}, {"DEL", prefix()}}, [this, require_one](std::int64_t moved) {
      require_one(moved);
      world_.counters().add("caches overflowed", 1);
      later(std::chrono::seconds(1), [this] { begin_round(); });
    });
  });
}

std::vector<std::string> CacheClient::with_all_keys(const char* command) const {
  std::vector<std::string> words{command};
  for (std::int64_t number = 0; number < kCachedKeys; ++number) {
    words.push_back(prefix() + std::to_string(number));
  }
  return words;
}

std::unique_ptr<Conversation> CacheClient::connect() {
  return std::make_unique<Conversation>(world_.any_node(rng_), client_);
}

void CacheClient::later(Duration at_most, std::function<void()> then) {
  timers_.after(rng_.between(Duration(0), at_most), std::move(then));
}

void CacheClient::ask(const Commands& commands, Then then) {
  checker_->ask(commands, [this, then = std::move(then)](const auto& reply) {
    if (!reply || !checker_->error().empty()) {
      return later(std::chrono::milliseconds(500), [this] { begin_round(); });
    }
    const auto* number = std::get_if<std::int64_t>(&reply->value);
    then(number == nullptr ? 0 : *number);
  });
}

}  // namespace holdfast::sim
