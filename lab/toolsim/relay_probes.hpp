#pragma once

#include "sim/conversation.hpp"
#include "toolsim/move_probes.hpp"

namespace holdfast::sim {

// Checks what a client without cluster mode sees of the whole store. A probe ends without a verdict
// if the client gets an error or loses its connection.
class RelayProbes {
 public:
  RelayProbes(ShardedWorld& world, MoveProbes& moves, Counters& counters)
      : world_(world), moves_(moves), counters_(counters) {}

  // Writes keys that nobody changes afterwards.
  void write_keys();
  // SCAN and KEYS must return each of them once, while their slots move.
  void scan_during_moves();

  // These three are for the time after the faults. A node that has just started must not answer by
  // an earlier state. A waiting client and a subscriber must follow their slot. A cache must learn
  // of a change, although its guest's node has crashed.
  void ask_starting_node();
  void move_beside_listeners();
  void crash_beside_cache();

 private:
  // A connection, and what it has got last.
  struct Talk {
    Talk(ShardedWorld& world, ShardId shard, NodeId node = {});  // zero: any node
    bool ask(const Conversation::Commands& commands);  // returns whether all has gone well
    void send(const Conversation::Commands& commands);
    void listen();
    bool is_well() const { return reply && conversation.error().empty(); }

    ShardedWorld& world;
    Conversation conversation;
    std::optional<resp::Value> reply;
    bool has_heard = false;
  };

  void check_keys(const std::vector<std::string>& found, const char* command);
  bool succeeds(client::Words words);

  ShardedWorld& world_;
  MoveProbes& moves_;
  Counters& counters_;
  std::vector<std::string> keys_;
};

}  // namespace holdfast::sim
