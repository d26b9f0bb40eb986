#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/slot_set.hpp"

// The replicated state of the moves of slots; see docs/internals/shards.md. Each decode() fails
// `in` if the bytes are malformed.
namespace holdfast::kv {

// The shards that slots are to have. It is a part of the catalog, and each shard gives away what
// the plan does not leave to it. So a plan that is carried out needs no end.
struct MovePlan {
  std::uint64_t id = 0;  // the version of the catalog that brought it
  std::uint64_t pause_ms = 0;
  std::uint64_t bytes_per_second = 0;
  std::map<ShardId, SlotSet> slots = {};

  bool gives(SlotSpan span, ShardId to) const {
    return slots.contains(to) && slots.at(to).covers(span);
  }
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
  std::uint64_t mark = 0;  // Keyspace::mark_of() when the slots were frozen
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
  std::string baggage = {};  // the feeds and the sessions, which come with the seal
};

// The slots that can't be moved within the pause, each with its largest key that keeps changing.
using Stays = std::map<std::uint16_t, std::string>;

struct Moves {
  MovePlan plan = {};
  std::optional<Outgoing> outgoing = {};
  std::optional<Incoming> incoming = {};
  Stays stays = {};  // under the present plan
  // For each node, the slots for which a request of its clients was refused because of a move.
  // Later ones must not overtake it, so they are refused until that node has sent kResumeSlots.
  std::map<NodeId, SlotSet> fences = {};
  SlotSet lost = {};  // came to this shard after the backup from which it was restored
  std::uint64_t held_until_ms = 0;  // no slot is frozen before this cluster time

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

// What a node tells other shards and the operator about the moves of its shard.
struct MoveStatus {
  Index outgoing_step;  // zero: there is none
  bool is_receiving = false;
  std::uint64_t lost_slots = 0;
  Stays stays = {};
  // The rest is not replicated, and only the leader's counts.
  std::uint64_t data_bytes = 0;  // the memory of the keys in database 0
  std::uint64_t room_bytes = 0;  // for further keys
  std::uint64_t sent_bytes = 0;  // since the node's start
  std::string trouble = {};      // why the next step does not succeed
  std::uint64_t trouble_ms = 0;  // for how long

  void encode(Writer& out) const;
  static MoveStatus decode(Reader& in);
};

}  // namespace holdfast::kv
