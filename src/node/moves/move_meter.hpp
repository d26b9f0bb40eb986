#pragma once

#include "node/core/context.hpp"

namespace holdfast::node {

// Keeps Context::sending up to date: how much a leader has still to send, how long that will take,
// and what keeps it from sending.
class MoveMeter {
 public:
  explicit MoveMeter(Context& node) : node_(node) {}

  void begin_plan(std::uint64_t id);  // zero: this node does not lead
  void begin_step(SlotSpan span);
  void chunk_confirmed(std::size_t bytes);
  void step_moved();
  void step_failed(std::string reason);  // the reason is empty if the next try will differ

  void note_trouble(std::string text);  // an empty text ends the trouble
  void note_stop(std::string text);     // the move can't end without the operator
  void end_turn(Instant now);

 private:
  Context& node_;
  Instant due_;
  Instant trouble_since_;
  Instant measured_since_;
  std::uint64_t moved_bytes_ = 0;  // the memory of the steps that have ended since then
  std::uint64_t step_bytes_ = 0;   // the memory of the present step
  std::uint64_t step_sent_bytes_ = 0;
  std::size_t copies_ = 0;  // steps that have sent keys since the last one has moved
};

}  // namespace holdfast::node
