#include "kv/shards/moves.hpp"

#include <utility>

namespace holdfast::kv {
namespace {

// This bit in the encoded Moves::held_until_ms says that two more fields follow: flushing_until_ms
// and is_flushed. Rules older than feature::kMovedChanges never set those fields.
constexpr std::uint64_t kHasFlushFields = std::uint64_t{1} << 63;

template <class Id>
void put_slot_sets(const std::map<Id, SlotSet>& sets, Writer& out) {
  out.put(static_cast<std::uint32_t>(sets.size()));
  for (const auto& [id, slots] : sets) {
    out.put(id);
    slots.encode(out);
  }
}

template <class Id>
std::map<Id, SlotSet> get_slot_sets(Reader& in) {
  std::map<Id, SlotSet> sets;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const Id id = in.id<Id>();
    sets[id] = SlotSet::decode(in);
    if (sets[id].contains(kHomeSlot)) in.fail();
  }
  return sets;
}

void put_pinned(const PinnedSlots& pinned, Writer& out) {
  out.put(static_cast<std::uint16_t>(pinned.size()));
  for (const auto& [slot, key] : pinned) {
    out.put(slot);
    out.put_bytes(key);
  }
}

PinnedSlots get_pinned(Reader& in) {
  PinnedSlots pinned;
  for (std::size_t left = in.u16(); left > 0 && in.ok(); --left) {
    const std::uint16_t slot = in.u16();
    pinned[slot] = in.bytes();
  }
  return pinned;
}

}  // namespace

SlotSet MovePlan::coming(ShardId shard, const SlotSet& owned) const {
  SlotSet wanted = slots.contains(shard) ? slots.at(shard) : SlotSet();
  wanted.remove(owned);
  return wanted;
}

SlotSet MovePlan::leaving(ShardId shard, SlotSet owned) const {
  SlotSet staying = owned;
  for (const auto& [to, wanted] : slots) {
    if (to != shard) staying.remove(wanted);
  }
  owned.remove(staying);
  return owned;
}

// Release 0.4.0 encodes pause_ms in 64 bits, of which the upper 32 are always zero. may_evict takes
// those upper bits, so the formats are compatible.
void MovePlan::encode(Writer& out) const {
  out.put(id);
  out.put(static_cast<std::uint32_t>(pause_ms));
  out.put(std::uint32_t{may_evict});
  out.put(bytes_per_second);
  put_slot_sets(slots, out);
}

MovePlan MovePlan::decode(Reader& in) {
  MovePlan plan{.id = in.u64(), .pause_ms = in.u32(), .may_evict = in.u32() != 0};
  plan.bytes_per_second = in.u64();
  plan.slots = get_slot_sets<ShardId>(in);
  return plan;
}

bool Moves::is_unsettled(std::uint16_t slot, bool in_log) const {
  if (incoming && incoming->is_sealed && incoming->span.contains(slot)) return true;
  return outgoing && outgoing->span.contains(slot) &&
         outgoing->phase >= (in_log ? Outgoing::Phase::kFrozen : Outgoing::Phase::kReleased);
}

void Moves::encode(Writer& out) const {
  plan.encode(out);
  out.put(outgoing ? outgoing->step : Index());
  if (outgoing) {
    outgoing->span.encode(out);
    out.put(outgoing->to);
    out.put(std::to_underlying(outgoing->phase));
    out.put(outgoing->mark);
  }
  out.put(incoming ? incoming->step : Index());
  if (incoming) {
    incoming->span.encode(out);
    out.put(incoming->from);
    out.put(incoming->cluster);
    out.put(incoming->chunks);
    out.put(incoming->heard_ms);
    out.put(std::uint8_t{incoming->is_sealed});
    out.put_bytes(incoming->metadata);
  }
  put_pinned(pinned, out);
  put_slot_sets(fences, out);
  lost.encode(out);
  const bool is_flushed = incoming && incoming->is_flushed;
  if (!is_flushed && flushing_until_ms == 0) return out.put(held_until_ms);
  out.put(held_until_ms | kHasFlushFields);
  out.put(flushing_until_ms);
  out.put(std::uint8_t{is_flushed});
}

Moves Moves::decode(Reader& in) {
  Moves moves{.plan = MovePlan::decode(in)};
  if (const auto step = in.id<Index>()) {
    moves.outgoing = {step, SlotSpan::decode(in), in.id<ShardId>(), Outgoing::Phase{in.u8()},
                      in.u64()};
    if (moves.outgoing->phase > Outgoing::Phase::kReleased) in.fail();
  }
  if (const auto step = in.id<Index>()) {
    moves.incoming = {step,     SlotSpan::decode(in), in.id<ShardId>(),       in.u64(), in.u64(),
                      in.u64(), in.u8() != 0,         std::string(in.bytes())};
  }
  moves.pinned = get_pinned(in);
  moves.fences = get_slot_sets<NodeId>(in);
  moves.lost = SlotSet::decode(in);
  if (moves.lost.contains(kHomeSlot)) in.fail();
  moves.held_until_ms = in.u64();
  if ((moves.held_until_ms & kHasFlushFields) == 0) return moves;
  moves.held_until_ms &= ~kHasFlushFields;
  moves.flushing_until_ms = in.u64();
  if (in.u8() != 0 && moves.incoming) moves.incoming->is_flushed = true;
  return moves;
}

std::string Room::limit_text() const {
  if (!is_limited()) return {};
  if (!node) return "its maxmemory";
  const std::string of_node = " of its node " + std::to_string(node.value());
  switch (limit) {
    case Limit::kMaxmemory:
      return "the maxmemory" + of_node;
    case Limit::kMemoryLimit:
      return "the memory-limit" + of_node;
    case Limit::kDisk:
      return "the disk" + of_node;
  }
  return "a limit" + of_node;  // a Limit value from a newer release
}

void Room::encode(Writer& out) const {
  out.put(bytes);
  out.put(node);
  out.put(std::to_underlying(limit));
}

Room Room::decode(Reader& in) {
  return {in.u64(), in.id<NodeId>(), Limit{in.u8()}};
}

void Sending::encode(Writer& out) const {
  out.put(sent_bytes);
  out.put_bytes(trouble);
  out.put(trouble_ms);
  out.put(plan);
  out.put(std::uint8_t{is_stopped});
  out.put(left_bytes);
  out.put(left_ms);
}

Sending Sending::decode(Reader& in) {
  return {in.u64(), std::string(in.bytes()), in.u64(), in.u64(), in.u8() != 0, in.u64(), in.u64()};
}

void TieredStatus::encode(Writer& out) const {
  disk_room.encode(out);
  disk_room_by_eviction.encode(out);
  out.put(std::uint8_t{needs_tiering});
}

TieredStatus TieredStatus::decode(Reader& in) {
  return {Room::decode(in), Room::decode(in), in.u8() != 0};
}

void MoveStatus::encode(Writer& out) const {
  out.put(outgoing_step);
  out.put(std::uint8_t{is_receiving});
  out.put(lost_slots);
  put_pinned(pinned, out);
  out.put(data_bytes);
  out.put(room.bytes);
  out.put(sending.sent_bytes);
  out.put_bytes(sending.trouble);
  out.put(sending.trouble_ms);
}

MoveStatus MoveStatus::decode(Reader& in) {
  return {.outgoing_step = in.id<Index>(),
          .is_receiving = in.u8() != 0,
          .lost_slots = in.u64(),
          .pinned = get_pinned(in),
          .data_bytes = in.u64(),
          .room = {in.u64()},
          .sending = {in.u64(), std::string(in.bytes()), in.u64()}};
}

void MoveStatus::encode_details(Writer& out) const {
  room.encode(out);
  sending.encode(out);
  room_by_eviction.encode(out);
  out.put(std::uint8_t{is_sweeping});
  out.put(std::uint8_t{1});  // tells 0.7.0 that `room_by_eviction` is valid
}

void MoveStatus::decode_details(Reader& in) {
  room = Room::decode(in);
  sending = Sending::decode(in);
  room_by_eviction = Room::decode(in);
  is_sweeping = in.u8() != 0;
  in.u8();
}

}  // namespace holdfast::kv
