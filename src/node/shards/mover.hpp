#pragma once

#include "kv/state/slot_copier.hpp"
#include "node/shards/chunk_stream.hpp"

namespace holdfast::node {

// Lets a shard's leader give away the slots that the plan wants elsewhere, one step at a time; see
// docs/internals/shards.md. Only the leader that has started a step can release it. Any other one
// aborts it, or ends it if it was released.
class Mover {
 public:
  Mover(Context& node, ShardLinks& links, ShardCalls& calls);

  void end_turn(Instant now);
  Instant next_deadline() const;

 private:
  struct Step {
    Term term;
    Index id;
    kv::SlotCopier copier;
    ChunkStream stream;
    std::size_t rounds = 0;  // after the first
    Instant next_chunk_at = {};
    std::optional<Instant> frozen_at = {};
    bool is_sealed = false;
  };

  void maybe_start(Instant now);
  // Returns the slots of the next step to this shard, or why there is none now.
  std::expected<SlotSpan, std::string> choose(const SlotSet& slots, ShardId to) const;
  void begin_copy(Term term, Index id, SlotSpan span, ShardId to);
  void copy(Instant now, const kv::Outgoing& outgoing);
  void end_round(const kv::Outgoing& outgoing);
  void hand_over(Instant now, const kv::Outgoing& outgoing);
  void end_if_active(const kv::Outgoing& outgoing);
  // Returns the size of the chunk; zero at the end of the round.
  std::size_t add_chunk(std::size_t bytes);
  std::uint64_t pause_bytes() const;
  void give_up(const kv::Outgoing& outgoing, const kv::SlotCopier::Backlog& backlog);
  void abort(const kv::Outgoing& outgoing, const std::string& reason);
  void write(std::string_view name, Index step, std::vector<std::string> more = {});
  void forget_step();
  const kv::StateMachine& machine() const { return node_.replica.machine(); }
  const kv::Moves& moves() const { return machine().shards().moves; }

  Context& node_;
  ShardLinks& links_;
  ShardCalls& calls_;
  OwnWrites::TopicId topic_;
  std::optional<Step> step_;
  std::pair<Index, Instant> last_freeze_;  // its step and its time
  Instant paused_until_;
  std::uint64_t plan_id_ = 0;
  bool is_plan_done_ = false;  // as long as the plan and these slots stay the same
  kv::SlotMap slots_;
  std::size_t step_slots_max_ = 0;  // with keys; it falls if a step has too many writes
  std::uint64_t bytes_per_second_ = 0;
};

}  // namespace holdfast::node
