#include "base/integer.hpp"
#include "frontend/cluster_view.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/text.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

constexpr std::int64_t kLastSlot = 16383;
constexpr std::int64_t kMaxStaleMs = 24 * 60 * 60 * 1000;

// Only a cluster client asks for the nodes. From now on it gets -MOVED if another node leads.
ClusterView view_for_aware_client(LocalCall& call) {
  call.client.cluster_aware = true;
  return view_cluster(call.client, call.services, call.settings);
}

Reply shard_node(const ClusterNode& node, const replica::Status& status) {
  Fields fields;
  fields.add("id", node_name(node.id));
  fields.add("port", Reply::integer(node.address.port));
  fields.add("ip", node.address.host);
  fields.add("endpoint", node.address.host);
  fields.add("role", node.is_master ? "master" : "replica");
  fields.add("replication-offset",
             Reply::integer(static_cast<std::int64_t>(status.commit_index.value())));
  const bool is_loading = !node.state.is_current && node.state.unapplied > 0;
  fields.add("health", !node.state.is_up ? "fail" : is_loading ? "loading" : "online");
  return fields.take();
}

// [[first slot, last slot, [host, port, id, metadata] of the master and of each replica that is
// up]]
Reply do_cluster_slots(LocalCall& call) {
  const ClusterView view = view_for_aware_client(call);
  // After an error, clients ask another node.
  if (call.services.cluster.link() == Link::kCutOff) {
    return Reply::error(resp::ErrorCode::kClusterDown, {"this node is cut off from the majority"});
  }
  if (view.nodes.empty()) return Reply::array({});
  Reply::Array range = {Reply::integer(0), Reply::integer(kLastSlot)};
  for (const ClusterNode& node : view.nodes) {
    if (!node.state.is_up && !node.is_master) continue;
    range.push_back(Reply::array({Reply::bulk(node.address.host), Reply::integer(node.address.port),
                                  Reply::bulk(node_name(node.id)), Reply::array({})}));
  }
  return Reply::array({Reply::array(std::move(range))});
}

Reply do_cluster_shards(LocalCall& call) {
  const ClusterView view = view_for_aware_client(call);
  Reply::Array nodes;
  for (const ClusterNode& node : view.nodes) nodes.push_back(shard_node(node, view.status));
  return Reply::array({Reply::map({Reply::bulk("slots"),
                                   Reply::array({Reply::integer(0), Reply::integer(kLastSlot)}),
                                   Reply::bulk("nodes"), Reply::array(std::move(nodes))})});
}

// One line for each node. Holdfast has no cluster bus, so the port of the bus is 0.
Reply do_cluster_nodes(LocalCall& call) {
  const ClusterView view = view_for_aware_client(call);
  std::string text;
  std::string master = "-";
  const std::string epoch = std::to_string(view.status.term.value());
  for (const ClusterNode& node : view.nodes) {
    if (node.is_master) master = node_name(node.id);
    text += node_name(node.id) + " " + node.address.to_string() + "@0 ";
    if (node.is_self) text += "myself,";
    text += node.is_master ? "master" : "slave";
    text += node.state.is_up ? " " : ",fail ";
    text += node.is_master ? "-" : master;
    text += " 0 0 " + epoch + (node.state.is_up ? " connected" : " disconnected");
    if (node.is_master) text += " 0-" + std::to_string(kLastSlot);
    text += "\n";
  }
  return Reply::verbatim(std::move(text));
}

Reply do_cluster_info(LocalCall& call) {
  const replica::Status status = call.services.replica.status();
  const bool has_leader =
      call.services.cluster.leader() && call.services.cluster.link() != Link::kCutOff;
  const std::string term = std::to_string(status.term.value());
  std::string text = has_leader ? "cluster_state:ok\r\n" : "cluster_state:fail\r\n";
  text +=
      "cluster_slots_assigned:16384\r\ncluster_slots_ok:16384\r\ncluster_slots_pfail:0\r\n"
      "cluster_slots_fail:0\r\n";
  text += "cluster_known_nodes:" + std::to_string(status.voters.size()) + "\r\n";
  text +=
      "cluster_size:1\r\ncluster_current_epoch:" + term + "\r\ncluster_my_epoch:" + term + "\r\n";
  return Reply::verbatim(std::move(text));
}

Reply do_cluster_myid(LocalCall& call) {
  return Reply::bulk(node_name(call.settings.node));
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

// Slots never migrate, so no node sends -ASK redirects and there is nothing to do.
Reply do_asking(LocalCall&) {
  return Reply::ok();
}

template <LocalHandler kRun>
Reply in_cluster_mode(LocalCall& call) {
  if (!call.settings.is_standalone) return kRun(call);
  return Reply::error("ERR This instance has cluster support disabled");
}

}  // namespace

// clang-format off
constexpr LocalCommand kClusterTable[] = {
    {.spec = {.name = "asking", .arity = 1, .flags = kFast,
     .categories = categories({"connection"}), .since = "3.0.0",
     .summary = "Accepted, but has no effect: slots never migrate."},
     .run = in_cluster_mode<do_asking>},
    {.spec = {.name = "cluster", .arity = -2, .since = "3.0.0",
     .summary = "Holdfast as clients of Redis Cluster see it."}, .kind = Kind::kContainer},
    help_of("cluster|help", group::kCluster, "5.0.0"),
    {.spec = {.name = "cluster|info", .arity = 2, .since = "3.0.0",
     .summary = "Sums up the cluster in the fields of Redis Cluster."},
     .run = in_cluster_mode<do_cluster_info>},
    {.spec = {.name = "cluster|keyslot", .arity = 3, .since = "3.0.0", .syntax = "key",
     .summary = "Computes the slot to which a key hashes."},
     .run = in_cluster_mode<do_cluster_keyslot>},
    {.spec = {.name = "cluster|myid", .arity = 2, .since = "3.0.0",
     .summary = "Tells the name that this node has in CLUSTER NODES."},
     .run = in_cluster_mode<do_cluster_myid>},
    {.spec = {.name = "cluster|nodes", .arity = 2, .since = "3.0.0",
     .summary = "Shows one line for each member, as Redis Cluster does."},
     .run = in_cluster_mode<do_cluster_nodes>},
    {.spec = {.name = "cluster|shards", .arity = 2, .since = "7.0.0",
     .summary = "Shows the single shard, which has all slots and all nodes."},
     .run = in_cluster_mode<do_cluster_shards>},
    {.spec = {.name = "cluster|slots", .arity = 2, .since = "3.0.0",
     .summary = "Shows the single range of slots, and who serves it."},
     .run = in_cluster_mode<do_cluster_slots>},
    {.spec = {.name = "readonly", .arity = -1, .flags = kFast,
     .categories = categories({"connection"}), .since = "3.0.0",
     .syntax = "[MAXSTALE milliseconds]",
     .summary = "Lets this node serve the client's reads; with MAXSTALE, from its own copy."},
     .run = do_readonly},
    {.spec = {.name = "readwrite", .arity = 1, .flags = kFast,
     .categories = categories({"connection"}), .since = "3.0.0",
     .summary = "Ends the effect of READONLY."}, .run = do_readwrite},
};
// clang-format on
constexpr LocalRows kClusterRows{group::kCluster, kClusterTable};

}  // namespace holdfast::frontend
