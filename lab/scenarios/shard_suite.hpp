#pragma once

#include <list>

#include "scenarios/scenario.hpp"
#include "sim/world.hpp"

namespace holdfast::sim {

// The fixture of the sharding scenarios: a store of three shards, and keys with known values.
// Initially shard 1 owns all slots. A "group", the term of MIT's 6.5840, is a shard: it joins by
// receiving its share of the slots, and leaves by giving them all away.
class ShardSuite {
 public:
  using Groups = std::vector<std::uint64_t>;
  enum class Network : std::uint8_t { kReliable, kUnreliable };

  explicit ShardSuite(ScenarioRun& run, Network network = Network::kReliable);
  ~ShardSuite();
  ShardSuite(const ShardSuite&) = delete;
  ShardSuite& operator=(const ShardSuite&) = delete;

  // Both functions distribute the slots evenly among `groups`. plan() only starts the moves, while
  // configure() also waits for their end.
  void plan(const Groups& groups);
  void configure(const Groups& groups);
  void await_moves() { moves_.await_end(); }

  void put_keys(std::size_t count, std::size_t value_bytes = 10);
  void append_to_all();
  // Checks that each key has its expected value. If `only` is set, reads only that shard's keys.
  void check_keys(ShardId only = {});
  // Returns how many keys can be read within two seconds each.
  std::size_t count_readable();
  // Each key gets a client that appends to it until stop_clients().
  void start_clients();
  void stop_clients();

  void shut_down(std::uint64_t group, std::size_t nodes = 3);
  void start(std::uint64_t group);
  void pass(Duration time) { world_.run_for(time); }

  World& world() { return world_; }
  ShardId owner_of(std::string_view key) const { return moves_.owner_of(key_slot(key)); }
  const std::map<std::string, std::string>& values() const { return values_; }
  std::size_t keys_of(ShardId shard) const;
  static void demand(bool holds, const std::string& failure);

 private:
  ClerkDriver& new_clerk(Duration deadline);
  void keep_appending(ClerkDriver& clerk, const std::string& key);

  ScenarioRun& run_;
  Plan plan_;
  Counters counters_;
  World world_;
  MoveMonitor& moves_ = world_.moves();
  std::list<ClerkDriver> clerks_;
  std::map<std::string, std::string> values_;
  std::size_t appending_ = 0;
  bool is_stopping_ = false;
};

}  // namespace holdfast::sim
