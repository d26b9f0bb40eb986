#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "raft/membership.hpp"

namespace holdfast::raft {

enum class EntryKind : std::uint8_t {
  kNoop = 0,        // the empty entry that begins a leader's term (Raft §8)
  kCommand = 1,     // bytes for the state machine
  kMembership = 2,  // an encoded Membership, in force as soon as it is in a log (Raft §6)
};

// Returns nullopt if no kind has this number.
constexpr std::optional<EntryKind> entry_kind(std::uint8_t number) {
  if (number > static_cast<std::uint8_t>(EntryKind::kMembership)) return std::nullopt;
  return static_cast<EntryKind>(number);
}

// One entry of the log. Its index follows from its position in the log, so it is not stored here.
struct Entry {
  Term term;
  EntryKind kind = EntryKind::kCommand;
  Payload payload;

  bool operator==(const Entry&) const = default;
};

// Identifies an entry. The term is zero if it is not known any more, or if the index is zero too.
struct Position {
  Index index;
  Term term;

  auto operator<=>(const Position&) const = default;
};

// The entries of one term are contiguous in a log. This is where they begin.
struct TermRun {
  Term term{};
  Index first{};

  bool operator==(const TermRun&) const = default;
};

// Whether a log that ends with `last` is at least as up-to-date as one that ends with `with` (Raft
// §5.4.1).
constexpr bool is_up_to_date(const Position& last, const Position& with) {
  return last.term > with.term || (last.term == with.term && last.index >= with.index);
}

// The state that must survive a crash, besides the log ("persistent state" in figure 2 of the Raft
// paper).
struct HardState {
  Term term;
  NodeId voted_for;
  // Only for a node that joined without data; zero otherwise. Such a node may have been a member
  // before and have forgotten entries that it had acknowledged. A candidate without these entries
  // could win with its vote, and committed data would be lost. So the node votes for no log, not
  // even its own, that is less up-to-date than this position: the index up to which a leader had
  // committed entries after the node was added, and the term of that leader.
  Position votes_from = {};

  // The value of `votes_from` while the node waits for the reply to its request to join. It votes
  // for no log at all then.
  static constexpr Position kJoining = {Index(UINT64_MAX), Term(UINT64_MAX)};
  bool is_joining() const { return votes_from == kJoining; }
  bool has_voted(Term in, NodeId candidate) const { return term == in && voted_for == candidate; }
  bool operator==(const HardState&) const = default;
};

// A snapshot holds the state after the entry `last`. The core needs to know only this about it.
struct SnapshotMeta {
  Position last;
  Membership membership;  // in force after `last`
  // The newest terms of the entries up to `last`, oldest first; see Core::accepts(). May be empty.
  std::vector<TermRun> terms = {};

  bool operator==(const SnapshotMeta&) const = default;
};

// Consecutive entries of one term that are only on disk.
struct EntriesOnDisk {
  static constexpr std::size_t kBytesMax = 1 << 20;  // no further entry is added beyond this size

  Position last;
  std::size_t bytes = 0;  // see Log::cost()
};

// The state that a node has read from its disk at the start. The core begins with it.
//
// The log consists of `on_disk` and then `entries`, without a gap after `base`. It may be larger
// than the data, so a node keeps only its end in memory, and loads the rest when it applies it.
struct Restored {
  HardState hard_state;
  // The newest snapshot, if there is one. If its membership is empty, Config::voters are used.
  SnapshotMeta snapshot = {};
  Position base = {};  // the entry before the log's first; not after the snapshot's last
  std::vector<EntriesOnDisk> on_disk = {};
  std::map<Index, Entry> memberships_on_disk = {};  // the membership entries in `on_disk`
  std::vector<Entry> entries;
  Position committed = {};  // Core::last_committed() of an earlier process, if that has stored it
  // The highest Persist::committed that the disk has kept. It is at most last_index().
  Index logged_commit = {};
  // Not zero if the caller knows that this disk was put back to an earlier state. The node is then
  // a suspect (see suspects.cpp), and must be started with the same number until
  // Core::is_suspect() has become false. If the disk is put back again, the number must be another.
  std::uint64_t suspicion = 0;

  Index first_in_memory() const {
    return (on_disk.empty() ? base : on_disk.back().last).index.next();
  }
  Index last_index() const { return first_in_memory().plus(entries.size()).prev(); }
  // Whether the node belongs to a cluster. The log of each cluster begins with its membership.
  bool has_cluster() const {
    return !snapshot.membership.members.empty() || last_index() > base.index;
  }
};

// The additional time that `bytes` may take on the network before they count as lost. Assumes a
// slow network: 2 MB/s, as when six peers share a link of 100 Mbit/s. Waiting too long costs
// little, because a connection that loses messages also breaks, and then they are repeated at once.
constexpr Duration travel_time(std::size_t bytes) {
  constexpr std::size_t kBytesPerMicrosecond = 2;
  return Duration(static_cast<Duration::rep>(bytes / kBytesPerMicrosecond));
}

// The settings of a Core. Only `lease_reads` and `log_memory_bytes` can change while it runs.
struct Config {
  NodeId id;
  std::vector<NodeId> voters;  // the first members; used only if the disk has no membership

  // A follower asks for pre-votes when it has heard from no leader for a random time between these
  // two. The minimum has two more uses: a node refuses to vote for this long after a message from a
  // leader, and a leader steps down after this long without answers from a majority.
  Duration election_timeout_min = std::chrono::milliseconds(300);
  Duration election_timeout_max = std::chrono::milliseconds(600);
  Duration heartbeat_interval = std::chrono::milliseconds(60);
  // Replaces the election timeout when the leader is known to be dead (Core::peer_lost). The
  // minimum gives all nodes time to notice it; the random part lets one of them be the first to
  // campaign.
  Duration peer_lost_wait_min = std::chrono::milliseconds(2);
  Duration peer_lost_wait_max = std::chrono::milliseconds(15);
  // How long the only voter waits after its start, before it elects itself.
  Duration only_voter_wait = {};

  // Reads by lease (Thesis §6.4.1). With each answer to a heartbeat a node promises not to vote for
  // election_timeout_min, even if it restarts. While a majority has promised this, the leader
  // answers reads without asking the others. This is safe only if the speeds of the nodes' clocks
  // differ by at most `lease_drift_percent`, and if no clock stops while the others run, as that of
  // a suspended virtual machine does.
  bool lease_reads = false;
  unsigned lease_drift_percent = 10;

  // Limits of one AppendRequest, and of all requests to a peer that are not acknowledged yet. A
  // single entry is always sent, however large it is.
  std::size_t append_entries_max = 512;
  std::size_t append_bytes_max = 1 << 20;
  std::size_t window_messages = 64;
  std::size_t window_bytes = 16 << 20;

  // A voter that the majority did not need for the last commit gets new entries at most once in
  // this time, so that it stores several with one sync; see Core::is_spare().
  Duration spare_interval = {};

  // See Core::is_disk_behind().
  std::size_t unwritten_bytes_max = 64 << 20;

  // One turn hands out about this many bytes of committed entries. So a node that replays a long
  // log still answers its peers in between.
  std::size_t committed_bytes_max = 8 << 20;

  // How much of the log before a snapshot's end is kept, for followers that are a little behind.
  std::size_t log_tail_bytes = 16 << 20;

  // How much of the log stays in memory. Older entries are only on disk, and a leader must load
  // them for a follower that needs them (Effects::loads). New entries stay in memory until they
  // are durable and committed.
  std::size_t log_memory_bytes = 8 << 20;

  std::uint64_t seed = 1;  // for the random part of the timeouts

  // An earlier process may have made promises, although `lease_reads` is false now.
  bool lease_reads_may_change = false;

  // A leader whose disk has finished no write for this long transfers its leadership.
  Duration disk_stall_max = std::chrono::seconds(5);
  // A leader steps down if it has uncommitted entries, and has committed none for this long.
  Duration commit_stall_max = std::chrono::seconds(10);
  // A leader keeps the log for a peer that is receiving a snapshot, unless that peer is silent for
  // this long. The peer then gets a newer snapshot later.
  Duration snapshot_silence_max = std::chrono::seconds(5);
};

}  // namespace holdfast::raft
