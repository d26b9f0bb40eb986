#include "sim/clients.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "lincheck/check.hpp"
#include "sim/any_node_check.hpp"
#include "sim/cache_client.hpp"
#include "sim/clock_jumps.hpp"
#include "sim/folder_checks.hpp"
#include "sim/message_client.hpp"
#include "sim/pipeline_client.hpp"
#include "sim/refused_client.hpp"
#include "sim/restart_checks.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

std::size_t occurrences(std::string_view text, std::string_view part) {
  std::size_t count = 0;
  for (auto at = text.find(part); at != std::string_view::npos; at = text.find(part, at + 1))
    ++count;
  return count;
}

}  // namespace

Clients::Clients(World& world)
    : world_(world), plan_(world.plan()), recorder_(world.planned_cluster(plan_.observed)) {
  if (!plan_.has_clients) return;
  // SettingsDrift normally varies `maxmemory-policy`. With `has_low_limits` it varies `caches`
  // instead, because a policy would evict the clients' keys. If `has_caches` is set too, there is
  // no drift, because CacheClient controls `caches`.
  if (plan_.has_drift && !(plan_.has_low_limits && plan_.has_caches))
    drift_.emplace(plan_.has_low_limits, Rng(plan_.seed + 80));
  world.configure([this](ShardId shard, NodeId id, node::Options& options) {
    if (plan_.has_low_limits) options.maxmemory = RefusedClient::kMaxmemory;
    if (plan_.has_small_memory) options.maxmemory = MemoryClient::maxmemory_of(id);
    if (drift_ && shard == kHomeShard) drift_->choose(id, options);
  });
  Rng rng(plan_.seed + 77);
  if (plan_.has_small_memory) {
    memory_client_ = add<MemoryClient>(world, rng.fork());
  } else {
    add_recorded_clients(rng);
  }
  add_special_clients(rng);
}

template <class Kind, class... Args>
Kind* Clients::add(Args&&... args) {
  auto client = std::make_unique<Kind>(std::forward<Args>(args)...);
  Kind* added = client.get();
  clients_.push_back(std::move(client));
  return added;
}

void Clients::add_recorded_clients(Rng& rng) {
  // Pipelining clients use no lists, sets or sorted sets. A broken connection leaves the outcomes
  // of a whole pipeline unknown, and that many possible pushes and pops would make the
  // linearizability check too slow.
  Mix pipelined = plan_.mix;
  pipelined.list = pipelined.set = pipelined.sorted_set = 0;
  for (std::uint64_t number = 1; number <= plan_.clerks + plan_.pipeliners; ++number) {
    const bool is_clerk = number <= plan_.clerks;
    const Operations operations(is_clerk ? plan_.mix : pipelined, number, rng.fork());
    if (is_clerk) {
      const client::ClerkOptions options{
          .deadline = 15s, .try_timeout = 1s, .seed = rng.seed() | 1};
      add<ClerkClient>(world_.cluster(), recorder_, operations, number, options, plan_.pace,
                       rng.fork());
      continue;
    }
    const PipelineOptions options{.exactly_once = rng.chance(0.4),
                                  .cluster_aware = rng.chance(0.3)};
    add<PipelineClient>(world_, recorder_, operations, number, options, plan_.pace, rng.fork());
  }
  for (const char family : std::string_view("akkcmxlsz")) {
    if (world_.rng().chance(0.5)) world_.moves().keep_moving(key_of(family, 0));
  }
}

// Adds the clients that can't cope with a network partition, because they have no timeouts or very
// short ones. They get numbers above World::kClientsMax, which are never cut off.
void Clients::add_special_clients(Rng& rng) {
  std::uint64_t number = std::max<std::uint64_t>(clients_.size(), World::kClientsMax);
  stale_reader_ = add<StaleReader>(world_, ++number, plan_.mix.keys, rng.fork());
  for (std::size_t i = 0; i < plan_.queue_clients; ++i) {
    const bool exactly_once = i % 4 < 2;
    const auto role = i % 2 == 0 ? QueueClient::Role::kProducer : QueueClient::Role::kWorker;
    add<QueueClient>(world_, recorder_, jobs_[exactly_once], ++number, role, exactly_once,
                     rng.fork());
    world_.moves().keep_moving(QueueClient::key(exactly_once));
  }
  for (std::size_t i = 0; i < plan_.message_clients; ++i)
    add<MessageClient>(world_, ++number, rng.fork());
  if (plan_.has_feed) feed_client_ = add<FeedClient>(world_, ++number, rng.fork());
  if (plan_.has_caches) add<CacheClient>(world_, ++number, rng.fork());
  if (plan_.has_low_limits) add<RefusedClient>(world_, ++number, rng.fork());
  for (std::size_t i = 0; i < plan_.backlog_clients; ++i)
    backlog_clients_.push_back(add<BacklogClient>(world_, ++number, rng.fork()));
}

void Clients::run() {
  for (const auto& client : clients_) client->start();
  if (drift_) drift_->watch(world_.cluster());
  world_.run_for(plan_.duration);
  // A sharded store gets extra time here to recover from the faults, while the clients still run.
  // An unsharded store must recover within the time limit of check_progress().
  if (plan_.shards > 1) world_.recover();
  for (const auto& client : clients_) client->stop();
  check_progress();
  // Remove any full cache that CacheClient has left behind, because it would block slot moves.
  if (plan_.has_caches && plan_.shards > 1) world_.insist({"CONFIG", "SET", "caches", ""});
  world_.await_turn();
  world_.settle();
  check_data();
  if (plan_.has_clock_jumps) check_clock_jumps(world_);
  check_nodes();
}

void Clients::check_progress() {
  constexpr Duration kProgressTime = 5s;
  constexpr Duration kAnswerTime = 40s;  // longer than the 15 s after which a Clerk gives up
  if (memory_client_ != nullptr) world_.insist({"DEL", MemoryClient::kEndlessFeed});
  const Instant healed = world_.now();
  world_.insist({"SET", "progress", "made"});
  // Skip the time limit if the plan has workloads, because they may keep a shard down.
  if (plan_.workloads.empty() && world_.now() > healed + kProgressTime)
    throw World::Violation("no progress after healing");
  const auto are_idle = [&] { return std::ranges::all_of(clients_, &Client::is_idle); };
  if (!world_.run_until(are_idle, kAnswerTime))
    throw World::Violation("a client got no answer\n" + world_.describe());
}

void Clients::check_data() {
  check_accounts(world_);
  if (memory_client_ != nullptr) memory_client_->check_limit();
  if (feed_client_ != nullptr) feed_client_->check_copy();
  for (BacklogClient* client : backlog_clients_) client->check_contents();
  for (const auto& [exactly_once, jobs] : jobs_) {
    if (jobs.put() == 0) continue;
    jobs.check(texts_of(world_.insist({"LRANGE", QueueClient::key(exactly_once), "0", "-1"})),
               !exactly_once && world_.has_lost_machine());
  }
  check_appends();
  check_expired();
  check_history();
}

// Runs the final checks of the nodes' behavior. Some of them wait for timeouts, which is slow to
// simulate with many nodes, so those run only for some seeds.
void Clients::check_nodes() {
  AnyNodeCheck any_node(world_);
  if (plan_.queue_clients > 0) any_node.check_waiters();
  if (plan_.message_clients > 0)
    any_node.check_subscribers(MessageClient::kChannel,
                               plan_.shards == 1 || world_.rng().chance(0.2));
  if (drift_) return drift_->check_restarts(world_.cluster(), world_.counters());
  if (plan_.has_small_memory || !any_node.is_steady()) return;
  const std::uint64_t draw = world_.rng().below(6);
  if (draw == 0) check_new_user_after_restart(world_);
  if (draw == 1) check_replies_at_stop(world_);
  if (draw == 2) check_deleted_folders(world_);
}

// Checks that the short-lived keys expire. The clients have stopped writing, so the leader must
// propose the expiry on its own.
void Clients::check_expired() {
  // This exceeds the longest TTL, even on the node with the slowest clock.
  constexpr Duration kExpiryTime = 3s;
  const Instant end = world_.now() + kExpiryTime;
  for (const auto& client : clients_) {
    const auto key = client->short_lived_key();
    const auto exists = [&] {
      return !std::holds_alternative<resp::Value::Null>(read(*key).value);
    };
    if (!key || !exists()) continue;
    world_.run_for(std::max(end - world_.now(), Duration()));
    if (exists()) throw World::Violation("a key still exists long after its expiry time: " + *key);
  }
}

void Clients::check_appends() {
  for (const auto& [key, appends] : recorder_.appends()) {
    // Check only the append-only keys, whose names begin with 'a' or 'o'.
    if (key[0] != 'a' && key[0] != 'o') continue;
    const std::string text = client::text_in(read(key));
    if (key[0] == 'a') stale_reader_->check(key, text, recorder_.history());
    const auto demand = [&](const std::vector<std::string>& parts, std::size_t least,
                            std::size_t most, const char* what) {
      for (const std::string& part : parts) {
        const std::size_t found = occurrences(text, part);
        if (found >= least && found <= most) continue;
        throw World::Violation(
            fmt::format("{} append {} occurs {} times in {}", what, part, found, key));
      }
    };
    demand(appends.acknowledged, 1, 1, "an acknowledged");
    demand(appends.unknown, 0, 1, "an unknown");
    demand(appends.refused, 0, 0, "a refused");
  }
}

void Clients::check_history() {
  lincheck::Options options;
  options.steps_max = 20'000'000;
  options.memory_bytes_max = 128 << 20;
  lincheck::History history = recorder_.history();
  for (lincheck::Operation& operation : history) {
    if (operation.expires_ns && world_.keys_may_expire_early())
      operation.expires_ns = operation.call_ns;
  }
  const lincheck::Result checked = lincheck::check_kv(history, options);
  if (checked.verdict == lincheck::Verdict::kNotLinearizable)
    throw World::Violation("the history is not linearizable:\n" + checked.text(history));
  if (checked.verdict == lincheck::Verdict::kUnknown)
    world_.counters().add("checks of histories cut short");
}

lincheck::History Clients::finish() {
  Counters& counters = world_.counters();
  recorder_.report_open();
  counters.add("operations answered", recorder_.acknowledged());
  counters.add("operations of unknown outcome", recorder_.unknown());
  counters.add("operations refused", recorder_.refused());
  for (const Jobs& jobs : jobs_ | std::views::values) {
    counters.add("jobs put into queues", jobs.put());
    counters.add("jobs taken by workers", jobs.taken());
  }
  return recorder_.history();
}

}  // namespace holdfast::sim
