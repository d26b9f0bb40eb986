#pragma once

#include "kv/shards/slot_copier.hpp"
#include "node/moves/chunk_stream.hpp"
#include "node/moves/move_pace.hpp"
#include "node/moves/step_chooser.hpp"

namespace holdfast::node {

// Lets a shard's leader give away the slots that the plan wants elsewhere, one step at a time; see
// docs/internals/moves.md. Only the leader that has started a step can release it. Any other one
// aborts it, or ends it if it was released.
class Mover {
 public:
  Mover(Context& node, const ShardLinks& links, ShardCalls& calls);

  void end_turn(Instant now);
  Instant next_deadline() const;

 private:
  struct Step {
    Term term;
    Index id;
    kv::SlotCopier copier;
    ChunkStream stream;
    std::size_t rounds = 0;         // after the first
    std::uint64_t round_bytes = 0;  // sent in this round
    bool gives_way = true;          // to the clients
    Duration reading_took = {};     // for the last chunk
    Instant next_chunk_at = {};     // by the plan's rate
    std::optional<Instant> frozen_at = {};
    bool is_sealed = false;
  };

  void follow_plan(bool leads);
  void maybe_start(Instant now);
  void begin_copy(Term term, Index id, SlotSpan span, ShardId to);
  void copy(Instant now, const kv::Outgoing& outgoing);
  void chunk_staged(std::size_t bytes, Instant sent_at, const kv::Reply& reply);
  void end_round(const kv::Outgoing& outgoing);
  void hand_over(Instant now, const kv::Outgoing& outgoing);
  void end_if_active(const kv::Outgoing& outgoing);
  // Returns the size of the chunk; zero at the end of the round.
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
  OwnWrites::TopicId topic_;
  std::optional<Step> step_;
  std::pair<Index, Instant> last_freeze_;  // its step and its time
  Instant paused_until_;
  MoveMeter meter_{node_};
  StepChooser chooser_{node_, links_, meter_};
  MovePace pace_;
  std::uint64_t client_requests_ = 0;   // of both shards, at the last chunk
  std::uint64_t bytes_per_second_ = 0;  // the highest rate of a single chunk
};

}  // namespace holdfast::node
