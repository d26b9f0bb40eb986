#include "client/cluster.hpp"

#include <algorithm>
#include <utility>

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

}  // namespace

void Cluster::admit(Node& node, std::optional<std::uint64_t> cluster) {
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
    if (question == "STATUS") node.status = NodeStatus::of_pairs(reply);
    if (question == "MEMBERS") node.members = NodeStatus::of_rows(reply);
  }
  members_due_ = environment_.now() + kMembersInterval;
}

Cluster::Node Cluster::open(const Address& address, bool asks) {
  Node node{Link(environment_, {address, {.tls = access_.tls}}, hang_time_)};
  const resp::Value reply = node.link.call({"RAFT", "ID"}, hang_time_);
  if (is_error(reply, ErrorCode::kUnknownCommand)) {
    const std::string cause = resp::error_text(
        ErrorCode::kUnknownCommand, {"'RAFT': it is not the client port of a Holdfast node"});
    throw LinkLost(node.link.name() + ": " + cause, cause);
  }
  if (is_error(reply, ErrorCode::kTooManyClients)) node.link.throw_if_error(reply, "RAFT ID");
  std::optional<std::uint64_t> cluster = cluster_id_in(reply);
  if (cluster) admit(node, cluster);
  const ShardId shard = shard_in(reply);
  if (shard && !group_.accepts_shards) {
    throw HasShards(node.link.name() +
                    " belongs to a store with several shards, on which this command does not work");
  }
  if (shard) group_.shard = shard;
  node.link.notice_hangs(hang_time_, {});
  try {
    node.link.log_in(access_);
    // SHARD ONLY stops the node from forwarding our requests to other shards. Test `group_.shard`
    // rather than `shard`, because a node that is starting may not report its shard yet.
    if (group_.shard) node.link.call({"SHARD", "ONLY"});
    if (asks || !cluster) ask_about_cluster(node);
  } catch (const Failure& failure) {
    const bool may_be_foreign = !cluster && !group_.is_given(address);
    if (may_be_foreign && failure.error().refuses_login()) throw LinkLost(failure.what());
    throw;
  }
  // Nodes before 0.4.0 report their cluster id only in RAFT STATUS.
  if (node.status.fields.contains("cluster"))
    cluster = cluster_id_in(node.status.fields["cluster"]);
  admit(node, cluster);
  if (node.is_unborn) return node;
  if (!node.members.empty()) group_.learn_members(node.members);
  if (!node.status.fields.empty()) group_.learn_status(address, node.status);
  return node;
}

// Nodes before 0.5.0 have no field `shard` in RAFT STATUS, and count as shard 1.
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
    if (const std::string* error = error_in(reply)) {
      const resp::ErrorRow& row = resp::classify_error(*error);
      group_.answered(row);
      if (row.is_passing()) node.link.throw_if_error(reply, words[0]);
    }
    return reply;
  });
}

resp::Value Cluster::demand(const Words& words, Attempts attempts) {
  resp::Value reply = call(words, attempts);
  node_.value().link.throw_if_error(reply, words[0]);
  return reply;
}

}  // namespace holdfast::client
