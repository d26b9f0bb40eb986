// Commands that show and change the members of the cluster. Only the leader accepts a change. It
// replies when the change is complete.

#include "base/integer.hpp"
#include "frontend/commands/handlers.hpp"
#include "frontend/text.hpp"

namespace holdfast::frontend {

namespace {

using kv::Reply;
using replica::MemberRequest;
using Change = MemberRequest::Kind;

std::string_view standing_of(const raft::Member& member) {
  if (member.votes) return member.voted ? "voter" : "becoming-voter";
  if (member.voted || member.leaves) return "leaving";
  return member.joins ? "joining" : "learner";
}

// Only the leader knows `match` and `lag`. Other nodes send null instead.
Reply describe_member(const raft::Member& member, const replica::Status& status,
                      const NodeServices& services) {
  std::vector<Reply> items;
  const auto add = [&items](const char* key, Reply value) {
    items.push_back(Reply::bulk(key));
    items.push_back(std::move(value));
  };
  const auto client_address = services.client_address(member.id);
  const auto match = status.match.find(member.id);
  const bool is_known = match != status.match.end();
  const std::uint64_t match_index = is_known ? match->second.value() : 0;
  add("id", number_reply(member.id.value()));
  add("address", Reply::bulk(member.address));
  add("client_address", Reply::bulk(client_address ? client_address->to_string() : ""));
  add("standing", Reply::bulk(std::string(standing_of(member))));
  add("replaces", number_reply(member.replaces.value()));
  add("leader", number_reply(member.id == status.leader ? 1 : 0));
  add("connected", number_reply(services.is_connected(member.id) ? 1 : 0));
  add("match", is_known ? number_reply(match_index) : Reply::null());
  add("lag", is_known ? number_reply(status.last_index.value() - match_index) : Reply::null());
  return Reply::map(std::move(items));
}

std::optional<Reply> refuse_unless_leader(const LocalCall& call) {
  const NodeId leader = call.services.leader();
  if (leader == call.settings.node) return std::nullopt;
  if (!leader) return Reply::error("CLUSTERDOWN this node knows of no leader; nothing was changed");
  const auto address = call.services.client_address(leader);
  const std::string name = "node " + std::to_string(leader.value());
  return Reply::error("ERR this node is not the leader; " +
                      (address ? name + " at " + address->to_string() : name) + " is");
}

Reply no_node_id(std::string_view text) {
  return Reply::error("ERR " + quoted(text) + " is not a node id, which is a number from 1 to " +
                      std::to_string(kNodeIdMax));
}

// An argument may contain any bytes. The address is later shown in lines of text, so it must not
// contain spaces or line breaks.
std::optional<Address> parse_address(std::string_view text) {
  constexpr std::size_t kHostBytesMax = 255;  // the limit for domain names (RFC 1035, 2.3.4)
  auto address = Address::parse(text);
  const bool is_usable = address && address->port != 0 && is_plain_name(address->host) &&
                         address->host.size() <= kHostBytesMax;
  return is_usable ? address : std::nullopt;
}

std::optional<Reply> submit(LocalCall& call, std::uint64_t request, MemberRequest change) {
  if (auto refusal = refuse_unless_leader(call)) return refusal;
  call.services.submit({call.client.id, request}, std::move(change));
  return std::nullopt;
}

// Submits a command whose only argument is a node id.
std::optional<Reply> submit_for_node(LocalCall& call, std::uint64_t request, Change kind) {
  const auto node = parse_node(call.args[2]);
  if (!node) return no_node_id(call.args[2]);
  MemberRequest change;
  change.kind = kind;
  change.node = *node;
  return submit(call, request, std::move(change));
}

// Parses the node id and its address into `change`. Returns an error reply if they are invalid.
std::optional<Reply> parse_node_and_address(const LocalCall& call, MemberRequest& change) {
  const auto node = parse_node(call.args[2]);
  if (!node) return no_node_id(call.args[2]);
  const auto address = parse_address(call.args[3]);
  if (!address) return Reply::error("ERR " + quoted(call.args[3]) + " is not HOST:PORT");
  change.node = *node;
  change.address = address->to_string();
  return std::nullopt;
}

}  // namespace

Reply do_raft_members(LocalCall& call) {
  const replica::Status status = call.services.status();
  Reply::Array members;
  for (const raft::Member& member : status.membership.members) {
    members.push_back(describe_member(member, status, call.services));
  }
  return Reply::array(std::move(members));
}

// RAFT ADD id host:port [LEARNER | REPLACES id]
std::optional<Reply> submit_raft_add(LocalCall& call, std::uint64_t request) {
  MemberRequest change;
  if (auto error = parse_node_and_address(call, change)) return error;
  const kv::Args options = call.args.subspan(4);
  if (options.size() == 1 && same_word(options[0], "learner")) {
    change.kind = Change::kAddLearner;
  } else if (options.size() == 2 && same_word(options[0], "replaces")) {
    const auto replaced = parse_node(options[1]);
    if (!replaced) return no_node_id(options[1]);
    change.kind = Change::kReplace;
    change.replaces = *replaced;
  } else if (!options.empty()) {
    return syntax_error();
  }
  return submit(call, request, std::move(change));
}

// RAFT JOIN id host:port directory [LEARNER], which a new node sends for itself
std::optional<Reply> submit_raft_join(LocalCall& call, std::uint64_t request) {
  MemberRequest change;
  change.kind = Change::kJoin;
  if (auto error = parse_node_and_address(call, change)) return error;
  change.directory = parse_unsigned<std::uint64_t>(call.args[4]).value_or(0);
  change.stays_learner = call.args.size() == 6 && same_word(call.args[5], "learner");
  if (change.directory <= raft::kAbsentDirectory) return syntax_error();
  if (call.args.size() > 5 && !change.stays_learner) return syntax_error();
  return submit(call, request, std::move(change));
}

// RAFT MOVE id host:port
std::optional<Reply> submit_raft_move(LocalCall& call, std::uint64_t request) {
  MemberRequest change;
  change.kind = Change::kMove;
  if (auto error = parse_node_and_address(call, change)) return error;
  return submit(call, request, std::move(change));
}

std::optional<Reply> submit_raft_promote(LocalCall& call, std::uint64_t request) {
  return submit_for_node(call, request, Change::kPromote);
}

std::optional<Reply> submit_raft_remove(LocalCall& call, std::uint64_t request) {
  return submit_for_node(call, request, Change::kRemove);
}

// Each node makes its own snapshots, so any node accepts this command.
std::optional<Reply> submit_raft_snapshot(LocalCall& call, std::uint64_t request) {
  call.services.submit({call.client.id, request}, MakeSnapshot());
  return std::nullopt;
}

}  // namespace holdfast::frontend
