#include "frontend/executor_choice.hpp"

#include "frontend/compat/relay.hpp"
#include "frontend/shards/sharded_executor.hpp"

namespace holdfast::frontend {

void choose_executor(ConnectionContext& c, BlockedCommand& blocked) {
  using enum Executor::Kind;
  Router* router = c.services.router;
  if (router == nullptr || !c.services.machine.shards().has_several()) return;
  const Executor::Kind present = c.executor->kind();
  const Executor::Kind wanted = router->uses_relays() ? kCompatible : kSharded;
  if (present == wanted || present == kFixed) return;
  if (present != kLocal) {
    if (c.out.replies.unanswered() > 0 || c.out.is_holding) return;
    // The two kinds get the messages and invalidations of other shards in different ways.
    if (c.client.tracking.is_on) router->invalidate(c.client.id, {}, {});
    if (c.services.shared.subscriptions.has_client(c.client.id)) c.client.closing = true;
    c.executor->retire();
  }
  if (wanted == kSharded) {
    c.executor = std::make_unique<ShardedExecutor>(c, blocked);
  } else {
    c.executor = std::make_unique<Relay>(c);
  }
  if (c.client.tracking.broadcasts) router->tracking_changed();
}

}  // namespace holdfast::frontend
