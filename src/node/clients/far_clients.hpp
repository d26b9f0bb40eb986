#pragma once

#include "frontend/shared/far_client.hpp"
#include "kv/store/apply_events.hpp"
#include "replica/output.hpp"

namespace holdfast::node {

// The clients of other shards' nodes whose requests this node executes; see
// frontend::is_far_client(). The functions are those of Clients and Delivery.
class FarClients {
 public:
  virtual ~FarClients() = default;

  virtual bool has_client(std::uint64_t id) const = 0;
  virtual void complete(replica::Completion&& completion) = 0;
  virtual void wake(std::uint64_t id) = 0;  // frontend::Waiters has chosen it
  virtual void end_wait(std::uint64_t id) = 0;
  virtual void note(const replica::Notice& notice) = 0;
  virtual void add_interest(kv::ApplyEvents::Interest& interest) const = 0;
  virtual bool is_idle() const = 0;
  // Whether this node's next message, or reply to a subscriber, may be delivered; see MoveOrder.
  virtual bool may_publish() = 0;
};

}  // namespace holdfast::node
