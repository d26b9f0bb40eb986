#include "server/join.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>

#include "base/patience.hpp"
#include "client/leader_call.hpp"
#include "server/security.hpp"

namespace holdfast::server {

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
  client::LeaderCall call(options.join, *access,
                          client::Clock::now() + stretched(kTimeToFindLeader));
  call.set_wait_callback([&stop](const Address*) { return !stop.stop_requested(); });
  const auto leader = node::find_own_leader(call, options);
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

}  // namespace holdfast::server
