#pragma once

#include "node/core/context.hpp"

namespace holdfast::node {

// Sends this node's wire::Report to the other members. From theirs it finds out which members are
// up, and whether this node is linked to a leader; Raft tells only the leader about the others. The
// results are in Context::reports and Context::link. They are hints for clients and operators, on
// which no guarantee depends.
class PeerMonitor {
 public:
  explicit PeerMonitor(Context& node) : node_(node), unlinked_since_(node.started) {}

  // The peer has opened a connection, so it may be a new process.
  void introduced(const wire::Hello& hello);
  void heard(NodeId peer, Instant now);
  // Takes the report's fields for this class and for the replica.
  void receive(NodeId peer, const wire::Report& report);
  // Sends the reports that are due, and updates Context::link. `has_listeners`: clients of this
  // node wait for what others write. Returns true if the state of a node may have changed.
  bool end_turn(Instant now, bool has_listeners);
  Instant next_deadline() const { return due_; }

 private:
  wire::ServingState own_state(bool has_listeners) const;
  bool is_urgent(const wire::ServingState& state) const;
  void check_silence(Instant now);
  void send_reports(bool is_complete);
  void give_hints();
  bool has_leader() const;
  bool is_election_possible() const;
  frontend::Link find_link(Instant now);
  void log_link(frontend::Link link, Instant now) const;

  Context& node_;
  Instant due_;              // of the next regular reports
  wire::ServingState sent_;  // the last one
  bool sent_can_serve_ = false;
  bool has_new_peer_ = false;
  NodeId leader_;           // at the end of the last turn
  Instant unlinked_since_;  // when this node was last linked to a leader
};

}  // namespace holdfast::node
