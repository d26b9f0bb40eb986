#include <fmt/format.h>
#include <signal.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <atomic>
#include <iostream>
#include <thread>

#include "cli/commands.hpp"
#include "cli/demo/local_cluster.hpp"
#include "cli/demo/shard_step.hpp"

namespace holdfast::cli {

namespace {

using Clock = std::chrono::steady_clock;

void say(const std::string& line) {
  std::cout << "   " << line << std::endl;
}

void elect_leader(LocalCluster& cluster) {
  const auto begin = Clock::now();
  cluster.servers().start_all();
  for (int id = 1; id <= 3; ++id) {
    say(fmt::format("started node {}: it serves clients on {} and keeps its data in {}", id,
                    cluster.servers().client_address(id).to_string(),
                    cluster.servers().data_folder(id).string()));
  }
  const int leader = cluster.wait_for_leader();
  say(fmt::format("node {} is the leader in term {}; all nodes agreed {} after the start", leader,
                  cluster.status(leader).number("term"), milliseconds_since(begin)));
}

void put_get_append(LocalCluster& cluster) {
  auto clerk = cluster.clerk();
  expect_done(clerk.put("greeting", "hello"), "put");
  say("put greeting = hello");
  const auto length = expect_done(clerk.append("greeting", ", world"), "append");
  expect(length == 12, "a length of 12 after append", std::to_string(length));
  say("append \", world\": the value now has 12 bytes");
  for (int id = 1; id <= 3; ++id) {
    const std::string value = cluster.ask(id, {"GET", "greeting"});
    expect(value == "hello, world", fmt::format("'hello, world' on node {}", id), value);
  }
  say("get on each of the three nodes: hello, world");
}

void write_many_keys(LocalCluster& cluster) {
  constexpr int kKeys = 2000;
  auto clerk = cluster.clerk();
  const auto begin = Clock::now();
  for (int i = 0; i < kKeys; ++i) {
    expect_done(clerk.put("key" + std::to_string(i), "value" + std::to_string(i)), "put");
  }
  say(fmt::format("put {} keys, one after another, in {}; each was on two disks before its OK",
                  kKeys, milliseconds_since(begin)));
  for (int i = 0; i < kKeys; ++i) {
    const auto value = expect_done(clerk.get("key" + std::to_string(i)), "get");
    expect(value == "value" + std::to_string(i), "the value that was put", value.value_or("nil"));
  }
  const std::string size = cluster.ask(1, {"DBSIZE"});
  expect(size == std::to_string(kKeys + 1), std::to_string(kKeys + 1) + " keys", size);
  say("read all of them back; DBSIZE is " + size);
}

void kill_leader(LocalCluster& cluster) {
  const int leader = cluster.wait_for_leader();
  auto clerk = cluster.clerk();
  expect_done(clerk.append("failover", "before "), "append");
  cluster.servers().kill9(leader);
  const auto begin = Clock::now();
  say(fmt::format("killed node {}, the leader, with kill -9", leader));
  expect_done(clerk.append("failover", "after"), "append");
  say(fmt::format("the next append was acknowledged {} after the kill", milliseconds_since(begin)));
  say(fmt::format("node {} is the new leader", cluster.wait_for_leader()));
  const auto value = expect_done(clerk.get("failover"), "get");
  expect(value == "before after", "'before after': nothing lost, nothing twice",
         value.value_or("nil"));
  say("both appends are there, each once: " + *value);
}

void restart_dead_node(LocalCluster& cluster) {
  for (int id = 1; id <= 3; ++id) {
    if (cluster.servers().is_running(id)) continue;
    const auto begin = Clock::now();
    cluster.servers().start(id);
    wait_until(fmt::format("node {} to answer", id), std::chrono::seconds(10),
               [&] { return cluster.servers().status(id).has_value(); });
    cluster.wait_until_equal();
    say(fmt::format("node {} recovered its data from disk and caught up {} after its start", id,
                    milliseconds_since(begin)));
    return;
  }
  throw NotAsExpected("expected: a node that is down\nseen: all nodes are running");
}

// Appends "client:number;" `count` times, with rising numbers. Returns at the first failure.
void append_numbers(LocalCluster& cluster, int client, int count, std::atomic<int>& done,
                    std::string& failure) {
  auto clerk = cluster.clerk();
  for (int i = 0; i < count; ++i) {
    const auto length = clerk.append("shared", fmt::format("{}:{};", client, i));
    if (!length) {
      failure = length.error().text;
      return;
    }
    ++done;
  }
}

void expect_each_once(const std::string& value, int clients, int count) {
  for (int client = 0; client < clients; ++client) {
    std::size_t last = 0;
    for (int i = 0; i < count; ++i) {
      const std::string mark = fmt::format(";{}:{};", client, i);
      const std::size_t at = value.find(mark);
      expect(at != std::string::npos, mark + " to be there", "it is lost");
      expect(value.find(mark, at + 1) == std::string::npos, mark + " to be there once", "twice");
      expect(at >= last, mark + " after its predecessor", "before it");
      last = at;
    }
  }
}

void append_concurrently(LocalCluster& cluster) {
  constexpr int kClients = 4;
  constexpr int kAppends = 500;
  expect_done(cluster.clerk().append("shared", ";"), "append");
  std::atomic<int> done = 0;
  std::vector<std::string> failures(kClients);
  int killed = 0;
  {
    std::vector<std::jthread> clients;
    for (int i = 0; i < kClients; ++i) {
      clients.emplace_back([&, i] { append_numbers(cluster, i, kAppends, done, failures[i]); });
    }
    wait_until("a quarter of the appends", std::chrono::seconds(30),
               [&] { return done >= kClients * kAppends / 4; });
    killed = cluster.wait_for_leader();
    cluster.servers().kill9(killed);
  }
  for (const std::string& failure : failures) expect(failure.empty(), "every append", failure);
  const auto value = expect_done(cluster.clerk().get("shared"), "get");
  expect_each_once(value.value_or(""), kClients, kAppends);
  say(
      fmt::format("{} clients appended {} times each to one key while node {}, the leader, was "
                  "killed",
                  kClients, kAppends, killed));
  say(fmt::format("each of the {} appends is there exactly once, in the order of its client",
                  kClients * kAppends));
  cluster.servers().start(killed);
  cluster.wait_for_leader();
  say(fmt::format("started node {} again", killed));
}

void cut_network(LocalCluster& cluster) {
  const int minority = cluster.wait_for_leader();
  const std::vector<int> majority = cluster.others(minority);
  const std::string cut = cluster.ask(
      minority, {"RAFT", "CUT", std::to_string(majority[0]), std::to_string(majority[1])});
  expect(cut == "OK", "OK to RAFT CUT", cut);
  say(fmt::format("cut node {}, the leader, off from nodes {} and {}", minority, majority[0],
                  majority[1]));

  const auto begin = Clock::now();
  wait_until("the majority to elect a leader", std::chrono::seconds(10), [&] {
    return cluster.status(majority[0]).leads() || cluster.status(majority[1]).leads();
  });
  const std::string put = cluster.ask(majority[0], {"SET", "partition", "majority"});
  expect(put == "OK", "the majority to go on", put);
  say(fmt::format("the other two elected a new leader and accepted a write {} after the cut",
                  milliseconds_since(begin)));

  const std::string write = cluster.ask(minority, {"SET", "minority", "1"});
  expect(write.starts_with("(error)"), "the minority to refuse a write", write);
  const std::string read = cluster.ask(minority, {"GET", "partition"});
  expect(read.starts_with("(error)"), "the minority to refuse a read", read);
  say("the isolated node refuses requests: SET " + write + ", GET " + read);
}

void heal_network(LocalCluster& cluster) {
  for (int id = 1; id <= 3; ++id) {
    const std::string healed = cluster.ask(id, {"RAFT", "HEAL"});
    expect(healed == "OK", "OK to RAFT HEAL", healed);
  }
  const auto begin = Clock::now();
  const int leader = cluster.wait_for_leader();
  for (int id = 1; id <= 3; ++id) {
    const std::string value = cluster.ask(id, {"GET", "partition"});
    expect(value == "majority", fmt::format("'majority' on node {}", id), value);
  }
  say(fmt::format(
      "reconnected the nodes: node {} is the leader, and all three return that write {} later",
      leader, milliseconds_since(begin)));
}

void compare_replicas(LocalCluster& cluster) {
  cluster.wait_until_equal();
  for (int id = 1; id <= 3; ++id) {
    const client::NodeStatus status = cluster.status(id);
    say(fmt::format("node {}: {:<8} applied {} log entries, data digest {}", id,
                    status.text("role"), status.number("applied_index"), status.text("digest")));
  }
}

void stop_cleanly(LocalCluster& cluster) {
  const int leader = cluster.wait_for_leader();
  const int code = cluster.servers().stop(leader, SIGTERM);
  expect(code == 0, "exit code 0", std::to_string(code));
  const auto begin = Clock::now();
  say(fmt::format(
      "sent SIGTERM to node {}, the leader: it exited, and node {} was the leader {} later", leader,
      cluster.wait_for_leader(), milliseconds_since(begin)));
  for (const int id : cluster.others(leader)) {
    const int exit_code = cluster.servers().stop(id, SIGTERM);
    expect(exit_code == 0, fmt::format("exit code 0 of node {}", id), std::to_string(exit_code));
  }
  say("sent SIGTERM to the others: they exited cleanly too");
}

// A step reports what it does and observes with say(). It throws NotAsExpected if the cluster
// behaves differently.
struct DemoStep {
  const char* title;
  std::function<void(LocalCluster&)> run;
};

// Each step continues with the cluster that the steps before it left. The last one has its own
// servers.
std::vector<DemoStep> demo_steps(ChildServers& shards) {
  return {
      {"Leader election", elect_leader},
      {"Put, get, append", put_get_append},
      {"Many keys", write_many_keys},
      {"Failover: the leader is killed", kill_leader},
      {"The killed node restarts", restart_dead_node},
      {"Concurrent clients, exactly once", append_concurrently},
      {"A network partition", cut_network},
      {"The partition heals", heal_network},
      {"All replicas have the same data", compare_replicas},
      {"Clean shutdown", stop_cleanly},
      {"A shard is added under load", [&](LocalCluster&) { add_shard_under_load(shards, say); }}};
}

// Cleans up when the demo is interrupted, for example by Ctrl-C. block() must be called before
// anything is created: it holds such signals back until this object's thread takes one. The thread
// then kills the servers, removes their folder and ends the process.
class InterruptWatch {
 public:
  static sigset_t block() {
    sigset_t signals;
    ::sigemptyset(&signals);
    ::sigaddset(&signals, SIGINT);
    ::sigaddset(&signals, SIGTERM);
    ::sigaddset(&signals, SIGHUP);
    ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    return signals;
  }

  InterruptWatch(sigset_t signals, ChildServers& servers, ChildServers& shards)
      : thread_([this, signals, &servers, &shards] {
          int number = 0;
          ::sigwait(&signals, &number);
          if (is_over_) return;
          servers.abandon();
          shards.abandon();
          std::cerr << "demo: interrupted\n";
          ::_exit(128 + number);
        }) {}
  ~InterruptWatch() {
    is_over_ = true;
    ::pthread_kill(thread_.native_handle(), SIGTERM);
    thread_.join();
  }

 private:
  std::atomic<bool> is_over_ = false;
  std::thread thread_;
};

void explain(const NotAsExpected& failure, const ChildServers& servers) {
  std::cerr << "   FAILED\n   " << failure.what() << "\n";
  for (int id = 1; id <= servers.count(); ++id) {
    std::cerr << fmt::format("   the last lines of node {}'s log:\n{}", id, servers.log_tail(id));
  }
}

int run_demo() {
  const sigset_t signals = InterruptWatch::block();
  LocalCluster cluster;
  ChildServers shards(3, {.folder = {}, .shards = 2}, {}, {});
  const InterruptWatch watch(signals, cluster.servers(), shards);
  const std::vector<DemoStep> steps = demo_steps(shards);
  std::cout << "This demo runs three server processes on this machine.\n";
  std::size_t passed = 0;
  for (const DemoStep& step : steps) {
    std::cout << fmt::format("\n{}. {}\n", passed + 1, step.title) << std::flush;
    try {
      step.run(cluster);
      ++passed;
    } catch (const NotAsExpected& failure) {
      explain(failure, &step == &steps.back() ? shards : cluster.servers());
      break;  // the next steps depend on this one
    }
  }
  std::cout << fmt::format("\ndemo: {} of {} steps passed\n", passed, steps.size());
  return passed == steps.size() ? 0 : 1;
}

}  // namespace

void add_demo_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("demo",
                                         "Start three servers in a temporary folder and show\n"
                                         "how they handle failures");
  command->callback([&exit_code] { exit_code = run_demo(); });
}

}  // namespace holdfast::cli
