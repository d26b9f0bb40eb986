#pragma once

#include <variant>
#include <vector>

#include "raft/types.hpp"

namespace holdfast::raft {

// The messages of the Raft protocol. `term` is the sender's term unless a comment says otherwise.

// RequestVote (Raft §5.2). With `pre` it is a pre-vote (Thesis §9.6), which asks whether the sender
// would win an election.
struct VoteRequest {
  Term term{};  // pre-vote: the term in which the sender would campaign, which is its own plus one
  Index last_index{};
  Term last_term{};
  bool pre = false;
  bool forced = false;  // leadership transfer: vote even if a leader is alive (Thesis §3.10)

  bool operator==(const VoteRequest&) const = default;
};

struct VoteResponse {
  Term term{};  // granted pre-vote: the term of the request, not the voter's own
  bool pre = false;
  bool granted = false;
  bool is_suspect = false;  // see Restored::suspicion

  bool operator==(const VoteResponse&) const = default;
};

// AppendEntries (Raft §5.3). `entries` follow the entry at `prev_index`, whose term is `prev_term`.
// If there are none, the message only asks whether the logs match there.
struct AppendRequest {
  Term term{};
  Index prev_index{};
  Term prev_term{};
  Index commit{};
  std::vector<Entry> entries{};

  bool operator==(const AppendRequest&) const = default;
};

struct AppendResponse {
  Term term{};
  bool accepted = false;
  Index match{};  // accepted: up to here the log is equal to the leader's, and on disk

  // Refused: `rejected` is the request's prev_index. `runs` are the terms of the sender's log up to
  // `last`, newest first, each with its first index; `last` is at most prev_index. With them the
  // leader finds the last common entry in one round trip. (Raft §5.3 sends only the first of these
  // pairs, and needs a round trip for each conflicting term.)
  Index rejected{};
  Index last{};
  std::vector<TermRun> runs{};

  bool operator==(const AppendResponse&) const = default;
};
inline constexpr std::size_t kTermRunsMax = 64;  // in one AppendResponse

// Prevents elections, distributes the commit index and confirms leadership for reads. It is not an
// AppendRequest, so that it never waits behind entries, neither on the network nor for the disk.
struct Heartbeat {
  Term term{};
  Index commit{};  // at most the last entry that this peer has acknowledged
  Round round{};

  bool operator==(const Heartbeat&) const = default;
};

struct HeartbeatResponse {
  Term term{};
  Round round{};       // of the heartbeat that this message answers
  Index received{};    // up to here the log is equal to the leader's, maybe not yet on disk
  Duration promise{};  // lease: no vote and no campaign for this long after that heartbeat

  bool operator==(const HeartbeatResponse&) const = default;
};

// A follower asks the leader for a read index, for reads of its own clients (Thesis §6.4).
struct ReadIndexRequest {
  Term term{};
  std::uint64_t read_id = 0;

  bool operator==(const ReadIndexRequest&) const = default;
};

struct ReadIndexResponse {
  Term term{};
  std::uint64_t read_id = 0;
  bool granted = false;
  Index index{};
  std::uint64_t time_ms = 0;  // filled in by the caller of the leader's core: see ReadGranted

  bool operator==(const ReadIndexResponse&) const = default;
};

// Tells the target of a leadership transfer to campaign at once (Thesis §3.10).
struct TimeoutNow {
  Term term{};

  bool operator==(const TimeoutNow&) const = default;
};

// The leader tells the receiver that it was removed, by a membership that is committed.
struct Removed {
  Term term{};

  bool operator==(const Removed&) const = default;
};

// A node tells its leader that its disk was put back; see suspects.cpp.
struct SuspicionRequest {
  Term term{};
  std::uint64_t number = 0;  // see Restored::suspicion

  bool operator==(const SuspicionRequest&) const = default;
};

struct SuspicionResponse {
  Term term{};
  std::uint64_t number = 0;  // of the request
  Index clearing{};          // the receiver counts again when it has committed this entry

  bool operator==(const SuspicionResponse&) const = default;
};

using Message = std::variant<VoteRequest, VoteResponse, AppendRequest, AppendResponse, Heartbeat,
                             HeartbeatResponse, ReadIndexRequest, ReadIndexResponse, TimeoutNow,
                             Removed, SuspicionRequest, SuspicionResponse>;

struct Envelope {
  NodeId from{};
  NodeId to{};
  Message message{};

  bool operator==(const Envelope&) const = default;
};

}  // namespace holdfast::raft
