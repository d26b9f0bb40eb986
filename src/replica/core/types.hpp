#pragma once

#include <atomic>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/page_buffer.hpp"
#include "kv/core/cache_settings.hpp"
#include "kv/core/reply.hpp"
#include "kv/machine/state_machine.hpp"
#include "kv/request/detached_read.hpp"
#include "kv/store/loaded_values.hpp"
#include "raft/types.hpp"
#include "replica/core/command_bytes.hpp"

namespace holdfast::replica {

// The settings of data tiering. Only tests change them.
struct TieringConfig {
  enum class Eagerness : std::uint8_t {
    kUnderPressure,  // values are cooled when the memory gets short
    kAlways,         // most values are cooled soon after they are written, even tiny ones
    kAtOnce,         // the same, and further requests wait for that
  };

  Eagerness eagerness = Eagerness::kUnderPressure;
  std::uint64_t file_bytes = 64 << 20;
  std::uint64_t batch_bytes = 1 << 20;     // bytes written and synced at once
  std::uint64_t ahead_bytes = 16 << 20;    // see LoadLimits; a small node uses less
  std::uint64_t window_work = 10'000'000;  // see ColdWindow; a small node uses less
  Duration tidy_interval = std::chrono::seconds(1);
  std::size_t scanned_bytes = 4 << 20;  // the scan for damage reads this much in each interval
  std::uint64_t reserve_bytes_max = UINT64_MAX / 4;  // bounds the reserve for a snapshot
  // While a snapshot loads, values are cooled above 3/4 of `maxmemory`, or above this many bytes if
  // that is less. Only the simulator lowers this limit.
  std::uint64_t loading_bytes_max = UINT64_MAX;
};

// A replica's settings.
struct Config {
  raft::Config raft;
  kv::Limits limits;
  TieringConfig tiering;
  // The newest version of the rules for log entries that this node knows. Tests choose an older
  // one, to play an older version of Holdfast.
  std::uint32_t rules = kv::kRules;
  std::uint32_t value_bytes_max = 64 << 20;
  std::size_t command_bytes_max = 96 << 20;             // sum of all arguments of a write
  Duration request_timeout = std::chrono::seconds(10);  // then a request ends with an error
  // Writes, read-index requests and snapshot offers that another node does not answer are sent
  // again after this time, and then after pauses that double.
  Duration resend_interval = std::chrono::milliseconds(500);
  // Bytes of all writes that are not applied yet. The same limit holds for all reads without a
  // reply. Beyond it, requests are refused with TRYAGAIN.
  std::size_t pending_bytes_max = 256 << 20;
  std::size_t batch_bytes_max = 1 << 20;  // a larger command gets a batch of its own
  std::size_t window_bytes = 32 << 20;    // writes sent to the leader or proposed, but not applied
  std::uint64_t short_read_work_max =
      kv::kShortReadWorkMax;     // a read that takes more is a LongRead
  std::size_t lane_threads = 2;  // for each lane of long reads; see kv::kLaneWorkEnds

  // After this much work, further requests in the log wait for the next turn, so that clients get
  // their replies and peers their heartbeats.
  std::uint64_t turn_work_max = kv::kWorkAtOnce;

  // A snapshot is due when the log since the last one is larger than `snapshot_log_bytes`, and also
  // larger than `snapshot_log_states` times the state, now or at that snapshot. If the disk has
  // room, the latter is a third more; see LogLimits.
  std::size_t snapshot_log_bytes = 64 << 20;
  std::size_t snapshot_log_states = 1;
  // It is also due when these entries took more work than `snapshot_work`, and more than
  // `snapshot_work_per_byte` for each byte of the state. A unit is about a nanosecond.
  std::uint64_t snapshot_work = 2'000'000'000;
  std::uint64_t snapshot_work_per_byte = 24;
  // A smaller state is written at once, without waiting for the snapshots of other nodes.
  std::size_t snapshot_turn_bytes = 16 << 20;
  std::size_t state_chunk_bytes = 256 << 10;  // the state is copied in chunks of this size
  std::size_t state_window_bytes = 4 << 20;   // copied, but not written to disk yet
  // For sending a snapshot: size of a chunk, bytes under way to one peer, and the rate for all
  // peers together.
  std::size_t snapshot_send_chunk_bytes = 256 << 10;
  std::size_t snapshot_send_window_bytes = 8 << 20;
  std::uint64_t snapshot_bytes_per_second = 128 << 20;
  // The pause after a failed transfer. It doubles with each further failure.
  Duration snapshot_retry_min = std::chrono::seconds(1);
  Duration snapshot_retry_max = std::chrono::seconds(60);
  // While a peer receives a snapshot, the log that it needs afterwards is kept, up to this many
  // times the least size that makes a snapshot due.
  std::size_t snapshot_log_for_peers = 4;
  // A membership change ends with an error after this time. It may have to wait until a node has
  // caught up.
  Duration member_timeout = std::chrono::seconds(60);
  // If not null, this has the index of the entry that is being executed, or else zero. Other
  // threads and signal handlers may read it.
  std::atomic<std::uint64_t>* entry_in_execution = nullptr;
  kv::Activity* activity = nullptr;  // the same for the request, also if it is a read
  // Reads a monotonic clock to time commands. Their results never depend on it.
  std::function<Instant()> stopwatch = [] { return Instant(); };
  // Is used for each cold value that was not loaded ahead, and so blocks the caller's thread.
  kv::LoadedValues::DiskWait disk_wait = nullptr;
};

// A node's limits of memory, in bytes. Zero means that there is none.
struct MemoryLimits {
  std::uint64_t maxmemory = 0;
  std::uint64_t heap_bytes_max = 0;     // writes are refused above it, whatever can be evicted
  std::uint64_t request_bytes_max = 0;  // see kv::MemoryBudget
  // The search indexes that the node already has may grow until the heap reaches this size or
  // `heap_bytes_max`, whichever is higher.
  std::uint64_t kept_indexes_bytes_max = 0;
  bool may_evict = true;  // whether maxmemory-policy applies at `maxmemory`
};

// The space that the log, the snapshots and the cold files may take together. UINT64_MAX means that
// it is not known.
struct DiskBytes {
  std::uint64_t now = UINT64_MAX;
  std::uint64_t most = UINT64_MAX;  // if no other program used the disk
};

// Says how well a node keeps up with moving values to its disk. The numbers are sent to peers.
enum class ColdPressure : std::uint8_t {
  kNone,
  kBehind,     // it needs a pause in the writes to free garbage, or to apply its log
  kFailing,    // its disk is full or takes no values, but its memory has room
  kExhausted,  // the same, and its memory is full
};

// Says how many requests that need cold values this node may have in the log; see
// frontend::ColdPace.
struct ColdWindow {
  std::uint64_t work = 0;  // see kv::ColdDemand; zero if nothing is limited
  // The recent work per script for values that it did not declare; see kv::Allowance.
  std::uint64_t script_work = 0;
  bool is_closed = false;  // writes must wait, unless they only delete
  bool counts_hot_values = false;
};

// Identifies a request by the number of the client's connection, which is never zero, and by that
// of the request on this connection.
struct RequestKey {
  std::uint64_t client = 0;
  std::uint64_t request = 0;

  auto operator<=>(const RequestKey&) const = default;
};

// Memory that a waiting request takes in addition to its arguments. Counts towards
// Config::pending_bytes_max.
inline constexpr std::size_t kRequestOverheadBytes = 128;

// When a request reached each stage. Statistics and the slow log are made of these times. Zero:
// unknown.
struct Timings {
  Instant asked = {};       // the request was submitted
  Instant sent = {};        // a write was proposed or forwarded; a read's index was requested
  Instant durable = {};     // on this node's disk; only for writes that this node proposed
  Instant committed = {};   // a write was applied here; a read's index was confirmed
  Duration execution = {};  // of the command itself; zero for a read with the flag kFast
  CommandBytes command = {};
  bool was_in_log = false;
  bool was_relayed = false;  // another shard has executed this write
};

// Appends a reply in the client's protocol. May be called on any thread.
using ReplyEncoder = void (*)(const kv::Reply& reply, PageBuffer& out);

// The reply to a request.
struct Completion {
  RequestKey key;
  kv::Reply reply = {};
  Timings timings = {};
  kv::KeyNames keys_read = {};                        // by its scripts; see Replica::set_interest()
  std::shared_ptr<PageBuffer> encoded = {};           // of a LongRead; is sent instead of `reply`
  std::shared_ptr<kv::DetachedRead> unfinished = {};  // a LongRead must go on with this
};

// The node's view of its peers. It affects only availability and latency, never safety.
struct PeerHints {
  std::set<NodeId> behind;      // these have not applied their logs, so they should not lead
  bool have_listeners = false;  // their clients wait for entries, so they learn of commits at once
  std::set<NodeId> down = {};   // this node has no connection to these, or does not hear them
};

enum class Role : std::uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };
std::string_view to_string(Role role);

struct DatabaseStatus {
  std::uint32_t number = 0;
  std::size_t keys = 0;
  std::size_t keys_expiring = 0;    // keys with an expiry
  std::uint64_t ttl_mean_ms = 0;    // mean time to live of these
  std::size_t hashes_expiring = 0;  // hashes with fields that have an expiry
};

struct CacheStatus {
  kv::CacheRule rule;
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;
  std::uint64_t budget_bytes = 0;  // for the whole store it follows from maxmemory; zero: none
};

struct TieringStatus {
  bool is_on = false;
  std::uint64_t keys = 0;   // the keys whose values are cold at this node
  std::uint64_t bytes = 0;  // the memory that these values would take
  // The memory of the values that may be cold but are in memory, including loaded copies.
  std::uint64_t hot_bytes = 0;
  // The memory of the data that can't be cold, and the limit at which writes get OOM.
  std::uint64_t pinned_bytes = 0;
  std::uint64_t pinned_bytes_max = 0;
  std::uint64_t files = 0;
  std::uint64_t file_bytes = 0;
  // The next two count since this node's start.
  std::uint64_t lookups = 0;  // values that commands have needed, hot or cold
  kv::LoadedValues::Counts loads = {};
  std::uint64_t damaged_keys = 0;    // the keys that wait for a copy from another node
  std::uint64_t repaired_keys = 0;   // since this node was started
  Index halted_at = {};              // the entry that needs a damaged value; zero if none does
  std::string cooling_failure = {};  // why values can't be moved to the disk; empty if they can
  bool is_stalled = false;           // that has filled the memory, so no entry is applied
  // This node's room as of now, also while tiering is off. The log may have an older one.
  kv::MemberRoom room = {};
  std::uint64_t data_bytes = 0;                       // see kv::StateMachine::footprint_on_disk()
  std::uint64_t data_bytes_max = 0;                   // the limit for it; zero if there is none
  std::uint64_t large_collection_bytes = 0;           // see kv::ColdTotals::large_collection_memory
  std::map<NodeId, std::string> unfit_learners = {};  // see LearnerCheck::find_unfit()
};

// The present state of a node, for INFO, ROLE, CLUSTER and `holdfast status`.
struct Status {
  NodeId id;
  Role role = Role::kFollower;
  Term term;
  NodeId leader;  // zero: unknown
  NodeId voted_for;
  Index last_index;
  Index commit_index;
  Index durable_index;  // the last entry on this node's disk
  Index applied_index;
  std::vector<NodeId> voters;
  raft::Membership membership;
  bool membership_settled = true;  // the membership is committed and no change is under way
  std::map<NodeId, Index> match;   // leader only: the last entry on each peer's disk
  std::size_t keys = 0;            // in all databases
  std::vector<DatabaseStatus> databases = {};  // those that have keys
  kv::Removals removals = {};                  // since this node was started
  kv::CacheSettings cache_settings = {};
  std::vector<CacheStatus> caches = {};
  bool is_indexing_caches = false;  // their older keys are not all counted yet
  std::uint64_t data_memory = 0;    // see kv::StateMachine::memory()
  std::size_t state_bytes = 0;      // size of a snapshot of the state, before compression
  kv::StateMachine::ScriptCounts scripts = {};
  std::size_t sessions = 0;
  std::size_t session_reply_bytes = 0;  // replies recorded for all sessions
  std::uint64_t cluster_time_ms = 0;    // of the last applied entry
  std::int64_t wall_ahead_ms = 0;       // this node's wall clock minus the present cluster time
  std::size_t pending_writes = 0;
  std::size_t pending_reads = 0;
  std::size_t pending_bytes = 0;
  // The versions of the rules for log entries (kv::kRules) that are in force, and up to which this
  // node knows them.
  std::uint32_t rules = 1;
  std::uint32_t rules_known = 1;
  std::string key_events = {};  // the setting notify-keyspace-events
  kv::RequestLimits request_limits = {};
  Index snapshot_index;
  std::uint64_t unsaved_changes = 0;  // commands since the snapshot that have changed a key
  Index first_index;                  // first entry in the log
  std::size_t log_bytes = 0;          // of all entries in the log
  std::size_t log_memory_bytes = 0;   // of those that are in memory, too
  bool making_snapshot = false;
  std::size_t snapshots_sending = 0;
  std::uint64_t snapshot_received = 0;   // bytes that were received of `snapshot_total`
  std::uint64_t snapshot_total = 0;      // zero if no snapshot is being received
  std::string snapshot_trouble = {};     // why sending or receiving a snapshot failed; else empty
  bool storage_stalled = false;          // the disk is full; see DiskSpace
  bool are_files_lost = false;           // that is why it counts as full
  bool has_lease = false;                // so it may answer reads without asking another node
  std::uint64_t local_reads = 0;         // since this node was started
  Term last_term = {};                   // of the last entry in the log
  std::uint64_t snapshots_accepted = 0;  // transfers to peers, since this node was started
  bool is_loading = false;               // it joins, installs a snapshot, or is being restored
  TieringStatus tiering = {};
};

}  // namespace holdfast::replica
