#include "node/exchange/move_status.hpp"

#include <algorithm>
#include <array>

#include "config/memory_limit.hpp"
#include "kv/state/eviction.hpp"
#include "kv/store/moving_keys.hpp"

namespace holdfast::node {

namespace {

// The disk space needed per byte of data, for two snapshots and the log since the older one.
constexpr std::uint64_t kDiskBytesPerDataByte = 4;

std::uint64_t bytes_beyond(std::uint64_t bytes, std::uint64_t used) {
  return bytes - std::min(bytes, used);
}

// One member's free capacity, and the size of its data at the same moment.
struct MemberRoom {
  kv::Room room;
  std::uint64_t data_bytes = 0;

  // Lowers `room` to the peer's free capacity, if that is less. The peer's report is slightly old.
  // All members hold the same data, so the peer's data has since changed from `peer.data_bytes` to
  // `data_bytes`. The reported capacity is first corrected by that difference.
  void narrow_to(MemberRoom peer) {
    if (peer.room.is_limited() && peer.room.bytes > 0)
      peer.room.bytes = bytes_beyond(peer.room.bytes + peer.data_bytes, data_bytes);
    room.narrow_to(peer.room);
  }

  void encode(Writer& out) const {
    room.encode(out);
    out.put(data_bytes);
  }
  static MemberRoom decode(Reader& in) { return {kv::Room::decode(in), in.u64()}; }
};

// Returns how many more bytes of data the disk can take. `space` includes what the node's own files
// occupy now, so that the result does not jump whenever a snapshot is written or deleted.
std::uint64_t room_on_disk(const Context& node) {
  const health::Host host = node.environment.host();
  if (host.disk.size_bytes == 0) return UINT64_MAX;
  const std::uint64_t space = host.disk.free_bytes + host.folder_bytes;
  const std::uint64_t spare = std::min(node.options.disk_reserve_bytes, host.disk.size_bytes / 16) +
                              std::min(2 * node.options.segment_bytes, space / 4);
  const std::uint64_t data_max = bytes_beyond(space, spare) / kDiskBytesPerDataByte;
  const kv::StateMachine& machine = node.replica.machine();
  const std::uint64_t data = machine.state_bytes() + machine.cold_totals().saved_memory;
  return std::min(bytes_beyond(data_max, data), bytes_beyond(host.disk.free_bytes, spare));
}

// Returns the memory of the data, with cold values counted as if they were in memory.
std::uint64_t whole_memory(const kv::StateMachine& machine) {
  return machine.memory() + machine.cold_totals().saved_memory;
}

bool evicts_at_maxmemory(const Context& node) {
  return node.options.chosen_maxmemory() != 0 &&
         node.replica.machine().eviction().settings().has_policy();
}

// Returns the part of whole_memory() that maxmemory-policy could free. Hidden keys don't count,
// because they are never evicted. A key is hidden if its slot is still moving to this shard, or has
// moved away.
std::uint64_t evictable_memory(const Context& node) {
  const kv::StateMachine& machine = node.replica.machine();
  if (!evicts_at_maxmemory(node)) return 0;
  return std::min(machine.eviction().caches().back().bytes,
                  bytes_beyond(whole_memory(machine), kv::hidden_memory(machine.keyspace(0))));
}

// Estimates the part of `bytes`, another measure of the data, that maxmemory-policy could free.
std::uint64_t evictable_part_of(std::uint64_t bytes, const Context& node) {
  const std::uint64_t whole = std::max<std::uint64_t>(whole_memory(node.replica.machine()), 1);
  __extension__ using Wide = unsigned __int128;
  return static_cast<std::uint64_t>(Wide{bytes} * evictable_memory(node) / whole);
}

// Returns this node's free capacity twice: first without eviction, then with all evictable keys
// counted as free. A tenth of each memory limit is reserved for clients' writes. With an eviction
// policy, `maxmemory` limits the size of the data instead of the heap, as in replica::DataLimit.
// With data tiering, only the memory that cooling can't free counts.
std::array<MemberRoom, 2> own_rooms(const Context& node) {
  using Limit = kv::Room::Limit;
  const kv::StateMachine& machine = node.replica.machine();
  const bool is_tiered = machine.tiering().is_on;
  replica::MemoryLimits limits = config::memory_limits(node.options);
  std::uint64_t data = machine.memory();
  std::uint64_t heap = std::max<std::uint64_t>(node.environment.allocated_bytes(), data);
  if (is_tiered) {
    limits.maxmemory -= limits.maxmemory / 8;
    const replica::TieringRoom room = node.replica.tiering_room();
    const std::uint64_t buffers = bytes_beyond(heap, data + room.buffer_bytes);
    data = room.pinned_bytes;
    heap = data + buffers;
  }
  const bool limits_data = is_tiered || evicts_at_maxmemory(node);
  const kv::Room disk =
      is_tiered ? kv::Room() : kv::Room{room_on_disk(node), node.options.id, Limit::kDisk};
  const auto without = [&](std::uint64_t evicted) {
    kv::Room room = disk;
    const auto keep_below = [&](Limit limit, std::uint64_t bytes, std::uint64_t used) {
      if (bytes == 0) return;
      room.narrow_to({bytes_beyond(bytes - bytes / 10, used - evicted), node.options.id, limit});
    };
    keep_below(Limit::kMaxmemory, limits.maxmemory, limits_data ? data : heap);
    keep_below(Limit::kMemoryLimit, limits.heap_bytes_max, heap);
    return MemberRoom{room, data - evicted};
  };
  return {without(0), without(evictable_part_of(data, node))};
}

// Like own_rooms(), but for the disk of a node with data tiering. A move stops below the size at
// which eviction begins. It can wait, so the files of other programs count at each member. A node
// without a memory limit cools nothing, so its snapshots hold all data.
std::array<MemberRoom, 2> own_disk_rooms(const Context& node) {
  const std::uint64_t limit = node.replica.tiering_room().declared.shared_disk_bytes;
  const std::uint64_t data = node.replica.machine().footprint_on_disk();
  const auto with = [&](std::uint64_t used) {
    const std::uint64_t bytes =
        limit == 0 ? room_on_disk(node) : bytes_beyond(limit - limit / 6, used);
    return MemberRoom{{bytes, node.options.id, kv::Room::Limit::kDisk}, used};
  };
  return {with(data), with(data - evictable_part_of(data, node))};
}

bool needs_tiering(const kv::StateMachine& machine) {
  const std::uint64_t covered = machine.cold_totals().covered_weight;
  return covered > 0 && machine.tiering().find_member_without(machine.footprint() + covered);
}

}  // namespace

Payload own_move_report(const Context& node) {
  std::string bytes;
  Writer out(bytes);
  for (const MemberRoom& own : own_rooms(node)) own.encode(out);
  node.sending.encode(out);
  if (node.replica.machine().tiering().is_on) {
    for (const MemberRoom& own : own_disk_rooms(node)) own.encode(out);
  }
  return Payload(std::move(bytes));
}

kv::MoveStatus move_status(const Context& node) {
  const kv::StateMachine& machine = node.replica.machine();
  const bool is_tiered = machine.tiering().is_on;
  auto [room, by_eviction] = own_rooms(node);
  auto [disk, disk_by_eviction] = is_tiered ? own_disk_rooms(node) : std::array<MemberRoom, 2>();
  kv::Sending sending = node.sending;
  for (const auto& [peer, report] : node.reports) {
    Reader in(report.moves.view());
    const MemberRoom told = MemberRoom::decode(in);
    const MemberRoom told_by_eviction = MemberRoom::decode(in);
    kv::Sending told_sending = kv::Sending::decode(in);
    if (!in.ok() || !node.raft().membership().contains(peer)) continue;
    room.narrow_to(told);
    by_eviction.narrow_to(told_by_eviction);
    if (peer == node.raft().leader()) sending = std::move(told_sending);
    if (in.at_end()) continue;
    disk.narrow_to(MemberRoom::decode(in));
    disk_by_eviction.narrow_to(MemberRoom::decode(in));
  }
  std::optional<kv::TieredStatus> tiered;
  if (is_tiered) tiered = {disk.room, disk_by_eviction.room, needs_tiering(machine)};
  const kv::Moves& moves = machine.shards().moves;
  const kv::Keyspace& keyspace = machine.keyspace(0);
  return {.outgoing_step = moves.outgoing ? moves.outgoing->step : Index(),
          .is_receiving = moves.incoming.has_value(),
          .lost_slots = moves.lost.size(),
          .pinned = moves.pinned,
          .data_bytes = keyspace.memory(),
          .room = room.room,
          .sending = std::move(sending),
          .room_by_eviction = by_eviction.room,
          .is_sweeping = kv::count_leftovers(keyspace) > 0,
          .tiered = tiered};
}

}  // namespace holdfast::node
