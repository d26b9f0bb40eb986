#pragma once

#include "health/checks.hpp"

namespace holdfast::health {

// Returns the problems that a cluster can have although its nodes are healthy: imports, pauses or
// long requests that block clients, wrong advertised addresses, and overdue backups.
std::vector<Problem> examine_service(const View& view);

// Returns each script that a member has recently aborted for exceeding a limit. A script that
// several members report is listed once, with the longest remaining throttle time.
std::vector<ScriptFacts> stopped_scripts(const View& view);

// Return the BackupFacts of the member that knows the newest backup, or the newest archive. The
// timestamp is zero if the cluster has none.
BackupFacts newest_backup(const View& view);
BackupFacts newest_archive(const View& view);

}  // namespace holdfast::health
