#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/patient_clerk.hpp"
#include "scenarios/scenario.hpp"
#include "sim/cluster.hpp"
#include "sim/recorder.hpp"

namespace holdfast::sim {

struct KvSetting {
  std::size_t servers = 5;
  bool unreliable = false;
  // A server takes a snapshot when its log is larger than this many bytes, or never if this is not
  // set. The course calls it maxraftstate, and -1 means never.
  std::optional<std::size_t> max_raft_state = {};
  // The speed of a laptop's disk. Clients that never pause still execute thousands of operations in
  // a round.
  DiskSpeed disk_speed = {.sync_min = std::chrono::milliseconds(2),
                          .sync_max = std::chrono::milliseconds(20)};
  Duration time_limit = std::chrono::seconds(120);
  std::function<void(NodeId, node::Options&)> configure = {};  // is called at each start
};

// The functions of the MIT 6.5840 key/value test suite (its `config`), with the times and counts of
// the course. They run on complete production servers with default settings, and use production
// clients: Put is SET, Append is APPEND, Get is GET. If a requirement is not met, they throw
// ScenarioFailure. The simulator's monitor watches the whole run.
//
// Our servers differ from those of the course, so some of the suite's terms have another meaning
// here:
//  - The unreliable network between servers is mit_unreliable(). Clients use connections, which
//    lose nothing. So a lost request is a connection that breaks within the request, and a lost
//    reply is a connection that breaks within the reply, after the command was executed. Each has
//    labrpc's probability of 0.1, and as in labrpc the client notices it at once. Data takes up to
//    26 ms in either direction, as in labrpc.
//  - Nothing arrives across a cut link, and nobody is notified. In labrpc, the request fails after
//    up to 99 ms. Here a client tries another server after 2 s.
//  - A server that is stopped is killed or loses power, at random.
//  - The size of the Raft state is that of the log in memory: the payloads of its entries, and 32
//    bytes for each entry. A server has a second to take a snapshot before the size is checked.
//  - Time is virtual, so the limit of 120 s is a limit on virtual time. Scenarios that are not from
//    the course may have another limit.
class KvSuite {
 public:
  KvSuite(ScenarioRun& run, const KvSetting& setting);
  // Stores the figures of the run.
  ~KvSuite();
  KvSuite(const KvSuite&) = delete;
  KvSuite& operator=(const KvSuite&) = delete;

  // Returns a new client that reaches all servers, or only these servers. REQUIRES: it is destroyed
  // before the suite.
  std::unique_ptr<PatientClerk> clerk();
  std::unique_ptr<PatientClerk> clerk_to(const std::vector<NodeId>& servers);

  // These functions start an operation and wait for its reply.
  void put(PatientClerk& clerk, const std::string& key, const std::string& value);
  void append(PatientClerk& clerk, const std::string& key, const std::string& value);
  std::string get(PatientClerk& clerk, const std::string& key);
  void expect(PatientClerk& clerk, const std::string& key, std::string_view value);
  // Returns the number in a line of the server's INFO.
  std::uint64_t info(PatientClerk& clerk, std::string_view line);

  void sleep(Duration time);
  void wait_until(const std::function<bool()>& condition);
  // Returns false if the condition did not become true within this time.
  bool within(Duration time, const std::function<bool()>& condition);

  const std::vector<NodeId>& servers() const { return cluster_.nodes(); }
  void stop_all();
  void start_all();
  // From now on, servers only reach servers on the same side.
  void partition(const std::vector<std::vector<NodeId>>& sides);
  // From now on, all servers and clients reach each other.
  void connect_all();
  // The minority has the leader, and those of the other servers with the highest numbers.
  struct Sides {
    std::vector<NodeId> majority, minority;
  };
  Sides partition_leader_into_minority();

  Cluster& cluster() { return cluster_; }
  Rng& rng() { return rng_; }
  void note(const std::string& figure, std::uint64_t value) { run_.figures[figure] = value; }
  // If the servers take snapshots, their logs must be short, or become short soon. Otherwise there
  // must be no snapshots.
  void check_raft_state();
  void check_snapshots_below(std::size_t bytes);
  // How often a server has replaced its state by a snapshot from another server.
  std::uint64_t snapshots_received() const;
  static void require(bool holds, const std::string& what);
  // Checks the last requirements: the recorded history is linearizable, and no server stopped by
  // itself. If the linearizability check exceeds its limit of steps, there is no verdict, and the
  // figure "unchecked" is set.
  void end();

  static constexpr Duration kElection = std::chrono::seconds(1);  // the course's unit for waiting

 private:
  void check_time() const;
  void check_history();

  std::size_t snapshot_bytes(NodeId server);

  ScenarioRun& run_;
  std::optional<std::size_t> max_raft_state_;
  Duration time_limit_;
  std::size_t log_bytes_max_ = 0;  // the largest log seen
  Rng rng_;
  Cluster cluster_;
  Recorder recorder_;
  std::uint64_t clerks_ = 0;
};

// Returns the text of the client's n-th append, as in the course.
std::string append_text(std::uint64_t client, std::uint64_t n);
// Checks that the value has each of the client's `count` appends once, in order.
void check_appends(std::string_view value, std::uint64_t client, std::uint64_t count);

// The parts of the suite.
std::span<const Scenario> kv_4a();
std::span<const Scenario> kv_4b();
std::span<const Scenario> kv_lab2();
std::span<const Scenario> kv_slow_disk();
std::span<const Scenario> kv_eviction();

}  // namespace holdfast::sim
