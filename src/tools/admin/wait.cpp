#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <expected>
#include <map>

#include "health/serving.hpp"
#include "tools/admin/admin.hpp"
#include "tools/admin/shard_choice.hpp"

namespace holdfast::tools {

namespace {

constexpr auto kWaitPause = std::chrono::milliseconds(100);
constexpr auto kWaitProgressPause = std::chrono::seconds(2);

// Describes a running rebuild of the node's search indexes. Empty if there is none, or if the user
// may not run RAFT HEALTH.
std::string trouble_of_indexes(Link& link) {
  const resp::Value reply = link.call({"RAFT", "HEALTH", "RAW"});
  const auto view = health::decode_view(text_in(reply));
  if (!view || !view->own().indexes.is_rebuilding) return {};
  return health::rebuilding_text(view->own().indexes);
}

bool is_to_get_vote(const Fields& member) {
  return member.text("standing") == "joining";
}

bool is_changing_vote(const Fields& member) {
  return member.text("standing") == "becoming-voter" || member.text("standing") == "leaving";
}

// Finds out which members have caught up. Each member is asked directly, which avoids stale reports
// about a process that has since exited.
class Readiness {
 public:
  Readiness(Cluster& cluster, std::string label) : cluster_(cluster), label_(std::move(label)) {}

  // Returns the line to print if the cluster is ready, and otherwise the reason to keep waiting.
  std::expected<std::string, std::string> judge(bool for_all) {
    try {
      const Result found = examine();
      if (found.voters + found.joining < 3 && !for_all) {
        throw Failure(
            fmt::format("{}a cluster needs three voters to lose one, and this one has {}. "
                        "With --all, this command waits until all are ready",
                        label_, found.voters));
      }
      if (for_all ? found.troubles.empty() : found.ready_voters > found.voters / 2 + 1) {
        return fmt::format("{}{} of {} voters are ready{}\n", label_, found.ready_voters,
                           found.voters, for_all ? "" : ": the cluster can lose one");
      }
      return std::unexpected(fmt::format("{}{}", label_, fmt::join(found.troubles, "; ")));
    } catch (const LinkLost& lost) {
      return std::unexpected(label_ + lost.what());
    }
  }

 private:
  struct Result {
    std::size_t voters = 0;
    std::size_t ready_voters = 0;
    std::size_t joining = 0;  // members that get a vote when they have caught up, as in a repair
    std::vector<std::string> troubles;
  };

  // Throws LinkLost if readiness can't be determined yet.
  Result examine() {
    // Send a read before asking for the commit index. A new leader's commit index may be stale, but
    // is current once the leader has answered a linearizable read.
    const auto [leader, members] = cluster_.run({Choice::kLeader, {}}, [](Cluster::Node& node) {
      const resp::Value read = node.link.call({"DBSIZE"}, std::chrono::seconds(2));
      if (!is_error(read, resp::ErrorCode::kNoPermission)) node.link.throw_if_error(read, "DBSIZE");
      // The status comes last, so that its commit index covers the entry with these members.
      auto rows = Fields::of_rows(node.link.demand({"RAFT", "MEMBERS"}));
      Fields status = Fields::of_pairs(node.link.demand({"RAFT", "STATUS"}));
      if (!status.leads()) throw LinkLost("not the leader");
      return std::pair(std::move(status), std::move(rows));
    });
    // A change may have ended between the two replies.
    if (leader.number("membership_settled") == 0 || std::ranges::any_of(members, is_changing_vote))
      throw LinkLost("the members are being changed");
    answers_.clear();
    for (const Address& address : cluster_.group().addresses()) {
      if (cluster_.group().is_given(address)) ask(address);
    }
    // Under load, a follower always lags a little. So it only has to reach the commit index of the
    // previous poll. But a new voter serves only when it has the entry that gave it the vote.
    const std::uint64_t committed = leader.number("commit_index");
    const std::uint64_t term = leader.number("term");
    const bool is_as_before = term == term_ && leader.text("membership") == membership_;
    const std::uint64_t wanted = is_as_before ? committed_ : UINT64_MAX;
    membership_ = leader.text("membership");
    term_ = term;
    committed_ = committed;
    Result result;
    for (const Fields& member : members) {
      const bool votes = member.text("standing") == "voter";
      const std::string trouble = trouble_of(member, std::min(wanted, committed));
      result.voters += votes ? 1 : 0;
      result.joining += is_to_get_vote(member) ? 1 : 0;
      result.ready_voters += votes && trouble.empty() ? 1 : 0;
      if (trouble.empty()) continue;
      result.troubles.push_back(fmt::format("node {} {}", member.number("id"), trouble));
    }
    return result;
  }

  void ask(const Address& address) {
    try {
      Cluster::Node node = cluster_.open(address);
      Fields status = std::move(node.status);
      const std::uint64_t id = status.number("id");
      index_troubles_[id] = trouble_of_indexes(node.link);
      answers_.insert_or_assign(id, std::move(status));
    } catch (const LinkLost& lost) {
      last_error_ = lost.what();
    }
  }

  // Returns why the member is not ready. The result is empty for a ready member.
  std::string trouble_of(const Fields& member, std::uint64_t wanted) {
    const std::uint64_t id = member.number("id");
    if (member.number("connected") == 0) return "is down, or the leader can't reach it";
    const auto address = cluster_.group().address_of(id);
    if (!answers_.contains(id) && address) ask(*address);
    if (!answers_.contains(id)) return "does not answer (" + last_error_ + ")";
    const Fields& status = answers_.at(id);
    if (status.number("files_lost") != 0) return "has lost files of its data folder";
    if (status.number("storage_stalled") != 0) return "has a full disk";
    if (status.number("leader") == 0 || status.number("term") != term_) {
      return "does not follow the leader yet";
    }
    const std::uint64_t applied = status.number("applied_index");
    if (applied < wanted)
      return fmt::format("has applied {} of {} log entries", applied, committed_);
    return is_to_get_vote(member) ? "is joining, and has no vote yet" : index_troubles_.at(id);
  }

  Cluster& cluster_;
  std::string label_;
  std::map<std::uint64_t, Fields> answers_;  // by node
  // For each node id, a description of the node's running index rebuild, or an empty string.
  std::map<std::uint64_t, std::string> index_troubles_;
  std::string last_error_;
  std::uint64_t term_ = 0;  // the leader's term at the previous poll
  std::uint64_t committed_ = 0;
  std::string membership_;
};

}  // namespace

int wait_for_members(Environment& environment, const std::vector<Cluster*>& shards, bool for_all,
                     Duration timeout) {
  const Instant begin = environment.now();
  std::vector<Readiness> all;
  all.reserve(shards.size());
  for (Cluster* shard : shards) all.emplace_back(*shard, shard_label(shards, *shard));
  for (Instant progress_at = begin + kWaitProgressPause;; environment.pause(kWaitPause)) {
    std::string lines;
    std::string reason;
    bool is_ready = true;
    for (Readiness& readiness : all) {
      const auto line = readiness.judge(for_all);
      is_ready = is_ready && line.has_value();
      lines += line.value_or("");
      if (!line) reason += (reason.empty() ? "" : "; ") + line.error();
    }
    if (is_ready) {
      environment.print(lines);
      return 0;
    }
    if (environment.now() - begin >= timeout) throw Failure("not ready in time: " + reason);
    if (environment.now() < progress_at) continue;
    progress_at = environment.now() + kWaitProgressPause;
    environment.notice("waiting: " + reason);
  }
}

}  // namespace holdfast::tools
