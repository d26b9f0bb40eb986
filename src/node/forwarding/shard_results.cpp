#include "node/forwarding/shard_results.hpp"

#include "base/overload.hpp"
#include "node/forwarding/downstream.hpp"

namespace holdfast::node {
namespace {

// Restores the upper bits of the client id in `result`, which the other shard has dropped. All
// clients of this node have the same upper bits, so `own_client` can be the id of any of them.
void complete_client_id(forwarded::Result& result, std::uint64_t own_client) {
  const auto complete = [&](auto& message) {
    if constexpr (requires { message.client; }) {
      if (message.client != 0)
        message.client = Downstream::id_of(own_client) + Downstream::number_of(message.client);
    }
  };
  std::visit(complete, result);
}

}  // namespace

void ShardResults::deliver(Instant now, ShardId shard, Queue& results) {
  const auto broadcast = [&] {
    if (!changes_.empty()) clients_.broadcast(now, std::exchange(changes_, {}));
  };
  while (!results.empty()) {
    forwarded::Result& result = results.front();
    complete_client_id(result, clients_.last_id());
    if (must_wait(shard, result)) break;
    if (!std::holds_alternative<forwarded::Changed>(result) &&
        !std::holds_alternative<forwarded::Published>(result))
      broadcast();
    pass_on(now, shard, result);
    results.pop_front();
  }
  was_congested_ |= !results.empty() && clients_.is_congested();
  broadcast();
}

// Whether a result must be held back:
// - While clients have too much unread output, all results but cache invalidations wait.
// - After a slot has moved, messages and replies to subscribers wait for the old owner's messages.
//
// The exception is a message from a transaction that also changed its client's subscriptions. Such
// a message never waits, because it must be delivered before that client's next command runs.
bool ShardResults::must_wait(ShardId shard, const forwarded::Result& result) {
  if (const auto* message = std::get_if<forwarded::Published>(&result)) {
    if (clients_.changes_subscriptions(message->client)) return false;
    return clients_.is_congested() || !may_publish(shard, slots_[shard]);
  }
  const auto* answer = std::get_if<forwarded::Answer>(&result);
  const bool subscribes =
      answer != nullptr &&
      clients_.services().shared.subscriptions.is_own_listener(answer->key.client);
  return (clients_.is_congested() && !std::holds_alternative<forwarded::Changed>(result)) ||
         (subscribes && !may_publish(shard, slots_[shard]));
}

bool ShardResults::has_subscribers() const {
  return expects_subscribers_ || clients_.services().shared.subscriptions.has_own_clients();
}

bool ShardResults::may_publish(ShardId shard, const kv::SlotMap& slots) {
  if (!shard || !has_subscribers()) return true;
  const MoveOrder::Verdict verdict = move_order_.judge(node_.now(), shard, slots);
  if (verdict == MoveOrder::Verdict::kMissed) close_subscribers(shard);
  return verdict != MoveOrder::Verdict::kWait;
}

void ShardResults::pass_on(Instant now, ShardId shard, forwarded::Result& result) {
  using frontend::ShardEvents;
  std::visit(
      Overload{
          [&](forwarded::Answer& reply) { answer(now, reply); },
          [&](forwarded::Woken& woken) {
            clients_.tell_executor(now, woken.client, [&](ShardEvents& executor) {
              executor.woken(woken.number, std::move(woken.wake_up));
            });
          },
          [&](forwarded::Published& message) {
            clients_.publish(now, {.channel = std::move(message.channel),
                                   .text = std::string(message.text.view()),
                                   .is_sharded = message.is_sharded,
                                   .client = message.client,
                                   .position = message.position,
                                   .shard = shard});
          },
          [&](forwarded::Changed& change) {
            if (!change.key)
              return clients_.tell_executors(
                  now, [&](ShardEvents& executor) { executor.keys_dropped(shard); });
            changes_.push_back({std::move(change.key), change.client, shard});
            clients_.tell_readers(now, changes_.back());
          },
          [&](forwarded::NewSlots& news) {
            node_.has_work = true;  // other shards' results may be waiting for this map
            if (news.is_passed) return move_order_.note_passed(shard, news.slots);
            slots_[shard] = std::move(news.slots);
          },
          [&](forwarded::Progress& progress) { barriers_.note_passed(shard, progress.barrier); },
          [&](forwarded::Gap& gap) {
            if (gap != forwarded::Gap::kStreamEnded) return close_subscribers(shard);
            move_order_.note_lost(now, shard);
            barriers_.note_lost(shard);
          },
      },
      result);
}

void ShardResults::answer(Instant now, forwarded::Answer& answer) {
  replica::Completion completion{answer.key,
                                 std::move(answer.reply),
                                 {.execution = answer.execution},
                                 {answer.keys_read.begin(), answer.keys_read.end()}};
  if (!answer.encoded.empty()) {
    completion.encoded = std::make_shared<PageBuffer>();
    completion.encoded->append(std::exchange(answer.encoded, {}));
  }
  clients_.tell_executor(now, answer.key.client, [&](frontend::ShardEvents& executor) {
    executor.answered(std::move(completion), std::move(answer.wait));
  });
}

void ShardResults::end_own_results(const kv::SlotMap& slots) {
  const ShardId own = node_.replica.machine().shards().own;
  if (const auto known = slots_.find(own); known == slots_.end() || known->second != slots)
    move_order_.note_passed(own, slots_[own] = slots);
  barriers_.note_passed(own, own_barrier_);
}

void ShardResults::close_subscribers(ShardId shard) {
  const std::size_t closed = clients_.close_subscribers();
  if (closed == 0) return;
  node_.log(LogLevel::kWarning,
            "this node has missed messages that were published at shard {}, or at a former owner "
            "of its slots. It closes the "
            "connections of {} subscribers, which must subscribe again",
            shard.value(), closed);
}

}  // namespace holdfast::node
