#include "client/cluster.hpp"

#include <algorithm>
#include <utility>

#include "base/patience.hpp"
#include "base/version.hpp"

namespace holdfast::client {
namespace {

using resp::ErrorCode;

// A node counts as hung if it does not respond within `hang_time_`. If no node responds in time,
// the cause may be a slow network or a long command, so `hang_time_` doubles, up to this limit.
constexpr Duration kHangTimeMax = std::chrono::seconds(16);
// The user is only told about a wait after this long, so that a normal failover stays silent.
constexpr Duration kQuietTime = std::chrono::seconds(2);
constexpr Duration kNoticeInterval = std::chrono::seconds(30);
constexpr Duration kMembersInterval = std::chrono::minutes(1);
constexpr Duration kTimeToRaiseRules = std::chrono::seconds(5);

}  // namespace

void refuse_old_node(const Link& link, std::uint64_t known) {
  if (!are_served(known)) throw TooOld(link.name() + ": " + old_node_refusal());
}

void Cluster::admit(Node& node, std::uint64_t cluster) {
  const Address& address = node.link.address();
  const Group::Verdict verdict = group_.admit(address, cluster);
  node.is_unborn = verdict == Group::Verdict::kUnborn;
  if (verdict == Group::Verdict::kMember || (node.is_unborn && group_.is_given(address))) return;
  throw LinkLost(node.link.name() + ": " + Group::describe(verdict));
}

// Fills in node.status and node.members with RAFT STATUS and RAFT MEMBERS. A subcommand that got
// NOPERM is never sent again, so that the refusals do not fill the server's ACL LOG.
void Cluster::ask_about_cluster(Node& node) {
  for (const std::string& question : std::vector(questions_)) {
    const resp::Value reply = node.link.call({"RAFT", question});
    if (is_error(reply, ErrorCode::kNoPermission)) {
      std::erase(questions_, question);
      continue;
    }
    node.link.throw_if_error(reply, "RAFT " + question);
    if (question == "STATUS") {
      node.status = NodeStatus::of_pairs(reply);
      refuse_old_node(node.link, node.status.number("rules_known"));
    } else {
      node.members = NodeStatus::of_rows(reply);
    }
  }
  members_due_ = environment_.now() + kMembersInterval;
}

Cluster::Node Cluster::open(const Address& address, bool asks) {
  Node node{Link(environment_, {address, {.tls = access_.tls}}, hang_time_)};
  const resp::Value reply = node.link.call({"RAFT", "ID"}, hang_time_);
  const auto cluster = cluster_id_in(reply);
  if (!cluster) {
    const std::string cause = why_no_cluster_id(reply);
    const std::string text = node.link.name() + ": " + cause;
    if (cause == old_node_refusal() && group_.is_given(address)) throw TooOld(text);
    throw LinkLost(text, cause);
  }
  admit(node, *cluster);
  const ShardId shard = shard_in(reply);
  if (shard && !group_.accepts_shards) {
    throw HasShards(node.link.name() +
                    " belongs to a store with several shards, on which this command does not work");
  }
  if (shard) group_.shard = shard;
  node.link.notice_hangs(hang_time_, {});
  node.link.log_in(access_);
  // SHARD ONLY stops the node from forwarding our requests to other shards. Test `group_.shard`
  // rather than `shard`, because a node that is starting may not report its shard yet.
  if (group_.shard) node.link.call({"SHARD", "ONLY"});
  if (asks) ask_about_cluster(node);
  // A starting node may have learned of its cluster since it answered RAFT ID.
  if (node.is_unborn && node.status.fields.contains("cluster"))
    admit(node, cluster_id_in(node.status.fields["cluster"]).value_or(0));
  if (node.is_unborn) return node;
  if (!node.members.empty()) group_.learn_members(node.members);
  if (!node.status.fields.empty()) group_.learn_status(address, node.status);
  return node;
}

std::uint64_t Cluster::await_served_rules() {
  return run({}, [this](Node& node) {
    const Instant end = environment_.now() + stretched(kTimeToRaiseRules);
    for (;; environment_.pause(std::chrono::milliseconds(20))) {
      const auto status = NodeStatus::of_pairs(node.link.demand({"RAFT", "STATUS"}));
      if (are_served(status.number("rules"))) return status.number("rules");
      if (environment_.now() < end) continue;
      // A node without a leader, or one that lags, may not know the cluster's present rules.
      if (status.number("leader") == 0 ||
          status.number("applied_index") < status.number("commit_index"))
        throw LinkLost(node.link.name() + ": it has not caught up with a leader yet");
      throw TooOld(node.link.name() + ": " + old_rules_refusal());
    }
  });
}

// If the ACL forbids RAFT STATUS, a cluster that is in no store with shards counts as shard 1.
ShardId Cluster::shard_of(const Node& node) const {
  return shard() ? shard() : ShardId(node.status.maybe_number("shard").value_or(1));
}

Cluster::Search Cluster::begin_search(Attempts attempts) {
  group_.begin_request();
  hang_time_ = kHangTimeMin;
  const Instant now = environment_.now();
  deadline_ = attempts.is_deadline ? now + attempts.patience : Instant::max();
  return {.begin = now, .patience = attempts.patience, .next_notice = now + kQuietTime};
}

Cluster::Node& Cluster::find_node(Choice choice) {
  if (node_ && choice == Choice::kLeader && !node_->status.leads()) node_.reset();
  // Refresh the member list regularly; open() does that as a side effect. Otherwise all members
  // that we know might have been replaced by the time this connection fails.
  if (node_ && environment_.now() >= members_due_) {
    members_due_ = environment_.now() + kMembersInterval;
    open(node_->link.address());
  }
  while (!node_) {
    const Address address = group_.target();
    Node node = open(address);
    if (node.is_unborn) {
      throw LinkLost(node.link.name() + ": " + Group::describe(Group::Verdict::kUnborn));
    }
    if (choice == Choice::kLeader && node.status.fields.empty())
      node.link.demand({"RAFT", "STATUS"});
    if (node.status.fields.empty() || group_.accepts(choice, node.status)) {
      node.link.notice_hangs(hang_time_, [this, address] {
        if (while_waiting_) while_waiting_(&address);
        if (environment_.now() >= deadline_) throw LinkLost("no reply in time");
      });
      return node_.emplace(std::move(node));
    }
    if (group_.target() == address) throw LinkLost(node.link.name() + ": not the leader");
  }
  return *node_;
}

void Cluster::leave_node(const LinkLost& lost, Search& search) {
  node_.reset();
  const auto pause = group_.failed(lost.cause_at(group_.target()));
  const Instant now = environment_.now();
  search.met_silence = search.met_silence || lost.is_silence;
  if (pause && group_.is_gone()) throw Failure(group_.reasons());
  if (now >= deadline_ || (pause && now - search.begin >= search.patience)) {
    throw LinkLost(group_.reasons(), lost.reply);
  }
  if (now >= search.next_notice) {
    environment_.notice("waiting for the cluster: " + group_.reasons());
    search.next_notice = now + kNoticeInterval;
  }
  if (!pause) return;
  search.pause = *pause;
  if (std::exchange(search.met_silence, false)) hang_time_ = std::min(2 * hang_time_, kHangTimeMax);
}

void Cluster::pause(Search& search) {
  if (search.pause == Duration()) return;
  if (while_waiting_) while_waiting_(nullptr);
  environment_.pause(std::exchange(search.pause, {}));
}

std::optional<Cluster::Node> Cluster::take_node() {
  if (node_) node_->link.notice_hangs(hang_time_, {});
  return std::exchange(node_, std::nullopt);
}

resp::Value Cluster::call(const Words& words, Attempts attempts) {
  return run(attempts, [&](Node& node) {
    group_.sent();
    resp::Value reply = node.link.call(words);
    if (const std::string* error = error_in(reply)) group_.answered(resp::classify_error(*error));
    node.link.throw_if_passing(reply);
    return reply;
  });
}

resp::Value Cluster::demand(const Words& words, Attempts attempts) {
  resp::Value reply = call(words, attempts);
  node_.value().link.throw_if_error(reply, words[0]);
  return reply;
}

}  // namespace holdfast::client
