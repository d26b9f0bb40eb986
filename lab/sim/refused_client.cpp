#include "sim/refused_client.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/core/common_replies.hpp"
#include "sim/queue_client.hpp"
#include "sim/recorder.hpp"

namespace holdfast::sim {

namespace {

// Lua code that runs the commands in ARGV. Each command is preceded by its number of words.
constexpr const char* kCallAll =
    "local at = 1 while at <= #ARGV do local words = tonumber(ARGV[at]) "
    "redis.pcall(unpack(ARGV, at + 1, at + words)) at = at + words + 1 end ";

// Each of these scripts exceeds a different limit.
constexpr const char* kTooMuchWork = "for i = 1, 9 do redis.call('flushall') end";
constexpr const char* kEndless = "while true do end";
constexpr const char* kLongMessage = "redis.call('publish', 'nobody', ('x'):rep(20000))";
constexpr const char* kLongString = "local text = ('x'):rep(1100000)";
// This script exceeds a limit only when it runs in a transaction.
constexpr const char* kLongReply = "return ('x'):rep(20000)";

}  // namespace

void RefusedClient::stop() {
  timers_.cancel();
  free_memory();
  first_.reset();
  second_.reset();
}

void RefusedClient::next() {
  free_memory();
  second_.reset();
  if (!has_limits_) return set_limits();
  if (rng_.chance(0.15)) return run_away();
  if (rng_.chance(0.7)) return exceed_limit();
  rng_.chance(0.5) ? act_as_deleted_user() : fill_memory();
}

void RefusedClient::pause() {
  const Duration time = rng_.between(Duration(0), std::chrono::milliseconds(300));
  timers_.after(time, [this] { next(); });
}

// Lowers the cluster's limits, but keeps them high enough for the requests of the other clients.
void RefusedClient::set_limits() {
  first_ = connect();
  ask(*first_,
      {{"CONFIG", "SET", "max-work-ms", "3", "max-reply-bytes", "16kb", "max-script-memory",
        "1mb"}},
      [this] {
        has_limits_ = true;
        pause();
      });
}

Conversation::Commands RefusedClient::draw_damage() {
  const std::string number = std::to_string(rng_.below(3));
  const Commands all{{"DEL", "a" + number, "k" + number, "l{l}" + number},
                     {"APPEND", "a" + number, "[damage]"},
                     {"SETRANGE", "a" + number, "1", "damage"},
                     {"SET", "k" + number, "[damage]", "PX", "1"},
                     {"INCR", "c" + number},
                     {"MSET", "m{m}0", "[damage]", "m{m}1", "[damage]"},
                     {"PERSIST", "x{x}" + number},
                     {"PEXPIRE", "s" + number, "1"},
                     {"RENAME", "z" + number, "new" + number},
                     {"LMOVE", "l{l}0", "l{l}1", "LEFT", "RIGHT"},
                     {"SADD", "s" + number, "0", "1", "2"},
                     {"ZPOPMIN", "z" + number},
                     {"RPUSH", QueueClient::key(true), "damage"},
                     {"LPOP", QueueClient::key(false)},
                     {"INCR", "number"},
                     {"PUBLISH", "numbers", "-1"},
                     {"MOVE", "c" + number, "1"},
                     {"SWAPDB", "0", number},
                     {"FLUSHDB"}};
  Commands damage;
  for (std::uint64_t left = rng_.between(1, 6); left > 0; --left) damage.push_back(rng_.pick(all));
  if (world_.plan().shards == 1) return damage;
  // Keep only the commands for one slot. A sharded store would reject a cross-slot request before
  // it reaches the limit under test.
  const auto slot_of = [](const auto& words) { return words.size() > 1 ? key_slot(words[1]) : 0; };
  std::erase_if(
      damage, [&, slot = slot_of(damage[0])](const auto& words) { return slot_of(words) != slot; });
  return damage;
}

void RefusedClient::exceed_limit() {
  Commands commands = draw_damage();
  const bool is_transaction = rng_.chance(0.5);
  // kTooMuchWork calls FLUSHALL, which scripts can't use in a sharded store.
  const char* work = world_.plan().shards > 1 ? kLongMessage : kTooMuchWork;
  const std::string end = rng_.chance(0.05) ? kEndless
                          : is_transaction
                              ? rng_.pick(std::vector{work, kLongMessage, kLongReply})
                              : rng_.pick(std::vector{work, kLongMessage, kLongString});
  if (is_transaction) {
    commands.insert(commands.begin(), {"MULTI"});
    commands.push_back({"EVAL", end, "0"});
    commands.push_back({"EXEC"});
  } else {
    std::vector<std::string> script{"EVAL", kCallAll + end, "0"};
    for (const auto& words : commands) {
      script.push_back(std::to_string(words.size()));
      script.insert(script.end(), words.begin(), words.end());
    }
    commands = {script};
  }
  first_ = connect();
  expect_refusal(*first_, commands, "a request above a limit");
}

// Tests that an endless script gets throttled.
//
// First, turn `runaway-script-guard` off and on, to clear earlier throttling. Lasting throttling
// would stop this client's other scripts before they reach the limits that they test.
void RefusedClient::run_away() {
  first_ = connect();
  const std::vector<std::string> call{rng_.chance(0.7) ? "EVAL" : "EVAL_RO", kEndless, "0"};
  ask(*first_,
      {{"CONFIG", "SET", "runaway-script-guard", "no"},
       {"CONFIG", "SET", "runaway-script-guard", "yes"}},
      [this, call] { repeat_endless(call, 0); });
}

void RefusedClient::repeat_endless(const std::vector<std::string>& call, int full_runs) {
  // Throttling normally begins after three full runs. More are tolerated, because a delayed CONFIG
  // SET, a snapshot or a clock jump may each make the store count from zero again.
  constexpr int kFullRunsMax = 12;
  if (full_runs > kFullRunsMax) throw Monitor::Violation("an endless script is not throttled");
  first_->ask({call}, [this, call, full_runs, asked = world_.now()](const auto& reply) {
    const std::string* error = reply ? error_text(*reply) : nullptr;
    if (error != nullptr && error->contains("throttled")) return await_full_run(call, 0);
    if (error == nullptr || !error->contains("ms of work")) return pause();
    // After a slow reply, count from zero again. The runs were then far enough apart to leave time
    // for other clients, so the store need not throttle the script.
    const bool was_slow = world_.now() - asked > std::chrono::milliseconds(50);
    repeat_endless(call, was_slow ? 0 : full_runs + 1);
  });
}

// Checks that throttling ends, by repeating the script until it gets a full run again.
void RefusedClient::await_full_run(const std::vector<std::string>& call, int throttled_runs) {
  constexpr int kThrottledRunsMax = 60;
  if (throttled_runs > kThrottledRunsMax) throw Monitor::Violation("a throttle does not end");
  first_->ask({call}, [this, call, throttled_runs](const auto& reply) {
    const std::string* error = reply ? error_text(*reply) : nullptr;
    if (error == nullptr || !error->contains("throttled")) {
      if (error != nullptr && error->contains("ms of work"))
        world_.counters().add("scripts: a throttle has ended");
      return pause();
    }
    timers_.after(std::chrono::milliseconds(20),
                  [this, call, throttled_runs] { await_full_run(call, throttled_runs + 1); });
  });
}

void RefusedClient::act_as_deleted_user() {
  const std::string user = "user" + std::to_string(++users_);
  first_ = connect();
  second_ = connect();
  const auto use = [this] {
    if (users_ % 2 == 1)
      return expect_refusal(*second_, {{"GET", "forbidden"}}, "a read of a deleted user");
    expect_refusal(*second_, {{"SET", "forbidden", "1"}}, "a write of a deleted user");
  };
  const auto remove = [this, user, use] { ask(*first_, {{"ACL", "DELUSER", user}}, use); };
  const auto read = [this, remove] { ask(*second_, {{"EXISTS", "forbidden"}}, remove); };
  const auto log_in = [this, user, read] { ask(*second_, {{"AUTH", user, "any"}}, read); };
  ask(*first_, {{"ACL", "SETUSER", user, "on", "nopass", "~*", "+@all"}}, log_in);
}

void RefusedClient::fill_memory() {
  full_node_ = world_.any_node(rng_);
  full_node_->cluster->process(full_node_->node).set_allocated_bytes(2 * kMaxmemory);
  const auto has_reserve = [](const kv::StateMachine* state) {
    return state != nullptr && kv::has(state->rules(), kv::feature::kWorkerReserve);
  };
  const bool all_have_reserve = has_reserve(full_node_->cluster->state_of(full_node_->node)) &&
                                std::ranges::all_of(world_.shards(), [&](ShardId shard) {
                                  return has_reserve(world_.newest_state(shard));
                                });
  if (!all_have_reserve) return pause();
  start_worker();
}

// Sends the writes with which the worker of a job queue starts, to the node whose memory is full.
void RefusedClient::start_worker() {
  first_ = std::make_unique<Conversation>(*full_node_, client_);
  first_->ask({{"SET", "{worker}lock", "token", "NX", "PX", "1000"},
               {"SADD", "{worker}names", "first"},
               {"DEL", "{worker}lock", "{worker}names"}},
              [this](const auto& /*reply*/) {
                if (first_->error().contains(kv::kOutOfMemoryCause))
                  throw Monitor::Violation("a worker can't start in a full store");
                pause();
              });
}

void RefusedClient::free_memory() {
  if (full_node_) full_node_->cluster->process(full_node_->node).set_allocated_bytes(1);
  full_node_.reset();
}

std::unique_ptr<Conversation> RefusedClient::connect() {
  return std::make_unique<Conversation>(world_.any_node(rng_), client_);
}

void RefusedClient::ask(Conversation& conversation, const Commands& commands,
                        std::function<void()> then) {
  conversation.ask(commands, [this, then = std::move(then)](const auto& reply) {
    reply&& error_text(*reply) == nullptr ? then() : pause();
  });
}

void RefusedClient::expect_refusal(Conversation& conversation, const Commands& commands,
                                   const char* what) {
  conversation.ask(commands, [this, what](const auto& reply) {
    if (reply && error_text(*reply) == nullptr) {
      throw Monitor::Violation(std::string(what) + " was executed");
    }
    pause();
  });
}

}  // namespace holdfast::sim
