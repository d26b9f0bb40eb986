#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "kv/cold/cooler.hpp"
#include "kv/machine/state_builder.hpp"
#include "kv/machine/state_machine.hpp"
#include "kv/store/snapshot_chunk.hpp"
#include "raft/effects.hpp"
#include "replica/core/types.hpp"
#include "storage/doubt_file.hpp"
#include "storage/snapshot/snapshot_store.hpp"

namespace holdfast::replica {

// A client's request to make a snapshot even if the log is small. It is completed when a snapshot
// of the present state, or of a later one, is durable.
struct SnapshotRequest {};

// A client's request for a part of a snapshot's file, from which it makes a backup. The reply is an
// array: index and term of the snapshot's last entry, the snapshot's number, the file's size in
// bytes, and the requested bytes. The error "SNAPSHOTGONE …" means that this snapshot was deleted.
struct FetchRequest {
  std::uint64_t offset = 0;  // in bytes
  std::size_t size = 0;      // in bytes
  std::uint64_t number = 0;  // the snapshot's; zero for the newest one
};

// An archive without a base backup does not count as failing while an attempt to make one
// progresses, but only for this many attempts. Without a limit, attempts that each fail after some
// bytes would hide the failure forever.
inline constexpr std::uint64_t kExcusedBaseAttempts = 2;

// A client's request for committed log entries, which it adds to an archive. Without an option, it
// also says that the archive can restore the state before `first`. ArchiveFeed describes the reply.
struct EntriesRequest {
  Index first;
  // If this is set, it is the term of the entry before `first`, and uncommitted entries count too.
  std::optional<Term> after = {};
  // HELD: the archive ends with this entry. The client has the later ones only in its memory,
  // because their save is not due yet.
  std::optional<Index> saved = {};
  // NOBASE: the archive has no base backup for its newest log. The value identifies the current
  // attempt to make one, and is zero if no attempt is making progress.
  std::optional<std::uint64_t> base_attempt = {};
};

// A cold file that a follower must fetch.
struct MissingColdFile {
  kv::ListedFile file;
  std::uint64_t received = 0;  // bytes that have arrived for an earlier snapshot
};

// Work that takes too long for a turn: files, compression, and building or freeing a whole state. A
// replica puts jobs into Output::snapshot_jobs, and a SnapshotWorker runs them in that order on
// another thread.
namespace job {
// To make a snapshot: BeginSnapshot, an AddChunk for each chunk of the state, and FinishSnapshot.
// AbandonSnapshot ends it early.
struct BeginSnapshot {
  raft::SnapshotMeta meta;
  std::uint64_t number = 0;     // random; tells this snapshot from all others
  bool are_files_lost = false;  // its folder may be gone, or belong to another node
};
struct AddChunk {
  std::string chunk;
  bool is_urgent = false;  // see storage::SnapshotStore::add()
};
struct FinishSnapshot {
  kv::ColdFiles files = {};  // those that its stubs name
};
struct AbandonSnapshot {};
// To send a snapshot to a peer: reads a part of its file.
struct ReadChunk {
  NodeId peer;
  storage::SnapshotId id;
  std::uint64_t offset = 0;
  std::size_t size = 0;
};
// Keeps the files that are being sent, although newer snapshots exist. Replaces the previous list.
struct Pin {
  std::vector<storage::SnapshotId> ids;
};
// Deletes a file that can't be read.
struct DeleteFile {
  storage::SnapshotId id;
};
// To receive a snapshot: BeginReceive, a ReceiveChunk for each chunk, CheckReceived, which verifies
// the file with little memory, and FinishReceive, which builds the state and makes the file
// durable. AbandonReceive deletes the file instead.
struct BeginReceive {
  storage::SnapshotId id;
};
struct ReceiveChunk {
  std::uint64_t offset = 0;
  Payload bytes;
};
struct CheckReceived {};
struct FinishReceive {
  kv::LoadingMemory memory = {};
};
struct AbandonReceive {};
// Between CheckReceived and FinishReceive, the follower writes the cold files that it lacks.
struct ReceiveColdBytes {
  kv::ListedFile file;
  std::uint64_t offset = 0;
  Payload bytes;
};
// Reads a part of a cold file for such a follower.
struct ReadColdBytes {
  NodeId peer;
  std::uint64_t file = 0;
  std::uint64_t offset = 0;
  std::size_t size = 0;
};
// Writes values to a cold file.
struct WriteColdValues {
  kv::CoolingBatch batch;
  bool empties_files = false;   // the values are cold already, so this job frees space
  bool is_last_resort = false;  // the node can apply no entry without this job
};
// See ColdUpkeep.
struct TidyColdFiles {
  std::optional<std::size_t> scanned_bytes = 0;  // nullopt: no file is examined
  bool is_disk_full = false;
  bool drops_spare_files = false;  // this node needs no snapshot from another one
  bool is_replaying = false;       // it applies entries from before its start
  // These two come from the DiskBrake.
  bool is_disk_tight = false;
  std::uint64_t kept_free_bytes = 0;
};
// Reads a part of a backup for a client.
struct Fetch {
  RequestKey key;
  FetchRequest wanted;
};
// Reads old entries that are not in memory any more, for a peer that lags or for ArchiveFeed.
using raft::LoadEntries;
// Frees the memory of an old state, of what FLUSHALL removed, or of a part of the log.
struct Free {
  std::variant<kv::StateMachine, std::vector<raft::Entry>> what;
};
// Gives freed memory back to the operating system, after the log was replayed or a state was freed.
struct ReturnMemory {};
// See storage::write_doubt_file().
struct StoreDoubt {
  std::optional<storage::Doubt> doubt;
};
}  // namespace job
using SnapshotJob =
    std::variant<job::BeginSnapshot, job::AddChunk, job::FinishSnapshot, job::AbandonSnapshot,
                 job::ReadChunk, job::Pin, job::DeleteFile, job::BeginReceive, job::ReceiveChunk,
                 job::CheckReceived, job::FinishReceive, job::AbandonReceive, job::Fetch,
                 job::LoadEntries, job::Free, job::ReturnMemory, job::ReceiveColdBytes,
                 job::ReadColdBytes, job::WriteColdValues, job::TidyColdFiles, job::StoreDoubt>;

// The results of the jobs. AbandonSnapshot, AbandonReceive, Pin, DeleteFile and Free have none, and
// BeginSnapshot has one only if it fails.
namespace result {
struct ChunkAdded {
  std::uint64_t number = 0;  // see job::BeginSnapshot
  std::size_t bytes = 0;     // size of the chunk
};
struct SnapshotMade {
  storage::SnapshotId id;
  bool has_stubs = false;
};
struct SnapshotFailed {
  std::uint64_t number = 0;  // see job::BeginSnapshot
  std::string reason;
};
struct ChunkRead {
  NodeId peer;
  storage::SnapshotId id;
  std::uint64_t offset = 0;
  storage::IoResult<Payload> bytes;
};
// The result of BeginReceive and of ReceiveChunk.
struct ReceiveProgress {
  storage::SnapshotId id;
  std::uint64_t bytes = 0;  // on disk by now
};
// The result of CheckReceived.
struct ReceivedIsWhole {
  storage::SnapshotId id;
  std::vector<raft::TermRun> terms = {};  // see raft::SnapshotMeta
  std::vector<MissingColdFile> missing_files = {};
};
// The result of FinishReceive.
struct LoadedSnapshot {
  storage::SnapshotId id;
  raft::SnapshotMeta meta;
  kv::StateMachine state;
  bool has_cooled = false;  // the state has stubs in place of values that the snapshot has
};
struct ReceiveFailed {
  storage::SnapshotId id;
  std::string reason;
};
struct FetchResult {
  RequestKey key;
  storage::SnapshotId id;  // its index is zero if the requested snapshot does not exist
  storage::IoResult<std::string> bytes;
  std::uint64_t backup_bytes = 0;  // the size of the whole backup
  bool is_last_part = false;
  std::uint64_t wanted_number = 0;  // is set only if the snapshot does not exist
};
struct ColdBytesReceived {
  std::uint64_t bytes = 0;                  // on disk by now
  std::optional<std::string> failure = {};  // the file must be fetched again from its start
  std::vector<std::string> warnings = {};
};
struct ColdBytesRead {
  NodeId peer;
  std::uint64_t file = 0;
  std::uint64_t offset = 0;
  std::optional<Payload> bytes;  // nullopt if they can't be read
};
struct ColdValuesWritten {
  job::WriteColdValues job;
  std::optional<std::string> failure;
  std::uint64_t free_bytes = UINT64_MAX;  // of the disk, afterwards
};
struct ColdFilesTidied {
  std::size_t files = 0;
  std::uint64_t bytes = 0;
  bool has_files_to_empty = false;
  bool is_behind = false;  // the files exceed 1.4 times their live values, plus one file
  // These two are about the files that only the newest snapshot still needs.
  std::uint64_t bytes_kept_by_snapshot = 0;
  bool snapshot_lists_suspect_file = false;
  std::uint64_t bytes_kept_by_older_snapshots = 0;  // for backups and transfers
  // The rest is for the DiskBrake.
  bool frees_garbage = false;  // sound files are being emptied
  std::uint64_t free_bytes = UINT64_MAX;
  std::uint64_t freeing_bytes = 0;  // of deleted files, whose space is not free yet
  std::uint64_t reserve_bytes = 0;
  std::uint64_t bytes_per_file = 0;
  std::vector<std::string> warnings = {};
};
struct EntriesLoaded {
  NodeId peer;
  raft::Position first;  // of the requested entries
  storage::IoResult<std::vector<raft::Entry>> entries;
};
}  // namespace result
using SnapshotResult =
    std::variant<result::ChunkAdded, result::SnapshotMade, result::SnapshotFailed,
                 result::ChunkRead, result::ReceiveProgress, result::ReceivedIsWhole,
                 result::LoadedSnapshot, result::ReceiveFailed, result::FetchResult,
                 result::EntriesLoaded, result::ColdBytesReceived, result::ColdBytesRead,
                 result::ColdValuesWritten, result::ColdFilesTidied>;

}  // namespace holdfast::replica
