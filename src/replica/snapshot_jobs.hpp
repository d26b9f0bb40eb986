#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "kv/machine/state_machine.hpp"
#include "raft/effects.hpp"
#include "replica/types.hpp"
#include "storage/snapshot/snapshot_store.hpp"

namespace holdfast::replica {

// A client's request for a part of a snapshot's file, from which it makes a backup.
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
// also says that the archive can restore the state before `first`.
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
struct FinishSnapshot {};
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
struct FinishReceive {};
struct AbandonReceive {};
// Reads a part of a file for a client.
struct Fetch {
  RequestKey key;
  FetchRequest wanted;
};
// Reads old entries that are not in memory any more, for a peer that lags or for EntryReads.
using raft::LoadEntries;
// Frees the memory of an old state, of what FLUSHALL removed, or of a part of the log.
struct Free {
  std::variant<kv::StateMachine, std::vector<raft::Entry>> what;
};
// Gives freed memory back to the operating system, after the log was replayed or a state was freed.
struct ReturnMemory {};
}  // namespace job
using SnapshotJob =
    std::variant<job::BeginSnapshot, job::AddChunk, job::FinishSnapshot, job::AbandonSnapshot,
                 job::ReadChunk, job::Pin, job::DeleteFile, job::BeginReceive, job::ReceiveChunk,
                 job::CheckReceived, job::FinishReceive, job::AbandonReceive, job::Fetch,
                 job::LoadEntries, job::Free, job::ReturnMemory>;

// The results of the jobs. AbandonSnapshot, AbandonReceive, Pin, DeleteFile and Free have none, and
// BeginSnapshot has one only if it fails.
namespace result {
struct ChunkAdded {
  std::uint64_t number = 0;  // see job::BeginSnapshot
  std::size_t bytes = 0;     // size of the chunk
};
struct SnapshotMade {
  storage::SnapshotId id;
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
};
// The result of FinishReceive.
struct LoadedSnapshot {
  storage::SnapshotId id;
  raft::SnapshotMeta meta;
  kv::StateMachine state;
};
struct ReceiveFailed {
  storage::SnapshotId id;
  std::string reason;
};
struct FetchResult {
  RequestKey key;
  storage::SnapshotId id;  // its index is zero if the requested snapshot does not exist
  storage::IoResult<std::string> bytes;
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
                 result::EntriesLoaded>;

}  // namespace holdfast::replica
