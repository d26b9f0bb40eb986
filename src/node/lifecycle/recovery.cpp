#include "node/lifecycle/recovery.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "config/memory_limit.hpp"
#include "replica/cold/cooling_planner.hpp"
#include "storage/cold/cold_format.hpp"
#include "storage/commit_file.hpp"
#include "storage/lost_files.hpp"

namespace holdfast::node {

namespace {

using Result = std::expected<Recovered, StartError>;

std::unexpected<StartError> refuse(Exit code, std::string message) {
  return std::unexpected(StartError{code, std::move(message)});
}

std::unexpected<StartError> refuse(const storage::StorageError& error) {
  const bool is_damaged = error.kind == storage::StorageError::Kind::kDamaged;
  return refuse(is_damaged ? Exit::kDamaged : Exit::kFailed, error.message);
}

// The file `committed` of 0.5.0 may name entries that had not reached this node's disk yet.
void note_possible_loss(replica::PersistentState& stored) {
  const raft::Restored& restored = stored.restored;
  const Index last = std::max(restored.last_index(), restored.snapshot.last.index);
  if (last >= restored.committed.index) return;
  stored.notes = {fmt::format(
      "the log ends with entry {}, but entry {} was committed when this node was stopped. Unless "
      "another node has these entries, acknowledged writes are lost",
      last.value(), restored.committed.index.value())};
}

// On a full disk, a node with cold values frees space by copying a file's values and then making a
// snapshot. So its reserve must also hold one cold file, and a snapshot of up to `maxmemory` bytes.
// The default limit does not count, because it would take many gigabytes for a small store.
std::uint64_t reserve_bytes_with_tiering(storage::Disk& disk, const Options& options) {
  if (options.disk_reserve_bytes == 0) return 0;
  const replica::TieringConfig& tiering = options.replica.tiering;
  return options.disk_reserve_bytes +
         replica::ColdFolder::file_bytes_on(disk, options.data, tiering.file_bytes) +
         std::min<std::uint64_t>(options.chosen_maxmemory(), tiering.reserve_bytes_max);
}

std::uint64_t reserve_bytes_of(storage::Disk& disk, const Options& options) {
  const bool is_tiered =
      options.data_tiering == "yes" || disk.list(storage::cold_dir(options.data)).has_value();
  return is_tiered ? reserve_bytes_with_tiering(disk, options) : options.disk_reserve_bytes;
}

Result open_folder(storage::Disk& disk, const Options& options, std::uint64_t new_directory,
                   const storage::legacy::Report& report = {}) {
  const auto released = storage::release_if_unused(disk, options.data, options.id);
  if (!released) return refuse(released.error());
  auto folder = storage::DataFolder::open(disk, options.data, {new_directory, options.id}, report);
  if (!folder) return refuse(folder.error());
  // An earlier version leaves this file behind when it sets the data aside.
  auto known = storage::read_commit_file(disk, options.data).value_or(storage::CommitFile());
  if (known.directory != folder->identity().directory) known = {};
  const auto check_folder = [&disk, dir = options.data] {
    return storage::check_folder(disk, dir);
  };
  const bool needs_log = known.stored && known.stored > check_folder().value_or(Index());
  const storage::WalOptions log{.identity = folder->identity(),
                                .segment_bytes = options.segment_bytes,
                                .reserve_bytes = reserve_bytes_of(disk, options),
                                .memory_bytes = options.replica.raft.log_memory_bytes,
                                .reuses_segments = true,
                                .reaches = needs_log ? known.stored : Index(),
                                .check_folder = check_folder};
  const replica::ColdOptions cold{.file_bytes = options.replica.tiering.file_bytes,
                                  .seed = new_directory,
                                  .memory = replica::CoolingPlanner::loading_memory(
                                      options.replica.tiering, config::memory_limits(options)),
                                  .cools_without_tiering = options.data_tiering == "yes"};
  auto stored =
      replica::open_persistent_state(disk, options.data, log, options.replica.limits, cold);
  if (!stored) return refuse(stored.error());
  stored->restored.committed = known.committed;
  if (!known.stored) note_possible_loss(*stored);
  auto counts = storage::read_counts(disk, options.data, folder->identity().directory);
  stored->restored.suspicion = counts.suspicion;
  return Recovered{std::move(*folder), std::move(*stored), std::move(counts)};
}

// Moves the data aside, and goes on with an empty folder. `note` is for the operator; the new place
// of the data is appended to it. REQUIRES: the folder is not open.
Result open_emptied(storage::Disk& disk, const Options& options, std::uint64_t new_directory,
                    const std::string& note) {
  const auto moved = storage::DataFolder::set_aside(disk, options.data);
  if (!moved) return refuse(moved.error());
  Result opened = open_folder(disk, options, new_directory);
  if (opened && *moved) opened->stored.notes.push_back(note + (*moved)->path);
  return opened;
}

Result open_or_repair(storage::Disk& disk, const Options& options, std::uint64_t new_directory,
                      const storage::legacy::Report& report) {
  Result opened = open_folder(disk, options, new_directory, report);
  if (!options.repair || opened || opened.error().code != Exit::kDamaged) return opened;
  Result reopened =
      open_emptied(disk, options, new_directory, "--repair: moved the damaged data to ");
  if (reopened)
    reopened->stored.notes.insert(reopened->stored.notes.begin(), opened.error().message);
  return reopened;
}

std::unexpected<StartError> no_cluster(const std::string& reason) {
  return refuse(Exit::kFailed, "can't join the cluster: " + reason);
}

// Whether a node whose disk has the state `stored` may start with the state `next`, which it got
// from the leader that added it. If that leader was replaced meanwhile, the disk may have a newer
// term or another vote, and a node must never take those back.
bool may_follow(const raft::HardState& next, const raft::HardState& stored) {
  if (next.term == stored.term) return !stored.voted_for || next.voted_for == stored.voted_for;
  return next.term > stored.term;
}

std::expected<void, StartError> store(Recovered& recovered, const raft::HardState& state) {
  raft::Persist batch{.ticket = {}, .hard_state = state, .first = {}, .entries = {}};
  auto written = recovered.stored.wal.append(std::move(batch));
  if (written) written = recovered.stored.wal.sync();
  if (!written) return refuse(Exit::kDiskFailed, written.error().message());
  recovered.stored.restored.hard_state = state;
  return {};
}

// The node may be killed after the members have added it, but before it has stored the log position
// from which on it may vote. So it first stores that it is joining. After a restart it then asks
// the members again.
Result join(const Options& options, Recovered recovered, ClusterToJoin& cluster) {
  raft::HardState joining = recovered.stored.restored.hard_state;
  joining.votes_from = raft::HardState::kJoining;
  if (auto stored = store(recovered, joining); !stored) return std::unexpected(stored.error());
  const auto state = cluster.add(advertised_peer_address(options, options.peer_listen),
                                 recovered.folder.identity().directory);
  if (!state) return no_cluster(state.error());
  if (!may_follow(*state, joining)) {
    return no_cluster("the leader that added this node was replaced; start it again");
  }
  if (auto stored = store(recovered, *state); !stored) return std::unexpected(stored.error());
  return recovered;
}

}  // namespace

std::uint64_t largest_reserve_bytes(storage::Disk& disk, const Options& options) {
  return storage::full_reserve_size(disk, options.data, reserve_bytes_with_tiering(disk, options));
}

std::optional<std::string> why_cluster_is_unknown(const Options& options) {
  if (!options.join.empty() || !options.cluster.empty() || !options.id_is_given)
    return std::nullopt;
  return options.data + " has no data, so node " + std::to_string(options.id.value()) +
         " does not know its cluster. If the data should be there, check that the right volume is "
         "mounted. Otherwise say with --join which cluster this node joins, or with --cluster "
         "which "
         "nodes begin a new one.";
}

Result recover(storage::Disk& disk, const Options& options, std::uint64_t new_directory,
               ClusterToJoin& cluster, const storage::legacy::Report& report) {
  Result opened = open_or_repair(disk, options, new_directory, report);
  if (!opened) return opened;
  const raft::Restored& restored = opened->stored.restored;
  if (restored.has_cluster()) return opened;
  if (!options.join.empty()) {
    if (const auto found = cluster.find(); !found) return no_cluster(found.error());
    // The backup may be of another history than the cluster's log, with equal indexes and terms.
    const bool has_backup = restored.snapshot.last.index && !restored.hard_state.votes_from.index;
    if (!has_backup) return join(options, std::move(*opened), cluster);
    opened = std::unexpected(StartError());  // closes the folder
    Result emptied = open_emptied(disk, options, new_directory,
                                  "this node joins a running cluster and gets its data from there: "
                                  "moved the restored backup to ");
    if (!emptied) return emptied;
    return join(options, std::move(*emptied), cluster);
  }
  const bool was_added = static_cast<bool>(restored.hard_state.votes_from.index);
  if (was_added) return opened;
  if (auto unknown = why_cluster_is_unknown(options)) return refuse(Exit::kFailed, *unknown);
  opened->may_begin_cluster = !opened->folder.was_set_aside();
  return opened;
}

storage::IoResult<void> record_commit(storage::Disk& disk, const std::string& dir,
                                      const storage::DataFolder& folder, const raft::Core& core,
                                      Exit exit) {
  storage::CommitFile file{folder.identity().directory, core.last_committed(),
                           core.is_contradicted()};
  if (!file.committed.index || (exit != Exit::kClean && !file.is_contradicted)) return {};
  if (!file.is_contradicted) file.stored = std::min(file.committed.index, core.durable_index());
  return storage::write_commit_file(disk, dir, file);
}

}  // namespace holdfast::node
