#pragma once

#include "node/core/context.hpp"
#include "node/exchange/compressed_facts.hpp"

namespace holdfast::node {

// Exchanges wire::Reports with the other members, to find out which of them are up and whether this
// node is linked to a leader. Raft's messages don't suffice for that, because followers don't hear
// from each other. The results are in Context::reports and Context::link. They are only hints for
// clients and operators, and no guarantee depends on them.
class PeerMonitor {
 public:
  explicit PeerMonitor(Context& node) : node_(node), unlinked_since_(node.started) {}

  // Called when a peer connects. Forgets its earlier reports, because the peer may have restarted.
  void introduced(const wire::Hello& hello);
  void heard(NodeId peer, Instant now);
  // Stores the report's fields in Context::reports, and passes the report to the replica.
  void receive(NodeId peer, const wire::Report& report);
  // Sends the reports that are due, and updates Context::link. `has_listeners` means that this node
  // has clients, such as subscribers, that wait for other clients' writes. Returns true if any
  // node's state may have changed.
  bool end_turn(Instant now, bool has_listeners);
  Instant next_deadline() const { return due_; }

 private:
  wire::ServingState own_state(bool has_listeners) const;
  bool is_urgent(const wire::ServingState& state) const;
  void check_silence(Instant now);
  void send_reports(bool is_complete);
  void give_hints();
  bool has_leader() const;
  frontend::Link find_link(Instant now);
  void log_link(frontend::Link link, Instant now) const;

  Context& node_;
  Instant due_;              // when the next regular reports are due
  wire::ServingState sent_;  // the state in the last report sent
  CompressedFacts facts_;
  bool sent_can_serve_ = false;
  bool has_new_peer_ = false;
  NodeId leader_;           // the leader at the end of the last turn
  Instant unlinked_since_;  // when this node was last linked to a leader
};

}  // namespace holdfast::node
