#pragma once

#include <optional>
#include <string>
#include <vector>

#include "raft/messages.hpp"

namespace holdfast::raft {

// One batch of writes. The caller makes batches durable in the order of their tickets, and then
// passes the newest durable ticket to Core::persisted. It need not delay any message for that (see
// Durability).
struct Persist {
  Ticket ticket;
  std::optional<HardState> hard_state;
  // Remove all entries: the log continues after this one, the last entry of a durable snapshot. To
  // be done before `entries` are written.
  std::optional<Position> reset = {};
  // These entries have the indexes `first`, `first`+1, … and replace everything in the log from
  // `first` on. `first` is zero if there are none; the log then stays as it is.
  Index first;
  std::vector<Entry> entries;
  // Entries before this index are in a durable snapshot and are never needed again. The disk may
  // drop them at any time. Zero: no change.
  Index first_needed = {};
  // The log is committed up to this index once the whole batch is written. Before that, the disk
  // may have other entries there. The index is not worth a write of its own, so the disk may ignore
  // it. It is zero before Core::log_commits().
  Index committed = {};
};

// Writes a batch to a disk that exists in memory only, for tests and simulations. The caller
// manages the snapshot itself.
void write(const Persist& batch, Restored& disk);

struct Committed {
  Index index;
  Entry entry;
};

// A read that Core::read started may be answered as soon as entry `index` is applied. If another
// node leads, `time_ms` is what the caller of its core wrote into the ReadIndexResponse.
struct ReadGranted {
  std::uint64_t read_id = 0;
  Index index;
  std::uint64_t time_ms = 0;
};

// Entries that are only on disk. A leader must send them to `peer`; if `peer` is the node itself,
// it has restarted and must apply them. The caller loads them from the log, and gives them to
// Core::entries_loaded(). They are durable. On disk there may be other entries at these indexes
// that were overwritten; those have other terms.
struct LoadEntries {
  NodeId peer;
  Index first;
  Index last;
  Term term;                  // of all these entries
  std::size_t bytes_max = 0;  // the first entries of about this size are enough
};

// The tasks that a Core gives its caller after a turn. The order of the fields does not matter, but
// the order within each field does.
struct Effects {
  std::vector<Persist> persist;
  std::vector<Envelope> messages;
  std::vector<Committed> committed;
  std::vector<ReadGranted> reads_granted;
  std::vector<std::uint64_t> reads_refused;  // ask again with a new read_id
  std::vector<std::string> trace;            // one line for each important decision
  std::vector<std::string> warnings;         // for the operator
  std::vector<LoadEntries> loads;            // at most one for each peer is under way
  // Entries that the log has removed from memory. To free millions of them takes long, so it is
  // better done on another thread.
  std::vector<std::vector<Entry>> dropped;
};

}  // namespace holdfast::raft
