#pragma once

#include <concepts>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/apply_checker.hpp"
#include "scenarios/raft_server.hpp"
#include "scenarios/scenario.hpp"
#include "sim/cluster.hpp"

namespace holdfast::sim {

class Agreement;

// The suite's unit for waiting, which the course calls RaftElectionTimeout.
inline constexpr Duration kElectionTime = std::chrono::milliseconds(1000);

// A command is a string of bytes. Most scenarios use numbers.
struct Command {
  template <std::integral Number>
  Command(Number number) : bytes(std::to_string(number)) {}
  Command(std::string text) : bytes(std::move(text)) {}

  std::string bytes;
};

enum class Retry : bool { kNo, kYes };

// The functions of the MIT 6.5840 Raft test suite (its `config`), with the times and counts of the
// course. They run on a cluster of Raft cores with production's default timers. If a requirement is
// not met, they throw ScenarioFailure. The apply checker and the simulator's monitor watch the
// whole run.
//
// Our Raft differs from that of the course, so some of the suite's terms have another meaning here:
//  - An index only counts commands, so a leader's no-op entry has none.
//  - An RPC is a request that arrived, including heartbeats and pre-votes. The number of bytes is
//    that of all frames that arrived, requests and replies.
//  - The network does not report losses. A request across a cut link is lost, while in the course
//    it fails after up to 7 s.
//  - A crash is kill -9 or a power loss, at random. The course's persister loses nothing either.
//    Snapshots are stored as by that persister: completely, and no crash damages them.
//  - The size of the Raft state is that of the log in memory: the payloads of its entries, and 32
//    bytes for each entry. Entries in a snapshot are removed from the log, unless a peer needs
//    them.
//  - Time is virtual, so the limit of 120 s is a limit on virtual time.
class RaftSuite final : private RaftServer::ApplyEvents {
 public:
  // Each server takes a snapshot every `snapshot_every` commands; 0: never.
  RaftSuite(ScenarioRun& run, std::size_t servers, std::uint64_t snapshot_every = 0);
  // Stores the figures of the run.
  ~RaftSuite() override;

  // The servers in a circle: after() returns the server that is `steps` places further.
  const std::vector<NodeId>& servers() const { return cluster_.nodes(); }
  NodeId after(NodeId server, std::size_t steps = 1) const;
  NodeId any() { return rng_.pick(servers()); }
  Rng& rng() { return rng_; }
  Command any_command() { return rng_.below(std::uint64_t{1} << 62); }

  // These functions do what the course's test harness does to the servers and the network.
  void disconnect(NodeId server);
  void connect(NodeId server);
  void connect_all();
  bool is_connected(NodeId server) const { return connected_.contains(server); }
  // Also disconnects the server.
  void crash(NodeId server);
  // If the server is running, crashes it first. It stays disconnected.
  void restart(NodeId server);
  bool is_running(NodeId server) { return cluster_.process(server).is_running(); }
  // Limits the number of entries in one AppendEntries, from each server's next start on. The
  // default in production is 512.
  void set_entries_per_append(std::size_t entries) { entries_per_append_ = entries; }
  void set_network(const NetworkConditions& conditions) {
    cluster_.network().set_conditions(conditions);
  }
  void sleep(Duration time);

  // Waits for a leader among the connected servers, and returns the one with the newest term.
  // Checks up to ten times, every half second. Throws ScenarioFailure if there is no leader, or if
  // there are two in one term.
  NodeId check_one_leader();
  void check_no_leader();
  // Returns the term of the connected servers, which must be the same for all.
  Term check_terms();
  Term term_of(NodeId server);

  RaftServer::StartResult start(NodeId server, const Command& command);
  // Returns how many servers have applied this index.
  std::size_t committed_on(std::uint64_t index) const { return checker_.servers_at(index); }
  const std::string* committed_at(std::uint64_t index) const { return checker_.command_at(index); }
  // The log of each running server must be smaller than this.
  void check_logs_below(std::size_t bytes);
  // How many snapshots servers have received from another server.
  std::size_t snapshots_received() const { return checker_.received(); }
  void check_no_agreement(std::uint64_t index);
  // Makes the connected servers agree on the command, and returns its index. Asks one server after
  // another to accept the command. Then waits for up to 2 s until `servers` servers have applied it
  // at its index. If they have not, tries again or fails, depending on `retry`. The time limit for
  // all attempts is 10 s.
  std::uint64_t one(const Command& command, std::size_t servers, Retry retry);
  // Does the same in the background. finish_all() waits for the end.
  void begin_one(const Command& command, std::size_t servers);
  void finish_all();
  // Waits until `servers` servers have applied the index, and returns the command there. Checks up
  // to 30 times, with growing pauses. Returns `nullopt` if a server has a newer term than `term`.
  std::optional<std::string> wait(std::uint64_t index, std::size_t servers,
                                  std::optional<Term> term = std::nullopt);

  std::uint64_t rpcs() { return cluster_.network().counts().requests; }
  std::uint64_t bytes() { return cluster_.network().counts().bytes; }
  void note(const std::string& figure, std::uint64_t value) { run_.figures[figure] = value; }

  static void require(bool holds, const std::string& what);
  // Checks the last requirements: the limit of 120 s, and that no server stopped by itself.
  void end();

  Cluster& cluster() { return cluster_; }

 private:
  std::expected<sim::StartedProgram, node::StartError> start_server(const Boot& boot);
  void applied(NodeId node, const raft::Committed& committed) override;
  void installed(NodeId node, raft::Position announced, const RaftSnapshot& snapshot) override;
  void save(NodeId node, const RaftSnapshot& snapshot) override;
  std::optional<RaftSnapshot> saved(NodeId node) const;
  NodeId find_leader();
  const raft::Core& core(NodeId server);
  void check_time() const;

  ScenarioRun& run_;
  Rng rng_;
  Rng election_seeds_;
  std::uint64_t snapshot_every_;
  std::optional<std::size_t> entries_per_append_;
  std::map<NodeId, std::string> saved_;  // each server's newest snapshot
  std::size_t log_bytes_max_ = 0;        // the largest log seen
  ApplyChecker checker_;
  std::set<NodeId> connected_;
  Cluster cluster_;
  std::vector<std::unique_ptr<Agreement>> begun_;
};

// Turns a scenario for a number of servers into a function for Scenario::run.
template <void (*kScenario)(RaftSuite&), std::size_t kServers, std::uint64_t kSnapshotEvery = 0>
void on_servers(ScenarioRun& run) {
  RaftSuite raft(run, kServers, kSnapshotEvery);
  kScenario(raft);
  raft.end();
}

// The parts of the suite.
std::span<const Scenario> raft_3a();
std::span<const Scenario> raft_3b();
std::span<const Scenario> raft_3c();
std::span<const Scenario> raft_3d();

}  // namespace holdfast::sim
