#pragma once

#include "node/moves/move_meter.hpp"
#include "node/shards/shard_links.hpp"

namespace holdfast::node {

// Chooses the next batch of slots to move (a "step"), so that it fits into the free capacity that
// the target shard has reported. If nothing can move, it gives the MoveMeter the reason.
class StepChooser {
 public:
  struct Choice {
    SlotSpan span;
    ShardId to;
  };

  StepChooser(const Context& node, const ShardLinks& links, MoveMeter& meter)
      : node_(node), links_(links), meter_(meter) {}

  void begin_plan();
  std::optional<Choice> next(Instant now);
  bool is_plan_done() const { return done_with_ == shards().slots; }

  // With data tiering, the size of a step also bounds the copies that kv::LargeKeys keeps.
  std::uint64_t step_bytes_max() const;

  void step_moved(ShardId to) { targets_.erase(to); }
  // Notes that the target shard has refused a chunk for lack of space. From the second refusal on,
  // the next attempt waits for kRefusedStepPause. A new catalog version at the target ends the
  // wait, because the new settings may allow more data.
  void step_refused(ShardId to, std::string reason);
  // Makes later steps smaller than `span`. Returns false if they are down to one slot already.
  bool narrow(SlotSpan span);
  void widen() { slots_max_ = kSlotsMax; }

 private:
  static constexpr std::size_t kSlotsMax = 1024;

  struct Obstacle {
    std::string text;  // empty if the target is merely busy, which is not reported
    bool is_lasting = false;
  };
  struct Size {
    std::uint64_t memory = 0;  // the part that must stay in the target's memory
    std::uint64_t whole = 0;
    std::uint64_t disk = 0;  // see kv::disk_bytes_of()
  };
  struct Target {
    std::optional<Instant> full_since = {};
    std::size_t refusals = 0;
    std::string refusal = {};
    Instant refused_at = {};
    std::uint64_t tried_catalog = 0;  // the target's catalog version when the last step began
  };

  std::expected<SlotSpan, Obstacle> choose(Instant now, SlotSpan wanted, ShardId to);
  Size size_at(const kv::MoveStatus& target, std::uint16_t slot) const;
  SlotSpan first_part(SlotSpan wanted, const kv::MoveStatus& target) const;
  const kv::ShardState& shards() const { return node_.replica.machine().shards(); }

  const Context& node_;
  const ShardLinks& links_;
  MoveMeter& meter_;
  std::map<ShardId, Target> targets_;
  std::optional<kv::SlotMap> done_with_;  // the slot map under which nothing was left to move
  std::size_t slots_max_ = kSlotsMax;     // a step has at most this many non-empty slots
};

}  // namespace holdfast::node
