#pragma once

#include <string>
#include <vector>

#include "tools/import/input_files.hpp"
#include "tools/import/servers.hpp"
#include "tools/import/translator.hpp"

namespace holdfast::tools::importing {

struct Options {
  bool allows_truncated = false;
  bool skips_unsupported = false;
  bool only_missing = false;      // the keys that the cluster has stay as they are
  bool replaces = false;          // --follow may delete what the cluster has; see evidence.hpp
  std::uint64_t starts_over = 0;  // the number of the import whose data may be deleted
  bool copies_users = false;
  std::string sentinel_master = {};
  // Only this database of the source is copied and compared. It keeps its number.
  std::optional<std::uint32_t> source_database;
};

// Lists what Holdfast can't store if the user has chosen to skip it, and otherwise refuses it.
LeaveOut leave_out_if_allowed(Environment& environment, const Options& options);

// Imports the files in their order, and returns the exit code. The files that Redis writes are read
// twice, so that a file that can't be imported changes nothing. Commands that are typed or come
// from a pipe are sent as they come.
int import_files(Environment& environment, std::vector<InputFile> files, Cluster& cluster,
                 const Options& options);

// The two passes over a snapshot that a server has sent. The first one throws Failure if the
// snapshot can't be imported. The second one ends with the SELECT for the replication stream.
void check_snapshot(Environment& environment, const File& file, Link& node, const Target& target,
                    const Options& options);
void load_snapshot(Environment& environment, const File& file, Translator& translator,
                   const Options& options);

}  // namespace holdfast::tools::importing
