// The commands that exist only at the sentinel port. That port also serves a few commands of the
// data port, which are marked by LocalCommand::is_at_sentinel.

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "frontend/commands/info.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/core/cluster_view.hpp"
#include "frontend/core/login.hpp"
#include "frontend/core/sentinel_view.hpp"
#include "frontend/core/text.hpp"
#include "kv/core/info_text.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

using WatchedNode = SentinelView::Node;

SentinelView view_for_client(const LocalCall& call) {
  return view_as_sentinel(call.services).seen_at(call.client.local_host());
}

// Returns the fields with which SENTINEL replies describe any node. Their order must not change,
// because the client library Predis reads them by position. All values are strings, also in RESP3.
Fields sentinel_entry(const LocalCall& call, const std::string& name, const Address& address,
                      NodeId id, const std::string& flags) {
  Fields fields;
  fields.add("name", name);
  fields.add("ip", address.host);
  fields.add("port", std::to_string(address.port));
  fields.add("runid", node_name(id));
  fields.add("flags", flags);
  fields.add("link-pending-commands", "0");
  fields.add("link-refcount", "1");
  const auto silence = call.services.cluster.state_of(id).silence / std::chrono::milliseconds(1);
  fields.add("last-ping-sent", "0");
  fields.add("last-ok-ping-reply", std::to_string(silence));
  fields.add("last-ping-reply", std::to_string(silence));
  // The client library rueidis detects a dead replica by this field, not by the s_down flag.
  if (flags.starts_with("s_down")) fields.add("s-down-time", std::to_string(silence));
  fields.add("down-after-milliseconds",
             std::to_string(config::down_after(call.settings) / std::chrono::milliseconds(1)));
  return fields;
}

void add_reported_role(std::string_view role, Fields& fields) {
  fields.add("info-refresh", "0");
  fields.add("role-reported", role);
  fields.add("role-reported-time", "0");
}

Reply master_entry(const LocalCall& call, const SentinelView& view) {
  const WatchedNode& master = *view.master();
  Fields fields =
      sentinel_entry(call, call.settings.sentinel_name, master.address, master.id, "master");
  add_reported_role("master", fields);
  fields.add("config-epoch", std::to_string(view.term.value()));
  fields.add("num-slaves", std::to_string(view.replicas().size()));
  fields.add("num-other-sentinels", std::to_string(view.other_sentinels().size()));
  fields.add("quorum", std::to_string(view.quorum));
  fields.add("failover-timeout",
             std::to_string(config::down_after(call.settings) / std::chrono::milliseconds(1)));
  fields.add("parallel-syncs", std::to_string(view.replicas().size()));
  return fields.take();
}

std::string sentinel_flags(const std::string& role, bool serves, bool is_up) {
  return (serves ? "" : "s_down,") + role + (is_up ? "" : ",disconnected");
}

Reply replica_entry(const LocalCall& call, const SentinelView& view, const WatchedNode& node) {
  const Address& address = *node.state.replica_address;
  Fields fields = sentinel_entry(call, address.to_string(), address, node.id,
                                 sentinel_flags("slave", node.serves(), node.state.is_up));
  add_reported_role("slave", fields);
  const Address& master = view.master()->address;
  fields.add("master-link-down-time", "0");
  fields.add("master-link-status", node.serves() ? "ok" : "err");
  fields.add("master-host", master.host);
  fields.add("master-port", std::to_string(master.port));
  fields.add("slave-priority", "100");
  fields.add("slave-repl-offset", std::to_string(node.state.applied.value()));
  fields.add("replica-announced", "1");
  return fields.take();
}

bool names_this_cluster(const LocalCall& call) {
  return call.args[2] == call.settings.sentinel_name;
}

Reply no_such_master() {
  return Reply::error("ERR No such master with that name");
}

// Returns an error if the call names an unknown master, or if this node knows no leader. In the
// second case the error is IDONTKNOW, which makes clients ask the next sentinel.
std::optional<Reply> refuse_without_master(const LocalCall& call, const SentinelView& view) {
  if (!names_this_cluster(call)) return no_such_master();
  if (view.master() != nullptr) return std::nullopt;
  return Reply::error("IDONTKNOW this node knows no leader; ask another sentinel");
}

Reply do_sentinel_address(LocalCall& call) {
  const SentinelView view = view_for_client(call);
  if (refuse_without_master(call, view)) return Reply::null_array();
  const Address& address = view.master()->address;
  return Reply::array_of(Reply::bulk(address.host), Reply::bulk(std::to_string(address.port)));
}

Reply do_sentinel_master(LocalCall& call) {
  const SentinelView view = view_for_client(call);
  auto refusal = refuse_without_master(call, view);
  return refusal ? std::move(*refusal) : master_entry(call, view);
}

Reply do_sentinel_masters(LocalCall& call) {
  const SentinelView view = view_for_client(call);
  Reply::Array masters;
  if (view.master() != nullptr) masters.push_back(master_entry(call, view));
  return Reply::array(std::move(masters));
}

Reply do_sentinel_replicas(LocalCall& call) {
  const SentinelView view = view_for_client(call);
  if (auto refusal = refuse_without_master(call, view)) return std::move(*refusal);
  Reply::Array replicas;
  for (const WatchedNode* node : view.replicas()) {
    replicas.push_back(replica_entry(call, view, *node));
  }
  return Reply::array(std::move(replicas));
}

Reply do_sentinel_sentinels(LocalCall& call) {
  if (!names_this_cluster(call)) return no_such_master();
  const SentinelView view = view_for_client(call);
  Reply::Array sentinels;
  for (const WatchedNode* node : view.other_sentinels()) {
    const NodeState& state = node->state;
    Fields fields = sentinel_entry(call, node_name(node->id), *state.sentinel_address, node->id,
                                   sentinel_flags("sentinel", state.is_up, state.is_up));
    fields.add("last-hello-message", std::to_string(state.silence / std::chrono::milliseconds(1)));
    fields.add("voted-leader", "?");
    fields.add("voted-leader-epoch", "0");
    sentinels.push_back(fields.take());
  }
  return Reply::array(std::move(sentinels));
}

Reply do_sentinel_myid(LocalCall& call) {
  return Reply::bulk(node_name(call.settings.node));
}

// SENTINEL CKQUORUM counts only voters, because only they elect a leader.
Reply do_sentinel_ckquorum(LocalCall& call) {
  if (!names_this_cluster(call)) return no_such_master();
  const auto is_up = [&](NodeId id) { return call.services.cluster.state_of(id).is_up; };
  const replica::Status status = call.services.replica.status();
  const std::string usable =
      fmt::format("{} usable Sentinels. ", std::ranges::count_if(status.voters, is_up));
  if (!status.voters.empty() && status.membership.has_quorum(is_up)) {
    return Reply::status("OK " + usable + "Quorum and failover authorization can be reached");
  }
  return Reply::error("NOQUORUM " + usable + "A majority of the voters can't be reached");
}

Reply failover_reply(std::vector<Reply> replies) {
  if (replies.empty())
    return Reply::error("ERR the leader has not answered; it may still fail over");
  if (replies.back().is_error(resp::ErrorCode::kTransferInProgress))
    return Reply::error("INPROG Failover already in progress");
  return replies.back().is_error() ? replies.back() : Reply::ok();
}

std::optional<Reply> submit_sentinel_failover(LocalCall& call, std::uint64_t request) {
  static constexpr std::array<std::string_view, 2> kTransfer{"RAFT", "TRANSFER"};
  const auto user = user_of_data(call.client, *call.services.data);
  if (!user) {
    return Reply::error(resp::ErrorCode::kNoAuth,
                        {"SENTINEL FAILOVER needs AUTH as an administrator of the data"});
  }
  if (user->check(resolve(kTransfer).local->spec, kTransfer)) {
    return Reply::error(resp::ErrorCode::kNoPermission,
                        {"SENTINEL FAILOVER needs the right to run RAFT TRANSFER"});
  }
  const SentinelView view = view_for_client(call);
  if (auto refusal = refuse_without_master(call, view)) return refusal;
  const auto may_lead = [&](NodeId id) {
    return id != view.leader && view.find(id) != nullptr && view.find(id)->serves();
  };
  if (std::ranges::none_of(call.services.replica.status().voters, may_lead)) {
    return Reply::error("NOGOODSLAVE No suitable replica to promote");
  }
  if (view.leader == view.self) {
    return failover_reply({call.services.cluster.transfer_leadership({})});
  }
  return submit_request(call, request, AskPeers{{view.leader}, kTransfer, {}, failover_reply});
}

// SENTINEL RESET only returns the number of matching masters. In Redis it also forgets nodes that
// are gone, but Holdfast keeps nothing about those.
Reply do_sentinel_reset(LocalCall& call) {
  const auto pattern = kv::Glob::parse(call.args[2], kv::Case::kExact);
  return Reply::integer(pattern && pattern->matches(call.settings.sentinel_name) ? 1 : 0);
}

Reply do_sentinel_pending_scripts(LocalCall& /*call*/) {
  return Reply::array({});
}

Reply refuse_sentinel_setup(LocalCall& /*call*/) {
  return Reply::error(
      "ERR this sentinel is a part of its cluster, and has no configuration of its own; see "
      "holdfast member --help and holdfast server --help");
}

Reply do_sentinel_role(LocalCall& call) {
  return Reply::array_of(Reply::bulk("sentinel"),
                         Reply::array({Reply::bulk(call.settings.sentinel_name)}));
}

void add_sentinel_section(const LocalCall& call, kv::InfoText& text) {
  const SentinelView view = view_for_client(call);
  const WatchedNode* master = view.master();
  text.add("sentinel_masters", 1);
  text.add("sentinel_tilt", "0");
  text.add("sentinel_tilt_since_seconds", "-1");
  text.add("sentinel_running_scripts", "0");
  text.add("sentinel_scripts_queue_length", "0");
  text.add("sentinel_simulate_failure_flags", "0");
  text.add("master0", fmt::format("name={},status={},address={},slaves={},sentinels={}",
                                  call.settings.sentinel_name, master != nullptr ? "ok" : "odown",
                                  master != nullptr ? master->address.to_string() : "?:0",
                                  view.replicas().size(), view.other_sentinels().size() + 1));
}

// INFO [section …]
Reply do_sentinel_info(LocalCall& call) {
  kv::InfoText text(call.args.subspan(1));
  add_info_sections(call, text);
  if (text.begin("Sentinel")) add_sentinel_section(call, text);
  return text.take();
}

// Builds the command table's row for a subcommand whose reply depends on who the leader is.
constexpr LocalCommand about_master(std::string_view name, LocalHandler run,
                                    std::string_view summary, int arity = 3) {
  return {.spec = {.name = name,
                   .arity = arity,
                   .syntax = arity == 3 ? "name" : "",
                   .summary = summary},
          .run = run,
          .kind = Kind::kAfterElection};
}

constexpr LocalCommand not_configurable(std::string_view name) {
  return {.spec = {.name = name,
                   .arity = -2,
                   .summary = "Refused: the nodes watch their own cluster, and no other."},
          .run = refuse_sentinel_setup};
}

}  // namespace

// clang-format off
constexpr LocalCommand kSentinelTable[] = {
    {.spec = {.name = "info", .arity = -1}, .run = do_sentinel_info},
    {.spec = {.name = "role", .arity = 1}, .run = do_sentinel_role},
    {.spec = {.name = "sentinel", .arity = -2}, .kind = Kind::kContainer},
    help_of("acl|help", group::kServer, "6.0.0"),
    help_of("client|help", group::kConnection, "5.0.0"),
    help_of("command|help", group::kServer, "5.0.0"),
    help_of("sentinel|help", group::kServer, "6.2.0"),
    about_master("sentinel|get-master-addr-by-name", do_sentinel_address,
                 "Tells the host and the port of the leader."),
    about_master("sentinel|get-primary-addr-by-name", do_sentinel_address,
                 "Another name for GET-MASTER-ADDR-BY-NAME."),
    about_master("sentinel|master", do_sentinel_master, "Describes the leader."),
    about_master("sentinel|primary", do_sentinel_master, "Another name for MASTER."),
    about_master("sentinel|masters", do_sentinel_masters, "Describes the leader, in a list.", 2),
    about_master("sentinel|primaries", do_sentinel_masters, "Another name for MASTERS.", 2),
    about_master("sentinel|replicas", do_sentinel_replicas, "Describes the other members."),
    about_master("sentinel|slaves", do_sentinel_replicas, "Another name for REPLICAS."),
    {.spec = {.name = "sentinel|sentinels", .arity = 3, .syntax = "name",
     .summary = "Describes the sentinel ports of the other members."},
     .run = do_sentinel_sentinels},
    {.spec = {.name = "sentinel|myid", .arity = 2, .summary = "Tells the id of this sentinel."},
     .run = do_sentinel_myid},
    {.spec = {.name = "sentinel|ckquorum", .arity = 3, .syntax = "name",
     .summary = "Tells whether this node reaches a majority of the voters."},
     .run = do_sentinel_ckquorum},
    {.spec = {.name = "sentinel|failover", .arity = 3, .audit = audit::kMembers, .syntax = "name",
     .summary = "Transfers leadership. It needs AUTH as an administrator of the data."},
     .kind = Kind::kAfterElection, .submit = submit_sentinel_failover},
    {.spec = {.name = "sentinel|reset", .arity = 3, .syntax = "pattern",
     .summary = "Accepted, but has no effect: the members are always known."},
     .run = do_sentinel_reset},
    {.spec = {.name = "sentinel|pending-scripts", .arity = 2,
     .summary = "Returns an empty list: no scripts are run."}, .run = do_sentinel_pending_scripts},
    not_configurable("sentinel|config"),
    not_configurable("sentinel|flushconfig"),
    not_configurable("sentinel|monitor"),
    not_configurable("sentinel|remove"),
    not_configurable("sentinel|set"),
};
// clang-format on
constexpr LocalRows kSentinelRows{group::kServer, kSentinelTable};

}  // namespace holdfast::frontend
