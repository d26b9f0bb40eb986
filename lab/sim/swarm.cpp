#include "sim/swarm.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

namespace holdfast::sim {

namespace {

constexpr auto kProgressInterval = std::chrono::milliseconds(100);

constexpr auto kRarePaths = std::to_array<std::string_view>({
    "network: frames lost",
    "network: frames duplicated",
    "network: frames damaged",
    "network: damaged frames refused",
    "network: frames torn",
    "network: frames held",
    "network: frames cut off",
    "network: client connections broken",
    "operations of unknown outcome",
    "operations refused",
    "rot: found, the node refuses to start",
    "settings changed by restarts",
    "keys that fit stayed",
    "writes refused by a small maxmemory",
    "start: restored log",
    "start: cooled the values of a snapshot",
    "start: cooled the values of a backup",
    "stop: fdatasync /data/log/",
    "stop: /data/log/",
    "stop: clean",
    "log: stopping: this node was removed from the cluster",
    "log: this node can't read old entries of its log (read the log: simulated), so node ",
    "log: log entries are now executed by version ",
    "log: this version of Holdfast is too old for its cluster: start this node with the version "
    "that the other nodes run. Its data can stay as it is",
    "log: the data of this node is damaged: /data is set aside, and this node joins the cluster "
    "again",
    "fault: last old node loses its data",
    "members: the leader dies while a node joins again",
    "fault: unreadable snapshots",
    "log: saved the data in memory, up to log entry ",
    "log: the data folder has all that a restart needs again: writes are accepted",
    "log: the newest snapshot seems to be damaged (node ",
    "start: --repair: moved the damaged data to /data/damaged-",
    "members: data lost",
    "members: disk put back",
    "members: several disks put back",
    "members: a node has noticed that its disk was put back",
    "members: a node without data has joined",
    "members: add, done",
    "members: add, refused",
    "members: add learner, done",
    "members: promote, done",
    "members: remove, done",
    "members: remove, refused",
    "members: replace, done",
    "members: move, done",
    "trace: raft: installs a snapshot of entry ",
    "trace: raft: loads old entries from disk for node ",
    "trace: raft: loads old entries from disk to apply them, from index ",
    "trace: raft: made a snapshot of entry ",
    "trace: raft: the leader, node ",
    "trace: raft: this node lacks log entries that it had acknowledged",
    "trace: raft: waits for its turn to make a snapshot",
    "fault: rolling upgrade",
    "fault: partition between shards",
    "moves: abort",
    "moves: done",
    "restarted nodes that know a new user",
    "stops with replies under way",
    "tools: a master of the source fails over",
    "tools: a node hangs for good",
    "tools: connections to the other cluster",
    "tools: the source restarts empty",
    "tools: watch reads the state again",
    "tools: archive was killed",
    "tools: backup was killed",
    "tools: import was killed",
    "tools: switch-over was killed",
    "tools: member was killed",
    "tools: watch was killed",
});

// The work that the threads of a swarm share.
struct Work {
  explicit Work(const SwarmOptions& o) : options(o), running(std::max(1U, o.threads)) {}

  const SwarmOptions& options;
  std::atomic<std::uint64_t> next{0};
  std::mutex mutex;
  std::condition_variable changed;
  SwarmResult result;
  unsigned running;

  void work() {
    for (;;) {
      const std::uint64_t number = next++;
      if (number >= options.seeds || is_beyond_broken(number)) break;
      const std::uint64_t seed = options.first_seed + number;
      take(seed, run(options.plan_of(seed)));
    }
    const std::lock_guard lock(mutex);
    --running;
    changed.notify_all();
  }

  bool is_beyond_broken(std::uint64_t number) {
    const std::lock_guard lock(mutex);
    return !options.on_violation && result.broken_seed &&
           options.first_seed + number > *result.broken_seed;
  }

  void take(std::uint64_t seed, const RunResult& run) {
    const std::lock_guard lock(mutex);
    ++result.seeds_done;
    result.events += run.events;
    result.virtual_time += run.virtual_time;
    result.hash += run.hash ^ seed;
    result.counters.merge(run.counters);
    if (!run.violation) return;
    result.broken_seed = std::min(result.broken_seed.value_or(seed), seed);
    if (result.broken_seed == seed) result.violation = *run.violation;
    if (options.on_violation) options.on_violation(seed, *run.violation);
  }
};

}  // namespace

SwarmResult swarm(const SwarmOptions& options,
                  const std::function<void(const SwarmProgress&)>& progress) {
  Work work(options);
  std::vector<std::jthread> threads;
  for (unsigned i = work.running; i > 0; --i) threads.emplace_back([&work] { work.work(); });
  std::unique_lock lock(work.mutex);
  while (!work.changed.wait_for(lock, kProgressInterval, [&] { return work.running == 0; })) {
    const SwarmProgress now{work.result.seeds_done, work.result.events};
    lock.unlock();
    if (progress) progress(now);
    lock.lock();
  }
  return work.result;
}

std::vector<std::string> never_happened(const Counters& counters) {
  std::vector<std::string> missing;
  const auto demand = [&](std::string what) {
    if (!counters.counts().contains(what)) missing.push_back(std::move(what));
  };
  for (std::size_t kind = 0; kind < kFaultKinds; ++kind) {
    demand("fault: " + std::string(to_string(static_cast<FaultKind>(kind))));
  }
  for (const std::string_view path : kRarePaths) demand(std::string(path));
  return missing;
}

}  // namespace holdfast::sim
