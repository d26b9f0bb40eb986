#include "toolsim/sharded_world.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "sim/command_call.hpp"

namespace holdfast::sim {

namespace {

constexpr std::uint64_t kBackboneFault = std::uint64_t{50} << 56;  // an event, for Events::at()

// Each shard keeps about half of the plan's faults, and aims them at other nodes.
Plan plan_of_shard(const Plan& whole, ShardId shard) {
  Plan plan = whole;
  plan.seed = whole.seed ^ shard.value() << 48;
  Rng rng(plan.seed);
  std::erase_if(plan.faults, [&](const Fault&) { return rng.chance(0.5); });
  for (Fault& fault : plan.faults) fault.draw = rng.seed();
  return plan;
}

std::string describe_node(const replica::Status& status) {
  return fmt::format(
      "  node {}{}: term {}, leader {}, entries {} to {}, applied {}. {}\n", status.id.value(),
      std::ranges::count(status.voters, status.id) > 0 ? " votes" : "", status.term.value(),
      status.leader.value(), status.first_index.value(), status.last_index.value(),
      status.applied_index.value(), status.snapshot_trouble);
}

}  // namespace

ShardedWorld::Shard::Shard(ShardedWorld& world, ShardId id, std::uint64_t clients,
                           Observer* observer)
    : plan(plan_of_shard(world.plan_, id)),
      cluster(cluster_options(plan, observer, nullptr, {id, &world.events_, &world.backbone_})),
      faults(cluster, plan, clients, world.counters_) {
  world.backbone_.add(id, cluster);
}

ShardedWorld::ShardedWorld(const Plan& plan, std::uint64_t clients, Observer* observer,
                           Counters& counters, std::uint64_t count)
    : plan_(plan),
      counters_(counters),
      rng_(plan.seed ^ 0x536861726473),
      backbone_(events_, rng_.fork()) {
  backbone_.network().set_conditions(plan.conditions);
  if (count == 0) count = rng_.pick(std::vector<std::uint64_t>{2, 2, 3, 3, 4});
  for (std::uint64_t number = 1; number <= count; ++number)
    shards_.emplace_back(*this, ShardId(number), clients, number == 1 ? observer : nullptr);
}

std::vector<ShardId> ShardedWorld::shards() const {
  std::vector<ShardId> ids;
  while (ids.size() + retired_ < shards_.size()) ids.emplace_back(ids.size() + 1);
  return ids;
}

std::vector<Address> ShardedWorld::addresses_of(ShardId shard) {
  std::vector<Address> addresses;
  for (const NodeId node : cluster(shard).nodes()) addresses.push_back(address_of(node, shard));
  return addresses;
}

void ShardedWorld::begin() {
  for (Shard& shard : shards_) {
    shard.cluster.start_all();
    shard.faults.schedule();
  }
  for (std::uint64_t left = rng_.between(0, 4); left > 0; --left) {
    events_.after(rng_.between(Duration(), plan_.duration), kBackboneFault,
                  [this] { cut_between_shards(); });
  }
  events_.at(Events::kStart + plan_.duration, kBackboneFault, [this] {
    if (plan_.duration == Duration()) return;  // a scenario starts and stops the nodes by itself
    for (Shard& shard : shards_) shard.faults.end_all();
    backbone_.network().heal();
    backbone_.network().set_conditions({});
  });
  const auto has_begun = [](const Shard& shard) { return shard.cluster.monitor().has_cluster(); };
  await([&] { return std::ranges::all_of(shards_, has_begun); }, "the clusters did not begin");
}

// One shard, or one of its nodes, loses the way to another shard or to all, perhaps in one
// direction only.
void ShardedWorld::cut_between_shards() {
  if (!has_faults()) return;
  const std::vector<NodeId> nodes = backbone_.nodes();
  const NodeId victim = rng_.pick(nodes);
  const ShardId other = rng_.chance(0.5) ? any_shard() : ShardId();
  const bool is_whole_shard = rng_.chance(0.6), is_one_way = rng_.chance(0.25);
  for (const NodeId from : nodes) {
    if (is_whole_shard ? shard_of(from) != shard_of(victim) : from != victim) continue;
    for (const NodeId to : nodes) {
      if (shard_of(to) == shard_of(from) || (other && shard_of(to) != other)) continue;
      is_one_way ? backbone_.network().cut(from, to) : backbone_.network().cut_both(from, to);
    }
  }
  counters_.add("shards: partitions between shards");
  const Duration lasts = rng_.between(Duration(), std::chrono::seconds(6));
  events_.after(lasts, kBackboneFault, [this] { backbone_.network().heal(); });
}

void ShardedWorld::isolate(ShardId shard, Duration lasts, NodeId only) {
  const std::vector<NodeId> nodes = backbone_.nodes();
  for (const NodeId from : nodes) {
    if (only && node_in_shard(from) != only) continue;
    for (const NodeId to : nodes) {
      if (shard_of(from) == shard && shard_of(to) != shard) backbone_.network().cut_both(from, to);
    }
  }
  events_.after(lasts, kBackboneFault, [this] { backbone_.network().heal(); });
}

bool ShardedWorld::run_until(const Condition& condition, Duration at_most) {
  return cluster(kHomeShard).run_until([&] { return look_(), condition(); }, at_most);
}

void ShardedWorld::await(const Condition& condition, const std::string& complaint) {
  const Instant calm = std::max(events_.now(), Events::kStart + plan_.duration);
  if (!run_until(condition, calm + std::chrono::seconds(90) - events_.now()))
    throw Violation(complaint + "\n" + describe());
}

void ShardedWorld::recover() {
  await([&] { return !has_faults(); }, "the faults did not end");
  // A node that has lost its data notices that only when it has reached the others.
  run_for(std::chrono::seconds(1));
  for (Shard& shard : shards_) {
    Cluster& cluster = shard.cluster;
    await([&] { return shard.faults.is_repaired() && cluster.leader(); },
          "a shard did not recover");
    const Index committed = cluster.monitor().committed();
    const auto has_caught_up = [&](NodeId id) {
      Process& process = cluster.process(id);
      return !process.is_running() || process.program()->applied_index() >= committed ||
             !cluster.membership().contains(id);
    };
    await([&] { return std::ranges::all_of(cluster.nodes(), has_caught_up); },
          "a node did not catch up in time");
  }
}

void ShardedWorld::settle() {
  recover();
  for (Shard& shard : shards_) {
    await([&] { return shard.faults.is_repaired() && shard.cluster.has_converged(); },
          "the states of a shard's nodes did not become equal in time");
  }
}

ToolProcess& ShardedWorld::start(ToolProcess::Main main, std::unique_ptr<VirtualDisk> disk,
                                 std::uint64_t waits) {
  const auto route = [this](const Address& address) -> std::optional<Route> {
    return Route{.streams = &backbone_.cluster_at(address).streams(), .node = *node_at(address)};
  };
  const auto count_wait = [waits](ToolProcess& waiting) mutable {
    if (waits-- == 0) waiting.strike(ToolProcess::Blow::kKill);
  };
  return tools_.emplace_back(cluster(kHomeShard), rng_.fork(), std::move(disk), route, count_wait,
                             std::move(main));
}

const ToolProcess& ShardedWorld::run(const std::string& name, Command command) {
  const std::uint64_t waits = rng_.chance(0.2) && has_faults() ? rng_.below(60) : UINT64_MAX;
  auto main = [command = std::move(command),
               home = addresses_of(kHomeShard)](tools::Environment& own) {
    client::Cluster store(own, {.addresses = home});
    store.accept_shards();
    return command(own, store);
  };
  const ToolProcess& tool = start(std::move(main), std::make_unique<VirtualDisk>(), waits);
  await([&] { return tool.has_ended(); }, name + " did not end in time");
  counters_.add("tools: " + name + (tool.has_succeeded() ? " has succeeded" : " has failed"));
  return tool;
}

std::optional<resp::Value> ShardedWorld::ask(ShardId shard, client::Words words) {
  std::optional<resp::Value> reply;
  bool has_ended = false;
  Cluster& asked = cluster(shard);
  const CommandCall call(asked, rng_.pick(asked.nodes()), std::move(words), [&](auto answer) {
    reply = std::move(answer);
    has_ended = true;
  });
  run_until([&] { return has_ended; }, std::chrono::seconds(3));
  return reply;
}

const kv::StateMachine* ShardedWorld::newest_state(ShardId shard) {
  const kv::StateMachine* newest = nullptr;
  for (const NodeId id : cluster(shard).nodes()) {
    Process& process = cluster(shard).process(id);
    if (!process.is_running()) continue;
    const kv::StateMachine& machine = process.program()->node()->replica().machine();
    if (newest == nullptr || machine.applied_index() > newest->applied_index()) newest = &machine;
  }
  return newest;
}

std::string ShardedWorld::describe() {
  std::string text;
  for (const ShardId shard : shards()) {
    const kv::StateMachine* state = newest_state(shard);
    if (state == nullptr) continue;
    text += fmt::format("shard {} has catalog {} and {} ranges", shard.value(),
                        state->shards().catalog_version, state->shards().slots.ranges().size());
    if (const auto& step = state->shards().moves.outgoing)
      text += fmt::format("; it sends {}, in phase {}", step->span.text(),
                          std::to_underlying(step->phase));
    if (const auto& step = state->shards().moves.incoming)
      text += fmt::format("; it gets {}", step->span.text());
    text += "; it lists";
    for (const auto& [id, group] : state->shards().groups) {
      for (const kv::ShardNode& node : group.nodes)
        text += fmt::format(" {}/{}@{}", id.value(), node.id.value(), node.peer_address);
    }
    text += "\n";
    for (const NodeId node : cluster(shard).nodes()) {
      Process& process = cluster(shard).process(node);
      if (process.is_running())
        text += describe_node(process.program()->node()->replica().status());
    }
  }
  return text;
}

bool ShardedWorld::is_voter(ShardId shard, NodeId node) {
  Process& process = cluster(shard).process(node);
  return process.is_running() &&
         std::ranges::count(process.program()->node()->replica().status().voters, node) > 0;
}

Counters ShardedWorld::all_counters() const {
  Counters all = backbone_.counters();
  for (const Shard& shard : shards_) all.merge(shard.cluster.counters());
  return all;
}

}  // namespace holdfast::sim
