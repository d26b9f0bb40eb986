#include "kv/state/moves.hpp"

#include <utility>

namespace holdfast::kv {
namespace {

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

void put_stays(const Stays& stays, Writer& out) {
  out.put(static_cast<std::uint16_t>(stays.size()));
  for (const auto& [slot, key] : stays) {
    out.put(slot);
    out.put_bytes(key);
  }
}

Stays get_stays(Reader& in) {
  Stays stays;
  for (std::size_t left = in.u16(); left > 0 && in.ok(); --left) {
    const std::uint16_t slot = in.u16();
    stays[slot] = in.bytes();
  }
  return stays;
}

}  // namespace

void MovePlan::encode(Writer& out) const {
  out.put(id);
  out.put(pause_ms);
  out.put(bytes_per_second);
  put_slot_sets(slots, out);
}

MovePlan MovePlan::decode(Reader& in) {
  return {in.u64(), in.u64(), in.u64(), get_slot_sets<ShardId>(in)};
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
    out.put_bytes(incoming->baggage);
  }
  put_stays(stays, out);
  put_slot_sets(fences, out);
  lost.encode(out);
  out.put(held_until_ms);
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
  moves.stays = get_stays(in);
  moves.fences = get_slot_sets<NodeId>(in);
  moves.lost = SlotSet::decode(in);
  if (moves.lost.contains(kHomeSlot)) in.fail();
  moves.held_until_ms = in.u64();
  return moves;
}

void MoveStatus::encode(Writer& out) const {
  out.put(outgoing_step);
  out.put(std::uint8_t{is_receiving});
  out.put(lost_slots);
  put_stays(stays, out);
  out.put(data_bytes);
  out.put(room_bytes);
  out.put(sent_bytes);
  out.put_bytes(trouble);
  out.put(trouble_ms);
}

MoveStatus MoveStatus::decode(Reader& in) {
  return {in.id<Index>(), in.u8() != 0, in.u64(), get_stays(in),
          in.u64(),       in.u64(),     in.u64(), std::string(in.bytes()),
          in.u64()};
}

}  // namespace holdfast::kv
