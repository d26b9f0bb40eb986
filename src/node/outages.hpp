#pragma once

#include <map>
#include <vector>

#include "node/exchange/batch_round.hpp"
#include "node/shards.hpp"

namespace holdfast::node {

// Keeps a write that its client has given up from being executed later; see
// docs/internals/closes.md. While this node has stalled or is out of touch with its leader, a
// client may repeat its write at another node and go on. This class notices such *outages*, and
// then has the writes of closed connections and of other shards withdrawn. As a leader, it also
// drops the batches that have waited on their way.
class Outages {
 public:
  // The arguments must outlive this object.
  Outages(Context& node, Clients& clients, frontend::AbandonedWrites& abandoned,
          ForwardingHost& host);

  // Must be called for each message, or part of one, from a node of another shard.
  void note_far_peer(Instant now, NodeId peer);
  // Call these two for peers of this shard. admits() returns false if the message must be dropped.
  bool admits(Instant now, NodeId from, const wire::PeerMessage& message);
  void peer_is_sending(Instant now, NodeId from);
  // Must be called before the replica sends writes.
  void before_sending(Instant now);
  // Dates the batches among the replica's messages.
  void date(std::vector<replica::Outgoing>& messages);
  // The replica was executing requests for this long.
  void note_work(Duration time);
  void end_turn(Instant now);
  // Whether the node has stalled, and has not yet looked at its sockets for a whole turn.
  bool has_stalled(Instant now) const { return has_stalled_ || now > turn_due_; }
  bool has_work() const { return has_stalled_; }

 private:
  // This clock stands still during long commands, in which the node can't listen to its peers.
  // Otherwise a series of them would keep all writes of other nodes out.
  Instant listening_time(Instant now) const { return now - worked_; }
  bool is_alone() const;
  void follow_leadership(Instant now);
  void note_progress_of_leader(Instant time);
  void set_out_of_touch(Instant now, bool is_out);
  void note_gap(Instant now);
  void tell_clients(Instant now);
  BatchRound* round_of(NodeId follower);
  void tell_round(NodeId follower, const BatchRound& round);
  void take_round(Instant now, const wire::TermCount& round);

  Context& node_;
  Clients& clients_;
  frontend::AbandonedWrites& abandoned_;
  ForwardingHost& host_;

  Instant turn_due_ = Instant::max();  // a turn that ends later follows a stall
  bool has_stalled_ = false;
  bool is_out_of_touch_ = false;
  bool has_outage_ = false;  // the clients were told that one has begun, but not that it has ended
  Duration worked_ = {};

  // The times in these two structs and in `far_heard_at_` are those of listening_time().
  struct Leadership {
    Term term;
    NodeId leader;
    Instant began_at;
    Instant heard_at;     // the last message of the leader
    Instant in_touch_at;  // the last time at which writes could be sent to a leader
  } leadership_;
  struct Batches {
    std::uint64_t round = 0;   // as the leader has told it
    std::uint64_t serial = 0;  // of the last batch that was sent
    bool is_reported = true;
    Instant report_due;
  } sent_;
  std::map<NodeId, BatchRound> rounds_;  // of the followers, while this node leads
  std::map<NodeId, Instant> far_heard_at_;
};

}  // namespace holdfast::node
