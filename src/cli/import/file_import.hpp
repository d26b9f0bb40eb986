#pragma once

#include <string>
#include <vector>

#include "cli/import/input_files.hpp"
#include "cli/import/link.hpp"
#include "cli/import/translator.hpp"

namespace holdfast::cli::importing {

struct Options {
  bool allows_truncated = false;
  bool skips_unsupported = false;
  bool replaces = false;  // --follow may delete what the cluster has
};

// Lists what Holdfast can't store if the user has chosen to skip it, and otherwise refuses it.
LeaveOut leave_out_if_allowed(const Options& options);

// Imports the files in their order, and returns the exit code. The files that Redis writes are read
// twice, so that a file that can't be imported changes nothing. Commands that are typed or come
// from a pipe are sent as they come.
int import_files(std::vector<InputFile> files, Link node, const Options& options);

// The two passes over a snapshot that a server has sent. The first one throws Failure if the
// snapshot can't be imported. The second one ends with the SELECT for the replication stream.
void check_snapshot(const File& file, Link& node, const Target& target, const Options& options);
void load_snapshot(const File& file, Translator& translator, const Options& options);

}  // namespace holdfast::cli::importing
