#pragma once

#include <cstddef>

namespace holdfast::explore {

inline constexpr std::size_t kNodesMax = 5;
inline constexpr std::size_t kTermsMax = 8;
inline constexpr std::size_t kEntriesMax = 8;  // entries of the longest possible log
inline constexpr std::size_t kMessagesMax = 6;

// The limits of an exploration. Everything that can happen within these limits is explored.
struct Bounds {
  std::size_t nodes = 3;
  std::size_t terms = 2;     // the highest term
  std::size_t messages = 3;  // in flight at once; see Model for what happens to more
  std::size_t writes = 1;    // unfinished in one disk; if there are more, the oldest ones finish
  std::size_t entries = 1;   // in one AppendRequest
  bool pre_votes = false;    // if false, a candidate gets its pre-votes at once

  // How often these events can happen in the whole cluster.
  std::size_t proposals = 1;
  std::size_t crashes = 1;
  std::size_t duplicates = 0;
  std::size_t reads = 0;
  std::size_t transfers = 0;
  std::size_t changes = 0;    // of the membership, to any set of voters
  std::size_t snapshots = 0;  // each can be sent and installed any number of times
  std::size_t put_backs = 0;  // a disk is copied, and later put back to that copy

  std::size_t voters = kNodesMax;  // this many nodes are members at the start
  bool learners = false;           // a change makes all nodes that get no vote learners
};

// Returns the length of the longest possible log: one entry for each term and for each proposal,
// and two entries for each membership change.
constexpr std::size_t longest_log(const Bounds& bounds) {
  return bounds.terms + bounds.proposals + 2 * bounds.changes;
}

}  // namespace holdfast::explore
