#include "node/lifecycle/join.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace holdfast::node {

namespace {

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

std::expected<Address, JoinError> find_own_leader(client::LeaderCall& call,
                                                  const Options& options) {
  auto leader = call.find_leader();
  const std::uint64_t own = std::max<std::uint64_t>(options.shard, 1);
  if (!leader || call.shard().value() == own) return leader;
  return std::unexpected(JoinError{
      .text = fmt::format("{0} belongs to shard {1}, but this node has --shard {2}. Start it with "
                          "--shard {1}, or name only nodes of shard {2} in --join",
                          leader->to_string(), call.shard().value(), own)});
}

client::LeaderCall Joiner::begin_call() const {
  constexpr auto kTimeToJoin = std::chrono::minutes(1);
  return {environment_, options_.join, *access_, environment_.now() + kTimeToJoin};
}

std::expected<void, std::string> Joiner::wait_for_leader() {
  if (!access_) return fail({.text = access_.error()});
  client::LeaderCall call = begin_call();
  std::string reported;
  call.set_wait_callback([&](const Address*) {
    if (reported == call.last_reason()) return true;
    reported = call.last_reason();
    log_(LogLevel::kWarning, "can't join the cluster yet: " + reported);
    return true;
  });
  if (const auto leader = find_own_leader(call, options_); !leader) return fail(leader.error());
  return {};
}

std::expected<void, std::string> Joiner::find() {
  if (has_met_member_) return {};
  return wait_for_leader();
}

std::expected<raft::HardState, std::string> Joiner::add(const Address& peer_address,
                                                        std::uint64_t directory) {
  if (const auto found = wait_for_leader(); !found) return std::unexpected(found.error());
  const std::string id = std::to_string(options_.id.value());
  std::vector<std::string> command{"RAFT", "JOIN", id, peer_address.to_string(),
                                   std::to_string(directory)};
  if (options_.join_as_learner) command.emplace_back("LEARNER");
  log_(LogLevel::kInfo, fmt::format("asking the cluster to add this node: id {}, peer address {}",
                                    id, peer_address.to_string()));
  client::LeaderCall call = begin_call();
  if (const auto leader = find_own_leader(call, options_); !leader) return fail(leader.error());
  const auto reply = call.run(command);
  if (!reply) return fail(reply.error());
  const auto start = parse_start(*reply);
  if (!start) return fail({.text = "the leader sent an unexpected reply to RAFT JOIN"});
  log_(LogLevel::kInfo, fmt::format("added to the cluster, in term {}", start->term.value()));
  return *start;
}

std::unexpected<std::string> Joiner::fail(const JoinError& error) {
  has_timed_out_ = error.kind != JoinError::Kind::kRefused;
  return std::unexpected(error.text);
}

}  // namespace holdfast::node
