#pragma once

#include "frontend/shared/far_client.hpp"
#include "kv/store/apply_events.hpp"
#include "replica/core/output.hpp"

namespace holdfast::node {

// The clients that are connected to other shards, and whose forwarded requests this node executes.
// The classes Clients and Delivery use this interface to report events for such clients; see
// frontend::is_far_client().
class FarClients {
 public:
  virtual ~FarClients() = default;

  virtual bool has_client(std::uint64_t id) const = 0;
  virtual void complete(replica::Completion&& completion) = 0;
  // Tells a blocked client that frontend::Waiters has chosen it to retry its command.
  virtual void wake(std::uint64_t id) = 0;
  // Tells a client that frontend::IndexPace has chosen it to submit its next write.
  virtual void resume_writes(std::uint64_t id) = 0;
  virtual void end_wait(std::uint64_t id) = 0;
  virtual void note(const replica::Notice& notice) = 0;
  virtual void add_interest(kv::ApplyEvents::Interest& interest) const = 0;
  virtual bool is_idle() const = 0;
  // Whether this shard's next Pub/Sub message, or reply to a subscriber, may be delivered. After a
  // slot has moved here, the messages from the slot's former owner must go first; see MoveOrder.
  virtual bool may_publish() = 0;
};

}  // namespace holdfast::node
