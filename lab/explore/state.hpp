#pragma once

#include <array>
#include <cstdint>

#include "explore/bounds.hpp"

namespace holdfast::explore {

// References to what a Universe stores.
enum class NodeRef : std::uint32_t {};
enum class SnapshotRef : std::uint32_t {};
enum class MessageRef : std::uint32_t { kNone = UINT32_MAX };

// The term of a committed entry, and the term in which it was committed.
struct CommittedEntry {
  std::uint8_t term = 0;  // 0: no entry
  std::uint8_t committed_in = 0;
  bool operator==(const CommittedEntry&) const = default;
};

// The voters of a membership, with one bit for each node from 1. During a joint membership, `votes`
// are the new voters and `voted` the old ones.
struct Voters {
  std::uint8_t votes = 0;
  std::uint8_t voted = 0;
  bool operator==(const Voters&) const = default;
};

// How often each event has happened. Bounds limits these numbers.
struct EventCounts {
  std::uint8_t proposals = 0;
  std::uint8_t crashes = 0;
  std::uint8_t duplicates = 0;
  std::uint8_t reads = 0;
  std::uint8_t transfers = 0;
  std::uint8_t changes = 0;
  std::uint8_t snapshots = 0;
  std::uint8_t put_backs = 0;
};

// The state of a cluster, with those facts about its past that are needed to check it later. It is
// small and has no pointers, because millions of states wait to be explored.
struct State {
  std::array<NodeRef, kNodesMax> nodes{};               // by id, from 1
  std::array<MessageRef, kMessagesMax> messages{};      // in flight, ascending; the rest is kNone
  std::array<std::uint8_t, kTermsMax> leader_of{};      // by term, from 1: the node that was leader
  std::array<CommittedEntry, kEntriesMax> committed{};  // the committed entries, by index from 1
  Voters voters;                                        // of the committed membership
  EventCounts counts;
};

}  // namespace holdfast::explore
