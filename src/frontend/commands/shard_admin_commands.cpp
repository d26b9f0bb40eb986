// The SHARD command, which `holdfast shard` uses to inspect and set up a store; see docs/shards.md.

#include <fmt/format.h>

#include <ranges>

#include "base/integer.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/core/cluster_view.hpp"
#include "frontend/core/text.hpp"
#include "kv/shard_commands/move_commands.hpp"
#include "kv/shard_commands/recovery_commands.hpp"
#include "kv/shard_commands/shard_commands.hpp"
#include "kv/state/eviction.hpp"
#include "kv/store/moving_keys.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

Reply describe_shard(const LocalCall& call, ShardId shard) {
  const kv::ShardState& state = call.services.machine.shards();
  const ShardStatus status = call.services.cluster.shard_status(shard);
  Reply::Array nodes;
  for (const kv::ShardNode& node : status.group.nodes) {
    Fields fields;
    fields.add("id", node.id.value());
    fields.add("peer_address", node.peer_address);
    fields.add("client_address", node.client_address);
    fields.add("shard_address", node.shard_address);
    fields.add("connected", status.up.count(node.id));
    nodes.push_back(fields.take());
  }
  Fields fields;
  fields.add("shard", shard.value());
  fields.add("cluster", fmt::format("{:016x}", status.group.cluster));
  fields.add("origin", fmt::format("{:016x}", status.group.origin));
  fields.add("slots", Reply::array(slot_bounds(state.slots.slots_of(shard))));
  fields.add("leader", status.leader.value());
  fields.add("agrees", status.agrees ? 1 : 0);
  fields.add("keys", status.keys);
  fields.add("used_memory", status.memory_bytes);
  fields.add("data_bytes", status.moves.data_bytes);
  if (status.moves.tiered) fields.add("data_tiering", 1);
  fields.add("nodes", Reply::array(std::move(nodes)));
  fields.add("stopped", std::string(kv::name_of(status.stop)));
  fields.add("lost_slots", status.moves.lost_slots);
  fields.add("catalog_version", status.catalog_version);
  fields.add("generation", status.generation);
  fields.add("backup_tag", status.backup_tag);
  fields.add("answered", status.has_answered ? 1 : 0);
  fields.add("slots_digest", fmt::format("{:016x}", state.slots.digest_of(shard)));
  return fields.take();
}

Reply do_shard_status(LocalCall& call) {
  const kv::ShardState& state = call.services.machine.shards();
  Reply::Array shards;
  if (!state.is_sharded())
    shards.push_back(describe_shard(call, own_shard(call.services, call.settings)));
  for (const ShardId shard : state.groups | std::views::keys)
    shards.push_back(describe_shard(call, shard));
  return Reply::array(std::move(shards));
}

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

Reply do_shard_moves(LocalCall& call) {
  Reply::Array shards;
  for (const ShardId shard : call.services.machine.shards().groups | std::views::keys)
    shards.push_back(describe_moves(call, shard));
  return Reply::array(std::move(shards));
}

// SHARD SIZES. Its field "slot_bytes" is a flat list of (slot, bytes) pairs for non-empty slots.
// With data tiering, the fields that begin with "pinned_" have the parts that must stay in memory,
// and those that begin with "disk_" have the bytes on disk.
Reply do_shard_sizes(LocalCall& call) {
  const kv::StateMachine& machine = call.services.machine;
  const kv::Keyspace& keyspace = machine.keyspace(0);
  Reply::Array slots, pinned_slots, disk_slots;
  std::uint64_t pinned_hidden = 0, disk_hidden = 0;
  for (std::uint16_t slot = 0; slot < kSlotCount && keyspace.size() > 0; ++slot) {
    const std::uint64_t bytes = kv::memory_of_slot(keyspace, slot);
    const std::uint64_t pinned = kv::pinned_memory_of_slot(keyspace, slot);
    const std::uint64_t disk = keyspace.tables().disk_bytes_of_slot(slot);
    if (keyspace.is_hidden(slot)) {
      pinned_hidden += pinned;
      disk_hidden += disk;
    }
    if (bytes == 0 || keyspace.is_hidden(slot)) continue;
    pinned_slots.push_back(Reply::integer(slot));
    pinned_slots.push_back(Reply::integer(static_cast<std::int64_t>(pinned)));
    disk_slots.push_back(Reply::integer(slot));
    disk_slots.push_back(Reply::integer(static_cast<std::int64_t>(disk)));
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
    fields.add("disk_slot_bytes", Reply::array(std::move(disk_slots)));
    fields.add("disk_hidden_bytes", disk_hidden);
  }
  add_rooms(call.services.cluster.shard_status(own_shard(call.services, call.settings)).moves,
            fields);
  return fields.take();
}

Reply do_shard_only(LocalCall& call) {
  call.client.wants_one_shard = true;
  return Reply::ok();
}

std::optional<Reply> refuse_unreachable(const kv::ShardGroup& group, std::string_view shard) {
  for (const kv::ShardNode& node : group.nodes) {
    const auto is_usable = [](const std::string& text) {
      return is_plain_name(text) && Address::parse(text).has_value();
    };
    if (is_usable(node.peer_address) && is_usable(node.client_address) &&
        is_usable(node.shard_address)) {
      continue;
    }
    return Reply::error(fmt::format("ERR node {} of shard {} is down, or has no --shard-listen",
                                    node.id.value(), shard));
  }
  return std::nullopt;
}

// SHARD MEET shard cluster origin id peer-address client-address shard-address [id …]
std::optional<Reply> submit_shard_meet(LocalCall& call, std::uint64_t request) {
  const auto shard = parse_unsigned<std::uint64_t>(call.args[2]);
  kv::ShardGroup other{.cluster = parse_unsigned<std::uint64_t>(call.args[3], 16).value_or(0),
                       .origin = parse_unsigned<std::uint64_t>(call.args[4], 16).value_or(0)};
  if (!shard || other.cluster == 0 || call.args.size() % 4 != 1) return syntax_error();
  for (kv::Args node = call.args.subspan(5); !node.empty(); node = node.subspan(4)) {
    const auto id = parse_node(node[0]);
    if (!id) return syntax_error();
    other.nodes.push_back({*id, std::string(node[1]), std::string(node[2]), std::string(node[3])});
  }
  const std::string own_number = std::to_string(own_shard(call.services, call.settings).value());
  const kv::ShardGroup own =
      call.services.cluster.shard_status(own_shard(call.services, call.settings)).group;
  if (auto refusal = refuse_unreachable(own, own_number)) return refusal;
  if (auto refusal = refuse_unreachable(other, call.args[2])) return refusal;
  const std::vector<std::string> write{std::string(kv::kMeetShard), own_number, own.encoded(),
                                       std::string(call.args[2]), other.encoded()};
  return submit_write(call, request, views(write));
}

// Submits a SHARD subcommand to the log as the internal command `kName`, with the same arguments.
template <const std::string_view& kName>
std::optional<Reply> submit_as_internal(LocalCall& call, std::uint64_t request) {
  std::vector<std::string_view> words(call.args.begin() + 1, call.args.end());
  words[0] = kName;
  return submit_write(call, request, words);
}

// Only unrestricted users may access the catalog: it contains the ACL users, so a client that can
// replace it could give itself any permission.
std::optional<Reply> refuse_catalog(const LocalCall& call) {
  if (!call.client.is_restricted) return std::nullopt;
  return Reply::error(resp::ErrorCode::kNoPermission,
                      {"only a user with all permissions may read or replace the catalog"});
}

Reply do_shard_catalog(LocalCall& call) {
  if (auto refusal = refuse_catalog(call)) return std::move(*refusal);
  if (call.services.machine.shards().catalog_version == 0)
    return Reply::error("ERR this cluster is no shard of a store");
  return Reply::bulk(call.services.machine.catalog());
}

std::optional<Reply> submit_shard_adopt(LocalCall& call, std::uint64_t request) {
  if (auto refusal = refuse_catalog(call)) return refusal;
  if (own_shard(call.services, call.settings) != kHomeShard)
    return Reply::error("ERR this cluster is not a shard 1");
  const kv::ShardGroup own = call.services.cluster.shard_status(kHomeShard).group;
  if (auto refusal = refuse_unreachable(own, "1")) return refusal;
  const std::string encoded = own.encoded();
  const std::vector<std::string_view> words{kv::kAdoptStore, call.args[2], encoded};
  return submit_write(call, request, words);
}

std::optional<Reply> submit_shard_follow(LocalCall& call, std::uint64_t request) {
  if (auto refusal = refuse_catalog(call)) return refusal;
  return submit_as_internal<kv::kFollowHome>(call, request);
}

bool is_catalog_argument(kv::Args /*args*/, std::size_t at) {
  return at >= 2;
}

}  // namespace

// clang-format off
constexpr LocalCommand kShardAdminTable[] = {
    {.spec = {.name = "shard", .arity = -2, .since = "0.4.0",
     .summary = "The shards of a store, as `holdfast shard` sees and changes them."},
     .kind = Kind::kContainer},
    help_of("shard|help", group::kCluster, "0.4.0"),
    {.spec = {.name = "shard|accept", .arity = 2, .flags = kAdmin,
     .audit = audit::kSlots, .since = "0.4.0",
     .summary = "Lets this shard serve the slots whose keys are lost."},
     .submit = submit_as_internal<kv::AcceptLoss::kName>},
    {.spec = {.name = "shard|adopt", .arity = 3, .flags = kAdmin, .audit = audit::kSlots,
     .is_secret = is_catalog_argument, .since = "0.5.0", .syntax = "catalog",
     .summary = "Prepares this cluster to take the place of a lost shard 1."},
     .submit = submit_shard_adopt},
    {.spec = {.name = "shard|catalog", .arity = 2, .flags = kAdmin, .since = "0.5.0",
     .summary = "Returns this shard's copy of the store's shards, users, functions and settings."},
     .run = do_shard_catalog},
    {.spec = {.name = "shard|follow", .arity = 3, .flags = kAdmin, .audit = audit::kSlots,
     .is_secret = is_catalog_argument, .since = "0.5.0", .syntax = "catalog",
     .summary = "Gives this shard the catalog of a new shard 1."},
     .submit = submit_shard_follow},
    {.spec = {.name = "shard|readmit", .arity = 4, .flags = kAdmin,
     .audit = audit::kSlots, .since = "0.5.0",
     .syntax = "shard cluster", .summary = "Takes a removed shard back into the store."},
     .submit = submit_as_internal<kv::kReadmitShard>},
    {.spec = {.name = "shard|resume", .arity = 2, .flags = kAdmin,
     .audit = audit::kSlots, .since = "0.5.0",
     .summary = "Lets a shard that has stopped serving go on with the data that it has."},
     .submit = submit_as_internal<kv::kResumeShard>},
    {.spec = {.name = "shard|detach", .arity = 4, .flags = kAdmin,
     .audit = audit::kSlots, .since = "0.4.0",
     .syntax = "shard origin", .summary = "Lets another cluster take the place of a lost shard."},
     .submit = submit_as_internal<kv::kDetachShard>},
    {.spec = {.name = "shard|hold", .arity = 3, .flags = kAdmin, .since = "0.4.0",
     .syntax = "milliseconds", .summary = "Keeps this shard's slots in place, for a backup."},
     .submit = submit_as_internal<kv::HoldMoves::kName>},
    {.spec = {.name = "shard|moves", .arity = 2, .flags = kAdmin, .since = "0.4.0",
     .summary = "Tells how far each shard has come with the planned moves."},
     .run = do_shard_moves},
    {.spec = {.name = "shard|plan", .arity = -4, .flags = kAdmin,
     .audit = audit::kSlots, .since = "0.4.0",
     .syntax = "pause-ms bytes-per-second [first-slot last-slot shard ...] [EVICT]",
     .summary = "Replaces the plan of moves, which the shards carry out by themselves."},
     .submit = submit_as_internal<kv::kPlanMoves>},
    {.spec = {.name = "shard|remove", .arity = 3, .flags = kAdmin,
     .audit = audit::kSlots, .since = "0.4.0",
     .syntax = "shard", .summary = "Takes a shard without slots out of the store."},
     .submit = submit_as_internal<kv::kRemoveShard>},
    {.spec = {.name = "shard|meet", .arity = -9, .flags = kAdmin,
     .audit = audit::kSlots, .since = "0.4.0",
     .syntax = "shard cluster origin id peer-address client-address shard-address "
               "[id peer-address client-address shard-address ...]",
     .summary = "Introduces shard 1 to a new shard, or a new shard to shard 1."},
     .submit = submit_shard_meet},
    {.spec = {.name = "shard|only", .arity = 2, .categories = categories({"connection"}),
     .since = "0.4.0",
     .summary = "Keeps this connection to this shard, so that nothing is forwarded."},
     .run = do_shard_only, .kind = LocalCommand::Kind::kNeverPaused},
    {.spec = {.name = "shard|sizes", .arity = 2, .flags = kAdmin, .since = "0.5.0",
     .summary = "Tells the memory of this shard's slots, and its room for more."},
     .run = do_shard_sizes},
    {.spec = {.name = "shard|status", .arity = 2, .categories = categories({"connection"}),
     .since = "0.4.0", .summary = "Describes each shard: its slots, nodes, leader and size."},
     .run = do_shard_status},
};
// clang-format on
constexpr LocalRows kShardAdminRows{group::kCluster, kShardAdminTable};

}  // namespace holdfast::frontend
