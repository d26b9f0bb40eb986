#pragma once

#include <deque>
#include <vector>

#include "node/clients/clients.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Delivers the results of an event-loop turn to the clients: replies, messages and wake-ups.
class Delivery {
 public:
  Delivery(Context& node, frontend::SharedState& shared, Clients& clients)
      : node_(node), shared_(shared), clients_(clients) {}

  // Delivers the completions and notices of `output`, in the order in which they arose. If the
  // clients have too much unread output, it stops, and a later call delivers the rest.
  void tell_clients(replica::Output& output);
  bool is_behind() const { return !undelivered_.empty(); }
  // The events that the replica must report in its next turn.
  kv::ApplyEvents::Interest interest() const;
  // Resumes the clients whose wait is over. A client may wait for the end of CLIENT PAUSE or of a
  // login delay, for the unfinished writes of a closed connection, or in a command such as BLPOP.
  void serve_waiting_clients();
  // Retries a blocked command early if one of this turn's writes will add an element for it. The
  // retry then goes into the same batch as that write.
  void serve_expected_elements();
  Instant next_deadline() const;
  // This node has found a leader, or has lost it.
  void link_changed(bool has_leader);
  // If another node becomes the leader before `until`, maybe_announce_move() asks the clients to
  // reconnect to it.
  void expect_transfer(Instant until) { announces_until_ = until; }
  void maybe_announce_move();

 private:
  // The results of one turn, and how many of them were passed on.
  struct Results {
    std::vector<replica::Completion> completions;
    std::vector<replica::Notice> notices;
    std::size_t completed = 0;
    std::size_t noticed = 0;
  };

  // These two return false if they stop early: either the clients have too much unread output, or
  // another shard's messages must be delivered first (`awaits_shard_`).
  bool deliver(Instant now, Results& results);
  bool notify_clients(Instant now, Results& results);
  void close_subscribers();
  void follow_abandoned_writes(Instant now);
  void wake_paced_writers(Instant now);

  Context& node_;
  frontend::SharedState& shared_;
  Clients& clients_;
  std::deque<Results> undelivered_;
  // Delivery is paused until the pub/sub messages from a moved slot's former owner are delivered.
  bool awaits_shard_ = false;
  kv::ApplyEvents::KeyTest wakes_reader_ = [this](std::optional<std::string_view> key) {
    return shared_.waiters.wakes_reader(key, node_.replica.machine());
  };
  Index users_known_;  // the last change to ACL users that the connections were told about
  // If no leader is known by this time, clients that wait in commands such as BLPOP get an error,
  // so that they ask another node.
  Instant waiting_ends_at_ = Instant::max();
  Instant announces_until_;
};

}  // namespace holdfast::node
