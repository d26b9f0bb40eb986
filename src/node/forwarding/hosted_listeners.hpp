#pragma once

#include "frontend/shared/tracking.hpp"
#include "node/forwarding/downstream.hpp"
#include "node/forwarding/message_backlog.hpp"

namespace holdfast::node {

// Sends each stream the messages and invalidations of this shard that its node's clients want. Each
// goes once to that node, however many clients it has.
//
// The far subscribers are among this node's own, so that all nodes of this shard count them.
class HostedListeners {
 public:
  HostedListeners(Context& node, Downstreams& streams, frontend::Subscriptions& subscriptions);

  void attach(std::uint64_t stream, const forwarded::Attach& attach);
  void detach(std::uint64_t stream);
  void change(std::uint64_t stream, const forwarded::SubscriptionChange& change);
  void change(std::uint64_t stream, const forwarded::Prefixes& prefixes);
  // The client is going to cache a reply, or has got that reply now.
  void expect_reader(std::uint64_t client) { tracking_.start(Downstream::id_of(client), {}); }
  void remember_keys(const replica::Completion& completion);
  bool has_caches() const { return !tracking_.clients().empty(); }

  void note(const replica::Notice::Published& message);
  void note(const replica::Notice::Changed& change);
  void note_snapshot() { backlog_.begin_after(node_.replica.machine().applied_index()); }
  // REQUIRES: all notices of the applied entries were noted.
  forwarded::Position position() const;
  void end_turn(Instant now);

 private:
  struct Listeners {
    std::set<std::uint64_t> subscribers;
    frontend::TrackingMode mode;  // has the prefixes
  };

  std::set<std::uint64_t> streams_for(const forwarded::Published& message) const;

  Context& node_;
  Downstreams& streams_;
  frontend::Subscriptions& subscriptions_;
  std::map<std::uint64_t, Listeners> listeners_;  // by stream
  frontend::Tracking tracking_;                   // its clients are streams
  MessageBacklog backlog_;
};

}  // namespace holdfast::node
