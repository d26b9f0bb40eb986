#pragma once

#include "tools/backup/backup.hpp"
#include "tools/backup/log_printer.hpp"
#include "tools/backup/log_search.hpp"

namespace holdfast::tools {

// Prints a line for each request that the search finds in the logs of all shards, ordered by time.
// Unless the search is empty, each entry is followed by the command that restores the state before
// it. Returns the number of entries, or throws Failure.
std::uint64_t search_archive(Environment& environment, const TextSink& out, const LogOptions& given,
                             LogSearch& search);

}  // namespace holdfast::tools
