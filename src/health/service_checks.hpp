#pragma once

#include "health/checks.hpp"

namespace holdfast::health {

// The part of examine() for faults that a cluster can have while its nodes are well: imports,
// pauses and long requests that keep clients out, addresses that mislead them, and backups that are
// overdue.
std::vector<Problem> examine_service(const View& view);

// Returns each script that any member has stopped lately, with its longest throttling.
std::vector<ScriptFacts> stopped_scripts(const View& view);

// Returns the facts of the member that knows the newest backup, or the newest archive. Those of a
// cluster without one have a time of zero.
BackupFacts newest_backup(const View& view);
BackupFacts newest_archive(const View& view);

}  // namespace holdfast::health
