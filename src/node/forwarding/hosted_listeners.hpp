#pragma once

#include "frontend/shared/tracking.hpp"
#include "node/forwarding/downstream.hpp"
#include "node/forwarding/message_backlog.hpp"

namespace holdfast::node {

// Sends this shard's pub/sub messages and cache invalidations to the nodes of other shards whose
// clients want them. Each is sent once per node, however many clients that node has.
//
// Far subscribers are added to this node's Subscriptions, so this shard's subscriber counts include
// them.
class HostedListeners {
 public:
  HostedListeners(Context& node, Downstreams& streams, frontend::Subscriptions& subscriptions);

  void attach(std::uint64_t stream, const forwarded::Attach& attach);
  void detach(std::uint64_t stream);
  void change(std::uint64_t stream, const forwarded::SubscriptionChange& change);
  void change(std::uint64_t stream, const forwarded::Prefixes& prefixes);
  // For a reply that the client will cache, call expect_reader() when the request arrives, and
  // remember_keys() when it completes.
  void expect_reader(std::uint64_t client) { tracking_.start(Downstream::id_of(client), {}); }
  void remember_keys(const replica::Completion& completion);
  bool has_caches() const { return !tracking_.clients().empty(); }

  void note(const replica::Notice::Published& message);
  void note(const replica::Notice::Changed& change);
  void note_snapshot() { backlog_.begin_after(node_.replica.machine().applied_index()); }
  // Returns the position up to which all pub/sub messages have been passed to the streams.
  // REQUIRES: every replica::Notice of the entries applied so far was passed to note().
  forwarded::Position position() const;
  void end_turn(Instant now);

 private:
  struct Listeners {
    std::set<std::uint64_t> subscribers;
    frontend::TrackingMode mode;  // holds the prefixes of CLIENT TRACKING BCAST
  };

  std::set<std::uint64_t> streams_for(const forwarded::Published& message) const;

  Context& node_;
  Downstreams& streams_;
  frontend::Subscriptions& subscriptions_;
  std::map<std::uint64_t, Listeners> listeners_;  // by stream
  frontend::Tracking tracking_;                   // tracks each stream as if it were one client
  MessageBacklog backlog_;
};

}  // namespace holdfast::node
