#pragma once

#include <cstdint>
#include <optional>

#include "tools/backup/archive.hpp"
#include "tools/backup/log_printer.hpp"
#include "tools/backup/log_search.hpp"

namespace holdfast::tools {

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

// Prints the entries of an archive, with a line for each request. With a search, it
// prints the requests that are found, and for each entry the command that restores the state before
// it.
PrintedArchive print_archive(Environment& environment, const TextSink& out, const Archive& archive,
                             LogSearch& search, const ArchivePrintOptions& options);

}  // namespace holdfast::tools
