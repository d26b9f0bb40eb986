#include "sim/run.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <ranges>
#include <set>

#include "base/check.hpp"
#include "lincheck/check.hpp"
#include "sim/any_node_check.hpp"
#include "sim/cache_client.hpp"
#include "sim/feed_client.hpp"
#include "sim/memory_client.hpp"
#include "sim/message_client.hpp"
#include "sim/pipeline_client.hpp"
#include "sim/queue_client.hpp"
#include "sim/refused_client.hpp"
#include "sim/settings_drift.hpp"
#include "sim/stale_reader.hpp"

namespace holdfast::sim {

namespace {

using Violation = Monitor::Violation;

constexpr std::uint64_t kCheckStepsMax = 20'000'000;
// How much memory a node may use above its limit for waiting requests: an empty queue accepts a
// write of any size, and replies are not counted in the limit.
constexpr std::size_t kPendingSlack = 1 << 20;

}  // namespace

ClusterOptions cluster_options(const Plan& plan, Observer* observer, SettingsDrift* drift,
                               ShardPlace place) {
  ClusterOptions options;
  options.nodes = plan.nodes + plan.spares;
  options.spares = plan.spares;
  options.restored = plan.restored;
  options.seed = plan.seed;
  options.conditions = plan.conditions;
  options.stream_conditions = plan.stream_conditions;
  options.disk_speed = plan.disk_speed;
  options.turn_time = plan.turn_time;
  options.skew_ppm_max = plan.skew_ppm_max;
  options.pending_bytes_max = plan.replica.pending_bytes_max + kPendingSlack;
  options.observer = observer;
  options.place = place;
  options.start = start_node([&plan, drift, shard = place.shard](NodeId id) {
    node::Options command_line;
    command_line.replica = plan.replica;
    command_line.id_is_given = true;
    if (plan.has_low_limits) command_line.maxmemory = RefusedClient::kMaxmemory;
    if (plan.has_small_memory) command_line.maxmemory = MemoryClient::maxmemory_of(id);
    if (shard) {
      command_line.shard = shard.value();
      command_line.shard_listen = address_of(id, shard);
    }
    if (drift != nullptr) drift->choose(id, command_line);
    if (id.value() > plan.nodes) return command_line;
    for (std::uint64_t n = 1; n <= plan.nodes; ++n) {
      command_line.cluster.emplace(NodeId(n), address_of(NodeId(n)));
    }
    return command_line;
  });
  return options;
}

namespace {

client::ClerkOptions clerk_options(std::uint64_t seed) {
  client::ClerkOptions options;
  options.seed = seed;
  options.deadline = std::chrono::seconds(15);
  options.try_timeout = std::chrono::seconds(1);
  return options;
}

// With `maxmemory`, a policy would evict the keys of the clients. CacheClient changes `caches`.
std::unique_ptr<SettingsDrift> make_drift(const Plan& plan) {
  if (!plan.has_drift || (plan.has_low_limits && plan.has_caches)) return nullptr;
  return std::make_unique<SettingsDrift>(plan.has_low_limits, Rng(plan.seed + 80));
}

class Run {
 public:
  Run(const Plan& plan, Observer* observer)
      : plan_(plan),
        drift_(make_drift(plan)),
        cluster_(cluster_options(plan, observer, drift_.get())),
        recorder_(cluster_),
        faults_(cluster_, plan, plan.clerks + plan.pipeliners, result_.counters) {}

  RunResult carry_out() {
    const ChecksThrow checks_throw;
    try {
      make_clients();
      run_with_faults();
      heal_and_check();
      check_history();
    } catch (const std::exception& broken) {
      result_.violation = broken.what();
    }
    finish();
    return std::move(result_);
  }

 private:
  void make_clients();
  void run_with_faults();
  void heal_and_check();
  resp::Value ask(client::ClerkCore::Kind kind, const std::vector<std::string>& args,
                  Duration at_most);
  resp::Value read(const std::string& key);
  bool swap_with(std::uint32_t database);
  void check_appends();
  void check_expired();
  void check_queues();
  void check_history();
  void finish();

  const Plan& plan_;
  RunResult result_;
  std::unique_ptr<SettingsDrift> drift_;  // null if the nodes keep their settings
  Cluster cluster_;
  Recorder recorder_;
  Faults faults_;
  std::map<bool, Jobs> jobs_;  // by whether the clients of the queue use ONCE
  std::vector<std::unique_ptr<Client>> clients_;
  std::unique_ptr<StaleReader> stale_reader_;
  FeedClient* feed_client_ = nullptr;      // one of clients_
  MemoryClient* memory_client_ = nullptr;  // the same
  std::uint32_t swapped_ = 0;              // its contents are in database 0 now; see read()
};

void Run::make_clients() {
  Rng rng(plan_.seed + 77);
  if (plan_.has_small_memory) {
    auto client = std::make_unique<MemoryClient>(cluster_, result_.counters, rng.fork());
    memory_client_ = client.get();
    clients_.push_back(std::move(client));
    stale_reader_ = std::make_unique<StaleReader>(cluster_, 2, plan_.mix.keys, rng.fork());
    return;
  }
  // If a connection breaks, the outcomes of a whole pipeline may be unknown. With so many possible
  // pushes and pops, a list would take too long to check.
  Mix pipelined = plan_.mix;
  pipelined.list = pipelined.set = pipelined.sorted_set = 0;
  for (std::uint64_t number = 1; number <= plan_.clerks + plan_.pipeliners; ++number) {
    const bool is_clerk = number <= plan_.clerks;
    Workload workload(is_clerk ? plan_.mix : pipelined, number, rng.fork());
    if (is_clerk) {
      // This is drawn before the call, because compilers evaluate arguments in different orders.
      const auto options = clerk_options(rng.seed() | 1);
      clients_.push_back(std::make_unique<ClerkClient>(cluster_, recorder_, std::move(workload),
                                                       number, options, plan_.pace, rng.fork()));
      continue;
    }
    PipelineOptions options;
    options.exactly_once = rng.chance(0.4);
    options.cluster_aware = rng.chance(0.3);
    options.meets_older_rules =
        plan_.begins_old ||
        std::ranges::count(plan_.faults, FaultKind::kOtherVersion, &Fault::kind) > 0;
    clients_.push_back(std::make_unique<PipelineClient>(cluster_, recorder_, std::move(workload),
                                                        number, options, plan_.pace, rng.fork()));
  }
  stale_reader_ =
      std::make_unique<StaleReader>(cluster_, clients_.size() + 2, plan_.mix.keys, rng.fork());
  const std::size_t others = clients_.size() + 2;
  for (std::size_t i = 0; i < plan_.queue_clients; ++i) {
    const bool exactly_once = i % 4 < 2;
    const auto role = i % 2 == 0 ? QueueClient::Role::kProducer : QueueClient::Role::kWorker;
    clients_.push_back(std::make_unique<QueueClient>(
        cluster_, recorder_, jobs_[exactly_once], others + i + 1, role, exactly_once, rng.fork()));
  }
  for (std::size_t i = 1; i <= plan_.message_clients; ++i) {
    clients_.push_back(std::make_unique<MessageClient>(
        cluster_, result_.counters, others + plan_.queue_clients + i, rng.fork()));
  }
  if (plan_.has_feed) {
    auto reader = std::make_unique<FeedClient>(cluster_, result_.counters, clients_.size() + 3,
                                               Rng(plan_.seed + 78));
    feed_client_ = reader.get();
    clients_.push_back(std::move(reader));
  }
  if (plan_.has_caches) {
    clients_.push_back(std::make_unique<CacheClient>(
        cluster_, result_.counters, clients_.size() + 3, Rng(plan_.seed + 79), plan_.has_drift));
  }
  if (!plan_.has_low_limits) return;
  cluster_.monitor().check_refusals(plan_.replica.limits, result_.counters);
  clients_.push_back(std::make_unique<RefusedClient>(cluster_, clients_.size() + 3, rng.fork()));
}

void Run::run_with_faults() {
  for (const NodeId id : cluster_.nodes()) {
    if (plan_.has_fragments) cluster_.process(id).fragment_heap();
  }
  cluster_.start_all();
  for (const auto& client : clients_) client->start();
  stale_reader_->start();
  faults_.schedule();
  if (drift_) drift_->watch(cluster_);
  cluster_.run_for(plan_.duration);
}

void Run::heal_and_check() {
  for (const auto& client : clients_) client->stop();
  stale_reader_->stop();
  faults_.end_all();
  if (memory_client_ != nullptr) {  // makes room for the next write
    ask(client::ClerkCore::Kind::kWrite, {"DEL", MemoryClient::kEndlessFeed}, kProgressTime);
  }
  const auto write =
      ask(client::ClerkCore::Kind::kWrite, {"SET", "progress", "made"}, kProgressTime);
  if (const std::string* error = error_text(write)) {
    throw Violation("no progress after healing: " + *error);
  }
  const auto all_idle = [&] {
    return std::ranges::all_of(clients_, [](const auto& client) { return client->is_idle(); });
  };
  if (!cluster_.run_until(all_idle, kAnswerTime)) throw Violation("a client got no answer");
  if (!cluster_.run_until([&] { return faults_.is_repaired(); }, kRepairTime)) {
    throw Violation("a node that lost its data was not added again in time");
  }
  // A node that has begun a cluster of its own may notice only now that it must join the others.
  const auto is_one_cluster = [&] { return faults_.is_repaired() && cluster_.has_converged(); };
  // Some plans send only one entry at a time, so a node may need long to catch up.
  const Index committed = cluster_.monitor().committed();
  for (Index slowest = cluster_.least_applied();
       !cluster_.run_until(is_one_cluster, kConvergeTime);) {
    const Index before = std::exchange(slowest, cluster_.least_applied());
    if (slowest <= before || before >= committed) {
      throw Violation("the states of the nodes did not become equal in time");
    }
  }
  check_accounts(cluster_);
  if (memory_client_ != nullptr) memory_client_->check_limit();
  if (feed_client_ != nullptr) feed_client_->check_copy();
  check_queues();
  check_appends();
  check_expired();
  AnyNodeCheck any_node(cluster_, result_.counters);
  if (plan_.queue_clients > 0) any_node.check_waiters();
  if (plan_.message_clients > 0) any_node.check_subscribers(MessageClient::kChannel);
  if (drift_) drift_->check_restarts(cluster_, result_.counters);
}

void Run::check_queues() {
  for (const auto& [exactly_once, jobs] : jobs_) {
    if (jobs.put() == 0) continue;
    const auto left = ask(client::ClerkCore::Kind::kRead,
                          {"LRANGE", QueueClient::key(exactly_once), "0", "-1"}, kProgressTime);
    const auto* items = std::get_if<resp::Value::Array>(&left.value);
    if (items == nullptr) throw Violation("can't read a queue after healing");
    std::vector<std::string> names;
    for (const resp::Value& item : items->items) {
      names.push_back(std::get<resp::Value::Bulk>(item.value).bytes);
    }
    jobs.check(names);
  }
}

// Clients have stopped, so the leader must propose the expiry of the remaining keys by itself.
void Run::check_expired() {
  std::vector<std::string> keys;
  for (const auto& client : clients_) {
    if (const auto key = client->short_lived_key()) keys.push_back(*key);
  }
  if (keys.empty()) return;
  cluster_.run_for(kExpiryTime);
  for (const std::string& key : keys) {
    const auto value = read(key);
    if (!std::holds_alternative<resp::Value::Null>(value.value)) {
      throw Violation("a key still exists long after its expiry time: " + key);
    }
  }
}

// Sends a command through a new Clerk. Returns an error value if there is no answer within
// `at_most`.
resp::Value Run::ask(client::ClerkCore::Kind kind, const std::vector<std::string>& args,
                     Duration at_most) {
  ClerkDriver driver(cluster_, plan_.clerks + plan_.pipeliners + 1, clerk_options(plan_.seed | 1));
  const Instant end = cluster_.now() + at_most;
  for (;;) {
    std::optional<resp::Value> answer;
    driver.start(kind, args, [&](const client::ClerkResult& result) {
      answer = result ? *result : resp::Value{resp::Value::Error{result.error().text}};
    });
    if (!cluster_.run_until([&] { return answer.has_value(); }, end - cluster_.now())) {
      return {resp::Value::Error{"no answer"}};
    }
    // In plans that allow few sessions, another client's session may have replaced this one. Try
    // again.
    const std::string* error = error_text(*answer);
    if (error == nullptr || !is_error(*error, resp::ErrorCode::kNoSession)) return *answer;
  }
}

// Reads a key after the clients have stopped. A Clerk uses database 0 only, so the contents of the
// key's database are swapped there first.
resp::Value Run::read(const std::string& key) {
  const std::uint32_t database = database_of(key);
  if (database != swapped_) {
    if (swapped_ != 0) swap_with(swapped_);
    swapped_ = database != 0 && swap_with(database) ? database : 0;
  }
  return ask(client::ClerkCore::Kind::kRead, {"GET", key}, kProgressTime);
}

// Returns false if some node still runs the old version, which has database 0 only. The clients
// could not write to any other database then.
bool Run::swap_with(std::uint32_t database) {
  const auto done = ask(client::ClerkCore::Kind::kWrite, {"SWAPDB", "0", std::to_string(database)},
                        kProgressTime);
  const std::string* error = error_text(done);
  if (error == nullptr) return true;
  if (is_version_error(*error)) return false;
  throw Violation("can't swap databases after healing: " + *error);
}

std::size_t count(std::string_view text, std::string_view part) {
  std::size_t count = 0;
  for (auto at = text.find(part); at != std::string_view::npos; at = text.find(part, at + 1))
    ++count;
  return count;
}

void Run::check_appends() {
  for (const auto& [key, appends] : recorder_.appends()) {
    if (key[0] != 'a' && key[0] != 'o') continue;  // other keys are also overwritten
    const auto value = read(key);
    if (value.is_error()) throw Violation("can't read after healing");
    const auto* bulk = std::get_if<resp::Value::Bulk>(&value.value);
    const std::string text = bulk == nullptr ? std::string() : bulk->bytes;
    if (key[0] == 'a') stale_reader_->check(key, text, recorder_.history());
    const auto demand = [&](const std::vector<std::string>& parts, std::size_t least,
                            std::size_t most, const char* what) {
      for (const std::string& part : parts) {
        const std::size_t found = count(text, part);
        if (found >= least && found <= most) continue;
        throw Violation(std::string(what) + " append " + part + " occurs " + std::to_string(found) +
                        " times in " + key);
      }
    };
    demand(appends.acknowledged, 1, 1, "an acknowledged");
    demand(appends.unknown, 0, 1, "an unknown");
    demand(appends.refused, 0, 0, "a refused");
  }
}

void Run::check_history() {
  lincheck::Options options;
  options.steps_max = kCheckStepsMax;
  options.memory_bytes_max = 128 << 20;
  lincheck::History history = recorder_.history();
  for (lincheck::Operation& operation : history) {
    if (operation.expires_ns && cluster_.keys_may_expire_early())
      operation.expires_ns = operation.call_ns;
  }
  const lincheck::Result checked = lincheck::check_kv(history, options);
  if (checked.verdict == lincheck::Verdict::kNotLinearizable) {
    throw Violation("the history is not linearizable:\n" + checked.text(history));
  }
  result_.counters.add("checks of histories cut short",
                       checked.verdict == lincheck::Verdict::kUnknown ? 1 : 0);
}

void Run::finish() {
  recorder_.report_open();
  result_.history = recorder_.history();
  result_.events = cluster_.events().executed();
  result_.hash = cluster_.events().hash();
  result_.ended_at = cluster_.now();
  result_.virtual_time = cluster_.now() - Events::kStart;
  result_.counters.add("operations answered", recorder_.acknowledged());
  result_.counters.add("operations of unknown outcome", recorder_.unknown());
  result_.counters.add("operations refused", recorder_.refused());
  for (const Jobs& jobs : jobs_ | std::views::values) {
    result_.counters.add("jobs put into queues", jobs.put());
    result_.counters.add("jobs taken by workers", jobs.taken());
  }
  result_.counters.merge(cluster_.counters());
}

}  // namespace

RunResult run(const Plan& plan, Observer* observer) {
  if (plan.run_tool != nullptr) return plan.run_tool(plan, observer);
  return Run(plan, observer).carry_out();
}

}  // namespace holdfast::sim
