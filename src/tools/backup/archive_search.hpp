#pragma once

#include "tools/backup/backup.hpp"
#include "tools/backup/log_printer.hpp"
#include "tools/backup/log_search.hpp"

namespace holdfast::tools {

// Prints a line for each matching request in the logs of all shards, ordered by time. If `search`
// filters by command or key, it also prints the command that restores the state before each
// matching entry. Returns the number of matching entries, or throws Failure.
std::uint64_t search_archive(Environment& environment, const TextSink& out, const LogOptions& given,
                             LogSearch& search);

}  // namespace holdfast::tools
