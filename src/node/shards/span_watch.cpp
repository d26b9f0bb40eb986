#include "node/shards/span_watch.hpp"

namespace holdfast::node {

void SpanWatch::note(const kv::Call& call) {
  const bool is_served = call.has(kv::flag::kSplits) && !call.once &&
                         node_.replica.machine().splits_cross_slot_commands();
  // The counts are reset a day after last_at_. Once a request was counted that a sharded store
  // would refuse, only such requests update last_at_. Otherwise harmless ones, such as an MGET that
  // would be split, could keep the warning alive for ever.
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
