#include <fmt/format.h>

#include <algorithm>

#include "storage/restore.hpp"
#include "tools/backup/backup_parts.hpp"
#include "tools/backup/backup_streams.hpp"
#include "tools/backup/replay.hpp"
#include "tools/backup/shard_archives.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {

namespace {

Failure needs_shard(const RestoreOptions& options, std::size_t shards) {
  if (options.shard)
    return Failure(fmt::format("{} has no shard {}", options.file, options.shard.value()));
  return BadValue(fmt::format("{} is of a store with {} shards. Name this node's with --shard",
                              options.file, shards));
}

// Reads the backup twice, so that nothing is created from a damaged one.
BackupSummary restore_file(Environment& environment, storage::File& file, const std::string& name,
                           const RestoreOptions& options) {
  BackupSummary backup = or_throw(read_backup(file, name));
  const kv::ShardState shards = shards_in(backup);
  if (shards.has_several() ? shards.own != options.shard : options.shard > kHomeShard)
    throw needs_shard(options, shards.groups.size());
  or_throw(storage::restore_backup(environment.disk(), file, name, options.data,
                                   storage::new_identity(options.id, environment.random())));
  environment.print(fmt::format("node {} in {}: {} keys and {} sessions, as of entry {}\n",
                                options.id.value(), options.data, backup.state.keys,
                                backup.state.sessions, backup.file.meta.last.index.value()));
  if (shards.has_several()) {
    environment.print(
        fmt::format("It is of {}. When all shards run, join them with `holdfast shard add`.\n",
                    name_of_shard(backup)));
  }
  return backup;
}

void restore_archive(Environment& environment, const RestoreOptions& options) {
  const std::vector<ShardId> shards = shards_of_archive(environment.disk(), options.file);
  const bool has_shards = shards.size() > 1;
  if (has_shards && std::ranges::count(shards, options.shard) == 0)
    throw needs_shard(options, shards.size());
  const ReplayOptions replay =
      has_shards ? for_all_shards(environment, options.file, options.replay) : options.replay;
  storage::SnapshotDraft spool = make_spool(environment, options.data);
  save_moment(environment, archive_of_shard(options.file, has_shards ? options.shard : kHomeShard),
              replay, spool);
  const BackupSummary backup = restore_file(environment, spool.file(), spool.path(), options);
  if (has_shards) {
    return environment.print(
        replay.until.empty()
            ? "That is the end of its log. Keep the archive stopped until all nodes are restored.\n"
            : fmt::format("Restore all other nodes of all shards with --until '{}'.\n",
                          replay.until));
  }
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
  const std::vector<BackupPart> parts = parts_of(input.file(), input.name());
  const auto part = parts.size() == 1 ? parts.begin()
                                      : std::ranges::find(parts, options.shard, &BackupPart::shard);
  if (part == parts.end()) throw needs_shard(options, parts.size());
  restore_file(environment, *part->file, part->name, options);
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
