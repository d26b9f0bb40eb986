#include "tools/restore/restore.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/checksum.hpp"
#include "kv/core/number_floor.hpp"
#include "storage/restore.hpp"
#include "tools/backup/backup_parts.hpp"
#include "tools/backup/backup_streams.hpp"
#include "tools/backup/replay.hpp"
#include "tools/backup/store_moment.hpp"
#include "tools/backup/survivors.hpp"
#include "tools/bucket/bucket_disk.hpp"
#include "tools/common/values.hpp"
#include "tools/restore/merged_store.hpp"

namespace holdfast::tools {

namespace {

Failure lacks_shard(const RestoreOptions& options) {
  return Failure(fmt::format("{} has no shard {}", options.file, options.shard.value()));
}

// Verifies one backup file, and creates a data directory from it. A sharded store is restored from
// one file per shard, and `whole` is then an id that all these files share. Otherwise it is zero.
BackupSummary restore_file(Environment& environment, storage::File& file, const std::string& name,
                           const RestoreOptions& options, std::uint64_t whole = 0) {
  BackupSummary backup = or_throw(read_backup(file, name));
  const kv::ShardState shards = shards_in(backup);
  if (shards.has_several() ? shards.own != options.shard : options.shard > kHomeShard)
    throw lacks_shard(options);
  refuse_half_restored(backup.state);
  const std::uint64_t random = environment.random();
  const std::uint64_t folder = whole == 0 ? random : storage::with_backup_tag(random, whole);
  or_throw(storage::restore_backup(environment.disk(), file, name, options.data,
                                   storage::new_identity(options.id, folder),
                                   options.long_numbers));
  warn_of_numbers(environment, backup.state, options.long_numbers);
  mention_indexes(environment, backup.state);
  environment.print(fmt::format("node {} in {}: {} keys and {} sessions, as of entry {}\n",
                                options.id.value(), options.data, backup.state.keys,
                                backup.state.sessions, backup.file.meta.last.index.value()));
  if (shards.has_several()) {
    environment.print(
        fmt::format("It is of {}. When all shards run, join them with `holdfast shard add`. If "
                    "only this shard is lost, use `holdfast shard replace`.\n",
                    name_of_shard(backup)));
  }
  return backup;
}

// Creates a data directory for the shard given by --shard, or else for one cluster with all data.
BackupSummary restore_folder(Environment& environment, const StoreBackup& backup,
                             const RestoreOptions& options) {
  for (const StoreBackup::Part& part : backup.parts()) {
    if (!part.shards.has_several() || part.shards.own == options.shard)
      return restore_file(environment, *part.stored.file, part.stored.name, options,
                          backup.parts().size() > 1 ? backup.id() : 0);
  }
  if (options.shard) throw lacks_shard(options);
  environment.notice("the shards become one cluster. For the folder of one shard, use --shard");
  backup.expect_whole(environment, options.is_partial);
  storage::SnapshotDraft spool = make_spool(environment, options.data);
  MergedStore(environment, backup).save(environment, spool);
  return restore_file(environment, spool.file(), spool.path(), options);
}

using BackupUse = std::function<void(const StoreBackup&)>;

void with_backup(Environment& environment, const RestoreOptions& options, const BackupUse& use) {
  if (is_archive(environment, options.file)) {
    const MomentOptions moment{options.file, options.replay, options.data, options.is_partial};
    DraftedBackup saved =
        save_store_moment(environment, moment, [&] { return make_spool_for(environment, moment); });
    return use(StoreBackup(saved.draft.file(), options.file));
  }
  BackupInput input(environment, options.file, options.data);
  if (!options.replay.until.empty() || options.replay.stops_at_damage) {
    throw BadValue(
        "--until and --stop-at-damage need an archive of `holdfast backup --follow`; a backup "
        "has only one moment");
  }
  const StoreBackup backup(input.file(), input.name());
  warn_of_survivors(environment, backup);
  use(backup);
}

BackupSummary restore_shard_of_archive(Environment& environment, const RestoreOptions& options) {
  StoreArchive archive(environment, options.file);
  if (archive.has_shards() &&
      std::ranges::count(archive.logs(), options.shard, &ShardLog::shard) == 0)
    throw lacks_shard(options);
  const std::vector<Cut> cuts = find_moment(environment, archive, options.replay);
  const auto cut = std::ranges::find_if(cuts, [&](const Cut& one) {
    return !archive.has_shards() || one.log->shard == options.shard;
  });
  if (cut == cuts.end())
    throw lacks_moment(archive, fmt::format("shard {}", options.shard.value()));
  storage::SnapshotDraft spool = make_spool(environment, options.data);
  save_moment(environment, cut->log->archive, cut->moment, options.replay, spool, options.data);
  return restore_file(environment, spool.file(), spool.path(), options,
                      archive.has_shards() ? checksum(options.replay.until) : 0);
}

// Whether --until has the form INDEX or SHARD/INDEX. A Unix time looks like an INDEX, and matches
// too. That is harmless, because callers only look for relative times such as "10m ago".
bool names_entry(const std::string& until) {
  return until.find_first_not_of("0123456789") == std::string::npos || until.contains('/');
}

// Makes a relative --until such as "10m ago" absolute, so that all nodes restore the same moment.
std::string lasting_until(Environment& environment, const std::string& text) {
  if (names_entry(text)) return text;
  const Moment moment = read_moment_option(environment, "--until", text, Index());
  return moment.index ? text : moment.to_string();
}

// Makes a relative --until in `options` absolute, and returns how the restore point was chosen.
RestoreSource::Choice fix_moment(Environment& environment, RestoreOptions& options) {
  if (!is_archive(environment, options.file)) return {};
  std::string& until = options.replay.until;
  if (until.empty()) {
    const Archive archive(bucket::disk_for(environment, options.file), options.file);
    return {.end_of_cluster = archive.head().cluster};
  }
  if (names_entry(until)) return {};
  until = lasting_until(environment, until);
  return {.until_ms = read_moment(until, environment.unix_ms(), Index()).unix_ms};
}

void restore_any(Environment& environment, RestoreOptions options) {
  const bool from_archive = is_archive(environment, options.file);
  const bool has_shards =
      from_archive &&
      folders_of_archive(bucket::disk_for(environment, options.file), options.file).size() > 1;
  std::string& until = options.replay.until;
  if (has_shards) until = lasting_until(environment, until);
  BackupSummary made;
  if (from_archive && options.shard) {
    made = restore_shard_of_archive(environment, options);
  } else {
    with_backup(environment, options, [&](const StoreBackup& backup) {
      made = restore_folder(environment, backup, options);
    });
  }
  if (has_shards) {
    environment.print(
        until.empty()
            ? "That is the end of the archive. All nodes must get the same end, so stop the "
              "archiver while you restore them.\n"
            : fmt::format("Restore all other nodes with --until '{}'.\n", until));
  } else if (from_archive) {
    environment.print(fmt::format("That entry is of {}. Restore all other nodes with --until {}.\n",
                                  local_time_text(made.state.unix_ms()),
                                  made.file.meta.last.index.next().value()));
  }
}

}  // namespace

void mention_indexes(Environment& environment, const kv::StateHeader& state) {
  kv::IndexDefinitions indexes;
  if (!indexes.restore(state.indexes) || indexes.empty()) return;
  environment.notice(
      fmt::format("the backup has {} search indexes, which each node builds from the keys",
                  indexes.all().size()));
}

void warn_of_numbers(Environment& environment, const kv::StateHeader& state, bool long_numbers) {
  kv::KnownNumber known{state.revision_floor, state.unix_ms()};
  for (const kv::Revisions& revisions : state.databases)
    known.highest = std::max(known.highest, revisions.last);
  const std::uint64_t floor = kv::floor_after(known, environment.unix_ms());
  if (long_numbers || floor >= kv::kShortFloorEnd) {
    return environment.notice(
        "warning: new revisions need 15 digits or more to be above all earlier ones. Lua and cjson "
        "print only 14, so fencing tokens repeat unless scripts use string.format('%d', token)");
  }
  const bool is_fast = kv::is_above_short_floor(known);
  if (!is_fast && !kv::may_have_got_long_floor(state.rules)) return;
  environment.notice(fmt::format(
      "new revisions begin above {}. If {} since this backup was made, clients may have higher "
      "fencing tokens; then restore with --long-numbers",
      floor, is_fast ? "the cluster was restored" : "Holdfast 0.4.0 has restored the cluster"));
}

int restore_to_store(Environment& environment, const Endpoints& endpoints,
                     const RestoreOptions& options) {
  RestoreOptions lasting = options;
  const RestoreSource::Choice choice = fix_moment(environment, lasting);
  with_backup(environment, lasting, [&](const StoreBackup& backup) {
    load_into_store(environment, endpoints, backup, lasting, choice);
  });
  return 0;
}

int restore(Environment& environment, const RestoreOptions& options) {
  if (bucket::is_url(options.data)) throw BadValue("--data must be a folder on a disk");
  // Fail early if the directory has a node's data. That node may be running, and the restore's
  // temporary files would take its disk space.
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
