#pragma once

#include <map>
#include <memory>
#include <vector>

#include "sim/backlog_client.hpp"
#include "sim/feed_client.hpp"
#include "sim/memory_client.hpp"
#include "sim/queue_client.hpp"
#include "sim/settings_drift.hpp"
#include "sim/stale_reader.hpp"

namespace holdfast::sim {

// Runs the clients that the Plan asks for, at any node of any shard. After the faults, it checks:
//
//  - A write of a new client succeeds soon, and all clients get their answers.
//  - Nodes that lost their data are added again, and the members of a shard have equal states.
//  - Each acknowledged append is in the data exactly once, one of unknown outcome at most once, and
//    a refused one never.
//  - Keys with a time to live have expired.
//  - No job of a queue is lost or given to two workers.
//  - The history of all operations is linearizable.
class Clients {
 public:
  // REQUIRES: World::begin() has not been called yet, because some clients change node settings.
  explicit Clients(World& world);

  void run();
  // Adds the clients' operations to the run's counters, and returns their history. This is called
  // even if run() has thrown a violation.
  lincheck::History finish();

 private:
  template <class Kind, class... Args>
  Kind* add(Args&&... args);
  void add_recorded_clients(Rng& rng);
  void add_special_clients(Rng& rng);
  void check_progress();
  void check_data();
  void check_nodes();
  void check_appends();
  void check_expired();
  void check_history();
  resp::Value read(const std::string& key) { return world_.insist({"GET", key}, database_of(key)); }

  World& world_;
  const Plan& plan_;
  Recorder recorder_;
  std::optional<SettingsDrift> drift_;
  std::map<bool, Jobs> jobs_;  // keyed by whether the queue's clients use ONCE
  std::vector<std::unique_ptr<Client>> clients_;
  // These pointers refer to elements of clients_, or are null if the run has no such client.
  StaleReader* stale_reader_ = nullptr;
  FeedClient* feed_client_ = nullptr;
  std::vector<BacklogClient*> backlog_clients_;
  MemoryClient* memory_client_ = nullptr;
};

}  // namespace holdfast::sim
