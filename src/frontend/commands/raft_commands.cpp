#include <algorithm>

#include "base/integer.hpp"
#include "frontend/cluster_view.hpp"
#include "frontend/commands/handlers.hpp"
#include "frontend/text.hpp"

namespace holdfast::frontend {

namespace {

using kv::Reply;

Reply index_reply(Index index) {
  return Reply::integer(static_cast<std::int64_t>(index.value()));
}

bool is_member(const LocalCall& call, NodeId id) {
  return call.services.status().membership.contains(id);
}

Reply no_such_node(std::string_view text) {
  return Reply::error("ERR no such node: " + std::string(text.substr(0, 32)));
}

Reply ok_or_error(const std::optional<std::string>& error) {
  return error ? Reply::error(*error) : Reply::ok();
}

Reply match_map(const replica::Status& status) {
  std::vector<Reply> items;
  for (const auto& [node, index] : status.match) {
    items.push_back(Reply::bulk(std::to_string(node.value())));
    items.push_back(index_reply(index));
  }
  return Reply::map(std::move(items));
}

Index awaited_index(const LocalCall& call, const replica::Status& status) {
  return call.client.awaited_index ? call.client.awaited_index : status.commit_index;
}

// Returns how many nodes besides the leader have all writes of the client. If the outcome of a
// write is unknown, maybe no other node has it.
std::int64_t nodes_with_writes(const LocalCall& call) {
  if (call.client.has_unknown_write) return 0;
  const replica::Status status = call.services.status();
  const std::size_t certain = status.voters.size() / 2;
  const auto has_all = [&](const auto& match) {
    return match.first != call.settings.node && match.second >= awaited_index(call, status);
  };
  const auto known = static_cast<std::size_t>(std::ranges::count_if(status.match, has_all));
  return static_cast<std::int64_t>(std::max(certain, known));
}

}  // namespace

std::optional<NodeId> parse_node(std::string_view text) {
  const auto id = parse_integer(text);
  if (!id || *id <= 0 || *id > kNodeIdMax) return std::nullopt;
  return NodeId(static_cast<std::uint64_t>(*id));
}

// RAFT STATUS [DIGEST]: the names and the order of the fields are stable. DIGEST adds a digest of
// the data, to compare replicas. The node must read all data that changed since the last digest, so
// monitoring should not ask for it.
Reply do_raft_status(LocalCall& call) {
  const bool has_digest = call.args.size() == 3 && same_word(call.args[2], "DIGEST");
  if (call.args.size() > 2 && !has_digest) return syntax_error();
  const replica::Status status = call.services.status();
  const auto leader = status.leader ? call.services.client_address(status.leader) : std::nullopt;
  std::vector<Reply> items;
  const auto add = [&items](const char* key, Reply value) {
    items.push_back(Reply::bulk(key));
    items.push_back(std::move(value));
  };
  const auto add_number = [&add](const char* key, std::uint64_t value) {
    add(key, Reply::integer(static_cast<std::int64_t>(value)));
  };
  add_number("id", status.id.value());
  add("role", Reply::bulk(std::string(replica::to_string(status.role))));
  add_number("term", status.term.value());
  add_number("leader", status.leader.value());
  add("leader_address", Reply::bulk(leader ? leader->to_string() : ""));
  add_number("voted_for", status.voted_for.value());
  add_number("last_index", status.last_index.value());
  add_number("commit_index", status.commit_index.value());
  add_number("applied_index", status.applied_index.value());
  if (has_digest) add("digest", Reply::bulk(hex16(call.services.state_digest())));
  add_number("keys", status.keys);
  add_number("sessions", status.sessions);
  add_number("pending_writes", status.pending_writes);
  add_number("pending_reads", status.pending_reads);
  add_number("pending_bytes", status.pending_bytes);
  add_number("cluster_time_ms", status.cluster_time_ms);
  add_number("storage_stalled", status.storage_stalled ? 1 : 0);
  Reply::Array voters;
  for (const NodeId id : status.voters) {
    voters.push_back(Reply::integer(static_cast<std::int64_t>(id.value())));
  }
  add("voters", Reply::array(std::move(voters)));
  add("match", match_map(status));
  add("cluster", Reply::bulk(hex16(status.membership.cluster)));
  add("membership", Reply::bulk(raft::to_string(status.membership)));
  add_number("membership_settled", status.membership_settled ? 1 : 0);
  add_number("rules", status.rules);
  add_number("rules_known", status.rules_known);
  add_number("first_index", status.first_index.value());
  add_number("snapshot_index", status.snapshot_index.value());
  add_number("log_bytes", status.log_bytes);
  add_number("log_memory_bytes", status.log_memory_bytes);
  add_number("making_snapshot", status.making_snapshot ? 1 : 0);
  add_number("snapshots_sending", status.snapshots_sending);
  add_number("snapshot_received", status.snapshot_received);
  add_number("snapshot_total", status.snapshot_total);
  add("snapshot_trouble", Reply::bulk(status.snapshot_trouble));
  return Reply::map(std::move(items));
}

// RAFT TRANSFER [id]
Reply do_raft_transfer(LocalCall& call) {
  if (call.args.size() > 3) return syntax_error();
  NodeId target;
  if (call.args.size() == 3) {
    const auto id = parse_node(call.args[2]);
    if (!id || !is_member(call, *id)) return no_such_node(call.args[2]);
    target = *id;
    if (call.services.leader() == call.settings.node) {
      const std::string name = "ERR node " + std::string(call.args[2]);
      if (target == call.settings.node) return Reply::error(name + " leads already");
      if (!call.services.status().membership.find(target)->votes) {
        return Reply::error(name + " is a learner, which can't lead");
      }
    }
  }
  return ok_or_error(call.services.transfer_leadership(target));
}

// RAFT CUT id …
Reply do_raft_cut(LocalCall& call) {
  std::vector<NodeId> peers;
  for (const std::string_view text : call.args.subspan(2)) {
    const auto id = parse_node(text);
    if (!id || !is_member(call, *id)) return no_such_node(text);
    peers.push_back(*id);
  }
  return ok_or_error(call.services.cut_peers(peers));
}

Reply do_raft_heal(LocalCall& call) {
  return ok_or_error(call.services.cut_peers({}));
}

// The client's master replies ["master", offset, [[host, port, offset] …]], any other node
// ["slave", host, port, state, offset]. Only the leader has replicas.
Reply do_role(LocalCall& call) {
  const replica::Status status = call.services.status();
  if (const auto master = master_elsewhere(call.client, call.services, call.settings)) {
    return Reply::array({Reply::bulk("slave"), Reply::bulk(master->host),
                         Reply::integer(master->port), Reply::bulk("connected"),
                         index_reply(status.applied_index)});
  }
  Reply::Array replicas;
  for (const auto& [node, index] : status.match) {
    const auto address = node == status.id ? std::nullopt : call.services.client_address(node);
    if (!address) continue;
    replicas.push_back(
        Reply::array({Reply::bulk(address->host), Reply::bulk(std::to_string(address->port)),
                      Reply::bulk(std::to_string(index.value()))}));
  }
  return Reply::array(
      {Reply::bulk("master"), index_reply(status.commit_index), Reply::array(std::move(replicas))});
}

// WAIT replicas timeout: returns how many nodes besides the leader have all writes of this client.
// It runs after those writes were answered, so a majority has them. The leader may know of more
// nodes. Connection::run_wait() repeats this until there are enough.
Reply do_wait(LocalCall& call) {
  const auto timeout = parse_integer(call.args[2]);
  if (!parse_integer(call.args[1]) || !timeout) return not_an_integer();
  if (*timeout < 0) return Reply::error("ERR timeout is negative");
  return Reply::integer(nodes_with_writes(call));
}

// WAITAOF local replicas timeout: returns whether this node has all writes of this client on its
// disk, and how many others do.
Reply do_waitaof(LocalCall& call) {
  const auto local = parse_integer(call.args[1]);
  const auto replicas = parse_integer(call.args[2]);
  const auto timeout = parse_integer(call.args[3]);
  if (!local || *local < 0 || *local > 1) {
    return Reply::error("ERR value is out of range, value must between 0 and 1");
  }
  if (!replicas || *replicas < 0)
    return Reply::error("ERR value is out of range, must be positive");
  if (!timeout) return Reply::error("ERR timeout is not an integer or out of range");
  if (*timeout < 0) return Reply::error("ERR timeout is negative");
  const replica::Status status = call.services.status();
  const bool is_durable =
      !call.client.has_unknown_write && status.durable_index >= awaited_index(call, status);
  return Reply::array(
      {Reply::integer(is_durable ? 1 : 0), Reply::integer(nodes_with_writes(call))});
}

}  // namespace holdfast::frontend
