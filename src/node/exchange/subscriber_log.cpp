#include "node/exchange/subscriber_log.hpp"

#include <algorithm>

#include "base/planted.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::node {

namespace {

constexpr std::uint64_t kSubscriberLogClient = UINT64_MAX;  // no connection has this number
constexpr std::size_t kCountsBytesMax = 256 << 10;          // in one write, besides its last name
// Some clients use a channel for each request. So after a burst of writes, changes are gathered,
// and most of them cancel each other.
constexpr int kBurstWrites = 32;
constexpr Duration kLastingPace = std::chrono::milliseconds(10);
constexpr Duration kRepairPause = std::chrono::seconds(1);

}  // namespace

// Changes are dropped meanwhile, since repair() makes up for them.
bool SubscriberLog::may_write() const {
  return kv::has(node_.rules(), kv::feature::kSubscriberCounts);
}

void SubscriberLog::submit_changes() {
  if (!own_.has_changes()) return;
  auto changes = own_.take_changes();
  if (!may_write()) return;
  if (under_way_ == 0) {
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
  if (!own_.has_changes() || under_way_ >= std::size_t{kBurstWrites}) return Instant::max();
  return paced_until_ - std::min(paced_until_ - Instant(), kBurstWrites * kLastingPace);
}

bool SubscriberLog::end_turn(Instant now) {
  const std::uint64_t before = last_request_;
  if (now >= next_deadline()) {
    submit_changes();
    paced_until_ = std::max(paced_until_, now) + kLastingPace;
  }
  if (under_way_ == 0 && now >= next_repair_ && may_write() && node_.replica.is_current()) {
    repair(now);
  }
  return last_request_ != before;
}

void SubscriberLog::repair(Instant now) {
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
  if (node_.raft().is_leader() && !planted(Bug::kDeadSubscribersCounted)) {
    for (const auto& [id, sum] : logged.digests()) {
      if (!node_.is_up(id) || !node_.raft().membership().contains(id)) submit(id, {});
    }
  }
  if (under_way_ > 0) next_repair_ = now + kRepairPause;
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
  if (!counts.empty()) submit(node_.options.id, counts);
}

void SubscriberLog::submit(NodeId node, const std::vector<std::string>& counts) {
  const std::string id = std::to_string(node.value());
  std::vector<std::string_view> words{kv::kSetSubscribers, id};
  words.insert(words.end(), counts.begin(), counts.end());
  node_.replica.submit_write(node_.submission_time(), {kSubscriberLogClient, ++last_request_},
                             kv::parse_logged_call(words));
  node_.has_work = true;
  ++under_way_;
}

void SubscriberLog::completed(std::span<const replica::Completion> completions) {
  if (under_way_ == 0) return;
  under_way_ -= static_cast<std::size_t>(std::ranges::count_if(
      completions, [](const auto& done) { return done.key.client == kSubscriberLogClient; }));
}

}  // namespace holdfast::node
