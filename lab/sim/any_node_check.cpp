#include "sim/any_node_check.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <list>

#include "base/version.hpp"
#include "kv/core/request_limits.hpp"
#include "sim/talk.hpp"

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

AnyNodeCheck::AnyNodeCheck(World& world) : world_(world) {
  for (const ShardId shard : world.shards()) {
    Cluster& cluster = world.cluster(shard);
    memberships_[shard] = cluster.membership();
    for (const raft::Member& member : memberships_[shard].members)
      members_.push_back({&cluster, member.id});
  }
}

bool AnyNodeCheck::is_steady(const Endpoint* hanging) const {
  return !members_.empty() && std::ranges::all_of(members_, [&](const Endpoint& member) {
    if (&member == hanging) return true;
    if (!member.cluster->is_up(member.node)) return false;
    const replica::Replica& replica =
        member.cluster->process(member.node).program()->node()->replica();
    return are_served(replica.machine().rules()) &&
           replica.core().membership() == memberships_.at(member.cluster->shard());
  });
}

void AnyNodeCheck::demand_count(const std::string& channel, const std::vector<Endpoint>& at,
                                const std::function<std::size_t()>& count) {
  const Instant end = world_.now() + kSettleTime;
  const Conversation::Commands ways{
      {"PUBSUB", "NUMSUB", channel},
      {"PUBLISH", channel, "0"},
      {"EVAL", "return redis.call('publish', ARGV[1], 0)", "0", channel}};
  for (const Endpoint& node : at) {
    for (const auto& words : ways) {
      for (; is_steady(); world_.run_for(kAskPause)) {
        const std::int64_t found = last_number(Talk(node).ask({words}));
        if (found == static_cast<std::int64_t>(count())) break;
        if (world_.now() < end) continue;
        throw Monitor::Violation(fmt::format("{} at node {} counts {} subscribers instead of {}",
                                             words[0], node.cluster->address(node.node).to_string(),
                                             found, count()));
      }
    }
  }
}

void AnyNodeCheck::check_subscribers(const std::string& channel, bool cuts_a_node) {
  if (!is_steady()) return;
  demand_count(channel, members_, [] { return 0U; });
  std::list<Conversation> subscribers;
  std::size_t confirmed = 0;
  for (const Endpoint& node : members_) {
    subscribers.emplace_back(node).ask({{"SUBSCRIBE", channel}}, [&](auto reply) {
      confirmed += last_number(reply) == 1 ? 1 : 0;
    });
  }
  if (!world_.run_until([&] { return confirmed == members_.size(); }, kSettleTime)) return;
  // Count only open connections, because a node that falls behind and loads a snapshot disconnects
  // its subscribers.
  const auto open_before = [&](auto end) {
    return [&subscribers, end] {
      return static_cast<std::size_t>(
          std::count_if(subscribers.begin(), end, std::mem_fn(&Conversation::is_open)));
    };
  };
  demand_count(channel, members_, open_before(subscribers.end()));
  world_.counters().add("checks of subscribers' counts");

  Cluster& cluster = *members_.back().cluster;
  const NodeId last = members_.back().node;
  if (!cuts_a_node ||
      !memberships_.at(cluster.shard()).has_quorum([&](NodeId id) { return id != last; }))
    return;
  cluster.partition({cluster.others(last)});
  demand_count(channel, {members_.begin(), members_.end() - 1},
               open_before(std::prev(subscribers.end())));
  if (!world_.run_until([&] { return !subscribers.back().is_open(); }, kSettleTime)) {
    throw Monitor::Violation("a node that is cut off keeps its subscriber");
  }
  cluster.heal();
  demand_count(channel, members_, open_before(subscribers.end()));
}

void AnyNodeCheck::demand_setting(const Endpoint& at, bool splits, const Endpoint* hanging) {
  const auto machine_of = [](const Endpoint& node) -> const kv::StateMachine& {
    return node.cluster->process(node.node).program()->node()->replica().machine();
  };
  const Instant began = world_.now();
  const auto reply = Talk(at).ask(
      {{"CONFIG", "SET", std::string(kv::kCrossSlotSetting), splits ? "split" : "refuse"}});
  if (!is_steady(hanging)) return;
  if (!reply) throw Monitor::Violation("CONFIG SET has failed in a store without faults");
  // After a second, the node may have given up on a peer whose disk is slow.
  if (hanging == nullptr && world_.now() - began > std::chrono::seconds(1)) return;
  for (const Endpoint& member : members_) {
    if (&member == hanging || machine_of(member).splits_cross_slot_commands() == splits) continue;
    throw Monitor::Violation(fmt::format("node {} does not obey a setting after its OK",
                                         member.cluster->address(member.node).to_string()));
  }
  world_.counters().add(hanging == nullptr ? "checks of settings at all nodes"
                                           : "checks of settings beside a node that hangs");
}

void AnyNodeCheck::check_settings() {
  world_.run_for(std::chrono::seconds(2));  // the nodes must have connected, and reported
  for (const bool splits : {false, true}) {
    if (is_steady()) demand_setting(world_.rng().pick(members_), splits, nullptr);
  }
  if (!is_steady() || members_.size() < 2) return;
  const Endpoint& last = members_.back();
  Cluster& cluster = *last.cluster;
  const auto is_other = [&](NodeId id) { return id != last.node; };
  if (cluster.leader() == last.node || !memberships_.at(cluster.shard()).has_quorum(is_other))
    return;
  cluster.pause(last.node);
  for (const bool splits : {false, true}) demand_setting(members_.front(), splits, &last);
  cluster.resume(last.node);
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

// Lets one worker per node compete for a token, and checks that each gets it often enough. The
// leader gets a second worker, so that the leader always has a waiting worker.
//
// A failed trial is repeated, because even a fair store skips a worker whose node lags, for example
// during a stalled sync. A repeated trial demands more successes from each worker, so that an
// unfair store does not pass by chance.
void AnyNodeCheck::check_waiters() {
  constexpr int kRounds = 8, kTrials = 8;
  Cluster& owner = world_.cluster(world_.moves().owner_of("token"));
  if (!is_steady() || !owner.leader()) return;
  std::list<Worker> workers;
  for (const Endpoint& node : members_) take_token(workers.emplace_back(node));
  take_token(workers.emplace_back(Endpoint{&owner, owner.leader()}));
  world_.run_for(kAskPause);
  has_lost_token_ |= last_number(Talk(members_.front()).ask({{"RPUSH", "token", "t"}})) != 1;
  const int turns = kRounds * static_cast<int>(workers.size());
  for (int trial = 1;; ++trial) {
    world_.run_until([&] { return turns_ >= turns || has_lost_token_; }, kSettleTime);
    if (has_lost_token_ || !is_steady()) return;
    const Worker& last = *std::ranges::min_element(workers, {}, &Worker::turns);
    const int least = trial == 1 ? kRounds / 2 : kRounds - 1;
    if (last.turns >= least) return world_.counters().add("checks of waiters' turns");
    if (trial == kTrials) {
      throw Monitor::Violation(fmt::format("a worker at node {} starves: it had {} of {} turns",
                                           last.node.cluster->address(last.node.node).to_string(),
                                           last.turns, turns_));
    }
    world_.run_for(std::chrono::seconds(1));
    turns_ = 0;
    for (Worker& worker : workers) worker.turns = 0;
  }
}

}  // namespace holdfast::sim
