// The tests of lab 5 of MIT's 6.5840. Where the course reconfigures its shard controller, these
// tests assign slots with SHARD PLAN.

#include <algorithm>
#include <array>

#include "kv/store/keyspace.hpp"
#include "scenarios/shard_suite.hpp"
#include "sim/conversation.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;
using ShardNetwork = ShardSuite::Network;

constexpr std::size_t kLab5Keys = 10;
constexpr ShardId kGroup2{2}, kGroup3{3};

SlotSet slots_at(ShardSuite& suite, std::uint64_t group) {
  return suite.world().newest_state(ShardId(group))->shards().slots.slots_of(ShardId(group));
}

// Rebalances the slots among `groups`. Checks that their slot counts differ by at most one, and
// that no group both gains and loses slots.
void configure_minimally(ShardSuite& suite, const ShardSuite::Groups& groups) {
  const std::array before{slots_at(suite, 1), slots_at(suite, 2), slots_at(suite, 3)};
  suite.configure(groups);
  for (const std::uint64_t group : groups) {
    const SlotSet now = slots_at(suite, group);
    SlotSet gained = now, lost = before.at(group - 1);
    gained.remove(before.at(group - 1));
    lost.remove(now);
    ShardSuite::demand(now.size() - kSlotCount / groups.size() <= 1, "the shares are not even");
    ShardSuite::demand(gained.empty() || lost.empty(), "more slots have moved than needed");
  }
}

void controller_basic(ScenarioRun& run) {
  ShardSuite suite(run);
  for (const ShardSuite::Groups& groups : {ShardSuite::Groups{1, 2}, {1, 2, 3}, {2, 3}, {3}})
    configure_minimally(suite, groups);
}

void controller_multi(ScenarioRun& run) {
  ShardSuite suite(run);
  configure_minimally(suite, {1, 2, 3});
  suite.plan({2});
  suite.shut_down(1);
  suite.start(1);
  suite.await_moves();
  ShardSuite::demand(slots_at(suite, 2).size() == kSlotCount, "a restart has lost the plan");
  configure_minimally(suite, {1, 2, 3});
}

void static_shards(ScenarioRun& run) {
  ShardSuite suite(run);
  suite.configure({1, 2});
  suite.put_keys(kLab5Keys);
  suite.shut_down(2);
  ShardSuite::demand(suite.count_readable() == suite.keys_of(kHomeShard),
                     "not exactly the keys of shard 1 are served");
  suite.start(2);
  suite.check_keys();
}

void check_redirects(ShardSuite& suite, ShardId asked, ShardId owner) {
  for (const auto& [key, value] : suite.values()) {
    if (suite.owner_of(key) != owner) continue;
    Conversation talk(suite.world().cluster(asked), 0, NodeId(1));
    std::optional<resp::Value> reply;
    talk.ask({{"SHARD", "ONLY"}, {"GET", key}}, [&](auto answer) { reply = std::move(answer); });
    suite.pass(1s);
    ShardSuite::demand(reply && client::is_error(*reply, resp::ErrorCode::kMoved),
                       "a shard serves a key of another");
    const Address leader = shard_address_of(suite.world().cluster(owner).leader(), owner.value());
    ShardSuite::demand(client::error_in(*reply)->ends_with(leader.to_string()),
                       "a redirect does not name the owner's leader");
  }
}

void rejection(ScenarioRun& run) {
  ShardSuite suite(run);
  suite.put_keys(kLab5Keys);
  suite.configure({1, 2});
  suite.world().settle();
  check_redirects(suite, kHomeShard, kGroup2);
  check_redirects(suite, kGroup2, kHomeShard);
  suite.world().isolate(kHomeShard, 1min, suite.world().cluster(kHomeShard).leader());
  suite.pass(10s);
  check_redirects(suite, kGroup2, kHomeShard);
}

void join_leave(ScenarioRun& run) {
  ShardSuite suite(run);
  suite.configure({2});
  suite.put_keys(kLab5Keys);
  for (const ShardSuite::Groups& groups : {ShardSuite::Groups{2, 3}, {3}}) {
    suite.plan(groups);
    suite.append_to_all();
    suite.await_moves();
  }
  suite.shut_down(2);
  suite.check_keys();
}

void shard_snapshot(ScenarioRun& run) {
  ShardSuite suite(run);
  suite.put_keys(3 * kLab5Keys);
  for (const ShardSuite::Groups& groups : {ShardSuite::Groups{2, 3}, {1, 3}}) {
    suite.plan(groups);
    suite.append_to_all();
    suite.await_moves();
  }
  for (const std::uint64_t group : {1, 2, 3}) {
    suite.shut_down(group);
    suite.start(group);
  }
  suite.check_keys();
}

void miss_change(ScenarioRun& run) {
  ShardSuite suite(run);
  suite.put_keys(kLab5Keys);
  suite.plan({1, 2});
  for (const std::uint64_t group : {1, 2, 3}) suite.shut_down(group, 1);
  for (const ShardSuite::Groups& groups : {ShardSuite::Groups{3}, {2, 3}}) {
    suite.plan(groups);
    suite.append_to_all();
  }
  for (const std::uint64_t group : {1, 2, 3}) suite.start(group);
  suite.configure({1, 2});
  suite.world().settle();
  suite.check_keys();
}

enum class Restarts : std::uint8_t { kNone, kOfOneGroup, kOfAllGroups };

template <ShardNetwork kNetwork, Restarts kRestarts>
void changes_under_load(ScenarioRun& run) {
  ShardSuite suite(run, kNetwork);
  suite.put_keys(kLab5Keys);
  suite.start_clients();
  for (const ShardSuite::Groups& groups :
       {ShardSuite::Groups{1, 2}, {1, 2, 3}, {2, 3}, {3}, {1, 2}}) {
    suite.plan(groups);
    suite.pass(suite.world().rng().between(Duration(), Duration(1500ms)));
    for (const std::uint64_t group : {1, 2, 3}) {
      if (kRestarts == Restarts::kNone ||
          (kRestarts == Restarts::kOfOneGroup && group != groups.back()))
        continue;
      suite.shut_down(group);
      suite.start(group);
    }
  }
  suite.await_moves();
  suite.stop_clients();
  suite.check_keys();
}

void challenge_delete(ScenarioRun& run) {
  ShardSuite suite(run);
  suite.put_keys(3 * kLab5Keys, 1000);
  for (const ShardSuite::Groups& groups : {ShardSuite::Groups{2, 3}, {1}, {1, 2, 3}})
    suite.configure(groups);
  suite.world().settle();
  for (const ShardId shard : suite.world().shards()) {
    ShardSuite::demand(
        suite.world().newest_state(shard)->keyspace(0).size() == suite.keys_of(shard),
        "a shard keeps keys that it has given away");
  }
  suite.check_keys();
}

void challenge_unaffected(ScenarioRun& run) {
  ShardSuite suite(run, ShardNetwork::kUnreliable);
  suite.put_keys(kLab5Keys);
  suite.configure({2, 3});
  suite.shut_down(2);
  suite.plan({3});
  suite.pass(1s);
  ShardSuite::demand(suite.keys_of(kGroup3) > 0, "shard 3 has no key");
  suite.check_keys(kGroup3);
}

void challenge_partial(ScenarioRun& run) {
  ShardSuite suite(run, ShardNetwork::kUnreliable);
  suite.put_keys(kLab5Keys);
  suite.configure({1, 2, 3});
  suite.shut_down(2);
  suite.plan({3});
  suite.world().await([&] { return slots_at(suite, 1).empty() && suite.keys_of({}) == 0; },
                      "the slots of shard 1 wait for those of shard 2");
  suite.check_keys(kGroup3);
}

constexpr auto kReliable5 = ShardNetwork::kReliable, kUnreliable5 = ShardNetwork::kUnreliable;
constexpr auto kShardScenarios = std::to_array<Scenario>({
    {"ControllerBasic5A", "shard", "joins and leaves give even shares, with the fewest moves",
     controller_basic},
    {"ControllerMulti5A", "shard", "several groups join at once; the plan survives a restart",
     controller_multi},
    {"StaticShards5A", "shard", "a shard that is down takes only its own keys", static_shards},
    {"Rejection5A", "shard", "a shard redirects to the owner's leader, even without a link to it",
     rejection},
    {"JoinLeave5B", "shard", "keys move when groups join and leave", join_leave},
    {"Snapshot5B", "shard", "all shards restart from snapshots after moves", shard_snapshot},
    {"MissChange5B", "shard", "nodes miss moves while they are down", miss_change},
    {"Concurrent1_5B", "shard", "appends during moves",
     changes_under_load<kReliable5, Restarts::kNone>},
    {"Concurrent2_5B", "shard", "the same while a target restarts",
     changes_under_load<kReliable5, Restarts::kOfOneGroup>},
    {"Concurrent3_5B", "shard", "the same while all shards restart",
     changes_under_load<kReliable5, Restarts::kOfAllGroups>},
    {"Unreliable1_5B", "shard", "appends during moves, on a lossy network",
     changes_under_load<kUnreliable5, Restarts::kNone>},
    {"Unreliable2_5B", "shard", "the same while a target restarts",
     changes_under_load<kUnreliable5, Restarts::kOfOneGroup>},
    {"Unreliable3_5B", "shard", "the same while all shards restart",
     changes_under_load<kUnreliable5, Restarts::kOfAllGroups>},
    {"Challenge1Delete", "shard", "a shard frees the keys that it has given away",
     challenge_delete},
    {"Challenge2Unaffected", "shard", "other slots are served while a move can't go on",
     challenge_unaffected},
    {"Challenge2Partial", "shard", "slots that have arrived are served before the rest",
     challenge_partial},
});

}  // namespace

std::span<const Scenario> shard_scenarios() {
  return kShardScenarios;
}

}  // namespace holdfast::sim
