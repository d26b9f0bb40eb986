#include "frontend/shards/subscription_start.hpp"

#include "frontend/core/text.hpp"
#include "frontend/requests/data_checks.hpp"
#include "frontend/requests/shard_checks.hpp"
#include "frontend/requests/subscriber.hpp"
#include "frontend/shards/cache_order.hpp"

namespace holdfast::frontend {

bool SubscriptionStart::is_waiting() const {
  return barrier_ != 0 && !c_.services.router->has_passed(barrier_, all_shards(c_));
}

bool SubscriptionStart::admits(const ClientCall& call) {
  std::vector<std::pair<Subscriptions::Kind, std::vector<std::string_view>>> wanted;
  const auto note = [&](const LocalCommand& command, kv::Args args) {
    if (command.kind != LocalCommand::Kind::kSubscribe ||
        command.spec.channels == kv::Channels::kNone)
      return;
    if (command.topic == Subscriptions::Kind::kShardChannel && !is_routed(c_)) return;
    if (Subscriber::refuse_long_pattern(command, args) ||
        !c_.services.shared.subscriptions.has_room_for(command.topic, args.subspan(1),
                                                       subscription_bytes_max(c_)))
      return;
    wanted.emplace_back(command.topic, std::vector(args.begin() + 1, args.end()));
  };
  note(*call.local, call.args);
  for (const Transaction::Queued& queued : c_.client.transaction.commands()) {
    if (queued.local != nullptr && call.is(LocalCommand::Kind::kExec))
      note(*queued.local, views(queued.words));
  }
  if (wanted.empty()) return true;
  if (barrier_ == 0) {
    if (!c_.out.replies.empty()) return false;
    for (const auto& [kind, names] : wanted)
      c_.services.router->announce(c_.client.id, kind, names);
    barrier_ = c_.services.router->begin_barrier(c_.client.id, all_shards(c_));
    held_ = c_.out.replies.next_number();
  }
  return !is_waiting();
}

void SubscriptionStart::go_on() {
  if (barrier_ == 0 || c_.out.replies.next_number() == held_ || c_.earlier.changes_context) return;
  barrier_ = 0;
  c_.services.router->settle_subscriptions(c_.client.id);
}

// Whether a Pub/Sub message from shard `from` may be delivered. If the client subscribed while that
// shard was unreachable, the message might be older than the subscription. The client is then
// disconnected instead.
//
// While is_waiting(), the new subscription is not active yet. The message then belongs to an
// earlier subscription, and is safe to deliver.
bool SubscriptionStart::admits_message(ShardId from) {
  if (!unconfirmed_[from.value()] || is_waiting()) return true;
  c_.services.audit.report_closed_client(
      c_.client.address,
      "it has subscribed while shard " + std::to_string(from.value()) + " was out of reach");
  c_.client.closing = true;
  return false;
}

}  // namespace holdfast::frontend
