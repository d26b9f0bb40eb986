#pragma once

#include <map>
#include <string>
#include <vector>

#include "raft/effects.hpp"
#include "scenarios/raft_snapshot.hpp"

namespace holdfast::sim {

// The apply checker of the MIT 6.5840 course, which watches every run. After each start, a server
// must apply all indexes in order, from the first one or from the end of its snapshot. No two
// servers may apply different commands at the same index. Otherwise the checker throws
// ScenarioFailure. Indexes only count commands.
class ApplyChecker {
 public:
  void restarted(NodeId node) { nodes_[node].last = Index(), nodes_[node].commands = 0; }
  void applied(NodeId node, const raft::Committed& committed);
  // The server has replaced its state by a snapshot. `announced` is the snapshot's position
  // according to the core.
  void installed(NodeId node, raft::Position announced, const RaftSnapshot& snapshot);

  // Returns how many servers have applied this index, now or before a restart.
  std::size_t servers_at(std::uint64_t index) const;
  // Returns the command at this index, or null if no server has applied it.
  const std::string* command_at(std::uint64_t index) const;
  std::size_t commands() const { return commands_.size(); }
  // How many snapshots came from another server.
  std::size_t received() const { return received_; }

 private:
  struct Node {
    Index last;                  // index in the log, since the last start
    std::uint64_t commands = 0;  // since the last start
    std::uint64_t furthest = 0;  // the highest `commands` so far
  };

  std::map<NodeId, Node> nodes_;
  std::vector<std::string> commands_;  // by index, from 1
  std::size_t received_ = 0;
};

}  // namespace holdfast::sim
