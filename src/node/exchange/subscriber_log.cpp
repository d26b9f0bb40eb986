#include "node/exchange/subscriber_log.hpp"

#include <algorithm>

#include "kv/request/transaction.hpp"

namespace holdfast::node {

namespace {

// A soft limit on the size of one write of subscriber counts.
constexpr std::size_t kCountsBytesMax = 256 << 10;
// After a burst of kBurstWrites writes, changes are batched into one write per kLastingPace. This
// helps with clients that subscribe to a new channel for each request, because a subscription that
// begins and ends within one batch needs no write.
constexpr int kBurstWrites = 32;
constexpr Duration kLastingPace = std::chrono::milliseconds(10);

}  // namespace

SubscriberLog::SubscriberLog(Context& node, frontend::Subscriptions& own)
    : node_(node),
      own_(own),
      topic_(node.own_writes.add({.write_missing = [this] { repair(); }})) {}

void SubscriberLog::submit_changes() {
  if (!own_.has_changes()) return;
  auto changes = own_.take_changes();
  if (node_.own_writes.under_way(topic_) == 0) {
    const kv::Subscribers& logged = node_.replica.machine().subscribers();
    std::erase_if(changes, [&](const auto& change) {
      const auto& [kind, name] = change;
      const auto at_self = logged.count(kind, name) - logged.count(kind, name, node_.options.id);
      return at_self == own_.count(kind, name);
    });
  }
  submit_counts(changes);
}

Instant SubscriberLog::next_deadline() const {
  if (!own_.has_changes() || node_.own_writes.under_way(topic_) >= std::size_t{kBurstWrites})
    return Instant::max();
  return paced_until_ - std::min(paced_until_ - Instant(), kBurstWrites * kLastingPace);
}

void SubscriberLog::end_turn(Instant now) {
  if (now < next_deadline()) return;
  submit_changes();
  paced_until_ = std::max(paced_until_, now) + kLastingPace;
}

void SubscriberLog::repair() {
  const kv::Subscribers& logged = node_.replica.machine().subscribers();
  const NodeId self = node_.options.id;
  const auto digest = logged.digests().find(self);
  if (!own_.has_changes() &&
      own_.digest() != (digest == logged.digests().end() ? 0 : digest->second)) {
    frontend::Subscriptions::Changes names;
    for (const auto kind : kv::Subscribers::kKinds) {
      for (const std::string_view name : logged.names_at(self, kind)) names.emplace(kind, name);
      for (const auto& [name, topic] : own_.topics(kind)) names.emplace(kind, name);
    }
    submit_counts(names);
  }
  if (node_.raft().is_leader()) {
    for (const auto& [id, sum] : logged.digests()) {
      if (!node_.is_up(id) || !node_.raft().membership().contains(id)) submit(id, {});
    }
  }
}

void SubscriberLog::submit_counts(const frontend::Subscriptions::Changes& names) {
  std::vector<std::string> counts;
  std::size_t bytes = 0;
  for (const auto& [kind, name] : names) {
    if (name.size() > kv::Subscribers::kNameBytesMax) continue;
    counts.insert(counts.end(), {std::to_string(static_cast<int>(kind)), name,
                                 std::to_string(own_.count(kind, name))});
    bytes += name.size() + 3 * sizeof(std::uint64_t);
    if (bytes < kCountsBytesMax) continue;
    submit(node_.options.id, std::exchange(counts, {}));
    bytes = 0;
  }
  if (!counts.empty()) submit(node_.options.id, std::move(counts));
}

void SubscriberLog::submit(NodeId node, std::vector<std::string> counts) {
  counts.insert(counts.begin(), {std::string(kv::kSetSubscribers), std::to_string(node.value())});
  node_.own_writes.submit(topic_, counts);
}

}  // namespace holdfast::node
