#pragma once

#include <expected>
#include <map>
#include <optional>
#include <string>

#include "kv/machine/state_builder.hpp"
#include "kv/store/session.hpp"
#include "replica/core/snapshot_jobs.hpp"
#include "replica/worker/cold_folder.hpp"
#include "replica/worker/cold_inbox.hpp"
#include "replica/worker/cold_upkeep.hpp"
#include "replica/worker/inline_backup.hpp"
#include "storage/log/log_reader.hpp"

namespace holdfast::replica {

// The settings of data tiering that are needed before a replica exists.
struct ColdOptions {
  std::uint64_t file_bytes = ColdFolder::Options().file_bytes;
  std::uint64_t seed = 0;  // must be new at each start
  // These two are as in kv::ColdLoading.
  kv::LoadingMemory memory = {};
  bool cools_without_tiering = false;
};

// Runs the jobs of a replica, one after another. The server does that on a thread of its own,
// the simulator in virtual time.
// REQUIRES: `disk` outlives this object, and the data folder `dir` is locked.
class SnapshotWorker {
 public:
  SnapshotWorker(storage::Disk& disk, const std::string& dir, storage::SnapshotStore store,
                 kv::Limits limits, std::uint64_t directory = 0, const ColdOptions& cold = {})
      : disk_(&disk),
        dir_(dir),
        directory_(directory),
        log_(disk, dir),
        store_(std::move(store)),
        limits_(limits),
        cold_options_(cold),
        cold_(disk, dir, {cold.file_bytes, directory, cold.seed}),
        inbox_(disk) {}

  // Returns the job's result, if it has one. When making or receiving a snapshot fails, the first
  // job that fails reports the error; the remaining jobs for that snapshot return nothing.
  std::optional<SnapshotResult> run(SnapshotJob job);

  // Reads the newest snapshot and builds the state from which the node starts. Returns nothing if
  // there is no snapshot. Deletes the cold files of this node that the snapshot does not list.
  std::expected<std::optional<result::LoadedSnapshot>, storage::StorageError> load_newest();
  ColdFolder& cold_folder() { return cold_; }

 private:
  using Outcome = std::optional<SnapshotResult>;
  // A snapshot with stubs.
  struct Tiered {
    kv::ColdFiles files;  // these references keep its files from being deleted
    std::optional<InlineBackup> backup = {};
  };

  Outcome on(const job::BeginSnapshot& begin);
  Outcome on(const job::AddChunk& add);
  Outcome on(const job::FinishSnapshot& finish);
  Outcome on(const job::AbandonSnapshot&);
  Outcome on(const job::ReadChunk& read);
  Outcome on(const job::Pin& pin);
  Outcome on(const job::DeleteFile& drop);
  Outcome on(const job::BeginReceive& begin);
  Outcome on(const job::ReceiveChunk& receive);
  Outcome on(const job::CheckReceived&);
  Outcome on(const job::FinishReceive& finish);
  Outcome on(const job::AbandonReceive&);
  Outcome on(const job::Fetch& fetch);
  Outcome on(const job::LoadEntries& load);
  Outcome on(const job::ReceiveColdBytes& receive) { return inbox_.receive(cold_, receive); }
  Outcome on(const job::ReadColdBytes& read);
  Outcome on(job::WriteColdValues& write);
  Outcome on(const job::TidyColdFiles& tidy);
  Outcome on(const job::StoreDoubt& store);
  Outcome on(const job::Free&) { return std::nullopt; }
  Outcome on(const job::ReturnMemory&) { return std::nullopt; }  // see server::Machine

  kv::ColdLoading cold_loading(kv::LoadingMemory memory);
  storage::IoResult<void> add_with_values(const job::AddChunk& add);
  std::expected<std::string, std::string> read_backup(const storage::Snapshot& snapshot,
                                                      Tiered& tiered, const FetchRequest& wanted);
  void keep_files(const storage::SnapshotId& id, kv::ColdFiles files);
  void release_files_of_deleted_snapshots();
  Outcome give_up_making(const storage::IoError& error);
  Outcome give_up_receiving(const std::string& reason);

  storage::Disk* disk_;
  std::string dir_;
  std::uint64_t directory_;  // the id of that folder
  storage::LogReader log_;
  storage::SnapshotStore store_;
  kv::Limits limits_;
  std::uint64_t making_ = 0;  // job::BeginSnapshot::number
  // The snapshot that is being made gets the cold values in place of their stubs.
  bool makes_backup_ = false;
  raft::SnapshotMeta checked_meta_;  // from the last successful job::CheckReceived
  storage::SnapshotId receiving_;
  ColdOptions cold_options_;
  ColdFolder cold_;
  ColdInbox inbox_;
  ColdUpkeep upkeep_;
  std::map<std::uint64_t, Tiered> tiered_;  // by the number of the snapshot
  // A snapshot whose last sync has failed may reappear after a power cut. So its files stay until
  // the next one is durable.
  kv::ColdFiles files_in_doubt_;
};

}  // namespace holdfast::replica
