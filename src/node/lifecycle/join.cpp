#include "node/lifecycle/join.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace holdfast::node {

namespace {

constexpr client::Attempts kJoinAttempts{client::Choice::kLeader, std::chrono::minutes(1), true};

struct WrongShard : client::Failure {
  using Failure::Failure;
};

// The reply to RAFT JOIN: term, id of the leader, commit index.
std::optional<raft::HardState> parse_start(const resp::Value& reply) {
  const auto* fields = std::get_if<resp::Value::Array>(&reply.value);
  if (fields == nullptr || fields->items.size() != 3) return std::nullopt;
  std::vector<std::uint64_t> numbers;
  for (const resp::Value& field : fields->items) {
    const auto* number = std::get_if<std::int64_t>(&field.value);
    if (number == nullptr || *number <= 0) return std::nullopt;
    numbers.push_back(static_cast<std::uint64_t>(*number));
  }
  const Term term(numbers[0]);
  return raft::HardState{
      .term = term, .voted_for = NodeId(numbers[1]), .votes_from = {Index(numbers[2]), term}};
}

}  // namespace

void find_own_leader(client::Cluster& cluster, const Options& options, client::Attempts attempts) {
  cluster.accept_shards();
  cluster.run(attempts, [&](const client::Cluster::Node& leader) {
    const std::uint64_t found = cluster.shard_of(leader).value();
    const std::uint64_t own = std::max<std::uint64_t>(options.shard, 1);
    if (found == own) return;
    throw WrongShard(
        fmt::format("{0} belongs to shard {1}, but this node has --shard {2}. Start it with "
                    "--shard {1}, or name only nodes of shard {2} in --join",
                    leader.link.name(), found, own));
  });
}

std::expected<void, std::string> Joiner::with_leader(
    const std::function<void(client::Cluster&)>& work) {
  has_timed_out_ = false;
  if (!access_) return std::unexpected(access_.error());
  client::Cluster cluster(environment_, {options_.join, *access_});
  cluster.while_waiting([&, reported = std::string()](const Address*) mutable {
    const std::string reasons = cluster.group().reasons();
    if (reasons.empty() || std::exchange(reported, reasons) == reasons) return;
    log_(LogLevel::kWarning, "can't join the cluster yet: " + reasons);
  });
  try {
    find_own_leader(cluster, options_, kJoinAttempts);
    cluster.while_waiting({});
    work(cluster);
    return {};
  } catch (const WrongShard& failure) {
    return std::unexpected(failure.what());
  } catch (const client::TooOld& failure) {
    return std::unexpected(failure.what());
  } catch (const client::Failure& failure) {
    if (failure.is_refusal()) return std::unexpected(failure.reply);
    has_timed_out_ = true;
    const std::string outcome = cluster.group().may_be_executed() ? "" : "no leader was found: ";
    return std::unexpected(outcome + failure.what());
  }
}

std::expected<void, std::string> Joiner::find() {
  if (has_met_member_) return {};
  return with_leader([](client::Cluster&) {});
}

std::expected<raft::HardState, std::string> Joiner::add(const Address& peer_address,
                                                        std::uint64_t directory) {
  const std::string id = std::to_string(options_.id.value());
  std::vector<std::string> command{"RAFT", "JOIN", id, peer_address.to_string(),
                                   std::to_string(directory)};
  if (options_.join_as_learner) command.emplace_back("LEARNER");
  std::optional<raft::HardState> start;
  const auto asked = with_leader([&](client::Cluster& cluster) {
    log_(LogLevel::kInfo, fmt::format("asking the cluster to add this node: id {}, peer address {}",
                                      id, peer_address.to_string()));
    start = parse_start(cluster.demand(command, kJoinAttempts));
  });
  if (!asked) return std::unexpected(asked.error());
  if (!start) return std::unexpected("the leader sent an unexpected reply to RAFT JOIN");
  log_(LogLevel::kInfo, fmt::format("added to the cluster, in term {}", start->term.value()));
  return *start;
}

}  // namespace holdfast::node
