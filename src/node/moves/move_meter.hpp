#pragma once

#include "node/core/context.hpp"

namespace holdfast::node {

// Keeps Context::sending up to date during a move of slots: how much the leader still has to send,
// how long that will take, and what keeps it from sending.
class MoveMeter {
 public:
  explicit MoveMeter(Context& node) : node_(node) {}

  // Restarts the measurement for a new plan of slot moves. `id` is the id of kv::Moves::plan, or
  // zero if this node is not the leader.
  void begin_plan(std::uint64_t id);
  void begin_step(SlotSpan span);
  void chunk_confirmed(std::size_t bytes);
  void step_moved();
  void step_failed(std::string reason);  // `reason` is empty if there is no problem to report

  void note_trouble(std::string text);  // reports a problem; an empty text clears it
  void note_stop(std::string text);     // reports a problem that needs the operator
  void end_turn(Instant now);

 private:
  Context& node_;
  Instant due_;
  Instant trouble_since_;
  Instant measured_since_;
  std::uint64_t moved_bytes_ = 0;  // the memory of the slots moved since measured_since_
  std::uint64_t step_bytes_ = 0;   // the memory of the slots that are being copied now
  std::uint64_t step_sent_bytes_ = 0;
  std::size_t copies_ = 0;  // how often copying has begun since the last step_moved()
};

}  // namespace holdfast::node
