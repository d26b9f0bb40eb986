#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/slot_set.hpp"

// The replicated state of the moves of slots; see docs/internals/moves.md. Each decode() fails
// `in` if the bytes are malformed.
namespace holdfast::kv {

// The shards that slots are to have. It is a part of the catalog, and each shard gives away what
// the plan does not leave to it. So a plan that is carried out needs no end.
struct MovePlan {
  std::uint64_t id = 0;  // the version of the catalog that brought it
  std::uint64_t pause_ms = 0;
  std::uint64_t bytes_per_second = 0;
  std::map<ShardId, SlotSet> slots = {};
  bool may_evict = false;  // needs feature::kMoveRoom

  bool gives(SlotSpan span, ShardId to) const {
    return slots.contains(to) && slots.at(to).covers(span);
  }
  // The slots that a shard is still to get, or to give away, if it has `owned`.
  SlotSet coming(ShardId shard, const SlotSet& owned) const;
  SlotSet leaving(ShardId shard, SlotSet owned) const;
  void encode(Writer& out) const;
  static MovePlan decode(Reader& in);
};

// One step of a move, at the shard that gives the slots.
struct Outgoing {
  enum class Phase : std::uint8_t { kCopying, kFrozen, kReleased };

  Index step;  // the log entry that has started it
  SlotSpan span;
  ShardId to;
  Phase phase = Phase::kCopying;
  std::uint64_t mark = 0;  // mark_of_slots() when the slots were frozen
};

// The same at the shard that gets them.
struct Incoming {
  Index step;
  SlotSpan span;
  ShardId from;
  std::uint64_t cluster = 0;   // of that shard; a restored one has another
  std::uint64_t chunks = 0;    // the number of the last one
  std::uint64_t heard_ms = 0;  // its cluster time
  bool is_sealed = false;
  std::string metadata = {};  // the feeds and the sessions, which come with the seal
  bool is_flushed = false;    // a flush of this shard has removed the staged keys
};

// The slots that can't be moved within the pause, each with its largest key that keeps changing.
using PinnedSlots = std::map<std::uint16_t, std::string>;

struct Moves {
  MovePlan plan = {};
  std::optional<Outgoing> outgoing = {};
  std::optional<Incoming> incoming = {};
  PinnedSlots pinned = {};  // under the present plan
  // For each node, the slots for which a request of its clients was refused because of a move.
  // Later ones must not overtake it, so they are refused until that node has sent ResumeSlots.
  std::map<NodeId, SlotSet> fences = {};
  SlotSet lost = {};  // came to this shard after the backup from which it was restored
  std::uint64_t held_until_ms = 0;      // no slot is frozen before this cluster time
  std::uint64_t flushing_until_ms = 0;  // no incoming step begins before this one

  bool is_frozen() const { return outgoing && outgoing->phase == Outgoing::Phase::kFrozen; }
  // Whether requests must wait. Reads of a frozen slot go on, unless they follow a write in the
  // log.
  bool is_unsettled(std::uint16_t slot, bool in_log) const;
  bool is_fenced(NodeId node, std::uint16_t slot) const {
    const auto fence = fences.find(node);
    return fence != fences.end() && fence->second.contains(slot);
  }
  void encode(Writer& out) const;
  static Moves decode(Reader& in);
};

// The memory of the further keys that a shard can take, and the limit that decides about it.
struct Room {
  enum class Limit : std::uint8_t { kMaxmemory, kMemoryLimit, kDisk };

  std::uint64_t bytes = UINT64_MAX;
  NodeId node = {};  // that has the limit; zero if it is not known
  Limit limit = Limit::kMaxmemory;

  bool is_limited() const { return bytes != UINT64_MAX; }
  void narrow_to(const Room& other) {
    if (other.bytes < bytes) *this = other;
  }
  std::string limit_text() const;  // for example "the disk of its node 2"; empty without a limit
  void encode(Writer& out) const;
  static Room decode(Reader& in);
};

// How far a shard's leader is with giving slots away.
struct Sending {
  std::uint64_t sent_bytes = 0;  // since the node's start
  std::string trouble = {};      // why the next step does not succeed
  std::uint64_t trouble_ms = 0;  // for how long
  std::uint64_t plan = 0;
  bool is_stopped = false;       // the trouble does not pass by itself
  std::uint64_t left_bytes = 0;  // the memory of the keys that are still to be sent
  std::uint64_t left_ms = 0;     // an estimate; zero if there is none

  bool has_stopped(const MovePlan& present) const { return is_stopped && plan == present.id; }
  void encode(Writer& out) const;
  static Sending decode(Reader& in);
};

// What a node tells other shards and the operator about the moves of its shard.
struct MoveStatus {
  Index outgoing_step;  // zero: there is none
  bool is_receiving = false;
  std::uint64_t lost_slots = 0;
  PinnedSlots pinned = {};
  // The rest is not replicated.
  std::uint64_t data_bytes = 0;  // the memory of the keys in database 0
  Room room = {.bytes = 0};
  Sending sending = {};
  Room room_by_eviction = room;
  bool is_sweeping = false;   // it removes keys of slots that it does not serve
  bool decides_room = false;  // feature::kMoveRoom is in force

  const Room& room_for(const MovePlan& plan) const {
    return plan.may_evict ? room_by_eviction : room;
  }
  // The first part is what release 0.4.0 knows. The details follow later in a report.
  void encode(Writer& out) const;
  static MoveStatus decode(Reader& in);
  void encode_details(Writer& out) const;
  void decode_details(Reader& in);
};

}  // namespace holdfast::kv
