#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <tuple>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "raft/messages.hpp"

namespace holdfast::wire {

// Nodes with different versions of the protocol can't work together, so a cluster can't be upgraded
// node by node if this changes. That is seldom necessary: a hello and a report may get further
// fields, and a new kind of message is sent only when newer rules are in force (see kv::kRules).
inline constexpr std::uint16_t kVersion = 6;

// The count that the data folder `directory` keeps for one other member; see node::PutBackWatch.
struct Count {
  std::uint64_t directory = 0;
  std::uint64_t count = 0;

  bool operator==(const Count&) const = default;
  static auto fields(auto& m) { return std::tie(m.directory, m.count); }
};

// The first message in each direction of a peer connection. With it the receiver decides whether
// the two nodes belong together (see node::Peers); if not, it closes the connection and logs why.
// To answer a non-member peer, the node connects to `peer_address`: this is how it reaches a node
// that joins the cluster. Between shards, `from` and `to` have the shards' numbers; see far_node().
struct Hello {
  std::uint16_t version = kVersion;
  NodeId from;
  NodeId to;
  std::uint64_t cluster = 0;    // zero: `from` belongs to no cluster yet
  std::uint64_t directory = 0;  // the id of the data folder of `from`
  // The end of the log when `from` was added with this data folder. Zero if it has had the folder
  // since the cluster began.
  Index added_at;
  // The id of the data folder that `from` expects `to` to have, according to the newest membership
  // in its log, and the index of that membership. Zero: `to` is not a member of it.
  std::uint64_t receiver_directory = 0;
  Index membership_index;
  std::string client_address;  // where `from` serves clients, HOST:PORT
  std::string peer_address;    // where its peers reach it, HOST:PORT
  std::uint64_t unix_ms = 0;   // its wall clock, until the first Report arrives
  // The newest version of the rules for log entries that `from` knows, and the version by which it
  // executes them now; see kv::kRules.
  std::uint32_t rules = 0;
  std::uint32_t rules_in_force = 0;
  // Only if `from` belongs to no cluster yet: the nodes with which it wants to begin one, as given
  // by --cluster, and the number of the backup that its data folder was restored from, or zero.
  std::string first_nodes;
  std::uint64_t backup = 0;
  // The first entry of the cluster is committed, and on the disk of `from`. So the cluster exists
  // for good, and the data folder of `from` belongs to it for good.
  bool is_settled = false;
  // The terms of the entries at `added_at` and `membership_index`.
  Term added_term;
  Term membership_term;
  // These are the addresses of the sentinel port and the replica port of `from`, as HOST:PORT.
  // An address is empty if the node has no such port.
  std::string sentinel_address = {};
  std::string replica_address = {};
  std::string shard_address = {};  // the same for its shard port
  std::string testimony = {};      // for a node of another shard; see node::Testimony
  Count heard = {};                // the last count that `from` has heard from `to`
  raft::Position committed = {};   // see raft::Core::last_committed()

  bool operator==(const Hello&) const = default;
};

// Writes that a follower received from its clients and forwards to the leader, as one kv batch. The
// leader checks the batch before it proposes it. The follower sends the batch again after a leader
// change; it is applied only once.
struct Forward {
  Term term;  // the term in which the receiver is the leader, as far as the sender knows
  Payload batch;
  // From feature::kDatedBatches on, these two date the batch; see node::BatchRound. Otherwise they
  // are zero, and are not sent.
  std::uint64_t round = 0;
  std::uint64_t serial = 0;

  bool operator==(const Forward&) const = default;
};

// A part of a snapshot file, which the leader sends to a follower that needs entries that the
// leader's log no longer has. A chunk without bytes is an offer: the follower answers how many
// bytes of this file it already has.
struct SnapshotChunk {
  Term term;
  raft::Position last;       // the last entry that the snapshot contains
  std::uint64_t number = 0;  // of the snapshot; a random number that tells files apart
  std::uint64_t total = 0;   // size of the file in bytes
  std::uint64_t offset = 0;
  Payload bytes;

  bool operator==(const SnapshotChunk&) const = default;
};

// A follower's answer to a SnapshotChunk.
struct SnapshotAck {
  Term term;
  std::uint64_t number = 0;
  // How many bytes of the file the follower has written, from the beginning on. kRejected if it
  // can't receive the snapshot; the follower's log says why.
  std::uint64_t received = 0;
  static constexpr std::uint64_t kRejected = UINT64_MAX;

  bool operator==(const SnapshotAck&) const = default;
};

// A follower asks for a part of a cold file that the snapshot it has received lists. It gets no
// answer if the part can't be read.
struct ColdFileRequest {
  std::uint64_t file = 0;
  std::uint64_t offset = 0;
  std::uint64_t size = 0;

  bool operator==(const ColdFileRequest&) const = default;
};
struct ColdFileChunk {
  std::uint64_t file = 0;
  std::uint64_t offset = 0;
  Payload bytes;

  bool operator==(const ColdFileChunk&) const = default;
};

// A node asks for a value that it can't read. Only peers that have exactly this value answer.
struct ValueRequest {
  Payload key;
  std::uint64_t digest = 0;  // this and the next three fields form a kv::ValueSummary
  std::uint64_t weight = 0;
  std::uint64_t count = 0;
  std::uint64_t type = 0;

  bool operator==(const ValueRequest&) const = default;
};
// Asks for the cells of a damaged part of a list or stream; see kv::WantedRecord.
struct PartRequest {
  ValueRequest cells;
  std::uint64_t before = 0;
  std::uint64_t after = 0;

  bool operator==(const PartRequest&) const = default;
};
struct ValueCopy {
  Payload key;
  Payload record;

  bool operator==(const ValueCopy&) const = default;
};
struct PartCopy {
  ValueCopy cells;
  std::uint64_t digest = 0;  // of the PartRequest

  bool operator==(const PartCopy&) const = default;
};

// The sender executes a command that takes long, and can neither send nor answer heartbeats.
// Another thread repeats this message meanwhile, so that no election begins. A follower that gets
// it from its leader answers with its own. It only resets timers, so Raft's safety does not depend
// on it.
struct Alive {
  Term term;
  bool leads = false;

  bool operator==(const Alive&) const = default;
};

// A follower's message about its lease for local reads; see docs/internals/local-reads.md. The
// times are those of the follower's clock, and zero if there is none.
struct LeaseRequest {
  Term term;
  std::uint64_t process = 0;  // a random number of the sender's process
  Index received;             // that process has the leader's log up to here, maybe not on disk
  Duration asked_at{};        // zero: the message asks for nothing, and gets no answer
  Duration returned_at{};     // the sender uses no grant for the requests up to this time
  Duration round_trip{};      // of the last request that was answered

  bool operator==(const LeaseRequest&) const = default;
};

// The leader's answer. If it lasts no time, the follower must return its lease. The leader may also
// send that unasked.
struct LeaseGrant {
  Term term;
  std::uint64_t process = 0;  // these two are those of the request
  Duration asked_at{};
  Duration lasts{};  // from `asked_at` on
  Index index = {};  // the lease counts when the follower has this entry
  std::uint64_t cluster_ms = 0;

  bool operator==(const LeaseGrant&) const = default;
};

// The digest of the sender's state after the entry at `index`; see kv::StateMachine. Each node
// tells all others when it passes a checkpoint, so that a damaged state is noticed.
struct StateDigest {
  Index index;
  std::uint64_t digest = 0;

  bool operator==(const StateDigest&) const = default;
  static auto fields(auto& m) { return std::tie(m.index, m.digest); }
};

// A number that has a meaning only within one term.
struct TermCount {
  Term term;
  std::uint64_t count = 0;

  bool operator==(const TermCount&) const = default;
  static auto fields(auto& m) { return std::tie(m.term, m.count); }
};

// How well the sender can serve its clients; see node::PeerMonitor.
struct ServingState {
  Index applied;
  std::uint64_t unapplied = 0;  // entries that it knows to be committed, but has not applied
  bool is_current = false;      // it knows a leader, and has applied the log from before its start
  bool has_listeners =
      false;  // its clients read locally, or wait for messages, elements or invalidations
  bool hears_receiver = true;

  bool operator==(const ServingState&) const = default;
  static auto fields(auto& m) {
    return std::tie(m.applied, m.unapplied, m.is_current, m.has_listeners, m.hears_receiver);
  }
};

// The places of the sender's clients that wait in commands such as BLPOP; see frontend::Waiters.
struct Waiters {
  bool is_complete = false;  // nobody waits for other keys; otherwise these have not changed
  // For each key: bytes key, u32 database, u8 type, for a stream bytes group, u8 number of places,
  // and each place as u64. The highest bit of the type marks an announcement, which has the two u64
  // of frontend::ExpectedElements instead of the places.
  Payload places;

  bool operator==(const Waiters&) const = default;
  static auto fields(auto& m) { return std::tie(m.is_complete, m.places); }
};

// Everything that a node tells the other members about itself. It sends all of its present state
// every kReportInterval. In between, a report has only the fields with news. A field that is empty
// says nothing.
//
// To add a field, give it a new tag in for_each_tagged() in message_codec.cpp. Readers skip tags
// that they do not know, and bytes at the end of a known field. So it needs no new rules.
struct Report {
  std::optional<ServingState> serving = {};
  std::optional<std::uint64_t> unix_ms = {};  // the wall clock; see replica::WallClocks
  std::optional<Payload> health = {};         // for operators; see node::CompressedFacts
  std::optional<bool> is_disk_full = {};
  std::vector<StateDigest> digests = {};
  // Follows from the sender's maxmemory, and is zero without a limit; see replica::DataLimit.
  std::optional<std::uint64_t> data_bytes_max = {};
  // The reads of cached keys by the sender's clients; see replica::Evictor. For each: u16 database,
  // u16 number of the cache, u32 hash of the key.
  std::optional<Payload> cache_reads = {};
  std::optional<Waiters> waiters = {};
  std::optional<std::uint64_t> snapshot_place = {};  // see replica::SnapshotTurns
  std::optional<std::uint64_t> cluster_ms = {};  // only from a leader; see replica::ClusterClock
  std::optional<Payload> shard = {};   // a node::ShardReport for a peer without a working channel
  std::optional<bool> can_serve = {};  // see node::Context::can_serve()
  std::optional<Payload> moves = {};   // see node::own_move_report()
  // These three count only together with `is_disk_full`, which is also true if files are lost.
  // See replica::MemberDisks.
  bool is_reserve_used_up = false;
  bool are_files_lost = false;
  std::vector<NodeId> peers_down = {};  // empty while all disks have room
  // The next three are for data tiering. See replica::LearnerCheck and replica::MemberPressures.
  std::optional<std::uint64_t> memory_room_bytes = {};
  std::optional<std::uint64_t> disk_room_bytes = {};
  std::optional<std::uint64_t> cold_pressure = {};
  // The sender can't apply this entry, because it needs a damaged value; see replica::ColdRepair.
  std::optional<std::uint64_t> halted_at = {};
  std::optional<Count> count = {};  // the sender's count for the receiver, which is on its disk
  bool is_suspect = false;          // valid only if `serving` is set; see raft/suspects.cpp
  // For node::BatchRound, the leader sends `batch_round`, and a follower sends `batches_sent`.
  std::optional<TermCount> batch_round = {};
  std::optional<TermCount> batches_sent = {};
  // The next four are for replica::StateCheck. The sender's data differs from that of `opponents`
  // since the entry `doubts_since`. These two are valid only if `serving` is set.
  Index doubts_since = {};
  std::vector<NodeId> opponents = {};
  std::optional<StateDigest> state = {};  // is sent only while some member is in doubt
  bool abstains = false;                  // `digests` and `state` are no votes

  bool operator==(const Report&) const = default;
};
inline constexpr Duration kReportInterval = std::chrono::milliseconds(250);

// A frame of node::Channels.
struct ChannelFrame {
  // These are the ids of the two ends of a session. `to` is zero until the sender knows one.
  // Without `from`, `bytes` is one message outside any session.
  std::uint64_t from = 0;
  std::uint64_t to = 0;
  bool has_ended = false;      // the end `from` no longer exists
  bool wants_answer = false;   // the receiver sends a frame in its next turn
  std::uint64_t serial = 0;    // rises by one with each frame of an end
  std::uint64_t seen = 0;      // the highest serial that has arrived at the sender
  std::uint64_t received = 0;  // the sender has all fragments up to this number
  std::uint64_t early = 0;     // bit N: it also has the fragment received + 1 + N
  std::uint64_t fragment = 0;  // the number of `bytes`, from one on; zero if there are none
  Payload bytes = {};

  bool operator==(const ChannelFrame&) const = default;
};

using PeerMessage = std::variant<raft::Message, Forward, SnapshotChunk, SnapshotAck, Alive, Report,
                                 ChannelFrame, LeaseRequest, LeaseGrant, ColdFileRequest,
                                 ColdFileChunk, ValueRequest, ValueCopy, PartRequest, PartCopy>;

}  // namespace holdfast::wire
