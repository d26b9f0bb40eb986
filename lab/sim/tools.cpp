#include "sim/tools.hpp"

#include <algorithm>
#include <utility>

#include "resp/reply_writer.hpp"
#include "sim/world.hpp"

namespace holdfast::sim {

namespace {

bool is_harmless(std::string_view request) {
  return std::ranges::any_of(std::vector<client::Words>{{"RAFT", "ID"}, {"PING"}},
                             [&](const client::Words& words) {
                               std::string bytes;
                               resp::write_request(words, bytes);
                               return bytes == request;
                             });
}

bool removes_member(const Fault& fault) {
  return fault.kind == FaultKind::kMemberReplaced || fault.kind == FaultKind::kMemberRemoved ||
         fault.kind == FaultKind::kLeaderRemoved;
}

}  // namespace

Tools::Command Tools::on_store(StoreCommand command) {
  return [command = std::move(command)](tools::Environment& environment, const auto& endpoints) {
    client::Cluster store(environment, endpoints);
    store.accept_shards();
    return command(environment, store);
  };
}

ToolProcess& Tools::start(Command command, Disk disk, ShardId at) {
  const client::Endpoints endpoints = draw_endpoints(world_.cluster(at));
  auto router = [this, given = endpoints.addresses,
                 knows_cluster = std::make_shared<bool>(false)](const Address& address) {
    return route(address, std::ranges::find(given, address) != given.end(), knows_cluster);
  };
  if (disk == nullptr) disk = std::make_unique<VirtualDisk>();
  return processes_.emplace_back(
      world_.cluster(), world_.rng().fork(), std::move(disk), std::move(router),
      [this](ToolProcess& tool) { tool_waited(tool); },
      [command = std::move(command), endpoints](tools::Environment& environment) {
        return command(environment, endpoints);
      });
}

ToolProcess& Tools::run(const std::string& name, Command command, Disk disk, ShardId at) {
  world_.cluster().report_action(name + " starts");
  ToolProcess& tool = start(std::move(command), std::move(disk), at);
  await_end(name, tool);
  return tool;
}

void Tools::await_end(const std::string& name, ToolProcess& tool) {
  if (!world_.run_until([&] { return tool.has_ended(); }, world_.deadline() - world_.now()))
    throw World::Violation(name + " did not end in time:\n" + tool.errors() + world_.describe());
  const std::string outcome = !tool.exit_code()      ? "was killed"
                              : tool.has_succeeded() ? "has succeeded"
                                                     : "has failed";
  world_.counters().add("tools: " + name + " " + outcome);
  world_.cluster().report_action(name + " " + outcome);
}

void Tools::demand_success(const std::string& name, const ToolProcess& tool) {
  if (tool.has_succeeded()) return;
  throw World::Violation(name + " has failed without faults:\n" + tool.errors() +
                         world_.describe());
}

void Tools::demand_moves(const std::string& name, const ToolProcess& tool) {
  const bool has_met_cache = tool.errors().contains("because of the budget of its cache");
  const bool has_met_clock =
      !world_.plan().has_right_clocks() && tool.errors().contains("the clocks of the two shards");
  if ((has_met_cache || has_met_clock) && world_.now() < world_.calm_at() + World::kPatience)
    return;
  demand_success(name, tool);
}

void Tools::set_foreign_cluster(Cluster& cluster) {
  reuse_.foreign = &cluster;
  reuse_.node = NodeId(world_.rng().between(1, world_.plan().nodes));
}

void Tools::inject(const Fault& fault) {
  Rng rng(fault.draw);
  if (fault.kind == FaultKind::kToolKilled) {
    strike_ = {.waits_left = rng.below(rng.chance(0.5) ? 20 : 100),
               .blow = static_cast<ToolProcess::Blow>(rng.below(4))};
  }
  // Let a foreign cluster answer at one node's address. Skip this fault in a cluster of one node,
  // because a tool would correctly conclude that its cluster is gone.
  if (fault.kind == FaultKind::kAddressReused && world_.plan().nodes > 1) {
    reuse_.until = std::clamp(world_.now() + fault.lasts, reuse_.until, world_.calm_at());
    if (rng.chance(0.5)) world_.cluster().streams().break_one();
  }
}

void Tools::tool_waited(ToolProcess& tool) {
  if (!strike_ || !world_.has_faults() || strike_->waits_left-- > 0) return;
  const ToolProcess::Blow blow = strike_->blow;
  strike_.reset();
  world_.cluster().report_action(blow == ToolProcess::Blow::kInterrupt ? "a tool gets Ctrl-C"
                                                                       : "a tool is to be killed");
  tool.strike(blow);
}

void Tools::hang_a_node(NodeId spared) {
  if (hang_ || hung_) return;
  world_.await_turn();
  hang_ = {.requests_left = world_.rng().below(6), .spared = spared};
}

void Tools::wake_hung_node() {
  if (hung_) hung_->cluster->resume(hung_->node);
  hung_.reset();
  hang_.reset();
}

void Tools::request_sent(Endpoint to) {
  Cluster& cluster = *to.cluster;
  if (!hang_ || to.node == hang_->spared || !cluster.is_up(to.node)) return;
  if (hang_->requests_left > 0) {
    --hang_->requests_left;
    return;
  }
  const raft::Membership members = cluster.membership();
  const auto remains = [&](NodeId other) { return other != to.node && cluster.is_up(other); };
  if (!members.contains(to.node) || !members.has_quorum(remains)) return;
  hang_.reset();
  hung_ = to;
  world_.counters().add("tools: a node hangs for good");
  cluster.report_action("hangs for good", to.node);
  cluster.pause(to.node);
}

// Chooses the addresses for a tool's command line. Often omits the address of reuse_.node, so that
// the tool learns that address only from the member list. During the fault kAddressReused, a
// foreign cluster answers there.
client::Endpoints Tools::draw_endpoints(Cluster& cluster) {
  const Plan& plan = world_.plan();
  client::Endpoints endpoints{.addresses = cluster.addresses()};
  if (plan.nodes > 2 && std::ranges::none_of(plan.faults, removes_member) && world_.has_faults() &&
      world_.rng().chance(0.5)) {
    std::erase(endpoints.addresses, world_.cluster().address(reuse_.node));
  }
  world_.rng().shuffle(endpoints.addresses);
  return endpoints;
}

// Returns the server that a tool reaches at `address`. During the fault kAddressReused, that may be
// a foreign cluster, which the tool should recognize by its cluster id.
//
// `is_given` says that the address is on the tool's command line. The tool trusts the first cluster
// id that it gets from such an address. So these addresses never lead to the foreign cluster until
// the tool knows the right id (`knows_cluster`).
std::optional<Route> Tools::route(const Address& address, bool is_given,
                                  const std::shared_ptr<bool>& knows_cluster) {
  if (const auto server = servers_.find(address.to_string()); server != servers_.end())
    return Route{.streams = server->second.get(), .node = NodeId(1)};
  const auto to = world_.cluster().endpoint_at(address);
  const bool decides = is_given && !*knows_cluster;
  if (!to || to->cluster == kept_out_ || (decides && to->cluster->has_wrong_disk(to->node)))
    return std::nullopt;
  const bool is_reused = to->cluster == &world_.cluster() && to->node == reuse_.node;
  if (is_reused && world_.now() < reuse_.until && !decides) return route_to_foreign_cluster();
  Route own{.streams = &to->streams(), .node = to->node, .is_shard_port = to->is_shard_port};
  own.sent = [this, node = *to](std::string_view) { request_sent(node); };
  if (!decides) return own;
  own.received = [knows_cluster, parser = std::make_shared<resp::ReplyParser>(),
                  is_first = true](std::string_view bytes) mutable {
    if (!is_first) return;
    parser->feed(bytes);
    if (parser->next() != resp::ReplyParser::Event::kReply) return;
    is_first = false;
    if (client::cluster_id_in(parser->take()).value_or(0) != 0) *knows_cluster = true;
  };
  return own;
}

// Returns a route on which any harmful request is a violation. The violation is thrown from a
// separate event, because the tool might catch an exception that is thrown on its own stack.
Route Tools::route_to_foreign_cluster() {
  world_.counters().add("tools: connections to the other cluster");
  Route foreign{.streams = &reuse_.foreign->streams(), .node = NodeId(1)};
  foreign.sent = [this](std::string_view request) {
    if (is_harmless(request)) return;
    world_.events().after(Duration(), 0, [text = std::string(request)] {
      throw World::Violation("a tool has sent a request to a node of another cluster: " + text);
    });
  };
  return foreign;
}

}  // namespace holdfast::sim
