#include "node/moves/move_meter.hpp"

#include "kv/store/keyspace.hpp"
#include "kv/store/moving_keys.hpp"

namespace holdfast::node {

void MoveMeter::begin_plan(std::uint64_t id) {
  node_.sending = {.sent_bytes = node_.sending.sent_bytes, .plan = id};
  due_ = measured_since_ = node_.now();
  moved_bytes_ = 0;
  copies_ = 0;
  step_bytes_ -= std::min(step_bytes_, std::exchange(step_sent_bytes_, 0));
}

void MoveMeter::begin_step(SlotSpan span) {
  step_bytes_ = kv::memory_of_slots(node_.replica.machine().keyspace(0), SlotSet(span));
  step_sent_bytes_ = 0;
  node_.sending.is_stopped = false;
}

// Counts a chunk that the target has acknowledged. An attempt's first chunk suggests that the move
// works again, so the last reported problem is cleared. After kCopiesExcused attempts without
// success the problem stays, so that a move that keeps starting over does not look healthy.
void MoveMeter::chunk_confirmed(std::size_t bytes) {
  constexpr std::size_t kCopiesExcused = 2;
  if (step_sent_bytes_ == 0 && ++copies_ <= kCopiesExcused) note_trouble({});
  node_.sending.sent_bytes += bytes;
  step_sent_bytes_ += bytes;
}

void MoveMeter::step_moved() {
  moved_bytes_ += std::exchange(step_bytes_, 0);
  copies_ = 0;
  due_ = {};
  note_trouble({});
}

void MoveMeter::step_failed(std::string reason) {
  step_bytes_ = 0;
  if (!reason.empty()) note_trouble(std::move(reason));
}

void MoveMeter::note_trouble(std::string text) {
  if (node_.sending.trouble.empty()) trouble_since_ = node_.now();
  node_.sending.trouble = std::move(text);
  node_.sending.is_stopped = false;
}

void MoveMeter::note_stop(std::string text) {
  if (!node_.sending.is_stopped)
    node_.log(LogLevel::kWarning, "the move of slots has stopped: {}", text);
  note_trouble(std::move(text));
  node_.sending.is_stopped = true;
}

void MoveMeter::end_turn(Instant now) {
  if (now < due_) return;
  due_ = now + std::chrono::milliseconds(100);
  const auto ms_since = [now](Instant then) {
    return static_cast<std::uint64_t>((now - std::min(now, then)) / std::chrono::milliseconds(1));
  };
  const kv::StateMachine& machine = node_.replica.machine();
  const kv::ShardState& shards = machine.shards();
  const std::uint64_t planned =
      kv::memory_of_slots(machine.keyspace(0),
                          shards.moves.plan.leaving(shards.own, shards.slots.slots_of(shards.own)));
  const std::uint64_t copied = std::min({step_sent_bytes_, step_bytes_, planned});
  kv::Sending& sending = node_.sending;
  sending.left_bytes = planned - copied;
  sending.trouble_ms = sending.trouble.empty() ? 0 : ms_since(trouble_since_);
  if (!sending.trouble.empty()) {
    measured_since_ = now;
    moved_bytes_ = 0;
  }
  const std::uint64_t ms = ms_since(measured_since_);
  const std::uint64_t rate =
      ms == 0 ? 0 : (moved_bytes_ + copied) * 1000 / ms;  // bytes of memory per second
  sending.left_ms = rate == 0 ? 0 : sending.left_bytes * 1000 / rate;
}

}  // namespace holdfast::node
