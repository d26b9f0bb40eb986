// Commands that show and change the members of the cluster. Only the leader accepts a change. It
// replies when the change is complete. Any node accepts the commands for its own snapshots.

#include "base/integer.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/core/login.hpp"
#include "frontend/core/text.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

using replica::MemberRequest;
using Change = MemberRequest::Kind;

std::string_view standing_of(const raft::Member& member) {
  if (member.votes) return member.voted ? "voter" : "becoming-voter";
  if (member.voted || member.leaves) return "leaving";
  return member.joins ? "joining" : "learner";
}

// The entries that a member has yet to store or to apply. A node that is not current lacks at least
// the entry that it has proposed at its start. One that is down never has a lag of zero.
Reply lag_of(const NodeState& state, Index match, Index last) {
  const std::uint64_t unstored = last.value() - match.value();
  if (!state.is_up) return unstored > 0 ? number_reply(unstored) : Reply::null();
  if (state.is_current) return number_reply(unstored + state.unapplied);
  return number_reply(
      std::max<std::uint64_t>(last.value() - std::min(match, state.applied).value(), 1));
}

// Only the leader knows `match` and `lag`. Other nodes send null instead.
Reply describe_member(const raft::Member& member, const replica::Status& status,
                      const NodeServices& services) {
  Fields fields;
  const auto client_address = services.cluster.client_address(member.id);
  const auto match = status.match.find(member.id);
  const bool is_known = match != status.match.end();
  fields.add("id", member.id.value());
  fields.add("address", member.address);
  fields.add("client_address", client_address ? client_address->to_string() : "");
  fields.add("standing", standing_of(member));
  fields.add("replaces", member.replaces.value());
  fields.add("leader", member.id == status.leader ? 1 : 0);
  const NodeState state = services.cluster.state_of(member.id);
  fields.add("connected", state.is_up ? 1 : 0);
  fields.add("match", is_known ? number_reply(match->second.value()) : Reply::null());
  fields.add("lag", is_known ? lag_of(state, match->second, status.last_index) : Reply::null());
  fields.add("last_index", status.last_index.value());
  return fields.take();
}

std::optional<Reply> refuse_unless_leader(const LocalCall& call) {
  const NodeId leader = call.services.cluster.leader();
  if (leader == call.settings.node) return std::nullopt;
  if (!leader)
    return Reply::error(resp::ErrorCode::kClusterDown,
                        {"this node knows of no leader; nothing was changed"});
  const auto address = call.services.cluster.client_address(leader);
  const std::string name = "node " + std::to_string(leader.value());
  return Reply::error(resp::ErrorCode::kNotLeader,
                      {(address ? name + " at " + address->to_string() : name) + " is"});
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
  return submit_request(call, request, std::move(change));
}

// Submits a command whose only argument is a node id.
template <Change kKind>
std::optional<Reply> submit_for_node(LocalCall& call, std::uint64_t request) {
  const auto node = parse_node(call.args[2]);
  if (!node) return no_node_id(call.args[2]);
  MemberRequest change;
  change.kind = kKind;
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

Reply do_raft_members(LocalCall& call) {
  const replica::Status status = call.services.replica.status();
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

// Each node makes its own snapshots, so any node accepts this command.
std::optional<Reply> submit_raft_snapshot(LocalCall& call, std::uint64_t request) {
  return submit_request(call, request, replica::SnapshotRequest());
}

// Limits how long one turn of the event loop takes, and how much memory an unread reply holds.
constexpr std::int64_t kFetchBytesMax = 1 << 20;

// RAFT FETCH offset size [number | SAVED]. With SAVED, the client only says that it has stored all
// parts. That is no command of its own, so that the rights which backups have needed are enough.
std::optional<Reply> submit_raft_fetch(LocalCall& call, std::uint64_t request) {
  if (call.args.size() > 5) return syntax_error();
  const auto offset = parse_integer(call.args[2]);
  const auto size = parse_integer(call.args[3]);
  if (!offset || !size || *offset < 0 || *size < 0 || *size > kFetchBytesMax) {
    return Reply::error("ERR offset and size must be numbers of 0 or more, and size at most " +
                        std::to_string(kFetchBytesMax));
  }
  if (call.args.size() == 5 && same_word(call.args[4], "SAVED")) {
    call.services.cluster.note_backup();
    return Reply::ok();
  }
  replica::FetchRequest wanted{.offset = static_cast<std::uint64_t>(*offset),
                               .size = static_cast<std::size_t>(*size)};
  if (call.args.size() == 5) {
    // A snapshot's number may use all 64 bits, so parse_integer() cannot parse it.
    wanted.number = parse_unsigned<std::uint64_t>(call.args[4]).value_or(0);
    if (wanted.number == 0) return Reply::error("ERR the snapshot number is invalid");
  }
  return submit_request(call, request, wanted);
}

// After a restart without a quorum, the node's log may have the revocation of this client's login,
// and writes that followed it. Only the password in the node's own settings is trusted then.
bool may_read_unapplied_entries(const LocalCall& call) {
  if (!call.services.replica.may_have_newer_users()) return true;
  return !call.settings.password.empty() &&
         call.client.password_hash == password_hash(call.settings.password);
}

// RAFT ENTRIES first [AFTER term | HELD saved | NOBASE attempt]
std::optional<Reply> submit_raft_entries(LocalCall& call, std::uint64_t request) {
  const auto first = parse_unsigned<std::uint64_t>(call.args[2]);
  if (!first) return not_an_integer();
  replica::EntriesRequest wanted{.first = Index(*first)};
  if (call.args.size() > 3) {
    if (call.args.size() != 5) return syntax_error();
    const auto number = parse_unsigned<std::uint64_t>(call.args[4]);
    if (same_word(call.args[3], "AFTER")) {
      wanted.after = Term(number.value_or(0));
    } else if (same_word(call.args[3], "HELD")) {
      wanted.saved = Index(number.value_or(0));
    } else if (same_word(call.args[3], "NOBASE")) {
      wanted.base_attempt = number;
    } else {
      return syntax_error();
    }
    if (!number) return not_an_integer();
    if (wanted.after && !may_read_unapplied_entries(call)) {
      return Reply::error(
          "ERR this node was restarted without a quorum, so it can't tell whether this login is "
          "still valid. Log in with the password in its settings, or stop it and use `holdfast "
          "backup --data`");
    }
  }
  return submit_request(call, request, wanted);
}

Reply do_raft_acceptloss(LocalCall& call) {
  return Reply::integer(call.services.cluster.accept_loss() ? 1 : 0);
}

}  // namespace

// clang-format off
constexpr LocalCommand kMemberTable[] = {
    {.spec = {.name = "raft|acceptloss", .arity = 2, .flags = kAdmin,
     .audit = audit::kMembers, .since = "7.2.0",
     .summary = "Lets a node whose disk was put back vote again, if the cluster waits for that."},
     .run = do_raft_acceptloss},
    {.spec = {.name = "raft|add", .arity = -4, .flags = kAdmin,
     .audit = audit::kMembers, .since = "7.2.0",
     .syntax = "node address [LEARNER | REPLACES node]",
     .summary = "Adds a node to the cluster, as a voter unless LEARNER is given."},
     .submit = submit_raft_add, .lets_later_pass = true},
    {.spec = {.name = "raft|entries", .arity = -3, .flags = kAdmin,
     .audit = audit::kFetchChunk, .since = "7.2.0",
     .syntax = "first [AFTER term | HELD saved | NOBASE attempt]",
     .summary = "Returns committed log entries for backups, and with AFTER also uncommitted ones."},
     .submit = submit_raft_entries, .saves_survivor = true},
    {.spec = {.name = "raft|fetch", .arity = -4, .flags = kAdmin,
     .audit = audit::kFetchChunk, .since = "7.2.0",
     .syntax = "offset size [snapshot | SAVED]",
     .summary = "Returns a part of this replica's newest snapshot file."},
     .at_once = AtOnce::kUnaffected, .submit = submit_raft_fetch, .saves_survivor = true},
    {.spec = {.name = "raft|join", .arity = -5, .flags = kAdmin,
     .audit = audit::kMembers, .since = "7.2.0",
     .syntax = "node address directory [LEARNER]",
     .summary = "Adds the node that sends this command. It must not have any data yet."},
     .submit = submit_raft_join, .lets_later_pass = true},
    {.spec = {.name = "raft|members", .arity = 2, .flags = kAdmin, .since = "7.2.0",
     .summary = "Returns the members of the cluster."}, .run = do_raft_members},
    {.spec = {.name = "raft|move", .arity = 4, .flags = kAdmin,
     .audit = audit::kMembers, .since = "7.2.0",
     .syntax = "node address", .summary = "Changes the address of a member."},
     .submit = submit_raft_move, .lets_later_pass = true},
    {.spec = {.name = "raft|promote", .arity = 3, .flags = kAdmin,
     .audit = audit::kMembers, .since = "7.2.0",
     .syntax = "node", .summary = "Makes a learner a voter."},
     .submit = submit_for_node<Change::kPromote>, .lets_later_pass = true},
    {.spec = {.name = "raft|remove", .arity = 3, .flags = kAdmin,
     .audit = audit::kMembers, .since = "7.2.0",
     .syntax = "node", .summary = "Removes a member from the cluster."},
     .submit = submit_for_node<Change::kRemove>, .lets_later_pass = true},
    {.spec = {.name = "raft|snapshot", .arity = 2, .flags = kAdmin, .since = "7.2.0",
     .summary = "Makes a snapshot of this replica."}, .submit = submit_raft_snapshot,
     .saves_survivor = true},
    {.spec = {.name = "save", .arity = 1, .flags = kAdmin, .group = &group::kServer,
     .since = "1.0.0", .summary = "Makes a snapshot of this node. `holdfast backup` copies one."},
     .submit = submit_raft_snapshot},
};
// clang-format on
constexpr LocalRows kMemberRows{group::kRaft, kMemberTable};

}  // namespace holdfast::frontend
