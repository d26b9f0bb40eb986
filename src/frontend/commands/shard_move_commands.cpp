#include "frontend/commands/shard_move_commands.hpp"

#include <ranges>

#include "frontend/core/cluster_view.hpp"
#include "kv/state/eviction.hpp"
#include "kv/store/moving_keys.hpp"

namespace holdfast::frontend {
namespace {

void add_rooms(const kv::MoveStatus& moves, Fields& fields) {
  const auto shown = [](const kv::Room& room) {
    return std::min<std::uint64_t>(room.bytes, INT64_MAX);
  };
  fields.add("room_bytes", shown(moves.room));
  fields.add("room_limit", moves.room.limit_text());
  fields.add("evicting_room_bytes", shown(moves.room_by_eviction));
  fields.add("evicting_room_limit", moves.room_by_eviction.limit_text());
  if (!moves.tiered) return;
  fields.add("disk_room_bytes", shown(moves.tiered->disk_room));
  fields.add("disk_room_limit", moves.tiered->disk_room.limit_text());
  fields.add("evicting_disk_room_bytes", shown(moves.tiered->disk_room_by_eviction));
  fields.add("evicting_disk_room_limit", moves.tiered->disk_room_by_eviction.limit_text());
}

Reply describe_moves(const LocalCall& call, ShardId shard) {
  const kv::ShardState& state = call.services.machine.shards();
  const kv::MovePlan& plan = state.moves.plan;
  const kv::MoveStatus moves = call.services.cluster.shard_status(shard).moves;
  Reply::Array stays;
  for (const auto& [slot, key] : moves.pinned)
    stays.push_back(Reply::array_of(Reply::integer(slot), Reply::bulk_of(key)));
  Fields fields;
  fields.add("shard", shard.value());
  fields.add("plan", plan.id);
  fields.add("coming", Reply::array(slot_bounds(plan.coming(shard, state.slots.slots_of(shard)))));
  fields.add("sending", moves.outgoing_step ? 1 : 0);
  fields.add("sent_bytes", moves.sending.sent_bytes);
  add_rooms(moves, fields);
  fields.add("lost_slots", moves.lost_slots);
  fields.add("trouble", moves.sending.trouble);
  fields.add("stays", Reply::array(std::move(stays)));
  if (shard == state.own) {
    const auto& step = state.moves.outgoing;
    fields.add("handing_over", step && step->phase != kv::Outgoing::Phase::kCopying ? 1 : 0);
  }
  fields.add("stopped", moves.sending.has_stopped(plan) ? 1 : 0);
  fields.add("left_bytes", moves.sending.left_bytes);
  fields.add("left_ms", moves.sending.left_ms);
  fields.add("trouble_ms", moves.sending.trouble_ms);
  return fields.take();
}

}  // namespace

Reply do_shard_moves(LocalCall& call) {
  Reply::Array shards;
  for (const ShardId shard : call.services.machine.shards().groups | std::views::keys)
    shards.push_back(describe_moves(call, shard));
  return Reply::array(std::move(shards));
}

// SHARD SIZES. Its field "slot_bytes" is a flat list of (slot, bytes) pairs for non-empty slots.
// With data tiering, the fields that begin with "pinned_" have the parts that must stay in memory.
Reply do_shard_sizes(LocalCall& call) {
  const kv::StateMachine& machine = call.services.machine;
  const kv::Keyspace& keyspace = machine.keyspace(0);
  Reply::Array slots, pinned_slots;
  std::uint64_t pinned_hidden = 0;
  for (std::uint16_t slot = 0; slot < kSlotCount && keyspace.size() > 0; ++slot) {
    const std::uint64_t bytes = kv::memory_of_slot(keyspace, slot);
    const std::uint64_t pinned = kv::pinned_memory_of_slot(keyspace, slot);
    if (keyspace.is_hidden(slot)) pinned_hidden += pinned;
    if (bytes == 0 || keyspace.is_hidden(slot)) continue;
    pinned_slots.push_back(Reply::integer(slot));
    pinned_slots.push_back(Reply::integer(static_cast<std::int64_t>(pinned)));
    slots.push_back(Reply::integer(slot));
    slots.push_back(Reply::integer(static_cast<std::int64_t>(bytes)));
  }
  std::uint64_t others = 0, evictable = 0;
  for (const kv::DatabaseCounts& database : machine.databases())
    others += database.number == 0 ? 0 : machine.keyspace(database.number).memory();
  for (const kv::Cache& cache : machine.eviction().caches()) evictable += cache.bytes;
  Fields fields;
  fields.add("slot_bytes", Reply::array(std::move(slots)));
  fields.add("other_databases_bytes", others);
  fields.add("hidden_bytes", kv::hidden_memory(keyspace));
  fields.add("evictable_bytes", evictable);
  if (machine.tiering().is_on) {
    fields.add("pinned_slot_bytes", Reply::array(std::move(pinned_slots)));
    fields.add("pinned_hidden_bytes", pinned_hidden);
  }
  add_rooms(call.services.cluster.shard_status(own_shard(call.services, call.settings)).moves,
            fields);
  return fields.take();
}

}  // namespace holdfast::frontend
