#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/slot_set.hpp"

// The replicated state of the moves of slots; see docs/internals/moves.md. If the bytes are
// malformed, each decode() marks its Reader as failed.
namespace holdfast::kv {

// The desired owners of slots. Every shard has a copy of the plan, and gives away those of its
// slots that the plan assigns to other shards. A completed plan has no further effect, so it need
// not be removed.
struct MovePlan {
  std::uint64_t id = 0;  // the catalog version that introduced this plan
  std::uint64_t pause_ms = 0;
  std::uint64_t bytes_per_second = 0;
  std::map<ShardId, SlotSet> slots = {};
  // Whether a target shard may evict cached keys to make space. Needs feature::kMoveRoom.
  bool may_evict = false;

  bool gives(SlotSpan span, ShardId to) const {
    return slots.contains(to) && slots.at(to).covers(span);
  }
  // For a shard that now owns `owned`, these return the slots that it has yet to receive (coming)
  // and to give away (leaving).
  SlotSet coming(ShardId shard, const SlotSet& owned) const;
  SlotSet leaving(ShardId shard, SlotSet owned) const;
  void encode(Writer& out) const;
  static MovePlan decode(Reader& in);
};

// One step of a move (the transfer of one range of slots), as the source shard sees it.
struct Outgoing {
  enum class Phase : std::uint8_t { kCopying, kFrozen, kReleased };

  Index step;  // log index of the StartMove
  SlotSpan span;
  ShardId to;
  Phase phase = Phase::kCopying;
  std::uint64_t mark = 0;  // checksum of the slots at the freeze; see mark_of_slots()
};

// One step of a move (the transfer of one range of slots), as the target shard sees it.
struct Incoming {
  Index step;
  SlotSpan span;
  ShardId from;
  std::uint64_t cluster = 0;   // the source's cluster id, to notice if the source is restored
  std::uint64_t chunks = 0;    // the number of the last chunk received
  std::uint64_t heard_ms = 0;  // cluster time of the last chunk
  bool is_sealed = false;
  std::string metadata = {};  // the encoded MoveMetadata from SealMove
  bool is_flushed = false;    // FLUSHDB or FLUSHALL has removed the keys received so far
};

// The slots that change too fast to be moved with a write pause of at most MovePlan::pause_ms. Each
// slot maps to the name of its largest frequently changing key.
using PinnedSlots = std::map<std::uint16_t, std::string>;

struct Moves {
  MovePlan plan = {};
  std::optional<Outgoing> outgoing = {};
  std::optional<Incoming> incoming = {};
  PinnedSlots pinned = {};  // valid only for the current plan
  // For each node, the slots for which all its requests are refused until it sends ResumeSlots. A
  // slot is added when a request of the node is refused because of a move. This keeps the node's
  // later requests from overtaking the retry of that request.
  std::map<NodeId, SlotSet> fences = {};
  // Slots whose keys are lost, because this shard was restored from a backup that was made before
  // the slots moved here.
  SlotSet lost = {};
  std::uint64_t held_until_ms = 0;      // a move must not freeze slots before this cluster time
  std::uint64_t flushing_until_ms = 0;  // no slots start to arrive before this cluster time

  bool is_frozen() const { return outgoing && outgoing->phase == Outgoing::Phase::kFrozen; }
  // Whether a request for the slot must wait because the slot is changing owner. A request that
  // goes through the log (`in_log`) waits from Phase::kFrozen on. Ordinary reads are served until
  // Phase::kReleased.
  bool is_unsettled(std::uint16_t slot, bool in_log) const;
  bool is_fenced(NodeId node, std::uint16_t slot) const {
    const auto fence = fences.find(node);
    return fence != fences.end() && fence->second.contains(slot);
  }
  void encode(Writer& out) const;
  static Moves decode(Reader& in);
};

// A shard's free capacity for more keys, in bytes of memory, and the limit that determines it.
struct Room {
  enum class Limit : std::uint8_t { kMaxmemory, kMemoryLimit, kDisk };

  std::uint64_t bytes = UINT64_MAX;
  NodeId node = {};  // the node with the tightest limit; zero if unknown
  Limit limit = Limit::kMaxmemory;

  bool is_limited() const { return bytes != UINT64_MAX; }
  void narrow_to(const Room& other) {
    if (other.bytes < bytes) *this = other;
  }
  std::string limit_text() const;  // for example "the disk of its node 2"; empty without a limit
  void encode(Writer& out) const;
  static Room decode(Reader& in);
};

// The progress of a shard's leader in sending slots to other shards.
struct Sending {
  std::uint64_t sent_bytes = 0;  // since the node's start
  std::string trouble = {};      // why the move is not making progress
  std::uint64_t trouble_ms = 0;  // how long `trouble` has lasted
  std::uint64_t plan = 0;
  bool is_stopped = false;       // `trouble` will not resolve by itself
  std::uint64_t left_bytes = 0;  // the memory of the keys that are still to be sent
  std::uint64_t left_ms = 0;     // estimated time remaining; zero if unknown

  bool has_stopped(const MovePlan& present) const { return is_stopped && plan == present.id; }
  void encode(Writer& out) const;
  static Sending decode(Reader& in);
};

// The part of a MoveStatus that exists only while a shard has data tiering. MoveStatus::room then
// limits only the memory that tiering can't free, and the rooms here limit all data.
struct TieredStatus {
  Room disk_room = {};
  Room disk_room_by_eviction = {};
  bool needs_tiering = false;  // the data does not fit into the memory of all members

  void encode(Writer& out) const;
  static TieredStatus decode(Reader& in);
};

// What a node tells other shards and the operator about the moves of its shard.
struct MoveStatus {
  Index outgoing_step;  // zero if the shard is not sending slots
  bool is_receiving = false;
  std::uint64_t lost_slots = 0;
  PinnedSlots pinned = {};
  // The fields below are not replicated.
  std::uint64_t data_bytes = 0;  // the memory of the keys in database 0
  Room room = {.bytes = 0};
  Sending sending = {};
  Room room_by_eviction = room;
  bool is_sweeping = false;  // the shard is deleting keys of slots that it does not serve
  std::optional<TieredStatus> tiered = {};  // it comes last in a node's report

  const Room& room_for(const MovePlan& plan) const {
    return plan.may_evict ? room_by_eviction : room;
  }
  Room disk_room_for(const MovePlan& plan) const {
    if (!tiered) return {};
    return plan.may_evict ? tiered->disk_room_by_eviction : tiered->disk_room;
  }
  // encode() writes the fields that release 0.4.0 knows. encode_details() writes the newer fields,
  // which come later in a node's report.
  void encode(Writer& out) const;
  static MoveStatus decode(Reader& in);
  void encode_details(Writer& out) const;
  void decode_details(Reader& in);
};

}  // namespace holdfast::kv
