#pragma once

#include <deque>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/request/key_reach.hpp"
#include "raft/core.hpp"
#include "replica/cold/value_loader.hpp"
#include "replica/core/types.hpp"

namespace holdfast::replica {

// Fetches the cold values of the requests in the log. It begins as soon as an entry is appended, so
// the reads overlap with the commit. If a value is still missing when its request is due, the entry
// pauses, and the node goes on with its other work.
class LogPrefetcher {
 public:
  // The arguments must outlive this object.
  LogPrefetcher(const Config& config, const raft::Core& core, const kv::StateMachine& machine,
                const LoadLimits& limits)
      : config_(config),
        core_(core),
        machine_(machine),
        loader_(machine, limits, ValueLoader::For::kWrites) {}

  bool is_needed() const { return loader_.is_needed(); }
  // Called before a request is executed. Returns true if its entry must pause until resume_at().
  bool must_wait(Instant now, const kv::Call& request);
  // When entries may be applied again, unless the values arrive earlier. The time may be past.
  Instant resume_at() const { return wait_ends_ && !has_values() ? *wait_ends_ : Instant(); }

  // The request that is being executed has found that it needs these records. Returns true if it
  // must be undone, and wait for them. So far it has reported `events` to the node.
  bool postpone(Instant now, std::span<const kv::ColdValue> records, std::size_t events);
  // The events that earlier attempts at the current request have reported.
  std::size_t reported_events() const { return postponed_ ? postponed_->events : 0; }
  void request_done() { postponed_.reset(); }

  // Releases the values of executed requests, and fetches those of later ones. `committed` are the
  // entries that the core has handed out, and that are not applied yet.
  void end_turn(std::span<const raft::Committed> committed);

 private:
  // A log entry, and kv::EntryRequests::position() in it.
  using Place = std::pair<Index, std::size_t>;
  struct Fetched {
    Place place;
    kv::ValueHold values;
  };

  struct Postponed {
    kv::ValueHold records;
    int times = 0;
    std::size_t events = 0;
  };

  bool has_values() const {
    return due_.is_complete() && (!postponed_ || postponed_->records.is_complete());
  }
  bool is_examined_entry_replaced() const;
  bool examine_next_entry(std::span<const raft::Committed> committed);

  const Config& config_;
  const raft::Core& core_;
  const kv::StateMachine& machine_;
  ValueLoader loader_;
  kv::ValueHold due_;                 // the values of the request that is executed next
  std::optional<Instant> wait_ends_;  // nullopt unless that request has paused its entry
  std::optional<Postponed> postponed_;
  std::uint64_t hot_requests_ = 0;  // executed since the last one that needed a cold value
  std::deque<Fetched> ahead_;
  Index examined_;  // the entry in which the look-ahead is, or which it has finished
  Term examined_term_;
  Payload payload_;
  kv::EntryRequests requests_;           // the rest of payload_
  std::vector<std::string_view> words_;  // a scratch buffer
};

}  // namespace holdfast::replica
