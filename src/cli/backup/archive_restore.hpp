#pragma once

#include <string>

#include "cli/backup/archive.hpp"
#include "storage/snapshot/snapshot_draft.hpp"

namespace CLI {
class App;
}  // namespace CLI

namespace holdfast::cli {

struct ArchiveTarget {
  std::string until;  // the text of --until; empty: the end of the archive
  bool stops_at_damage = false;
};
// Adds --until, which has this help, and --stop-at-damage. It is in restore_command.cpp.
void add_target_options(CLI::App& command, ArchiveTarget& target, const std::string& until_help);

// Writes a backup of the state at a moment to an empty draft. All backups of the same entry have
// the same number, so nodes that were restored from them form one cluster.
//
// Throws BackupError if the archive does not have the moment, and BadValue if the text names none.
void replay_archive(storage::Disk& disk, const std::string& dir, const ArchiveTarget& target,
                    storage::SnapshotDraft& draft);

}  // namespace holdfast::cli
