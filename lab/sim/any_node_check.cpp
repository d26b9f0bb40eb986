#include "sim/any_node_check.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <list>

#include "sim/command_call.hpp"

namespace holdfast::sim {

namespace {

constexpr Duration kSettleTime = std::chrono::seconds(60);
constexpr Duration kAskPause = std::chrono::milliseconds(300);

std::int64_t last_number(const std::optional<resp::Value>& reply) {
  if (!reply) return -1;
  const auto* array = std::get_if<resp::Value::Array>(&reply->value);
  const auto* number =
      std::get_if<std::int64_t>(array ? &array->items.back().value : &reply->value);
  return number == nullptr ? -1 : *number;
}

}  // namespace

AnyNodeCheck::AnyNodeCheck(Cluster& cluster, Counters& counters)
    : cluster_(cluster), counters_(counters), membership_(cluster.membership()) {
  for (const raft::Member& member : membership_.members) members_.push_back(member.id);
}

bool AnyNodeCheck::is_steady() const {
  return !members_.empty() && std::ranges::all_of(members_, [this](NodeId id) {
    if (!cluster_.is_up(id)) return false;
    const replica::Replica& replica = cluster_.process(id).program()->node()->replica();
    return kv::has(replica.machine().rules(), kv::feature::kSubscriberCounts) &&
           replica.core().membership() == membership_;
  });
}

std::optional<resp::Value> AnyNodeCheck::call(NodeId node, const std::vector<std::string>& words) {
  bool is_over = false;
  std::optional<resp::Value> reply;
  const CommandCall call(cluster_, node, words, [&](std::optional<resp::Value> answer) {
    reply = std::move(answer);
    is_over = true;
  });
  cluster_.run_until([&] { return is_over; }, kSettleTime);
  return reply;
}

void AnyNodeCheck::demand_count(const std::string& channel, const std::vector<NodeId>& at,
                                const std::function<std::size_t()>& count) {
  const Instant end = cluster_.now() + kSettleTime;
  const Conversation::Commands ways{
      {"PUBSUB", "NUMSUB", channel},
      {"PUBLISH", channel, "0"},
      {"EVAL", "return redis.call('publish', ARGV[1], 0)", "0", channel}};
  for (const NodeId node : at) {
    for (const auto& words : ways) {
      for (; is_steady(); cluster_.run_for(kAskPause)) {
        const std::int64_t found = last_number(call(node, words));
        if (found == static_cast<std::int64_t>(count())) break;
        if (cluster_.now() < end) continue;
        throw Monitor::Violation(fmt::format("{} at node {} counts {} subscribers instead of {}",
                                             words[0], node.value(), found, count()));
      }
    }
  }
}

void AnyNodeCheck::check_subscribers(const std::string& channel) {
  if (!is_steady()) return;
  demand_count(channel, members_, [] { return 0U; });
  std::list<Conversation> subscribers;
  std::size_t confirmed = 0;
  for (const NodeId node : members_) {
    subscribers.emplace_back(cluster_, 0, node).ask({{"SUBSCRIBE", channel}}, [&](auto reply) {
      confirmed += last_number(reply) == 1 ? 1 : 0;
    });
  }
  if (!cluster_.run_until([&] { return confirmed == members_.size(); }, kSettleTime)) return;
  // A node that falls behind and loads a snapshot closes the connections of its subscribers.
  const auto open_before = [&](auto end) {
    return [&subscribers, end] {
      return static_cast<std::size_t>(
          std::count_if(subscribers.begin(), end, std::mem_fn(&Conversation::is_open)));
    };
  };
  demand_count(channel, members_, open_before(subscribers.end()));
  counters_.add("checks of subscribers' counts");

  const NodeId last = members_.back();
  if (!membership_.has_quorum([&](NodeId id) { return id != last; })) return;
  cluster_.partition({cluster_.others(last)});
  demand_count(channel, {members_.begin(), members_.end() - 1},
               open_before(std::prev(subscribers.end())));
  if (!cluster_.run_until([&] { return !subscribers.back().is_open(); }, kSettleTime)) {
    throw Monitor::Violation("a node that is cut off keeps its subscriber");
  }
  cluster_.heal();
  demand_count(channel, members_, open_before(subscribers.end()));
}

void AnyNodeCheck::take_token(Worker& worker) {
  worker.conversation.ask({{"BLPOP", "token", "0"}}, [this, &worker](auto reply) {
    has_lost_token_ |= !reply || reply->is_error();
    if (has_lost_token_) return;
    ++worker.turns;
    ++turns_;
    return_token(worker);
  });
}

void AnyNodeCheck::return_token(Worker& worker) {
  worker.conversation.ask({{"RPUSH", "token", "t"}}, [this, &worker](auto reply) {
    has_lost_token_ |= !reply || reply->is_error();
    if (!has_lost_token_) take_token(worker);
  });
}

// Two workers use the leader, so that one of them always waits there.
//
// A worker does not wait for the token while its node lags, after a reordered message or during a
// stalled sync. So a bad trial is repeated. A later one must be nearly even, because chance alone
// would pass one of many.
void AnyNodeCheck::check_waiters() {
  constexpr int kRounds = 8, kTrials = 8;
  if (!is_steady() || !cluster_.leader()) return;
  std::list<Worker> workers;
  for (const NodeId node : members_) take_token(workers.emplace_back(cluster_, node));
  take_token(workers.emplace_back(cluster_, cluster_.leader()));
  cluster_.run_for(kAskPause);
  has_lost_token_ |= last_number(call(members_.front(), {"RPUSH", "token", "t"})) != 1;
  const int turns = kRounds * static_cast<int>(workers.size());
  for (int trial = 1;; ++trial) {
    cluster_.run_until([&] { return turns_ >= turns || has_lost_token_; }, kSettleTime);
    if (has_lost_token_ || !is_steady()) return;
    const Worker& last = *std::ranges::min_element(workers, {}, &Worker::turns);
    const int least = trial == 1 ? kRounds / 2 : kRounds - 1;
    if (last.turns >= least) return counters_.add("checks of waiters' turns");
    if (trial == kTrials) {
      throw Monitor::Violation(fmt::format("a worker at node {} starves: it had {} of {} turns",
                                           last.node.value(), last.turns, turns_));
    }
    cluster_.run_for(std::chrono::seconds(1));
    turns_ = 0;
    for (Worker& worker : workers) worker.turns = 0;
  }
}

}  // namespace holdfast::sim
