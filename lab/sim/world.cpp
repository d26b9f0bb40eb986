#include "sim/world.hpp"

#include <fmt/format.h>

#include <ranges>

#include "sim/talk.hpp"
#include "tools/admin/shards.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kWorldFault = std::uint64_t{50} << 56;  // event tag for Events::at()

ClusterOptions cluster_options(const Plan& plan, Place place, Observer* observer,
                               const std::vector<Plan::Configure>& changes) {
  // A node may exceed its limit on pending bytes by this much, because an empty queue accepts a
  // write of any size, and replies do not count towards the limit.
  constexpr std::size_t kPendingSlack = 1 << 20;
  // A backup with this many keys exceeds any TieringConfig::loading_bytes_max of a plan.
  constexpr std::uint32_t kBackupKeys = 10;
  const auto command_line = [&plan, &changes, place](NodeId id) {
    node::Options options;
    options.replica = plan.replica;
    if (plan.replica.raft.lease_reads) options.read_mode = "lease";
    if (plan.reads_locally) options.read_mode = "local";
    if (plan.has_tiering) options.data_tiering = "yes";
    options.id_is_given = true;
    if (plan.shards > 1 || place.shard != kHomeShard) {
      options.shard = place.shard.value();
      options.shard_listen = shard_address_of(id, place.site);
    }
    for (std::uint64_t n = 1; n <= plan.nodes && id.value() <= plan.nodes; ++n)
      options.cluster.emplace(NodeId(n), address_of(NodeId(n), place.site));
    for (const Plan::Configure& change : changes) change(place.shard, id, options);
    return options;
  };
  return {.nodes = plan.nodes + plan.spares,
          .spares = plan.spares,
          .restored = plan.restored && place.site == 1,
          .backup_keys = plan.has_tiering ? kBackupKeys : 0,
          .seed = plan.seed,
          .start = start_node(command_line, place.site),
          .conditions = {},
          .stream_conditions = {},
          .disk_speed = plan.disk_speed,
          .turn_time = plan.turn_time,
          .skew_ppm_max = plan.skew_ppm_max,
          .pending_bytes_max = plan.replica.pending_bytes_max + kPendingSlack,
          .has_sound_cold_files = plan.has_sound_cold_files(),
          .observer = observer,
          .log = plan.log,
          .place = place};
}

std::string describe_shard(const kv::StateMachine& state) {
  const kv::ShardState& shards = state.shards();
  std::string text = fmt::format("shard {} has rules {}, time {}, catalog {} and {} slots",
                                 shards.own.value(), state.rules(), state.cluster_time_ms(),
                                 shards.catalog_version, shards.slots.slots_of(shards.own).size());
  if (const auto& step = shards.moves.outgoing) {
    text += fmt::format("; it sends {} in phase {}", step->span.text(),
                        std::to_underlying(step->phase));
  }
  if (const auto& step = shards.moves.incoming) text += "; it gets " + step->span.text();
  text += "; it lists";
  for (const auto& [id, group] : shards.groups) {
    for (const kv::ShardNode& node : group.nodes) text += " " + node.peer_address;
  }
  return text + "\n";
}

std::string describe_node(const replica::Status& status) {
  return fmt::format(
      "  node {}{}: term {}, leader {}, entries {} to {}, applied {}. {}\n", status.id.value(),
      std::ranges::count(status.voters, status.id) > 0 ? " votes" : "", status.term.value(),
      status.leader.value(), status.first_index.value(), status.last_index.value(),
      status.applied_index.value(), status.snapshot_trouble);
}

}  // namespace

// One cluster, with its part of the plan.
struct World::Site {
  Site(World& world, Plan own, Place place, Observer* observer)
      : plan(std::move(own)),
        cluster(cluster_options(plan, place, observer, world.configure_)),
        faults(cluster, plan, kClientsMax, world.counters_) {}

  Plan plan;
  Cluster cluster;
  Faults faults;
};

World::World(const Plan& plan, Observer* observer, Counters& counters)
    : plan_(plan),
      counters_(counters),
      rng_(plan.seed ^ 0x576f726c64),
      backbone_(events_, rng_.fork()) {
  if (plan.configure) configure(plan.configure);
  for (std::uint64_t number = 1; number <= plan.shards; ++number) {
    const ShardId shard(number);
    Plan own = plan;
    std::erase_if(own.faults, [&](const Fault& fault) { return fault.shard != shard; });
    Cluster& made = add_site(shard, std::move(own), shard == plan.observed ? observer : nullptr);
    if (plan.has_low_limits) made.monitor().check_refusals(plan.replica.limits, counters);
    if (plan.shards > 1) moves_.follow(made);
  }
  store_[kHomeShard] = &planned_cluster(kHomeShard);
  if (plan.has_fault(FaultKind::kAddressReused))
    tools_.set_foreign_cluster(add_cluster(kHomeShard, 1));
  tasks_.watch([this] { moves_.look(); });
}

World::~World() = default;

Cluster& World::add_site(ShardId shard, Plan plan, Observer* observer) {
  plan.seed ^= sites_.size() << 48;
  const Place place{sites_.size() + 1, shard, &events_, &tasks_, &backbone_};
  Cluster& made =
      sites_.emplace_back(std::make_unique<Site>(*this, std::move(plan), place, observer))->cluster;
  backbone_.add(made);
  for (const NodeId node : made.nodes()) {
    if (plan_.has_fragments) made.process(node).fragment_heap();
    if (node.value() <= plan_.disk_sizes.size())
      made.process(node).set_disk_size(plan_.disk_sizes[node.value() - 1]);
  }
  return made;
}

Cluster& World::add_cluster(ShardId shard, std::size_t nodes) {
  Plan own = plan_;
  own.nodes = nodes;
  own.spares = 0;
  own.begins_old = false;
  own.disk_speed = {};
  own.faults.clear();
  return add_site(shard, std::move(own), nullptr);
}

Cluster& World::planned_cluster(ShardId shard) {
  return sites_.at(shard.value() - 1)->cluster;
}

World::Site& World::site_of(ShardId shard) {
  return *sites_.at(cluster(shard).site() - 1);
}

void World::begin() {
  for (const auto& site : sites_) site->cluster.start_all();
  if (!plan_.has_faults_at_birth()) form_store();
  backbone_.network().set_conditions(plan_.conditions);
  for (const auto& site : sites_) {
    site->cluster.network().set_conditions(plan_.conditions);
    site->cluster.streams().set_conditions(plan_.stream_conditions);
  }
}

void World::form_store() {
  for (const auto& site : sites_) {
    const std::uint32_t rules = site->plan.begins_old ? plan_.old_rules : plan_.replica.rules;
    const auto has_begun = [&] {
      const kv::StateMachine* state = site->cluster.newest_state();
      return state != nullptr && state->rules() == rules;
    };
    await(has_begun, "a cluster did not begin");
  }
  const std::size_t last = plan_.shards - plan_.late_shards;
  for (std::uint64_t number = 2; number <= last; ++number)
    add_shard(planned_cluster(ShardId(number)), true);
}

// Checks that no shard has activated a rules version that is too new for a node of any shard. A
// shard that may have left the store upgrades independently, so it is checked only against itself.
void World::check_way_back() {
  const auto may_have_left = [this](const auto& site) {
    return leaving_.contains(site->cluster.shard());
  };
  for (const auto& site : sites_) {
    for (const auto& other : sites_) {
      if (site != other && (may_have_left(site) || may_have_left(other))) continue;
      site->faults.upgrades().check_way_back(other->cluster);
    }
  }
}

void World::schedule_faults() {
  calm_at_ = now() + plan_.duration;
  for (const auto& site : sites_) {
    for (Fault& fault : site->plan.faults) fault.at += now() - Events::kStart;
    site->faults.schedule();
  }
  // All nodes get upgraded when the faults end. Just before that, check that a downgrade is still
  // possible. Skip the check if a shard joins late, because it may bring newer rules.
  if (plan_.begins_old && plan_.late_shards == 0 && !plan_.has_faults_at_birth())
    events_.after(plan_.duration - 1ms, kWorldFault, [this] { check_way_back(); });
  for (const Fault& fault : plan_.faults) {
    events_.after(fault.at, kWorldFault, [this, &fault] {
      if (!has_faults()) return;
      if (fault.kind == FaultKind::kShardsCut) cut_between_shards(fault);
      tools_.inject(fault);
    });
  }
  events_.at(calm_at_, kWorldFault, [this, planned = sites_.size()] {
    for (std::size_t i = 0; i < planned; ++i) sites_[i]->faults.end_all();
    backbone_.network().heal();
    backbone_.network().set_conditions({});
  });
}

bool World::has_lost_machine() const {
  return std::ranges::any_of(sites_, [](const auto& site) {
    Cluster& cluster = site->cluster;
    return std::ranges::any_of(cluster.nodes(), [&](NodeId node) {
      return cluster.process(node).has_died() || cluster.was_to_be_removed(node);
    });
  });
}

void World::strike(ShardId shard, const Fault& fault) {
  if (has_faults() && store_.contains(shard) && cluster(shard).site() <= plan_.shards)
    site_of(shard).faults.strike(fault);
}

void World::cut_between_shards(const Fault& fault) {
  Rng rng(fault.draw);
  backbone_.cut({.shard = fault.shard,
                 .node = rng.chance(0.6) ? NodeId() : NodeId(rng.between(1, plan_.nodes)),
                 .other = rng.chance(0.5) ? ShardId() : other_than(fault.shard),
                 .is_one_way = rng.chance(0.25)},
                std::min(fault.lasts, calm_at_ - now()));
}

void World::isolate(ShardId shard, Duration lasts, NodeId only) {
  backbone_.cut({.shard = shard, .node = only}, lasts);
}

void World::await(const Condition& condition, const std::string& complaint) {
  if (!run_until(condition, deadline() - now())) throw Violation(complaint + "\n" + describe());
}

void World::await_turn() {
  run_for(std::max(calm_at_ - now(), Duration()));
  tasks_.await_turn();
  recover();
}

void World::recover() {
  if (tools_.has_hung_node()) return;  // hang_a_node() has already waited for the recovery
  // Wait an extra second, because a node notices a loss of its data only once it reaches its peers.
  run_for(std::max(calm_at_ + 1s - now(), Duration()));
  for (const ShardId shard : shards()) {
    if (store_.contains(shard)) await_members(site_of(shard));
  }
  introduce_lost_shards();
}

// Waits until all members have caught up. That takes long in runs that replicate one entry at a
// time, so the timeout is extended as long as the slowest node makes progress.
void World::await_members(Site& site) {
  constexpr Duration kStallMax = 10s;
  Cluster& nodes = site.cluster;
  const auto is_whole = [&] { return site.faults.is_repaired() && nodes.leader() != NodeId(); };
  await([&] { return nodes.is_off() || is_whole(); }, "a cluster did not recover");
  const Index committed = nodes.monitor().committed();
  const auto has_caught_up = [&] {
    return nodes.is_off() || (is_whole() && nodes.least_applied() >= committed);
  };
  const Duration patience = plan_.has_faults_at_birth() ? kStallMax : kPatience;
  for (Index slowest = nodes.least_applied(); !run_until(has_caught_up, patience);) {
    const Index before = std::exchange(slowest, nodes.least_applied());
    if (slowest <= before || before >= committed)
      throw Violation("a node did not catch up in time\n" + describe());
  }
}

void World::settle() {
  recover();
  for (const ShardId shard : shards()) {
    if (!store_.contains(shard) || tools_.has_hung_node()) continue;
    Site& site = site_of(shard);
    const auto is_settled = [&] {
      return site.cluster.is_off() || (site.faults.is_repaired() && site.cluster.has_converged());
    };
    await(is_settled, "the states of the nodes did not become equal in time");
  }
}

// Repeats `holdfast shard add` for shards that have lost contact, as the manual tells operators to.
// Two shards lose contact if both replace all their members during a partition.
void World::introduce_lost_shards() {
  const kv::StateMachine* home = newest_state(kHomeShard);
  if (home == nullptr) return;
  for (const auto& [shard, group] : kv::ShardGroups(home->shards().groups)) {
    if (shard == kHomeShard || !store_.contains(shard)) continue;
    const raft::Membership members = cluster(shard).membership();
    const auto votes = [&](const kv::ShardNode& node) { return members.is_voter(node.id); };
    if (group.nodes.empty() || members.cluster != group.cluster ||
        std::ranges::any_of(group.nodes, votes))
      continue;
    counters_.add("shards: added again");
    try_to_add(cluster(shard), false);
  }
}

bool World::try_to_add(Cluster& added, bool rebalances) {
  const bool must_succeed = !has_faults();
  tools::Addition addition;
  addition.addresses = added.addresses();
  addition.rebalances = rebalances;
  addition.is_forced = true;
  const ToolProcess& tool =
      tools_.run("shard add", Tools::on_store([addition](auto& environment, auto& store) {
                   return tools::add_shard(environment, store, addition, {.timeout = 20s});
                 }));
  if (must_succeed) tools_.demand_moves("shard add", tool);
  return tool.has_succeeded();
}

void World::add_shard(Cluster& added, bool rebalances) {
  for (;; run_for(100ms)) {
    if (!has_faults()) {
      recover();
      await_members(*sites_.at(added.site() - 1));
    }
    if (try_to_add(added, rebalances)) return adopt(added);
  }
}

void World::adopt(Cluster& added) {
  store_[added.shard()] = &added;
  moves_.follow(added);
}

std::vector<ShardId> World::shards() const {
  const auto ids = store_ | std::views::keys;
  return {ids.begin(), ids.end()};
}

ShardId World::other_than(ShardId shard) {
  std::vector<ShardId> others = shards();
  std::erase(others, shard);
  return others.empty() ? shard : rng_.pick(others);
}

Endpoint World::any_node(Rng& rng) {
  return cluster(store_.size() == 1 ? kHomeShard : rng.pick(shards())).any_node(rng);
}

bool World::keys_may_expire_early() const {
  return std::ranges::any_of(
      sites_, [](const auto& site) { return site->cluster.keys_may_expire_early(); });
}

std::optional<resp::Value> World::ask(ShardId shard, const client::Words& words) {
  if (!store_.contains(shard)) return std::nullopt;
  Talk talk(cluster(shard).any_node(rng_));
  talk.send({words});
  return talk.receive();
}

resp::Value World::insist(const client::Words& words, std::uint32_t database) {
  for (const Instant end = deadline();; run_for(100ms)) {
    ClerkDriver clerk(
        cluster(), 0,
        {.deadline = 15s, .try_timeout = 1s, .seed = rng_.seed() | 1, .database = database});
    const client::ClerkResult result = clerk.call(client::ClerkCore::Kind::kRead, words);
    if (result) return *result;
    if (now() < end) continue;
    throw Violation(fmt::format("the store did not execute {}: {}\n{}", words[0],
                                result.error().text, describe()));
  }
}

std::string World::describe() {
  std::string text;
  for (const auto& site : sites_) {
    const kv::StateMachine* state = site->cluster.newest_state();
    if (state != nullptr && sites_.size() > 1) text += describe_shard(*state);
    for (const NodeId node : site->cluster.nodes()) {
      if (Program* program = site->cluster.process(node).program())
        text += describe_node(program->node()->replica().status());
    }
  }
  return text;
}

Counters World::counters_of_clusters() const {
  Counters all = backbone_.counters();
  for (const auto& site : sites_) all.merge(site->cluster.counters());
  return all;
}

}  // namespace holdfast::sim
