#include "server/join.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>

#include "base/patience.hpp"
#include "server/security.hpp"

namespace holdfast::server {

namespace {

bool leader_has_removed(client::Link& leader, NodeId id, raft::Position added_at) {
  constexpr auto kReplyTime = std::chrono::seconds(2);
  // A leader of this or a later term has the addition in its log, and every later change.
  const auto status = client::Fields::of_pairs(leader.demand({"RAFT", "STATUS"}, kReplyTime));
  if (!status.leads() || status.number("membership_settled") == 0) return false;
  const raft::Position known{Index(status.number("commit_index")), Term(status.number("term"))};
  if (!raft::is_up_to_date(known, added_at)) return false;
  // Ask for the members only now: before the checks above, the leader might not have applied the
  // newest membership change.
  const auto members = client::Fields::of_rows(leader.demand({"RAFT", "MEMBERS"}, kReplyTime));
  return std::ranges::none_of(
      members, [&](const auto& member) { return member.number("id") == id.value(); });
}

}  // namespace

node::Joiner make_joiner(const Options& options, bool has_met_member) {
  const auto log = [](node::LogLevel level, const std::string& line) {
    spdlog::log(level == node::LogLevel::kInfo ? spdlog::level::info : spdlog::level::warn, "{}",
                line);
  };
  return {client::system_environment(), options, own_access(options), log, has_met_member};
}

bool was_removed(const Options& options, raft::Position added_at, const std::stop_token& stop) {
  const auto access = own_access(options);
  if (!access) return false;
  constexpr auto kTimeToFindLeader = std::chrono::seconds(2);
  client::Cluster cluster(client::system_environment(), {options.join, *access});
  cluster.while_waiting([&stop](const Address*) {
    if (stop.stop_requested()) throw client::Interrupted();
  });
  try {
    node::find_own_leader(cluster, options,
                          {client::Choice::kLeader, stretched(kTimeToFindLeader), true});
    client::Link leader = cluster.take_node().value().link;
    return leader_has_removed(leader, options.id, added_at);
  } catch (const client::Failure&) {
    return false;
  }
}

}  // namespace holdfast::server
