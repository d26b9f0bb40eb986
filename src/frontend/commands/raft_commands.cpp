#include <fmt/format.h>

#include <algorithm>

#include "base/integer.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/core/cluster_view.hpp"
#include "frontend/core/text.hpp"
#include "health/verdict.hpp"

namespace holdfast::frontend {
namespace {

bool is_member(const LocalCall& call, NodeId id) {
  return call.services.replica.status().membership.contains(id);
}

Reply no_such_node(std::string_view text) {
  return Reply::error("ERR no such node: " + std::string(text.substr(0, 32)));
}

Index awaited_index(const LocalCall& call, const replica::Status& status) {
  return call.client.awaited_index ? call.client.awaited_index : status.commit_index;
}

// Returns how many nodes besides the leader have all writes of the client. If the outcome of a
// write is unknown, maybe no other node has it. Of another shard, only the quorum is known.
std::int64_t nodes_with_writes(const LocalCall& call) {
  if (call.client.has_unknown_write) return 0;
  const replica::Status status = call.services.replica.status();
  const std::size_t certain = status.voters.size() / 2;
  const auto has_all = [&](const auto& match) {
    return match.first != call.settings.node && match.second >= awaited_index(call, status);
  };
  const auto known = static_cast<std::size_t>(std::ranges::count_if(status.match, has_all));
  std::size_t nodes = std::max(certain, known);
  for (const auto& [shard, group] : call.services.machine.shards().groups) {
    if (call.client.has_written_at(shard))
      nodes = std::min(nodes, call.services.cluster.shard_status(shard).group.nodes.size() / 2);
  }
  return static_cast<std::int64_t>(nodes);
}

// RAFT STATUS [DIGEST]: the names and the order of the fields are stable. DIGEST adds a digest of
// the data, to compare replicas. The node must read all data that changed since the last digest, so
// monitoring should not ask for it.
Reply do_raft_status(LocalCall& call) {
  const bool has_digest = call.args.size() == 3 && same_word(call.args[2], "DIGEST");
  if (call.args.size() > 2 && !has_digest) return syntax_error();
  const replica::Status status = call.services.replica.status();
  const auto leader =
      status.leader ? call.services.cluster.client_address(status.leader) : std::nullopt;
  Fields fields;
  fields.add("id", status.id.value());
  fields.add("role", replica::to_string(status.role));
  fields.add("term", status.term.value());
  fields.add("leader", status.leader.value());
  fields.add("leader_address", leader ? leader->to_string() : "");
  fields.add("voted_for", status.voted_for.value());
  fields.add("last_index", status.last_index.value());
  fields.add("commit_index", status.commit_index.value());
  fields.add("applied_index", status.applied_index.value());
  if (has_digest)
    fields.add("digest", fmt::format("{:016x}", call.services.replica.state_digest()));
  fields.add("keys", status.keys);
  fields.add("sessions", status.sessions);
  fields.add("pending_writes", status.pending_writes);
  fields.add("pending_reads", status.pending_reads);
  fields.add("pending_bytes", status.pending_bytes);
  fields.add("cluster_time_ms", status.cluster_time_ms);
  fields.add("storage_stalled", status.storage_stalled ? 1 : 0);
  Reply::Array voters;
  for (const NodeId id : status.voters) {
    voters.push_back(Reply::integer(static_cast<std::int64_t>(id.value())));
  }
  fields.add("voters", Reply::array(std::move(voters)));
  Fields match;
  for (const auto& [node, index] : status.match)
    match.add(std::to_string(node.value()), index.value());
  fields.add("match", match.take());
  fields.add("cluster", fmt::format("{:016x}", status.membership.cluster));
  fields.add("membership", raft::to_string(status.membership));
  fields.add("membership_settled", status.membership_settled ? 1 : 0);
  fields.add("rules", status.rules);
  fields.add("rules_known", status.rules_known);
  fields.add("first_index", status.first_index.value());
  fields.add("snapshot_index", status.snapshot_index.value());
  fields.add("log_bytes", status.log_bytes);
  fields.add("log_memory_bytes", status.log_memory_bytes);
  fields.add("making_snapshot", status.making_snapshot ? 1 : 0);
  fields.add("snapshots_sending", status.snapshots_sending);
  fields.add("snapshot_received", status.snapshot_received);
  fields.add("snapshot_total", status.snapshot_total);
  fields.add("snapshot_trouble", status.snapshot_trouble);
  const kv::ImportState& import = call.services.machine.import_state();
  fields.add("import_source", import.is_active() ? import.source : "");
  fields.add("import_stepped_ms", import.is_active() ? import.stepped_ms : 0);
  fields.add("shard", own_shard(call.services, call.settings).value());
  fields.add("files_lost", status.are_files_lost ? 1 : 0);
  fields.add("last_term", status.last_term.value());
  fields.add("clock_offset_ms", call.services.machine.keyspace(0).clock_offset_ms());
  return fields.take();
}

// RAFT HEALTH [RAW]: RAW returns the encoded health::View, for `holdfast doctor`.
Reply do_raft_health(LocalCall& call) {
  const bool is_raw = call.args.size() == 3 && same_word(call.args[2], "RAW");
  if (call.args.size() > 2 && !is_raw) return syntax_error();
  const health::View view = call.services.cluster.health_view();
  if (is_raw) return Reply::bulk(health::encode(view));
  const health::Verdict verdict = health::judge(view);
  Reply::Array problems;
  for (const health::Problem& problem : verdict.problems) {
    Fields fields;
    fields.add("check", problem.check);
    fields.add("severity", problem.severity_name());
    fields.add("node", problem.node.value());
    fields.add("text", problem.text);
    fields.add("advice", problem.advice);
    if (problem.shard != 0) fields.add("shard", problem.shard);
    problems.push_back(fields.take());
  }
  Fields fields;
  fields.add("ready", health::is_ready(health::readiness(view)) ? 1 : 0);
  fields.add("summary", verdict.summary);
  fields.add("problems", Reply::array(std::move(problems)));
  return fields.take();
}

// A client asks this before it sends its password, to be sure that it has reached the right
// cluster.
Reply do_raft_id(LocalCall& call) {
  call.client.is_own_client = true;
  std::string id = fmt::format("{:016x}", call.services.replica.status().membership.cluster);
  if (const kv::ShardState& shards = call.services.machine.shards(); shards.has_several())
    id += fmt::format("/{}", shards.own.value());
  return Reply::bulk(std::move(id));
}

// RAFT TRANSFER [id]
Reply do_raft_transfer(LocalCall& call) {
  if (call.args.size() > 3) return syntax_error();
  NodeId target;
  if (call.args.size() == 3) {
    const auto id = parse_node(call.args[2]);
    if (!id || !is_member(call, *id)) return no_such_node(call.args[2]);
    target = *id;
    if (call.services.cluster.leader() == call.settings.node) {
      const std::string name = "ERR node " + std::string(call.args[2]);
      if (target == call.settings.node) return Reply::error(name + " leads already");
      if (!call.services.replica.status().membership.find(target)->votes) {
        return Reply::error(name + " is a learner, which can't lead");
      }
      const NodeState state = call.services.cluster.state_of(target);
      if (state.is_up && !state.is_current && state.unapplied > 0) {
        return Reply::error(name + " is still applying its log; try again later");
      }
    }
  }
  return call.services.cluster.transfer_leadership(target);
}

// RAFT CUT id …, and RAFT HEAL, which cuts off no node.
Reply do_raft_cut(LocalCall& call) {
  std::vector<NodeId> peers;
  for (const std::string_view text : call.args.subspan(2)) {
    const auto id = parse_node(text);
    if (!id || !is_member(call, *id)) return no_such_node(text);
    peers.push_back(*id);
  }
  return call.services.cluster.cut_peers(peers);
}

// The client's master replies ["master", offset, [[host, port, offset] …]], any other node
// ["slave", host, port, state, offset]. Only the leader has replicas.
Reply do_role(LocalCall& call) {
  const replica::Status status = call.services.replica.status();
  if (const NodeId id = master_of(call.client, call.services, call.settings); id != status.id) {
    const auto master = call.services.cluster.client_address(id);
    return Reply::array({Reply::bulk("slave"), Reply::bulk(master ? master->host : "?"),
                         Reply::integer(master ? master->port : 0),
                         Reply::bulk(master ? "connected" : "connect"),
                         number_reply(status.applied_index.value())});
  }
  Reply::Array replicas;
  for (const auto& [node, index] : status.match) {
    const auto address =
        node == status.id ? std::nullopt : call.services.cluster.client_address(node);
    if (!address || !call.services.cluster.state_of(node).can_serve()) continue;
    replicas.push_back(
        Reply::array({Reply::bulk(address->host), Reply::bulk(std::to_string(address->port)),
                      Reply::bulk(std::to_string(index.value()))}));
  }
  return Reply::array({Reply::bulk("master"), number_reply(status.commit_index.value()),
                       Reply::array(std::move(replicas))});
}

// WAIT replicas timeout: returns how many nodes besides the leader have all writes of this client.
// It runs after those writes were answered, so a majority has them. The leader may know of more
// nodes. BlockedCommand repeats this until there are enough.
Reply do_wait(LocalCall& call) {
  const auto timeout = parse_integer(call.args[2]);
  if (!parse_integer(call.args[1])) return not_an_integer();
  if (!timeout) return Reply::error("ERR timeout is not an integer or out of range");
  if (*timeout < 0) return Reply::error("ERR timeout is negative");
  return Reply::integer(nodes_with_writes(call));
}

// WAITAOF local replicas timeout: returns whether this node has all writes of this client on its
// disk, and how many others do.
Reply do_waitaof(LocalCall& call) {
  const auto local = parse_integer(call.args[1]);
  const auto replicas = parse_integer(call.args[2]);
  const auto timeout = parse_integer(call.args[3]);
  if (!local) return not_an_integer();
  if (*local < 0 || *local > 1) {
    return Reply::error("ERR value is out of range, value must between 0 and 1");
  }
  if (!replicas || *replicas < 0)
    return Reply::error("ERR value is out of range, must be positive");
  if (!timeout) return Reply::error("ERR timeout is not an integer or out of range");
  if (*timeout < 0) return Reply::error("ERR timeout is negative");
  const replica::Status status = call.services.replica.status();
  const bool is_durable =
      !call.client.has_unknown_write && status.durable_index >= awaited_index(call, status);
  return Reply::array(
      {Reply::integer(is_durable ? 1 : 0), Reply::integer(nodes_with_writes(call))});
}

}  // namespace

// clang-format off
constexpr LocalCommand kRaftTable[] = {
    {.spec = {.name = "raft", .arity = -2, .since = "7.2.0",
     .summary = "Members, leadership and snapshots."}, .kind = Kind::kContainer},
    {.spec = {.name = "raft|cut", .arity = -3, .flags = kAdmin,
     .audit = audit::kMembers, .since = "7.2.0",
     .syntax = "node [node ...]",
     .summary = "Drops all messages to and from some nodes, for tests."}, .run = do_raft_cut},
    {.spec = {.name = "raft|heal", .arity = 2, .flags = kAdmin,
     .audit = audit::kMembers, .since = "7.2.0",
     .summary = "Ends the effect of RAFT CUT."}, .run = do_raft_cut},
    {.spec = {.name = "raft|health", .arity = -2, .flags = kAdmin, .since = "7.2.0",
     .syntax = "[RAW]", .summary = "Returns the problems that this node sees in the cluster."},
     .run = do_raft_health, .kind = Kind::kNeverPaused},
    help_of("raft|help", group::kRaft, "7.2.0"),
    {.spec = {.name = "raft|id", .arity = 2, .flags = kFast | flag::kNoAuth, .since = "7.2.0",
     .summary = "Returns the id of the cluster, or zeros if this node belongs to none yet."},
     .run = do_raft_id},
    {.spec = {.name = "raft|status", .arity = -2, .flags = kAdmin, .since = "7.2.0",
     .syntax = "[DIGEST]", .summary = "Returns the state of this replica."}, .run = do_raft_status},
    {.spec = {.name = "raft|transfer", .arity = -2, .flags = kAdmin,
     .audit = audit::kMembers, .since = "7.2.0",
     .syntax = "[node]", .summary = "Transfers leadership to another node."},
     .run = do_raft_transfer},
    {.spec = {.name = "role", .arity = 1, .flags = kFast, .group = &group::kServer,
     .categories = categories({"admin", "dangerous"}), .since = "2.8.12",
     .summary = "Tells whether the client should see this node as master or replica."},
     .run = do_role},
    {.spec = {.name = "wait", .arity = 3, .group = &group::kGeneric,
     .categories = categories({"blocking", "connection"}), .since = "3.0.0",
     .syntax = "replicas timeout", .summary = "Blocks until that many nodes besides the leader "
         "have all earlier writes of the connection."}, .run = do_wait, .kind = Kind::kWait},
    {.spec = {.name = "waitaof", .arity = 4, .group = &group::kGeneric,
     .categories = categories({"blocking", "connection"}), .since = "7.2.0",
     .syntax = "local replicas timeout",
     .summary = "Blocks until that many nodes have all earlier writes of the connection on disk."},
     .run = do_waitaof, .kind = Kind::kWait},
};
// clang-format on
constexpr LocalRows kRaftRows{group::kRaft, kRaftTable};

}  // namespace holdfast::frontend
