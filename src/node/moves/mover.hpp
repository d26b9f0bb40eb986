#pragma once

#include "kv/shards/slot_copier.hpp"
#include "node/moves/chunk_stream.hpp"
#include "node/moves/index_brake.hpp"
#include "node/moves/move_pace.hpp"
#include "node/moves/step_chooser.hpp"

namespace holdfast::node {

// Runs on a shard's leader, and moves away the slots that kv::MovePlan assigns to other shards, one
// batch (a "step") at a time; see docs/internals/moves.md.
//
// Only the leader that started a step may hand its slots over to the target. So a new leader aborts
// an open step, unless the slots were already handed over. In that case it finishes the step.
class Mover {
 public:
  Mover(Context& node, const ShardLinks& links, ShardCalls& calls, IndexBrake& brake);

  void end_turn(Instant now);
  Instant next_deadline() const;

 private:
  struct Step {
    Term term;
    Index id;
    kv::SlotCopier copier;
    ChunkStream stream;
    std::size_t rounds = 0;         // rounds of resending changed keys, after the first copy
    std::uint64_t round_bytes = 0;  // sent in this round
    bool gives_way = true;          // the copy is throttled in favour of clients
    Duration reading_took = {};     // the time needed to read the last chunk
    Instant next_chunk_at = {};     // enforces the plan's rate limit
    std::optional<Instant> frozen_at = {};
    bool is_sealed = false;
  };

  void follow_plan(bool leads);
  void maybe_start(Instant now);
  TimeShift shift_for(ShardId target) const;
  void begin_copy(Term term, Index id, SlotSpan span, ShardId to);
  void copy(Instant now, const kv::Outgoing& outgoing);
  void chunk_staged(std::size_t bytes, Instant sent_at, const kv::Reply& reply);
  void end_round(const kv::Outgoing& outgoing);
  void hand_over(Instant now, const kv::Outgoing& outgoing);
  void end_if_active(const kv::Outgoing& outgoing);
  // Queues a chunk of about `bytes`. Returns its size, or zero if this round has nothing left.
  std::size_t add_chunk(std::size_t bytes);
  std::uint64_t pause_bytes() const;
  void give_up(const kv::Outgoing& outgoing, const kv::SlotCopier::Backlog& backlog);
  void abort(const kv::Outgoing& outgoing, const std::string& reason);
  void write(const std::vector<std::string>& words);
  void forget_step();
  const kv::StateMachine& machine() const { return node_.replica.machine(); }
  const kv::Moves& moves() const { return machine().shards().moves; }

  Context& node_;
  const ShardLinks& links_;
  ShardCalls& calls_;
  IndexBrake& brake_;
  OwnWrites::TopicId topic_;
  std::optional<Step> step_;
  std::pair<Index, Instant> last_freeze_;  // which step last froze its slots, and when
  Instant paused_until_;
  MoveMeter meter_{node_};
  StepChooser chooser_{node_, links_, meter_};
  MovePace pace_;
  // How many client requests source and target together had served when the last chunk was staged.
  std::uint64_t client_requests_ = 0;
  std::uint64_t bytes_per_second_ = 0;  // the highest rate of a single chunk
};

}  // namespace holdfast::node
