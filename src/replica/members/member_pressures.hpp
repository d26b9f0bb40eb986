#pragma once

#include <map>
#include <optional>

#include "raft/core.hpp"
#include "replica/core/types.hpp"
#include "wire/messages.hpp"

namespace holdfast::replica {

// Knows how well each member keeps up with data tiering, and from that which writes this node may
// submit. A logged write can't be refused any more, so its cost must be met before the log.
//
// This node's own trouble always counts for its own clients. That of the others counts only if no
// quorum is free of it. A minority falls behind instead, and catches up later.
class MemberPressures {
 public:
  // The arguments must outlive this object.
  MemberPressures(const Config& config, raft::Core& core, const kv::StateMachine& machine)
      : config_(config), core_(core), machine_(machine) {}

  void receive(Instant now, NodeId peer, const wire::Report& report);
  void add_to(wire::Report& report, bool is_complete);  // see Replica::take_report()
  // To be called in each turn while tiering is active. `own` is this node's CoolingPlanner's.
  // `may_lag` says whether only tiering can keep this node from applying committed entries.
  void step(Instant now, ColdPressure own, bool may_lag);

  bool holds_writes() const { return is_at(ColdPressure::kBehind); }
  bool is_exhausted() const { return is_at(ColdPressure::kExhausted); }
  // Whether the values that are hot here may be cold at a member whose memory is at stake.
  bool counts_hot_values() const {
    return quorum_ >= ColdPressure::kFailing && core_.membership().members.size() > 1;
  }
  // Returns the reply to a client's write if the memory has no room for the values that it needs.
  std::optional<kv::Reply> refuse(const kv::Call& write) const {
    return is_exhausted() ? refuse_exhausted(write) : std::nullopt;
  }

 private:
  struct Told {
    ColdPressure pressure = ColdPressure::kNone;
    Instant until;
  };

  bool is_at(ColdPressure pressure) const { return own_ == pressure || quorum_ == pressure; }
  std::optional<ColdPressure> pressure_of(NodeId node) const;  // nullopt if it is silent
  bool lags(Instant now);
  void maybe_transfer_leadership(Instant now);
  std::optional<kv::Reply> refuse_exhausted(const kv::Call& write) const;

  const Config& config_;
  raft::Core& core_;
  const kv::StateMachine& machine_;
  std::map<NodeId, Told> peers_;
  ColdPressure own_ = ColdPressure::kNone;
  ColdPressure reported_ = ColdPressure::kNone;
  ColdPressure quorum_ = ColdPressure::kNone;  // the lowest that a quorum does not exceed
  Index committed_;                            // as of `committed_at_`
  Instant committed_at_;
  Instant next_transfer_;
};

}  // namespace holdfast::replica
