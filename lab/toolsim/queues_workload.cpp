// Checks what docs/guarantees.md promises about pops. The run consists of rounds, each with one
// kind of fault and with the exact promise for that kind. After each round, all jobs are counted.

#include <algorithm>
#include <ranges>

#include "kv/store/holds.hpp"
#include "toolsim/promise.hpp"
#include "toolsim/queue_clients.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

class QueueRounds {
 public:
  explicit QueueRounds(World& world) : world_(world), rng_(world.rng().fork()) {
    for (const auto& queue : QueueClients::kQueues)
      world.moves().keep_moving(std::string(queue.key));
    watch_sockets(true);
  }
  ~QueueRounds() { watch_sockets(false); }
  QueueRounds(const QueueRounds&) = delete;
  QueueRounds& operator=(const QueueRounds&) = delete;

  void run() {
    world_.await([this] { return is_settled(); }, "the store has not enabled holds");
    while (world_.now() + 3s < world_.calm_at()) run_round();
    world_.recover();
    check_pops_that_stand();
  }

 private:
  using Disturb = void (QueueRounds::*)();

  void watch_sockets(bool watches) {
    const Streams::Watcher watcher = [this](std::string_view bytes) {
      account_.note_sent(bytes, world_.now());
    };
    for (std::uint64_t shard = 1; shard <= world_.plan().shards; ++shard)
      world_.planned_cluster(ShardId(shard)).streams().watch(watches ? watcher : nullptr);
  }

  Cluster& cluster() { return *victim_.cluster; }
  std::vector<NodeId> other_members() {
    std::vector<NodeId> others;
    for (const raft::Member& member : cluster().membership().members) {
      if (member.id != victim_.node) others.push_back(member.id);
    }
    return others;
  }

  // The promises about machines assume that no other message is lost.
  Disturb choose_faults() {
    const NetworkConditions& network = world_.plan().conditions;
    const bool is_lossless = network.loss + network.damage + network.tear + network.hold == 0;
    if (!is_lossless || rng_.chance(0.4)) return &QueueRounds::disturb_processes;
    std::vector<Disturb> choices{&QueueRounds::fail_all_machines, &QueueRounds::fail_machine,
                                 &QueueRounds::fail_machine_with_last_message};
    if (witnesses_.size() >= 2) {
      choices.insert(choices.end(),
                     {&QueueRounds::fail_machine_and_restart_witnesses,
                      &QueueRounds::fail_machine_for_good, &QueueRounds::fail_all_that_heard});
    }
    return rng_.pick(choices);
  }

  void run_round() {
    world_.run_for(300ms);  // lets the nodes connect to each other after the last round
    Cluster& chosen = world_.cluster(world_.any_shard());
    world_.await([&] { return chosen.leader() != NodeId(); }, "a shard has no leader");
    victim_ = {&chosen,
               rng_.chance(0.5) ? chosen.leader() : rng_.pick(chosen.membership().members).id};
    witnesses_ = other_members();
    may_lose_ = false;
    const Disturb disturb = choose_faults();
    if (disturb == &QueueRounds::fail_all_that_heard) deafen_witness();
    clients_.begin(victim_);
    clients_.push(30, rng_);
    std::vector<std::function<void()>> bodies{
        [this, disturb] {
          world_.run_for(rng_.between(5ms, 150ms));
          (this->*disturb)();
          world_.run_for(rng_.between(0ms, 300ms));
          clients_.stop();
        },
        [this, rng = rng_.fork()] { clients_.run_producer(rng); },
        [this, rng = rng_.fork()] { clients_.run_deleter(rng); }};
    for (int worker = 0; worker < 6; ++worker)
      bodies.emplace_back([this, rng = rng_.fork()] { clients_.run_worker(rng); });
    world_.run_together(std::move(bodies));
    count_jobs();
  }

  // No job may be lost or doubled, however these faults overlap.
  void disturb_processes() {
    using enum FaultKind;
    const std::vector kinds{
        kKill,      kKill,      kStop,      kPause,    kPause,     kPartition, kIsolation,
        kIsolation, kOneWayCut, kLinkReset, kSlowDisk, kDiskHangs, kFullDisk,  kSnapshotRequested};
    Instant over_at = world_.now();
    for (std::uint64_t left = rng_.between(1, 4); left > 0; --left) {
      const std::size_t nodes = cluster().nodes().size();
      const bool hits_victim = rng_.chance(0.6);
      const Fault fault{
          .kind = rng_.pick(kinds),
          .lasts = rng_.mostly_low(10ms, world_.plan().replica.request_timeout * 3 / 2),
          .draw =
              hits_victim ? rng_.seed() / nodes * nodes + victim_.node.value() - 1 : rng_.seed()};
      const ShardId shard = hits_victim ? cluster().shard() : world_.any_shard();
      if (world_.plan().shards > 1 && rng_.chance(0.2)) {
        world_.isolate(shard, fault.lasts, rng_.chance(0.5) ? victim_.node : NodeId());
      } else if (rng_.chance(0.1)) {
        kill_all(world_.planned_cluster(shard));
      } else {
        world_.strike(shard, fault);
      }
      over_at = std::max(over_at, world_.now() + fault.lasts);
      world_.run_for(rng_.mostly_low(0ms, 500ms));
    }
    world_.run_for(std::max(over_at - world_.now(), Duration()));
  }

  static void kill_all(Cluster& cluster) {
    for (const NodeId node : cluster.nodes()) cluster.crash(node, false);
    cluster.start_all();
  }

  // No job may be doubled.
  void fail_all_machines() {
    may_lose_ = true;
    for (const ShardId shard : world_.shards()) world_.cluster(shard).switch_off();
    world_.run_for(rng_.between(10ms, 500ms));
    for (const ShardId shard : world_.shards()) world_.cluster(shard).switch_on();
  }

  // The machine's last messages arrive, so no job may be doubled, and none lost if it has
  // witnesses.
  void stop_machine() {
    may_lose_ = witnesses_.empty();
    cluster().pause(victim_.node);
    world_.run_for(longest_delay());
    cluster().crash(victim_.node, true);
  }

  void fail_machine() {
    stop_machine();
    restart_victim();
  }

  void fail_machine_and_restart_witnesses() {
    stop_machine();
    world_.run_for(3s);
    // A witness may have ended by itself, and left the others without a quorum for their testimony.
    may_lose_ = !std::ranges::all_of(witnesses_, [&](NodeId id) { return cluster().is_up(id); });
    for (const NodeId witness : witnesses_) cluster().crash(witness, false);
    cluster().start_all();
  }

  void fail_machine_for_good() {
    stop_machine();
    if (!cluster().may_remove(victim_.node)) return restart_victim();
    const auto is_removed = [&] {
      return cluster().leader() != NodeId() && !cluster().membership().contains(victim_.node);
    };
    for (const Instant deadline = world_.deadline(); !world_.run_until(is_removed, 200ms);) {
      if (world_.now() > deadline) throw World::Violation("a dead member can't be removed");
      if (const NodeId leader = cluster().leader())
        Talk({&cluster(), leader}).ask({{"RAFT", "REMOVE", std::to_string(victim_.node.value())}});
    }
  }

  // Only the jobs whose notes were still on their way may be doubled.
  void fail_machine_with_last_message() {
    may_lose_ = true;
    cluster().crash(victim_.node, true);
    account_.allow_doubles_since(world_.now() - longest_delay());
    restart_victim();
  }

  void deafen_witness() {
    if (witnesses_.front() == cluster().leader()) std::swap(witnesses_.front(), witnesses_.back());
    cluster().network().cut(victim_.node, witnesses_.front());
    world_.run_for(200ms);
  }

  // The survivor has heard only an old note, so it is no witness, and no job may be doubled. The
  // other witnesses have workers too, so their own last messages must arrive before they fail.
  void fail_all_that_heard() {
    may_lose_ = true;
    cluster().crash(victim_.node, true);
    for (const NodeId witness : witnesses_ | std::views::drop(1)) cluster().pause(witness);
    world_.run_for(longest_delay());
    for (const NodeId witness : witnesses_ | std::views::drop(1)) cluster().crash(witness, true);
    cluster().heal();
    world_.run_for(rng_.between(10ms, 500ms));
    cluster().start_all();
  }

  void restart_victim() {
    world_.run_for(rng_.mostly_low(10ms, 3s));
    cluster().start(victim_.node);
  }

  // A turn's messages leave when its work is done, which takes a few milliseconds at most.
  Duration longest_delay() const { return world_.plan().conditions.delay_max + 5ms; }

  // A node that has ended by itself is restarted meanwhile, as its service manager would do.
  bool is_settled() {
    bool has_holds = false;
    for (const ShardId shard : world_.shards()) {
      Cluster& nodes = world_.cluster(shard);
      const raft::Membership membership = nodes.membership();
      for (const NodeId node : nodes.nodes()) {
        if (!nodes.was_to_be_removed(node)) nodes.start(node);
      }
      const auto serves = [&](const raft::Member& member) {
        const kv::StateMachine* state = nodes.state_of(member.id);
        if (state == nullptr || !kv::has(state->rules(), kv::feature::kHolds) ||
            !state->holds().empty())
          return false;
        const node::Node& node = *nodes.process(member.id).program()->node();
        return node.replica().is_current() && !node.replica().backlog().has_writes_in_doubt() &&
               !node.is_stopping();
      };
      has_holds |= membership.members.empty() || !std::ranges::all_of(membership.members, serves);
    }
    return !has_holds;
  }

  std::multiset<JobAccount::Job> jobs_left() {
    std::multiset<JobAccount::Job> left;
    watch_sockets(false);
    for (const auto& [key, kind, is_deleted] : QueueClients::kQueues) {
      const std::string name(key);
      const std::array<client::Words, 3> reads{{{"LRANGE", name, "0", "-1"},
                                                {"SMEMBERS", name},
                                                {"ZRANGE", name, "0", "-1", "WITHSCORES"}}};
      const Instant asked_at = world_.now();
      for (const std::string& text : texts_of(world_.insist(reads.at(std::to_underlying(kind))))) {
        const std::vector<JobAccount::Job> jobs = JobAccount::jobs_in(text);
        if (jobs.empty() && text != std::to_string(last_job_))
          throw World::Violation(JobAccount::name_of(last_job_) + " has got the score " + text);
        if (jobs.empty()) continue;
        last_job_ = jobs.front();
        left.insert(last_job_);
        if (auto complaint = account_.check_visible(last_job_, asked_at))
          throw World::Violation(*complaint);
      }
    }
    watch_sockets(true);
    return left;
  }

  // A pop whose worker has left may still be executed, so a missing job gets time to come back.
  void count_jobs() {
    std::optional<std::string> lost;
    for (const Instant deadline = world_.now() + World::kPatience; world_.now() < deadline;
         world_.run_for(lost ? 2s : 100ms)) {
      if (!is_settled()) continue;
      const std::multiset<JobAccount::Job> left = jobs_left();
      if (auto doubled = account_.find_doubled(left)) throw World::Violation(*doubled);
      if (may_lose_) world_.counters().add("queues: jobs in doubt", account_.allow_losses(left));
      lost = account_.find_lost(left);
      if (!lost) return world_.counters().add("queues: rounds");
    }
    throw World::Violation(lost.value_or("popped elements stay held") + "\n" + world_.describe());
  }

  // Nobody reads these replies, and yet the elements must stay popped.
  void check_pops_that_stand() {
    const std::vector<Talk::Commands> pops{{{"CLIENT", "REPLY", "OFF"}, {"BLPOP", "q:stands", "0"}},
                                           {{"CLIENT", "REPLY", "SKIP"}, {"LPOP", "q:stands"}},
                                           {{"PING"}, {"RPOP", "q:stands"}}};
    world_.await_turn();
    world_.moves().await_end();
    count_jobs();
    Cluster& home = world_.cluster();
    for (const Talk::Commands& commands : pops) {
      world_.insist(
          {"EVAL", "redis.call('del', KEYS[1]) redis.call('rpush', KEYS[1], 1)", "1", "q:stands"});
      world_.run_for(1s);
      Talk talk({&home, home.leader()});
      talk.stall(10s);
      for (const client::Words& command : commands) {
        talk.send({command});
        world_.run_for(100ms);
      }
      talk.close();
      world_.run_for(1s);
      if (client::number_in(world_.insist({"LLEN", "q:stands"})) != 0)
        throw World::Violation("a pop without a reader has gone back: " + commands.back().front());
    }
  }

  World& world_;
  Rng rng_;
  JobAccount account_;
  QueueClients clients_{world_, account_};
  // The next three describe the current round.
  Endpoint victim_;
  std::vector<NodeId> witnesses_;
  bool may_lose_ = false;
  JobAccount::Job last_job_ = 0;
};

void check_queues(World& world) {
  QueueRounds(world).run();
}

// The workload injects all faults itself.
void prepare_for_queues(Plan& plan, Rng& rng) {
  Promise::prepare(plan, rng);
  plan.require(kv::feature::kHolds);
  plan.duration = 15s;
  plan.spares = 0;
  plan.faults.clear();
  plan.aims_at_moves = false;
  plan.stream_conditions.tear = 0;
  plan.conditions.bytes_per_second = 0;
  if (rng.chance(0.7)) plan.conditions = {};
}

}  // namespace

const Workload kQueuesWorkload{
    .name = "queues", .run = check_queues, .prepare = prepare_for_queues};

}  // namespace holdfast::sim
