#include <fmt/format.h>

#include <map>
#include <utility>

#include "base/integer.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/core/cluster_view.hpp"
#include "frontend/core/text.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

constexpr std::int64_t kMaxStaleMs = 24 * 60 * 60 * 1000;

// A client that asks for the nodes gets -MOVED from now on if another node leads. With several
// shards, see leave_cluster_mode().
std::vector<ShardView> view_for_aware_client(LocalCall& call) {
  call.client.cluster_aware = true;
  return view_shards(call.client, call.services, call.settings);
}

SlotSet slots_of(const ShardView& view, const LocalCall& call) {
  return call.services.machine.shards().slots.slots_of(view.shard);
}

Reply shard_node(const ClusterNode& node, const ShardView& view) {
  Fields fields;
  fields.add("id", node_name(node.id, view.shard));
  fields.add("port", Reply::integer(node.address.port));
  fields.add("ip", node.address.host);
  fields.add("endpoint", node.address.host);
  fields.add("role", node.is_master ? "master" : "replica");
  fields.add("replication-offset", view.applied.value());
  const bool is_loading =
      node.is_master ? !node.state.is_current && node.state.unapplied > 0 : node.state.is_unready;
  fields.add("health", !node.state.is_up ? "fail" : is_loading ? "loading" : "online");
  return fields.take();
}

// [[first slot, last slot, [host, port, id, metadata] of the master and of each replica that can
// serve]]
Reply do_cluster_slots(LocalCall& call) {
  // A Clerk routes by itself, and learns of moves only from MOVED.
  call.client.wants_one_shard |= call.client.is_own_client;
  const std::vector<ShardView> views = view_for_aware_client(call);
  // After an error, clients ask another node.
  if (call.services.cluster.link() == Link::kCutOff) {
    return Reply::error(resp::ErrorCode::kClusterDown, {"this node is cut off from the majority"});
  }
  std::map<std::int64_t, Reply::Array> by_first_slot;
  for (const ShardView& view : views) {
    if (view.nodes.empty() || !view.nodes.front().is_master) continue;
    const SlotSet slots = slots_of(view, call);
    for (const SlotSpan span : slots.spans()) {
      Reply::Array& range = by_first_slot[span.first];
      range = {Reply::integer(span.first), Reply::integer(span.last)};
      for (const ClusterNode& node : view.nodes) {
        if (!node.state.can_serve() && !node.is_master) continue;
        range.push_back(
            Reply::array({Reply::bulk(node.address.host), Reply::integer(node.address.port),
                          Reply::bulk(node_name(node.id, view.shard)), Reply::array({})}));
      }
    }
  }
  Reply::Array ranges;
  for (auto& [first, range] : by_first_slot) ranges.push_back(Reply::array(std::move(range)));
  return Reply::array(std::move(ranges));
}

Reply do_cluster_shards(LocalCall& call) {
  Reply::Array shards;
  for (const ShardView& view : view_for_aware_client(call)) {
    Reply::Array nodes;
    for (const ClusterNode& node : view.nodes) nodes.push_back(shard_node(node, view));
    shards.push_back(
        Reply::map({Reply::bulk("slots"), Reply::array(slot_bounds(slots_of(view, call))),
                    Reply::bulk("nodes"), Reply::array(std::move(nodes))}));
  }
  return Reply::array(std::move(shards));
}

// Holdfast has no cluster bus, so the port of the bus is 0.
std::string node_line(const ClusterNode& node, const ShardView& view, const LocalCall& call) {
  const ClusterNode& first = view.nodes.front();
  std::string text = node_name(node.id, view.shard) + " " + cluster_address(node.address) + "@0 ";
  if (node.is_self) text += "myself,";
  text += node.is_master ? "master" : "slave";
  // This format has no other flag that keeps clients away from a replica.
  const bool is_offered = node.is_master ? node.state.is_up : node.state.can_serve();
  text += is_offered ? " " : ",fail ";
  text += node.is_master || !first.is_master ? "-" : node_name(first.id, view.shard);
  text += " 0 0 " + std::to_string(view.term.value());
  text += node.state.is_up ? " connected" : " disconnected";
  const SlotSet slots = node.is_master ? slots_of(view, call) : SlotSet();
  for (const auto [low, high] : slots.spans()) {
    text += " " + std::to_string(low) + (low == high ? "" : "-" + std::to_string(high));
  }
  return text;
}

Reply do_cluster_nodes(LocalCall& call) {
  std::string text;
  for (const ShardView& view : view_for_aware_client(call)) {
    for (const ClusterNode& node : view.nodes) text += node_line(node, view, call) + "\n";
  }
  return Reply::verbatim(std::move(text));
}

// CLUSTER REPLICAS name
Reply do_cluster_replicas(LocalCall& call) {
  for (const ShardView& view : view_for_aware_client(call)) {
    const auto named = std::ranges::find(view.nodes, call.args[2], [&](const ClusterNode& node) {
      return node_name(node.id, view.shard);
    });
    if (named == view.nodes.end()) continue;
    if (!named->is_master) return Reply::error("ERR The specified node is not a master");
    Reply::Array lines;
    for (const ClusterNode& node : view.nodes) {
      if (!node.is_master) lines.push_back(Reply::bulk(node_line(node, view, call)));
    }
    return Reply::array(std::move(lines));
  }
  return Reply::error("ERR Unknown node " + kv::printable(call.args[2], 128));
}

// The state is that of this node's shard, as with cluster-require-full-coverage off in Redis.
// Otherwise clients would give up all slots for one shard that is down.
Reply do_cluster_info(LocalCall& call) {
  const replica::Status status = call.services.replica.status();
  const kv::ShardState& shards = call.services.machine.shards();
  const bool has_leader =
      call.services.cluster.leader() && call.services.cluster.link() != Link::kCutOff;
  std::size_t nodes = known_nodes(status).size(), masters = shards.is_sharded() ? 0 : 1, failed = 0;
  Term newest = status.term;
  for (const auto& [shard, group] : shards.groups) {
    const std::size_t slots = shards.slots.count_of(shard);
    if (slots > 0) ++masters;
    if (shard == shards.own) continue;
    const ShardStatus other = call.services.cluster.shard_status(shard);
    nodes += other.group.nodes.size() + other.learners.size();
    newest = std::max(newest, other.term);
    if (!other.contact) failed += slots;
  }
  return Reply::verbatim(
      fmt::format("cluster_state:{}\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:{}\r\n"
                  "cluster_slots_pfail:0\r\ncluster_slots_fail:{}\r\ncluster_known_nodes:{}\r\n"
                  "cluster_size:{}\r\ncluster_current_epoch:{}\r\ncluster_my_epoch:{}\r\n",
                  has_leader ? "ok" : "fail", kSlotCount - failed, failed, nodes, masters,
                  newest.value(), status.term.value()));
}

Reply do_cluster_myid(LocalCall& call) {
  return Reply::bulk(node_name(call.settings.node, own_shard(call.services, call.settings)));
}

Reply do_cluster_myshardid(LocalCall& call) {
  return Reply::bulk(
      fmt::format("{:016x}{:024}", call.services.replica.status().membership.cluster, 0));
}

Reply do_cluster_keyslot(LocalCall& call) {
  return Reply::integer(kv::key_slot(call.args[2]));
}

// READONLY [MAXSTALE ms]
Reply do_readonly(LocalCall& call) {
  Duration max_stale{};
  if (call.args.size() > 1) {
    if (call.args.size() != 3 || !same_word(call.args[1], "maxstale")) return syntax_error();
    const auto ms = parse_integer(call.args[2]);
    if (!ms) return not_an_integer();
    if (*ms < 0 || *ms > kMaxStaleMs) {
      return Reply::error("ERR MAXSTALE must be from 0 to 86400000 milliseconds");
    }
    max_stale = std::chrono::milliseconds(*ms);
  }
  call.client.read_only = true;
  call.client.max_stale = max_stale;
  return Reply::ok();
}

Reply do_readwrite(LocalCall& call) {
  call.client.read_only = false;
  call.client.max_stale = Duration();
  return Reply::ok();
}

template <LocalHandler kRun>
Reply in_cluster_mode(LocalCall& call) {
  if (!call.is_standalone()) return kRun(call);
  return Reply::error("ERR This instance has cluster support disabled");
}

}  // namespace

// clang-format off
constexpr LocalCommand kClusterTable[] = {
    {.spec = {.name = "asking", .arity = 1, .flags = kFast,
     .categories = categories({"connection"}), .since = "3.0.0",
     .summary = "Accepted, but has no effect: no node replies with ASK."},
     .run = in_cluster_mode<do_nothing>, .at_once = AtOnce::kOfConnection},
    {.spec = {.name = "cluster", .arity = -2, .since = "3.0.0",
     .summary = "Holdfast as clients of Redis Cluster see it."}, .kind = Kind::kContainer},
    help_of("cluster|help", group::kCluster, "5.0.0"),
    {.spec = {.name = "cluster|info", .arity = 2, .since = "3.0.0",
     .summary = "Sums up the cluster in the fields of Redis Cluster."},
     .run = in_cluster_mode<do_cluster_info>},
    {.spec = {.name = "cluster|keyslot", .arity = 3, .since = "3.0.0", .syntax = "key",
     .summary = "Computes the slot to which a key hashes."},
     .run = in_cluster_mode<do_cluster_keyslot>, .at_once = AtOnce::kUnaffected},
    {.spec = {.name = "cluster|myid", .arity = 2, .since = "3.0.0",
     .summary = "Tells the name that this node has in CLUSTER NODES."},
     .run = in_cluster_mode<do_cluster_myid>},
    {.spec = {.name = "cluster|myshardid", .arity = 2, .since = "7.2.0",
     .summary = "Tells a name that all nodes of this shard share."},
     .run = in_cluster_mode<do_cluster_myshardid>},
    {.spec = {.name = "cluster|nodes", .arity = 2, .since = "3.0.0",
     .summary = "Shows one line for each member, as Redis Cluster does."},
     .run = in_cluster_mode<do_cluster_nodes>},
    {.spec = {.name = "cluster|replicas", .arity = 3, .flags = kAdmin, .since = "5.0.0",
     .syntax = "node-id", .summary = "Shows the lines of CLUSTER NODES for a master's replicas."},
     .run = in_cluster_mode<do_cluster_replicas>},
    {.spec = {.name = "cluster|shards", .arity = 2, .since = "7.0.0",
     .summary = "Shows each shard with its slots and nodes."},
     .run = in_cluster_mode<do_cluster_shards>},
    {.spec = {.name = "cluster|slots", .arity = 2, .since = "3.0.0",
     .summary = "Shows each range of slots, and who serves it."},
     .run = in_cluster_mode<do_cluster_slots>},
    {.spec = {.name = "readonly", .arity = -1, .flags = kFast,
     .categories = categories({"connection"}), .since = "3.0.0",
     .syntax = "[MAXSTALE milliseconds]",
     .summary = "Lets this node serve the client's reads; with MAXSTALE, from its own copy."},
     .run = do_readonly, .at_once = AtOnce::kOfConnection},
    {.spec = {.name = "readwrite", .arity = 1, .flags = kFast,
     .categories = categories({"connection"}), .since = "3.0.0",
     .summary = "Ends the effect of READONLY."}, .run = do_readwrite,
     .at_once = AtOnce::kOfConnection},
};
// clang-format on
constexpr LocalRows kClusterRows{group::kCluster, kClusterTable};

}  // namespace holdfast::frontend
