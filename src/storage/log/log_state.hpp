#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string_view>
#include <vector>

#include "raft/types.hpp"

namespace holdfast::storage {

// The end of the log before a segment, as the segment's header stores it.
struct LogSummary {
  raft::HardState hard_state;
  Index next = Index(1);  // index of the next entry
  Term last_term;         // term of the last entry; zero if there is none

  bool operator==(const LogSummary&) const = default;
};

// The term, the vote and the terms of all entries in a log. It checks every record before it is
// written, and again when it is read, against the rules of the log:
//   1. The term never decreases. A vote does not change within its term. The position from which
//      the node votes (HardState::votes_from) never moves back.
//   2. Entries follow each other without a gap, and their terms never decrease.
//   3. No entry has a higher term than the node.
//   4. A reset names the entry after which the log continues. Its term keeps rule 3.
//   5. A commit index is not beyond the end of the log.
//
// The log has the entries after base(). If segments were dropped at the front, reading begins with
// a later segment. Its entries may replace some that were in dropped segments. The base then moves
// back to the entry before them, whose term is unknown (zero).
class LogState {
 public:
  LogState() = default;
  // The log before a segment whose predecessors were dropped.
  explicit LogState(const LogSummary& start)
      : summary_(start), base_{start.next.prev(), start.last_term} {}

  // If a rule is broken, each returns an error that names it, and changes nothing.
  [[nodiscard]] std::expected<void, std::string_view> apply(const raft::HardState& next);
  [[nodiscard]] std::expected<void, std::string_view> apply(Index first,
                                                            std::span<const raft::Entry> entries);
  // Removes all entries. The next entry is the one after `last`.
  [[nodiscard]] std::expected<void, std::string_view> reset(raft::Position last);
  // Notes that the entries up to `index` are committed. A lower index than before has no effect.
  [[nodiscard]] std::expected<void, std::string_view> commit(Index index);

  const LogSummary& summary() const { return summary_; }
  raft::Position base() const { return base_; }
  // The commit index never covers an entry that was appended after the call of commit().
  Index committed() const { return committed_; }

 private:
  Term term_before(Index index) const;

  LogSummary summary_;
  raft::Position base_;  // the entry before the first one in the log
  std::vector<raft::TermRun> runs_;
  // A segment's header needs no commit index. A record commits no entry of a later segment, and a
  // segment is dropped only if a snapshot has its entries.
  Index committed_;
};

}  // namespace holdfast::storage
