#include <fmt/format.h>

#include <algorithm>

#include "kv/core/number_floor.hpp"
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

// Warns unless new revisions are both short and above all earlier ones.
void warn_of_numbers(Environment& environment, const kv::StateHeader& state, bool long_numbers) {
  kv::KnownNumber known{state.revision_floor, state.cluster_time_ms};
  for (const kv::Revisions& revisions : state.databases)
    known.highest = std::max(known.highest, revisions.last);
  const std::uint64_t floor = kv::floor_after(known, environment.unix_ms());
  if (long_numbers || floor >= kv::kShortFloorEnd) {
    return environment.notice(
        "warning: new revisions need 15 digits or more to be above all earlier ones. Lua and cjson "
        "print only 14, so fencing tokens repeat unless scripts use string.format('%d', token)");
  }
  const bool is_fast = kv::is_above_short_floor(known);
  if (!is_fast && kv::has(state.rules, kv::feature::kShortNumbers)) return;
  environment.notice(fmt::format(
      "new revisions begin above {}. If {} since this backup was made, clients may have higher "
      "fencing tokens; then restore all nodes with --long-numbers",
      floor, is_fast ? "the cluster was restored" : "Holdfast 0.4.0 has restored the cluster"));
}

// Reads the backup twice, so that nothing is created from a damaged one.
BackupSummary restore_file(Environment& environment, storage::File& file, const std::string& name,
                           const RestoreOptions& options) {
  BackupSummary backup = or_throw(read_backup(file, name));
  const kv::ShardState shards = shards_in(backup);
  if (shards.has_several() ? shards.own != options.shard : options.shard > kHomeShard)
    throw needs_shard(options, shards.groups.size());
  or_throw(storage::restore_backup(environment.disk(), file, name, options.data,
                                   storage::new_identity(options.id, environment.random()),
                                   options.long_numbers));
  warn_of_numbers(environment, backup.state, options.long_numbers);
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
