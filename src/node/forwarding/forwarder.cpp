#include "node/forwarding/forwarder.hpp"

#include <ranges>

namespace holdfast::node {
namespace {

constexpr Duration kHostCheckInterval = std::chrono::milliseconds(100);

}  // namespace

Forwarder::Forwarder(Context& node, Channels& channels, Clients& clients,
                     frontend::Waiters& waiters, const ShardLinks& links)
    : node_(node), channels_(channels), clients_(clients), waiters_(waiters), links_(links) {
  const auto dropped = [this](NodeId peer, std::optional<std::uint64_t> stream = {}) {
    if (shard_of(peer)) upstream_of(shard_of(peer)).dropped(peer, stream);
  };
  channels.on_reset(dropped);
  channels.on<forwarded::Dropped>(
      [dropped](NodeId from, forwarded::Dropped end) { dropped(from, end.stream); });
  channels.on<forwarded::Interrupted>([this](NodeId from, forwarded::Interrupted message) {
    if (shard_of(from)) upstream_of(shard_of(from)).interrupted(from, message);
  });
  channels.on<forwarded::Results>(std::bind_front(&Forwarder::receive, this));
  if (state().is_sharded()) note_own_state();
}

std::uint64_t Forwarder::refusals(ShardId shard) const {
  return shard == state().own ? state().forwarders.refusals() : upstreams_.at(shard).refusals();
}

std::uint64_t Forwarder::epochs_opened(ShardId shard) const {
  const auto upstream = upstreams_.find(shard);
  return upstream == upstreams_.end() ? 0 : upstream->second.epochs_opened();
}

bool Forwarder::is_in_doubt(ShardId shard) const {
  return shard == state().own ? node_.replica.backlog().has_writes_in_doubt()
                              : upstreams_.at(shard).is_in_doubt();
}

bool Forwarder::had_outage_since(ShardId shard, Instant since) const {
  const auto upstream = upstreams_.find(shard);
  return upstream != upstreams_.end() && upstream->second.had_outage_since(since);
}

bool Forwarder::prepare(std::uint64_t client, ShardId shard, bool is_stale_read) {
  if (upstream_of(shard).is_ready(is_stale_read) || node_.shard_refusal) return true;
  unready_[shard].insert(client);
  return false;
}

void Forwarder::end_wait(std::uint64_t client) {
  for (Upstream& upstream : upstreams_ | std::views::values) upstream.end_wait(client);
}

void Forwarder::forget_client(std::uint64_t client) {
  end_wait(client);
  mirror_.forget_client(client);
  for (auto& clients : unready_ | std::views::values) clients.erase(client);
}

void Forwarder::cancel_searches(std::uint64_t client) {
  for (Upstream& upstream : upstreams_ | std::views::values)
    upstream.send(forwarded::EndWait{client | forwarded::EndWait::kIsGone});
}

void Forwarder::receive(NodeId from, forwarded::Results&& results) {
  if (!shard_of(from)) return;
  for (const forwarded::Result& result : results.all) {
    if (const auto* news = std::get_if<forwarded::NewSlots>(&result)) note_owners(news->slots);
  }
  const bool has_written = upstream_of(shard_of(from)).receive(from, std::move(results));
  has_probed_ |= has_written && node_.replica.backlog().has_writes_in_doubt();
}

void Forwarder::note_owners(const kv::SlotMap& slots) {
  if (std::ranges::equal(slots.ranges(), owners_.ranges())) return;
  kv::SlotMap merged = owners_.merged_with(slots);
  if (std::ranges::equal(merged.ranges(), owners_.ranges())) return;
  owners_ = std::move(merged);
  waiters_.note_handover(owners_.last_handover().time_ms);
  ++owners_version_;
  has_news_ = true;
}

void Forwarder::note_own_state() {
  note_owners(state().slots);
  has_probed_ &= node_.replica.backlog().has_writes_in_doubt();
}

void Forwarder::note_report(const ShardReport& report) {
  note_owners(report.slots);
  if (report.standing.leads) look_at_ = {};
}

void Forwarder::follow_leaders(Instant now) {
  for (const ShardId shard : state().groups | std::views::keys) {
    if (shard != state().own) upstream_of(shard);
  }
  for (auto& [shard, upstream] : upstreams_) {
    const bool is_wanted = node_.is_shard_open() && state().groups.contains(shard);
    if (const NodeId host = upstream.choose_host(now, links_, is_wanted))
      upstream.attach(host, mirror_.all());
    if (is_wanted) results_.expect(shard, owners_);
    if (!is_wanted && !upstream.has_results()) results_.forget(shard, owners_);
  }
}

void Forwarder::end_turn(Instant now) {
  if (now >= look_at_ ||
      std::ranges::any_of(upstreams_ | std::views::values, &Upstream::has_left)) {
    look_at_ = now + kHostCheckInterval;
    follow_leaders(now);
  }
  results_.begin_turn();
  for (Upstream& upstream : upstreams_ | std::views::values) upstream.end_turn(now, results_);
  results_.barriers().give_up_overdue(now);
  wake_clients(now);
}

void Forwarder::wake_clients(Instant now) {
  const auto wake = [](frontend::ShardEvents& executor) { executor.wake(); };
  std::set<std::uint64_t> due;
  for (auto& [shard, clients] : unready_) {
    if (!clients.empty() && upstream_of(shard).is_ready(false))
      due.merge(std::exchange(clients, {}));
  }
  while (!wakes_.empty() && wakes_.begin()->first <= now)
    due.insert(wakes_.extract(wakes_.begin()).value().second);
  if (std::exchange(has_news_, false)) return clients_.tell_executors(now, wake);
  for (const std::uint64_t client : due) clients_.tell_executor(now, client, wake);
}

void Forwarder::flush(Instant now) {
  mirror_.flush();
  results_.expect_subscribers(mirror_.has_announced());
  results_.barriers().flush(now, [this](ShardId shard, std::uint64_t barrier) {
    if (shard != state().own) return upstream_of(shard).send(forwarded::Barrier{barrier});
    read_for_barrier(node_, frontend::kFirstFarClient, barrier);
    return true;
  });
}

Instant Forwarder::next_deadline() const {
  if (has_news_ || results_.can_go_on()) return {};
  return std::min(look_at_, wakes_.empty() ? Instant::max() : wakes_.begin()->first);
}

}  // namespace holdfast::node
