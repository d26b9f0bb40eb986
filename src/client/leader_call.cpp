#include "client/leader_call.hpp"

#include <utility>

namespace holdfast::client {

LeaderCall::LeaderCall(std::vector<Address> endpoints, Access access, Clock::time_point deadline)
    : LeaderCall(system_environment(), endpoints, std::move(access), instant_of(deadline)) {}

LeaderCall::LeaderCall(Environment& environment, const std::vector<Address>& endpoints,
                       Access access, Instant deadline)
    : environment_(&environment),
      group_(endpoints),
      access_(std::move(access)),
      deadline_(deadline) {
  group_.accepts_shards = true;
}

template <class T, class Work>
std::expected<T, LeaderCall::Error> LeaderCall::with_cluster(const Work& work) {
  Cluster cluster(*environment_, group_, access_);
  const auto remember = [&] {
    group_ = cluster.group();
    if (!group_.reasons().empty()) last_reason_ = group_.reasons();
  };
  cluster.while_waiting([&](const Address* leader) {
    remember();
    if (wait_callback_ && !wait_callback_(leader)) throw Interrupted();
  });
  try {
    const Duration left = deadline_ - environment_->now();
    T result = work(cluster, Attempts{Choice::kLeader, left, true});
    remember();
    return result;
  } catch (const Failure& failure) {
    last_reason_ = failure.what();
    remember();
    if (!failure.reply.empty() && !failure.error().is_passing()) {
      return std::unexpected(Error{Error::Kind::kRefused, last_reason_ = failure.reply});
    }
    if (group_.may_be_executed())
      return std::unexpected(Error{Error::Kind::kUnknown, last_reason_});
    return std::unexpected(
        Error{Error::Kind::kNotExecuted, "no leader was found: " + last_reason_});
  }
}

std::expected<resp::Value, LeaderCall::Error> LeaderCall::run(
    const std::vector<std::string>& args) {
  return with_cluster<resp::Value>([&](Cluster& cluster, Attempts attempts) {
    resp::Value reply = cluster.call(args, attempts);
    answered_ = std::make_shared<Link>(cluster.take_node().value().link);
    answered_->throw_if_error(reply, args.front());
    return reply;
  });
}

std::expected<Address, LeaderCall::Error> LeaderCall::find_leader() {
  return with_cluster<Address>([this](Cluster& cluster, Attempts attempts) {
    return cluster.run(attempts, [&](const Cluster::Node& node) {
      shard_ = cluster.shard_of(node);
      return node.link.address();
    });
  });
}

std::expected<NodeStatus, std::string> LeaderCall::ask_who_answered() {
  if (!answered_) return std::unexpected("no node has replied yet");
  try {
    return NodeStatus::of_pairs(answered_->demand({"RAFT", "STATUS"}, std::chrono::seconds(2)));
  } catch (const Failure& failure) {
    answered_.reset();
    return std::unexpected(failure.what());
  }
}

}  // namespace holdfast::client
