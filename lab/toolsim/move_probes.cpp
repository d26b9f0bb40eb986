#include "toolsim/move_probes.hpp"

#include <algorithm>

#include "kv/store/keyspace.hpp"
#include "sim/conversation.hpp"

namespace holdfast::sim {

void MoveProbes::write_all_types() {
  const std::string script =
      "for i = 1, 12 do "
      "redis.call('rpush', '{k0}list', i) redis.call('hset', '{k0}hash', i, i) "
      "redis.call('zadd', '{k0}zset', i, i) redis.call('sadd', '{k0}set', i) "
      "redis.call('xadd', '{k0}stream', '*', 'n', i) redis.call('set', '{k0}' .. i, i, 'px', 700 * "
      "i) "
      "redis.call('hpexpire', '{k0}hash', 900 * i, 'fields', 1, i) end "
      "redis.call('xgroup', 'create', '{k0}stream', 'g', 0) "
      "redis.call('xreadgroup', 'group', 'g', 'c', 'count', 5, 'streams', '{k0}stream', '>')";
  const auto reply = world_.ask(kHomeShard, {"EVAL", script, "1", "{k0}list"});
  if (reply && !reply->is_error()) counters_.add("moves: stores with all types");
}

ShardId MoveProbes::owner_of(const std::string& key) {
  const ShardId owner = moves_.owner_of(key_slot(key));
  return owner ? owner : kHomeShard;
}

ShardId MoveProbes::other_than(ShardId shard) {
  std::vector<ShardId> others = world_.shards();
  std::erase(others, shard);
  return others.empty() ? shard : world_.rng().pick(others);
}

bool MoveProbes::plan(const std::string& key, ShardId to) {
  const std::string slot = std::to_string(key_slot(key));
  const auto reply = world_.ask(
      kHomeShard, {"SHARD", "PLAN", "100", "1000000", slot, slot, std::to_string(to.value())});
  return reply && !reply->is_error();
}

// The next plan may also come in the middle of the step.
void MoveProbes::move(const std::string& key) {
  const ShardId to = other_than(owner_of(key));
  if (!plan(key, to)) return;
  const Duration patience = world_.rng().chance(0.25)
                                ? world_.rng().between(Duration(), std::chrono::milliseconds(200))
                                : Duration(std::chrono::seconds(2));
  world_.run_until([&] { return moves_.owner_of(key_slot(key)) == to; }, patience);
}

// A session that only the source has closed stands for one that has expired there.
void MoveProbes::repeat_across_move() {
  const std::string key = "probe" + std::to_string(++probes_);
  const auto session = world_.ask(world_.any_shard(), {"SESSION", "OPEN"});
  if (!session || session->is_error()) return;
  const client::Words request{"ONCE", client::text_in(*session), "1", "INCR", key};
  const auto first = world_.ask(owner_of(key), request);
  if (!first || first->is_error()) return;
  if (world_.has_faults() && world_.rng().chance(0.5)) {
    world_.isolate(owner_of(key), std::chrono::milliseconds(300));
    world_.ask(owner_of(key), {"SESSION", "CLOSE", client::text_in(*session)});
  }
  move(key);
  const auto second = world_.ask(owner_of(key), request);
  if (!second || second->is_error()) return counters_.add("shards: repetitions refused");
  if (client::text_in(*second) != client::text_in(*first))
    throw Monitor::Violation("a request in a session was executed at two shards");
  counters_.add("shards: repetitions answered");
}

void MoveProbes::await_end_of_moves() {
  const auto is_at_rest = [&](ShardId shard) {
    const kv::StateMachine* state = world_.newest_state(shard);
    const kv::StateMachine* home = world_.newest_state(kHomeShard);
    if (state == nullptr || home == nullptr) return false;
    const kv::Moves& moves = state->shards().moves;
    if (moves.outgoing || moves.incoming || moves.plan.id != home->shards().moves.plan.id)
      return false;
    const auto planned = moves.plan.slots.find(shard);
    SlotSet missing = planned == moves.plan.slots.end() ? SlotSet() : planned->second;
    missing.remove(state->shards().slots.slots_of(shard));
    return missing.empty() && state->keyspace(0).hidden_size() == 0;
  };
  const std::vector<ShardId> shards = world_.shards();
  world_.await([&] { return std::ranges::all_of(shards, is_at_rest); },
               "a move did not end after the faults, or has left keys behind");
}

void MoveProbes::read_at_former_owner() {
  const std::string key = "probe" + std::to_string(++probes_);
  const ShardId from = owner_of(key), to = other_than(from);
  world_.ask(from, {"SET", key, "old"});
  if (!plan(key, to)) return;
  world_.await([&] { return moves_.owner_of(key_slot(key)) == to; }, "a slot did not move");
  world_.isolate(from, std::chrono::milliseconds(300));
  const auto written = world_.ask(to, {"SET", key, "new"});
  if (!written || written->is_error()) return;
  const auto read = world_.ask(from, {"GET", key});
  if (read && !read->is_error() && client::text_in(*read) != "new")
    throw Monitor::Violation("a shard has answered a read of a slot that it had given away");
  counters_.add("moves: reads at the former owner");
}

void MoveProbes::move_beside_listeners() {
  const std::string key = "listened";
  const ShardId from = owner_of(key), to = other_than(from);
  world_.ask(kHomeShard, {"CONFIG", "SET", "notify-keyspace-events", "Kn"});
  const auto written = world_.ask(from, {"SET", key, "v"});
  if (!written || written->is_error()) return;
  std::optional<resp::Value> woken, heard;
  bool is_woken = false, has_heard = false;
  Conversation waiter(world_.cluster(from), 0,
                      world_.cluster(from).leader() ? world_.cluster(from).leader() : NodeId(1));
  Conversation subscriber(world_.cluster(to), 0,
                          world_.cluster(to).leader() ? world_.cluster(to).leader() : NodeId(1));
  const auto hear = [&](std::optional<resp::Value> reply) {
    heard = std::move(reply), has_heard = true;
  };
  waiter.ask({{"SHARD", "ONLY"}, {"BLPOP", "{listened}queue", "0"}},
             [&](std::optional<resp::Value> reply) { woken = std::move(reply), is_woken = true; });
  subscriber.ask({{"SHARD", "ONLY"}, {"SUBSCRIBE", "__keyspace@0__:" + key}}, hear);
  world_.run_for(std::chrono::milliseconds(300));
  const bool listens =
      std::exchange(has_heard, false) && subscriber.is_open() && subscriber.error().empty();
  if (listens) subscriber.await_message(hear);
  if (!plan(key, to)) return;
  world_.await([&] { return is_woken; }, "a client still waits for a key whose slot has moved");
  await_end_of_moves();
  if (listens && has_heard && heard)
    throw Monitor::Violation("a key has caused an event by moving to a shard");
  if (woken && client::is_error(*woken, resp::ErrorCode::kMoved))
    counters_.add("moves: waiting clients sent on");
}

}  // namespace holdfast::sim
