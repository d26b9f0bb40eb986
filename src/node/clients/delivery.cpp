#include "node/clients/delivery.hpp"

#include "base/overload.hpp"
#include "frontend/core/text.hpp"
#include "resp/errors.hpp"

namespace holdfast::node {

void Delivery::tell_clients(replica::Output& output) {
  const Instant now = node_.now();
  const Index users = node_.replica.machine().users().changed_at();
  if (std::exchange(users_known_, users) != users) clients_.users_changed(now);
  for (const auto& [name, count] : output.script_call_counts) {
    shared_.statistics.called_by_scripts(name, count);
  }
  for (const auto& [name, error, was_executed] : output.failed_script_calls) {
    shared_.statistics.failed_in_script(name, error, was_executed);
  }
  for (const replica::ScriptCall& call : output.script_calls) {
    clients_.notify_monitors(frontend::monitor_line(node_.environment.unix_time_us(), call.database,
                                                    "lua", frontend::views(call.words)));
  }
  if (!output.completions.empty() || !output.notices.empty()) {
    undelivered_.push_back({std::move(output.completions), std::move(output.notices)});
  }
  while (is_behind() && deliver(now, undelivered_.front())) undelivered_.pop_front();
  for (const std::uint64_t client : output.delayed_searches)
    clients_.tell(now, client, &frontend::Connection::note_delayed_search);
}

kv::ApplyEvents::Interest Delivery::interest() const {
  const bool has_caches = !shared_.tracking.clients().empty();
  const bool has_readers = shared_.waiters.has_readers() && !shared_.pause;
  kv::ApplyEvents::Interest wanted{.messages = !shared_.subscriptions.empty(),
                                   .changes = has_caches || shared_.waiters.size() > 0,
                                   .calls = !shared_.statistics.monitors.empty(),
                                   .expiries = has_caches,
                                   .wakes_reader = has_readers ? &wakes_reader_ : nullptr};
  if (const FarClients* far = clients_.far_clients()) far->add_interest(wanted);
  return wanted;
}

bool Delivery::deliver(Instant now, Results& results) {
  while (results.noticed == results.notices.size() || notify_clients(now, results)) {
    if (results.completed == results.completions.size()) return true;
    if (clients_.is_congested()) return false;
    const std::uint64_t client = results.completions[results.completed].key.client;
    FarClients* const far = clients_.far_clients();
    awaits_shard_ =
        shared_.subscriptions.is_own_listener(client) && far != nullptr && !far->may_publish();
    if (awaits_shard_) return false;
    clients_.complete(now, std::move(results.completions[results.completed++]));
  }
  return false;
}

// Passes on the notices that come before the next reply.
bool Delivery::notify_clients(Instant now, Results& results) {
  constexpr std::size_t kChangesAtOnceMax = 4096;
  FarClients* const far = clients_.far_clients();
  std::vector<replica::Notice::Changed> changes;
  const auto note = [&](replica::Notice::Changed change) {
    shared_.waiters.key_changed(change.key);
    clients_.tell_readers(now, change);
    changes.push_back(std::move(change));
  };
  for (; results.noticed < results.notices.size(); ++results.noticed) {
    replica::Notice& notice = results.notices[results.noticed];
    if (notice.completions_before > results.completed) break;
    const auto* message = std::get_if<replica::Notice::Published>(&notice.what);
    const bool is_full = changes.size() == kChangesAtOnceMax;
    // A client's next command must not come between its transaction and that one's messages.
    const bool may_stop =
        message != nullptr ? !clients_.changes_subscriptions(message->client) : is_full;
    awaits_shard_ = may_stop && message != nullptr && far != nullptr && !far->may_publish();
    const bool stops = awaits_shard_ || (may_stop && clients_.is_congested());
    if (is_full || stops) clients_.broadcast(now, std::exchange(changes, {}));
    if (stops) return false;
    if (far != nullptr) far->note(notice);
    std::visit(Overload{
                   [&](const replica::Notice::Published& m) { clients_.publish(now, m); },
                   [&](replica::Notice::Changed& change) { note(std::move(change)); },
                   [&](const replica::Notice::Skipped&) {
                     note({});
                     close_subscribers();
                   },
               },
               notice.what);
  }
  clients_.broadcast(now, changes);
  return true;
}

void Delivery::close_subscribers() {
  const std::size_t closed = clients_.close_subscribers();
  if (closed == 0) return;
  node_.log(LogLevel::kWarning,
            "this node was far behind and has loaded a snapshot, so it has missed messages of "
            "channels. It closes the connections of {} subscribers, which must subscribe again",
            closed);
}

void Delivery::serve_waiting_clients() {
  const Instant now = node_.now();
  if (shared_.pause && now >= shared_.pause->until) {
    shared_.pause.reset();
    clients_.tell_all(now, &frontend::Connection::wake<frontend::PauseGate>);
  }
  for (const std::uint64_t client : shared_.login_delays.take_ready(now)) {
    clients_.tell(now, client, &frontend::Connection::wake<frontend::LoginDelayGate>);
  }
  shared_.cursors.close_idle(now);
  wake_paced_writers(now);
  follow_abandoned_writes(now);
  clients_.let_waiters_try(now);
  for (const std::uint64_t client : shared_.waiters.take_expired(now)) {
    clients_.end_wait(now, client, kv::Reply::null_array());
  }
  if (now < waiting_ends_at_) return;
  waiting_ends_at_ = Instant::max();
  const auto reply =
      kv::Reply::error(resp::ErrorCode::kClusterDown, {"this node has not found a leader in time"});
  for (const std::uint64_t client : shared_.waiters.clients())
    clients_.end_wait(now, client, reply);
}

void Delivery::wake_paced_writers(Instant now) {
  const replica::WriteQueue& writes = node_.replica.writes();
  const frontend::WriteProgress progress{.submitted = writes.last_added(),
                                         .finished = writes.last_finished(),
                                         .is_cut_off = node_.link == frontend::Link::kCutOff};
  const auto resume = [&](std::uint64_t client, auto wake) {
    if (frontend::is_far_client(client)) {
      clients_.far_clients()->resume_writes(client);
    } else {
      clients_.tell(now, client, wake);
    }
  };
  const kv::Indexer& indexer = node_.replica.machine().indexer();
  shared_.index_pace.settle(indexer, progress);
  shared_.cold_pace.settle(now, node_.replica.backlog().cold_window(), progress);
  while (const auto client = shared_.index_pace.take_next(indexer))
    resume(*client, &frontend::Connection::wake<frontend::IndexedWrites>);
  while (const auto client = shared_.cold_pace.take_next(now))
    resume(*client, &frontend::Connection::wake<frontend::ColdWrites>);
}

// A closed connection that goes on may release the next one. They all share this turn's log entry.
void Delivery::follow_abandoned_writes(Instant now) {
  frontend::AbandonedWrites& abandoned = shared_.abandoned_writes;
  if (!abandoned.empty() && !node_.replica.backlog().has_writes_in_doubt()) abandoned.end_doubt();
  for (auto woken = abandoned.take_woken(now); !woken.empty(); woken = abandoned.take_woken(now)) {
    for (const std::uint64_t client : woken)
      clients_.tell(now, client, &frontend::Connection::wake<frontend::CloseOrder>);
  }
}

void Delivery::serve_expected_elements() {
  if (shared_.waiters.expects_elements()) clients_.let_waiters_try(node_.now());
}

void Delivery::link_changed(bool has_leader) {
  const Instant end = node_.now() + node_.options.replica.request_timeout;
  waiting_ends_at_ = has_leader ? Instant::max() : std::min(waiting_ends_at_, end);
}

void Delivery::maybe_announce_move() {
  constexpr std::int64_t kMoveSeconds = 10;  // clients are asked to reconnect within this time
  if (node_.now() >= std::exchange(announces_until_, Instant())) return;
  if (const auto address = node_.address_to_move_to())
    clients_.announce_move(*address, kMoveSeconds);
}

Instant Delivery::next_deadline() const {
  if (is_behind() && !clients_.is_congested() && !awaits_shard_) return {};
  if (shared_.index_pace.has_work()) return {};
  return std::min({shared_.pause ? shared_.pause->until : shared_.waiters.yielding_ends_at(),
                   shared_.waiters.next_deadline(), shared_.login_delays.next_deadline(),
                   shared_.abandoned_writes.next_deadline(), shared_.cursors.next_deadline(),
                   shared_.cold_pace.next_deadline(), waiting_ends_at_});
}

}  // namespace holdfast::node
