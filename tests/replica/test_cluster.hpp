#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/prng.hpp"
#include "replica/replica.hpp"

namespace holdfast::replica {

// A simulated cluster for tests of client requests: replicas, a network that loses and reorders
// messages, disks that keep what they acknowledged, and time in steps of a millisecond.
class TestCluster {
 public:
  explicit TestCluster(std::size_t nodes, std::uint64_t seed = 1);

  // Submits a request to `node` and returns a number, by which answer() finds the reply.
  std::uint64_t write(std::uint64_t node, std::vector<std::string_view> args);
  std::uint64_t read(std::uint64_t node, std::vector<std::string_view> args,
                     Duration max_stale = {});
  std::optional<kv::Reply> answer(std::uint64_t request) const;

  Instant now() const { return now_; }
  void step();  // one millisecond
  void run_for(int ms);
  // Runs until the condition holds. Returns false if it does not hold within `ms` milliseconds.
  template <class Condition>
  bool run_until(Condition condition, int ms = 20'000) {
    for (int i = 0; i < ms && !condition(); ++i) step();
    return condition();
  }
  kv::Reply await(std::uint64_t request, int ms = 20'000);

  std::uint64_t elect();         // runs until all nodes agree on a leader, and returns it
  std::uint64_t leader() const;  // zero while the nodes do not agree on one
  void crash(std::uint64_t node);
  void restart(std::uint64_t node);
  bool is_up(std::uint64_t node) const { return nodes_.at(node).replica != nullptr; }
  void set_disk_room(std::uint64_t node, storage::DiskRoom room);
  void fill_disk(std::uint64_t node) { set_disk_room(node, storage::DiskRoom::kNone); }
  void free_disk(std::uint64_t node) { set_disk_room(node, storage::DiskRoom::kEnough); }
  // The node does nothing for this long. Its messages wait, and its clock goes on.
  void stall(std::uint64_t node, int ms) {
    nodes_.at(node).stalled_until = now_ + std::chrono::milliseconds(ms);
  }
  void cut(std::uint64_t node) { cut_.insert(node); }
  void heal() { cut_.clear(); }
  Replica& at(std::uint64_t node) { return *nodes_.at(node).replica; }
  bool converged();

  double loss = 0;            // probability that a message is lost
  double forward_loss = 0;    // added to `loss` for each wire::Forward
  int delay_ms_max = 2;       // a message takes 1 to this many ms; above 1 they can be reordered
  int disk_delay_ms_max = 2;  // a write takes 0 to this many ms
  std::map<std::uint64_t, int> further_ms;  // the messages from and to a node take so much longer
  std::map<std::uint64_t, int> disk_ms;     // the writes of a node take so much longer
  ReplyEncoder encoder = nullptr;           // for reads; see Replica::submit_read()
  std::set<std::uint64_t> apart;            // the messages between any two of these nodes are lost
  Config config;
  // The nodes that have a wall clock, and what it showed at the instant zero.
  std::map<std::uint64_t, std::uint64_t> wall_ms;
  std::vector<std::string> warnings;  // of all nodes

 private:
  struct Node {
    std::unique_ptr<Replica> replica;
    raft::Restored disk;
    std::deque<std::pair<Instant, raft::Persist>> writing;
    bool disk_is_full = false;
    Instant stalled_until;
  };
  struct Flight {
    std::uint64_t from;
    std::uint64_t to;
    wire::PeerMessage message;
  };
  void start(std::uint64_t node);
  void read_wall_clocks(std::uint64_t reader, Replica& replica) const;
  void complete_disk(Node& node);
  void collect(std::uint64_t id, Node& node);
  bool lost(const wire::PeerMessage& message);

  Prng prng_;
  Instant now_{std::chrono::seconds(1)};
  std::map<std::uint64_t, Node> nodes_;
  std::multimap<Instant, Flight> network_;
  std::set<std::uint64_t> cut_;
  std::uint64_t next_request_ = 0;
  std::uint64_t next_nonce_ = 0;
  std::map<std::uint64_t, kv::Reply> answers_;
};

}  // namespace holdfast::replica
