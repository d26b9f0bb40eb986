// Detects a leader that lacks committed entries. Raft makes that impossible (§5.4.3), unless a
// voter's disk was reset to an earlier state. This node may then have the last copy of those
// entries, so it must not let the leader overwrite them.

#include <algorithm>
#include <iterator>

#include "raft/core.hpp"

namespace holdfast::raft {

namespace {

constexpr std::ptrdiff_t kSnapshotTermsMax = 1024;

// Returns the term of the entry at `index`, or nullopt if that entry precedes the first TermRun.
std::optional<Term> term_in(std::span<const TermRun> runs, Index index) {
  const auto later = std::ranges::upper_bound(runs, index, {}, &TermRun::first);
  if (later == runs.begin()) return std::nullopt;
  return std::prev(later)->term;
}

}  // namespace

Position Core::last_committed() const {
  const Index index = std::max(commit_index_, committed_before_);
  return {index, log_.term_at(index).value_or(Term())};
}

std::vector<TermRun> Core::terms_until(Index index) const {
  std::vector<TermRun> terms = snapshot_terms_;
  if (terms.empty() && snapshot_.index) terms.push_back({snapshot_.term, snapshot_.index});
  for (Index at = snapshot_.index.next(); at <= index; at = log_.last_of_term(at).next()) {
    const Term term = log_.term_at(at).value_or(Term());
    if (terms.empty() || terms.back().term < term) terms.push_back({term, at});
  }
  terms.erase(terms.begin(), terms.end() - std::min(std::ssize(terms), kSnapshotTermsMax));
  return terms;
}

// Whether this node's entry at `theirs.index` is known to have a term other than `theirs.term`.
// REQUIRES: that index is committed.
bool Core::differs(Position theirs) const {
  auto own = log_.term_at(theirs.index);
  if (!own) own = term_in(snapshot_terms_, theirs.index);
  // If our entry's term is no longer known, the entry precedes the log's base. Terms never decrease
  // along a log, so its term was at most that of the base.
  return own ? *own != theirs.term : theirs.term > log_.base().term;
}

bool Core::conflicts_with(Position committed) const {
  if (!committed.term) return false;
  const Position own = last_committed();
  return committed.index <= own.index ? differs(committed) : committed.term < own.term;
}

bool Core::contradicts(const AppendRequest& request) const {
  const Index committed = std::max(commit_index_, committed_before_);
  Index index = request.prev_index;
  if (index <= committed && differs({index, request.prev_term})) return true;
  for (const Entry& entry : request.entries) {
    if (++index > committed) break;
    if (differs({index, entry.term})) return true;
    // Compare the contents too. A voter whose disk was reset to an earlier state may have voted
    // twice, so two leaders may have written different entries with the same index and term.
    if (index >= log_.first_in_memory() && log_.at(index) != entry) return true;
  }
  return false;
}

bool Core::accepts(const SnapshotMeta& snapshot) {
  const Position committed = last_committed();
  const auto differs_if_committed = [&](Position theirs) {
    return theirs.index <= committed.index && differs(theirs);
  };
  bool lacks = differs_if_committed(snapshot.last) ||
               std::ranges::any_of(snapshot.terms, [&](const TermRun& run) {
                 return differs_if_committed({run.first, run.term});
               });
  if (snapshot.last.index > committed.index) {
    const auto theirs = term_in(snapshot.terms, committed.index);
    lacks |= theirs ? *theirs != committed.term : snapshot.last.term < committed.term;
  }
  is_contradicted_ |= lacks;
  return !lacks;
}

}  // namespace holdfast::raft
