#include <fmt/format.h>

#include "storage/restore.hpp"
#include "tools/backup/backup_streams.hpp"
#include "tools/backup/replay.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {

namespace {

// Reads the backup twice, so that nothing is created from a damaged one.
BackupSummary restore_file(Environment& environment, storage::File& file, const std::string& name,
                           const RestoreOptions& options) {
  BackupSummary backup = or_throw(read_backup(file, name));
  or_throw(storage::restore_backup(environment.disk(), file, name, options.data,
                                   storage::new_identity(options.id, environment.random())));
  environment.print(fmt::format("node {} in {}: {} keys and {} sessions, as of entry {}\n",
                                options.id.value(), options.data, backup.state.keys,
                                backup.state.sessions, backup.file.meta.last.index.value()));
  return backup;
}

void restore_archive(Environment& environment, const RestoreOptions& options) {
  storage::SnapshotDraft spool = make_spool(environment, options.data);
  save_moment(environment, options.file, options.replay, spool);
  const BackupSummary backup = restore_file(environment, spool.file(), spool.path(), options);
  environment.print(fmt::format("That entry is of {}. Restore all other nodes with --until {}.\n",
                                local_time_text(backup.state.cluster_time_ms),
                                backup.file.meta.last.index.next().value()));
}

void restore_any(Environment& environment, const RestoreOptions& options) {
  if (is_archive(environment.disk(), options.file)) return restore_archive(environment, options);
  BackupInput input(environment, options.file, options.data);
  if (!options.replay.until.empty() || options.replay.stops_at_damage) {
    throw BadValue(
        "--until and --stop-at-damage need an archive of `holdfast backup --follow`; a backup "
        "has only one moment");
  }
  restore_file(environment, input.file(), input.name(), options);
}

}  // namespace

int restore(Environment& environment, const RestoreOptions& options) {
  // A repeated command ends here, before its spool takes room on the disk of a running node.
  if (exists(environment.disk(), storage::identity_path(options.data))) {
    throw Failure(options.data +
                  " is not empty: it has a node's data. Name an empty folder, or one that does "
                  "not exist yet.");
  }
  write_for_owner(environment, options.data, [&] { restore_any(environment, options); });
  environment.print(
      "Start it with the same --id and --data, and with --cluster, which names all nodes of the "
      "new cluster.\n");
  return 0;
}

}  // namespace holdfast::tools
