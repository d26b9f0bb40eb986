#include "node/shards/span_watch.hpp"

namespace holdfast::node {

void SpanWatch::note(const kv::Call& call) {
  const bool is_served = call.has(kv::flag::kSplits) && !call.once &&
                         node_.replica.machine().splits_cross_slot_commands();
  // The counts in seen_, and the warning about them, expire a day after last_at_. A request that a
  // sharded store would split and serve, such as MGET, must not prolong a warning about other
  // requests. So it updates last_at_ only if no other kind of request has been counted.
  if (seen_.note(call) && (!is_served || seen_.count() == seen_.splittable_count()))
    last_at_ = node_.now();
}

void SpanWatch::end_turn(Instant now) {
  if (seen_.count() == 0) return;
  const kv::StateMachine& machine = node_.replica.machine();
  if (now - last_at_ >= std::chrono::days(1) || machine.shards().has_several()) seen_ = {};
  node_.spans.requests = seen_.count();
  node_.spans.examples = seen_.examples().atomic;
  node_.spans.splittable_examples = seen_.examples().splittable;
  if (!machine.splits_cross_slot_commands()) return;
  node_.spans.requests -= seen_.splittable_count();
  node_.spans.splittable_examples.clear();
}

}  // namespace holdfast::node
