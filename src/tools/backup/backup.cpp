#include "tools/backup/backup.hpp"

#include <fmt/format.h>

#include "base/integer.hpp"
#include "tools/backup/archive_restore.hpp"
#include "tools/backup/backup_fetch.hpp"
#include "tools/backup/backup_folder.hpp"
#include "tools/backup/backup_streams.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {

namespace {

void save_stopped_node(Environment& environment, const BackupOptions& options,
                       storage::SnapshotDraft& draft) {
  const std::string& text = options.replay.until;
  const Index until(parse_unsigned<std::uint64_t>(text).value_or(0));
  if (!text.empty() && !until) {
    throw BadValue("--until: " + text + " is not the index of a log entry, such as 1234");
  }
  if (options.replay.stops_at_damage) throw BadValue("--stop-at-damage needs an archive");
  replay_folder(environment.disk(), options.data, until, options.replay.executing)
      .save(draft, environment.random());
}

DraftedBackup draft_backup(Environment& environment, const Endpoints& endpoints,
                           const BackupOptions& options, const DraftMaker& make_draft) {
  if (options.data.empty()) {
    Cluster cluster(environment, endpoints);
    return fetch_backup(environment, cluster, make_draft);
  }
  storage::SnapshotDraft draft = make_draft();
  if (is_archive(environment.disk(), options.data)) {
    save_moment(environment, options.data, options.replay, draft);
  } else {
    save_stopped_node(environment, options, draft);
  }
  return {options.data, or_throw(read_backup(draft.file(), draft.path())), std::move(draft)};
}

std::string describe_backup(const std::string& name, const DraftedBackup& backup) {
  const auto& [file, state, bytes] = backup.summary;
  return fmt::format(
      "{}: {} keys and {} sessions, {} bytes, up to log entry {} of term {}, from {}\n", name,
      state.keys, state.sessions, bytes, file.meta.last.index.value(), file.meta.last.term.value(),
      backup.source);
}

}  // namespace

int back_up_to_file(Environment& environment, const Endpoints& endpoints,
                    const BackupOptions& options) {
  storage::Disk& disk = environment.disk();
  const std::string& path = options.file;
  if (disk.list(path)) {
    throw Failure(path + " is a folder; name a file, or add --follow for an archive");
  }
  if (!options.force && exists(disk, path)) {
    throw Failure(path + " already exists; use --force to replace it");
  }
  DraftedBackup backup = draft_backup(environment, endpoints, options, [&] {
    return or_throw(storage::SnapshotDraft::create(disk, path + ".part"));
  });
  or_throw(backup.draft.publish(path));
  environment.print(describe_backup(path, backup));
  return 0;
}

int back_up(Environment& environment, const Endpoints& endpoints, const BackupOptions& options) {
  const BackupOutput output(environment, options.file);
  if (!output.is_stream()) return back_up_to_file(environment, endpoints, options);
  if (output.is_terminal()) {
    throw Failure(output.name() + " is a terminal; pipe the backup into a program, or name a file");
  }
  DraftedBackup backup =
      draft_backup(environment, endpoints, options, [&] { return output.draft(); });
  output.deliver(backup.draft);
  environment.print_error(describe_backup(output.name(), backup));
  return 0;
}

}  // namespace holdfast::tools
