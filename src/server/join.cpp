#include "server/join.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "client/leader_call.hpp"
#include "server/security.hpp"

namespace holdfast::server {

namespace {

using client::LeaderCall;

constexpr auto kTimeToJoin = std::chrono::minutes(1);
// The limit of was_removed() is shorter, because it is called repeatedly.
constexpr auto kTimeToFindLeader = std::chrono::seconds(2);

client::Clock::time_point deadline_after(client::Clock::duration limit) {
  return client::Clock::now() + limit;
}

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

// The nodes of all shards have the same ids. So a node that asked another shard to add it could
// take the place of a member there. After this function, `call` keeps to the cluster that it has
// found.
std::expected<Address, JoinError> find_own_leader(LeaderCall& call, const Options& options) {
  auto leader = call.find_leader();
  const std::uint64_t own = std::max<std::uint64_t>(options.shard, 1);
  if (!leader || call.shard().value() == own) return leader;
  return std::unexpected(JoinError{
      .text = fmt::format("{0} belongs to shard {1}, but this node has --shard {2}. Start it with "
                          "--shard {1}, or name only nodes of shard {2} in --join",
                          leader->to_string(), call.shard().value(), own)});
}

}  // namespace

std::expected<void, JoinError> wait_for_leader(const Options& options) {
  const auto access = own_access(options);
  if (!access) return std::unexpected(JoinError{.text = access.error()});
  LeaderCall call(options.join, *access, deadline_after(kTimeToJoin));
  std::string reported;
  call.set_wait_callback([&](const Address*) {
    if (std::exchange(reported, call.last_reason()) != reported) {
      spdlog::warn("can't join the cluster yet: {}", reported);
    }
    return true;
  });
  const auto leader = find_own_leader(call, options);
  if (!leader) return std::unexpected(leader.error());
  return {};
}

std::expected<raft::HardState, JoinError> join_cluster(const Options& options,
                                                       const Address& peer_address,
                                                       std::uint64_t directory) {
  const auto access = own_access(options);
  if (!access) return std::unexpected(JoinError{.text = access.error()});
  const std::string id = std::to_string(options.id.value());
  std::vector<std::string> command{"RAFT", "JOIN", id, peer_address.to_string(),
                                   std::to_string(directory)};
  if (options.join_as_learner) command.emplace_back("LEARNER");
  spdlog::info("asking the cluster to add this node: id {}, peer address {}", id,
               peer_address.to_string());
  LeaderCall call(options.join, *access, deadline_after(kTimeToJoin));
  if (const auto leader = find_own_leader(call, options); !leader)
    return std::unexpected(leader.error());
  const auto reply = call.run(command);
  if (!reply) return std::unexpected(reply.error());
  const auto start = parse_start(*reply);
  if (!start)
    return std::unexpected(JoinError{.text = "the leader sent an unexpected reply to RAFT JOIN"});
  spdlog::info("added to the cluster, in term {}", start->term.value());
  return *start;
}

bool was_removed(const Options& options, raft::Position added_at, const std::stop_token& stop) {
  const auto access = own_access(options);
  if (!access) return false;
  LeaderCall call(options.join, *access, deadline_after(kTimeToFindLeader));
  call.set_wait_callback([&stop](const Address*) { return !stop.stop_requested(); });
  const auto leader = find_own_leader(call, options);
  if (!leader) return false;
  // A leader of this or a later term has the addition in its log, and every later change.
  const auto status = client::ask_status(*leader, *access);
  if (!status || !status->leads() || status->number("membership_settled") == 0) return false;
  const raft::Position known{Index(status->number("commit_index")), Term(status->number("term"))};
  if (!raft::is_up_to_date(known, added_at)) return false;
  // Ask for the members only now: before the checks above, the leader might not have applied the
  // newest membership change.
  const auto members = client::ask_members(*leader, *access);
  const auto is_this = [&](const auto& member) {
    return member.number("id") == options.id.value();
  };
  return members && std::ranges::none_of(*members, is_this);
}

std::expected<void, std::string> Members::find() {
  if (has_met_member_) return {};
  if (const auto found = wait_for_leader(options_); !found) return fail(found.error());
  return {};
}

std::expected<raft::HardState, std::string> Members::add(const Address& peer_address,
                                                         std::uint64_t directory) {
  if (const auto found = wait_for_leader(options_); !found) return fail(found.error());
  const auto state = join_cluster(options_, peer_address, directory);
  if (!state) return fail(state.error());
  return *state;
}

std::unexpected<std::string> Members::fail(const JoinError& error) {
  has_timed_out_ = error.kind != JoinError::Kind::kRefused;
  return std::unexpected(error.text);
}

}  // namespace holdfast::server
