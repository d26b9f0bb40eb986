#pragma once

#include <memory>
#include <optional>

#include "frontend/replies/reply_queue.hpp"
#include "frontend/requests/gate_chain.hpp"
#include "frontend/shared/cold_pace.hpp"
#include "frontend/shared/index_pace.hpp"
#include "kv/store/index_definitions.hpp"

namespace holdfast::frontend {

// Holds a write while the search indexes that it changes are too far behind; see IndexPace. The
// node wakes the connection when it is its turn. A write for another shard is held there instead.
class IndexedWrites final : public HoldReason {
 public:
  static constexpr CallKinds kGuards = calls::kData | calls::kExec;

  IndexedWrites(const kv::StateMachine& machine, IndexPace& pace, const ClientState& client)
      : machine_(machine), pace_(pace), client_(client) {}

  Verdict admit(const ClientCall& call) {
    const bool has_indexes = !machine_.index_definitions().empty();
    return has_indexes && client_.authenticated ? ask_pace(call) : Verdict::pass();
  }
  void note_outcome(const ClientCall& /*call*/, Verdict outcome) {
    if (!demand_) return;
    if (outcome.is_done()) pace_.charge(machine_.indexer(), *demand_);
    demand_.reset();
  }
  bool is_released() const override { return !pace_.is_waiting(client_.id); }

 private:
  Verdict ask_pace(const ClientCall& call);

  const kv::StateMachine& machine_;
  IndexPace& pace_;
  const ClientState& client_;
  std::unique_ptr<kv::IndexDemand> demand_;  // valid from admit() to note_outcome()
};

// Does the same for the cold values that a request needs in the log; see ColdPace.
class ColdWrites final : public HoldReason {
 public:
  static constexpr CallKinds kGuards = calls::kData | calls::kExec;

  ColdWrites(const kv::StateMachine& machine, ColdPace& pace, const ClientState& client,
             const ReplyQueue& replies)
      : machine_(machine), pace_(pace), client_(client), replies_(replies) {}

  Verdict admit(const ClientCall& call) {
    return pace_.is_on() && client_.authenticated ? ask_pace(call) : Verdict::pass();
  }
  void note_outcome(const ClientCall& /*call*/, Verdict outcome) {
    if (!demand_) return;
    if (outcome.is_done()) pace_.charge(*demand_);
    demand_.reset();
  }
  bool is_released() const override { return !pace_.is_waiting(client_.id); }

 private:
  Verdict ask_pace(const ClientCall& call);

  const kv::StateMachine& machine_;
  ColdPace& pace_;
  const ClientState& client_;
  const ReplyQueue& replies_;
  std::optional<kv::ColdDemand> demand_;  // valid from admit() to note_outcome()
};

}  // namespace holdfast::frontend
