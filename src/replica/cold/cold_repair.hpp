#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "raft/core.hpp"
#include "replica/cold/value_donor.hpp"
#include "replica/core/output.hpp"

namespace holdfast::replica {

// Gets the cold values and parts that this node can't read from its peers, and answers their
// requests.
//
// A log entry that needs such a value halts this node: it still stores entries and votes, but
// applies nothing. The peers may no longer have the value, because they have applied that entry
// already. So a node that stays halted tells the leader, which sends it a snapshot. A halted leader
// transfers its leadership.
class ColdRepair {
 public:
  // How much memory there is for repaired values, which stay in memory until they are cooled.
  enum class Room : std::uint8_t {
    kAmple,  // each answer makes room for another request
    kShort,  // cooling is behind, so only a few values are asked for in each resend_interval
    kNone,   // cooling has stopped, so values are asked for only during a halt
  };

  // The references must outlive this object. `loaded` may be null.
  ColdRepair(const Config& config, raft::Core& core, kv::StateMachine& machine, Output& output,
             std::shared_ptr<kv::LoadedValues> loaded)
      : config_(config),
        core_(core),
        machine_(machine),
        output_(output),
        loaded_(std::move(loaded)),
        donor_(machine, output) {}

  // Must be called after each attempt to apply an entry, and when the state was replaced.
  void note_halt(Instant now);
  bool is_halted() const { return halt_.has_value(); }
  // The next attempt to apply an entry must wait until this time.
  Instant retry_at() const { return halt_ ? halt_->retry_at : Instant(); }
  bool is_idle() const {
    return damaged_.empty() && halted_peers_.empty() && !halt_ && donor_.is_idle();
  }
  bool has_damage() const { return !damaged_.empty(); }
  // Whether the write may reach a damaged part although it does not name its cells.
  bool may_halt_at(const kv::Call& write) const;

  // The values that are asked for at once may total `window_bytes`, or be a single one.
  void set_room(Room room, std::uint64_t window_bytes) {
    room_ = room;
    window_bytes_ = window_bytes;
  }
  // To be called in each turn in which the node has its keys.
  void step(Instant now);
  // The last argument of these two is set for a part.
  void receive(NodeId from, const wire::ValueRequest& request,
               std::optional<kv::WantedRecord::Distances> part = {});
  void receive(Instant now, const wire::ValueCopy& copy, std::optional<std::uint64_t> digest = {});
  void receive(Instant now, NodeId from, const wire::Report& report);
  void add_to(wire::Report& report, Instant now, bool is_complete) const;
  // Returns the peers that need a snapshot, each with the entry that it must include.
  const std::map<NodeId, Index>& halted_peers() const { return halted_peers_; }
  Instant next_deadline() const;
  void describe(TieringStatus& status) const;

 private:
  struct Halt {
    Index entry;
    Instant since;
    Instant retry_at;
    bool is_logged = false;
  };

  using DamageId = std::pair<std::string, std::optional<std::uint64_t>>;  // a part's digest

  void take_damage(Instant now);
  void forget_repaired();
  void ask_for(const kv::WantedRecord& wanted);
  void log_passing_failure(Instant now, const kv::DamagedValue& value);
  void ask_for_more();
  void escalate_halt(Instant now);
  bool is_halted_for_long(Instant now) const;

  const Config& config_;
  raft::Core& core_;
  kv::StateMachine& machine_;
  Output& output_;
  std::shared_ptr<kv::LoadedValues> loaded_;
  ValueDonor donor_;
  std::map<DamageId, kv::DamagedValue> damaged_;
  DamageId last_asked_;  // the requests cycle through the keys of damaged_
  // The weights of the values that were asked for since the last round began, and have not arrived.
  std::map<DamageId, std::uint64_t> asked_;
  Room room_ = Room::kAmple;
  std::uint64_t window_bytes_ = 8 << 20;
  Instant ask_at_;   // when the next round begins
  Instant log_at_;   // no further damage is logged before this time
  Instant warn_at_;  // the same for failures that are no damage
  std::uint64_t repaired_ = 0;
  std::optional<Halt> halt_;
  std::map<NodeId, Index> halted_peers_;
  std::map<NodeId, Instant> halts_end_;  // when each peer's report of a halt expires
};

}  // namespace holdfast::replica
