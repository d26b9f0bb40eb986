#pragma once

#include <deque>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "raft/messages.hpp"

namespace holdfast::raft {

// The log of a node: all entries after `base`. The base and the entries before it are in a
// snapshot. To save memory, the oldest entries can be evicted. The log then knows only their terms
// and about how many bytes they take, and their payloads must be read from the disk.
//
// Invariants: indexes have no gap; terms never fall; memory_bytes_ is the sum of the cost() of the
// entries in memory.
class Log {
 public:
  explicit Log(Position base = {}, std::vector<Entry> entries = {})
      : Log(base, {}, std::move(entries)) {}
  Log(Position base, std::span<const EntriesOnDisk> evicted, std::vector<Entry> entries);

  Position base() const { return base_; }
  Index first_index() const { return base_.index.next(); }
  // The first entry that is not evicted; last_index() + 1 if there is none.
  Index first_in_memory() const { return first_in_memory_; }
  Index last_index() const { return first_in_memory_.plus(entries_.size()).prev(); }
  Term last_term() const { return runs_.empty() ? base_.term : runs_.back().term; }
  Position last() const { return {last_index(), last_term()}; }
  // Returns nullopt if the index is after the end or before the base, or if it is the base and its
  // term is not known. Index 0 has term 0; it is the base of a log that still has its first entry.
  std::optional<Term> term_at(Index index) const;
  bool contains(Position entry) const {
    return entry.index > base_.index && term_at(entry.index) == entry.term;
  }
  // The last entry of the same term as this one. REQUIRES: the log has this entry.
  Index last_of_term(Index index) const;
  // REQUIRES: these entries are in memory.
  const Entry& at(Index index) const;
  std::span<const Entry> from(Index index) const;
  // The size of all entries: their payloads, and sizeof(Entry) for each. Evicted entries are
  // counted in groups of about 1 MiB, so the result may be too high by a part of a group.
  std::size_t bytes() const { return evicted_bytes_ + memory_bytes_; }
  std::size_t memory_bytes() const { return memory_bytes_; }
  // The first of the entries up to `last` that together take at most `bytes_max` bytes. A group of
  // evicted entries is included as a whole or not at all.
  Index first_within(std::size_t bytes_max, Index last) const;
  static std::size_t cost(const Entry& entry) { return entry.payload.size() + sizeof(Entry); }

  void append(Entry entry);
  // REQUIRES: `index` is after the base.
  void truncate_from(Index index);
  // Evicts the oldest entries, up to `last` at most, if all entries in memory take clearly more
  // than `bytes_max` bytes. Returns the evicted ones, as compact_to() does.
  std::vector<Entry> evict(Index last, std::size_t bytes_max);
  // Drops the entries up to `index`, which becomes the base, and returns those that were in memory:
  // to free millions of entries takes long, so the caller decides when. REQUIRES: `index` is at
  // most last_index().
  std::vector<Entry> compact_to(Index index);
  // Drops all entries, and returns those that were in memory. The log continues after `base`.
  std::vector<Entry> reset(Position base);

  // The terms of the entries up to `last`, newest first, at most kTermRunsMax of them. The oldest
  // run may have begun before the base.
  std::vector<TermRun> runs_until(Index last) const;
  // Compares this log with another one, whose terms up to `last` are `runs`. Returns the last index
  // at which both have the same term, or the index before the oldest run if there is none. Entries
  // before the base cannot be compared; a result there only means that the peer needs a snapshot.
  Index last_common(Index last, std::span<const TermRun> runs) const;

  bool operator==(const Log&) const = default;
  // See Core::describe.
  template <class Visitor>
  void describe(Visitor& visit) const {
    visit(base_, first_in_memory_, runs_, entries_);
  }

 private:
  // Consecutive evicted entries.
  struct Evicted {
    Index first;
    std::size_t bytes = 0;
    bool operator==(const Evicted&) const = default;
  };
  // The run that holds `index`; first_index() <= index <= last_index().
  std::size_t run_of(Index index) const;
  // Removes the first `count` entries in memory, and returns them.
  std::vector<Entry> take_front(std::size_t count);

  Position base_;
  std::deque<Evicted> evicted_;  // oldest first
  Index first_in_memory_;        // the index of entries_[0]
  std::vector<Entry> entries_;
  std::vector<TermRun> runs_;  // the terms of all entries, oldest first
  std::size_t evicted_bytes_ = 0;
  std::size_t memory_bytes_ = 0;
};

}  // namespace holdfast::raft
