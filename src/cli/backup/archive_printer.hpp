#pragma once

#include <cstdint>
#include <optional>

#include "cli/backup/archive.hpp"
#include "cli/backup/log_search.hpp"

namespace holdfast::cli {

struct ArchivePrintOptions {
  bool json = false;
  Moment from{.index = Index(1)};
  std::optional<Moment> until;
  std::uint64_t limit = UINT64_MAX;  // number of entries to print
};

struct PrintedArchive {
  std::uint64_t entries = 0;
  bool has_damage = false;
};

// Prints the entries of an archive to stdout, with a line for each request. With a search, it
// prints the requests that are found, and for each entry the command that restores the state before
// it.
PrintedArchive print_archive(storage::Disk& disk, const Archive& archive, LogSearch& search,
                             const ArchivePrintOptions& options);

}  // namespace holdfast::cli
