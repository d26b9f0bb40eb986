#include "scenarios/shard_suite.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "tools/admin/shards.hpp"

namespace holdfast::sim {

namespace {

using ClerkKind = client::ClerkCore::Kind;

Plan plan_for_shards(std::uint64_t seed, ShardSuite::Network network) {
  Plan plan;
  plan.seed = seed;
  plan.shards = 3;
  plan.late_shards = 2;
  plan.replica.snapshot_log_bytes = 2000;
  plan.replica.state_chunk_bytes = 500;
  if (network == ShardSuite::Network::kUnreliable) {
    plan.conditions.loss = 0.05;
    plan.conditions.delay_max = std::chrono::milliseconds(25);
  }
  return plan;
}

}  // namespace

ShardSuite::ShardSuite(ScenarioRun& run, Network network)
    : run_(run), plan_(plan_for_shards(run.seed, network)), world_(plan_, run.observer, counters_) {
  world_.begin();
  for (const ShardId shard : {ShardId(2), ShardId(3)})
    world_.add_shard(world_.planned_cluster(shard), false);
  new_clerk(std::chrono::minutes(1));
}

ShardSuite::~ShardSuite() {
  run_.events = world_.events().executed();
  run_.hash = world_.events().hash();
  run_.figures["steps"] = moves_.releases().size();
}

void ShardSuite::demand(bool holds, const std::string& failure) {
  if (!holds) throw ScenarioFailure(failure);
}

void ShardSuite::plan(const Groups& groups) {
  const auto command = Tools::on_store([groups](tools::Environment&, client::Cluster& store) {
    auto map = client::ShardMap::of(store.demand({"SHARD", "STATUS"}));
    std::erase_if(map.shards, [&](const auto& shard) {
      return std::ranges::count(groups, shard.id.value()) == 0;
    });
    client::Words words{"SHARD", "PLAN", "100", "1000000"};
    for (const auto& [shard, slots] : tools::even_shares(map)) {
      for (const SlotSpan span : slots.spans())
        words.insert(words.end(), {std::to_string(span.first), std::to_string(span.last),
                                   std::to_string(shard.value())});
    }
    store.demand(words);
    return 0;
  });
  world_.tools().demand_success("plan", world_.tools().run("plan", command));
}

void ShardSuite::configure(const Groups& groups) {
  plan(groups);
  await_moves();
}

ClerkDriver& ShardSuite::new_clerk(Duration deadline) {
  return clerks_.emplace_back(world_.cluster(kHomeShard), clerks_.size() + 1,
                              client::ClerkOptions{.deadline = deadline,
                                                   .try_timeout = std::chrono::seconds(1),
                                                   .seed = world_.rng().seed() | 1});
}

void ShardSuite::put_keys(std::size_t count, std::size_t value_bytes) {
  while (values_.size() < count) {
    const std::string key = "key" + std::to_string(values_.size());
    const std::string& value = values_[key] = key + std::string(value_bytes, '.');
    demand(clerks_.front().call(ClerkKind::kWrite, {"SET", key, value}).has_value(),
           "a put has failed");
  }
}

void ShardSuite::append_to_all() {
  for (auto& [key, value] : values_) {
    const std::string more = std::to_string(value.size()) + ";";
    demand(clerks_.front().call(ClerkKind::kWrite, {"APPEND", key, more}).has_value(),
           "an append has failed");
    value += more;
  }
}

void ShardSuite::check_keys(ShardId only) {
  for (const auto& [key, value] : values_) {
    if (only && owner_of(key) != only) continue;
    const auto read = clerks_.front().call(ClerkKind::kRead, {"GET", key});
    demand(read.has_value(), key + " can't be read: " + (read ? "" : read.error().text));
    demand(client::text_in(*read) == value,
           fmt::format("{} is '{}', not '{}'", key, client::text_in(*read), value));
  }
}

std::size_t ShardSuite::count_readable() {
  ClerkDriver& clerk = new_clerk(std::chrono::seconds(2));
  return static_cast<std::size_t>(std::ranges::count_if(values_, [&](const auto& pair) {
    const auto read = clerk.call(ClerkKind::kRead, {"GET", pair.first});
    demand(!read || client::text_in(*read) == pair.second, pair.first + " has a wrong value");
    return read.has_value();
  }));
}

std::size_t ShardSuite::keys_of(ShardId shard) const {
  return static_cast<std::size_t>(std::ranges::count(
      values_ | std::views::keys, shard, [this](const auto& key) { return owner_of(key); }));
}

void ShardSuite::start_clients() {
  is_stopping_ = false;
  appending_ = values_.size();
  for (const std::string& key : values_ | std::views::keys)
    keep_appending(new_clerk(std::chrono::minutes(1)), key);
}

void ShardSuite::keep_appending(ClerkDriver& clerk, const std::string& key) {
  if (is_stopping_) return void(--appending_);
  const std::string more = std::to_string(values_.at(key).size()) + ";";
  clerk.start(
      ClerkKind::kWrite, {"APPEND", key, more}, [this, &clerk, key, more](const auto& result) {
        demand(result.has_value(), "an append has failed: " + (result ? "" : result.error().text));
        demand(client::number_in(*result) == (values_.at(key) += more).size(),
               "an append was lost or doubled");
        world_.events().after(std::chrono::milliseconds(60), 0,
                              [this, &clerk, key] { keep_appending(clerk, key); });
      });
}

void ShardSuite::stop_clients() {
  is_stopping_ = true;
  world_.await([this] { return appending_ == 0; }, "a client did not end");
}

void ShardSuite::shut_down(std::uint64_t group, std::size_t nodes) {
  Cluster& cluster = world_.cluster(ShardId(group));
  for (const NodeId node : cluster.nodes() | std::views::take(nodes)) cluster.crash(node, true);
}

void ShardSuite::start(std::uint64_t group) {
  Cluster& cluster = world_.cluster(ShardId(group));
  for (const NodeId node : cluster.nodes()) {
    if (!cluster.process(node).is_running()) cluster.start(node);
  }
}

}  // namespace holdfast::sim
