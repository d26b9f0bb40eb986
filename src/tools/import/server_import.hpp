#pragma once

#include "tools/import/file_import.hpp"
#include "tools/import/servers.hpp"

// The ways to import from a running server. Each returns an exit code, or throws Failure.
namespace holdfast::tools::importing {

// Copies the keys that the source has now, as if they came from a file.
int copy_server(Environment& environment, const Server& source, Cluster& cluster,
                const Options& options);
// The same by SCAN and DUMP, for a source that has refused PSYNC with this error.
int copy_by_scanning(Environment& environment, const Server& source, Cluster& cluster,
                     const Options& options, const std::string& refusal);

// Makes the cluster follow the source until the import is ended. With `switches`, this process
// switches over as soon as it has caught up.
int follow(Environment& environment, const Server& source, Cluster& cluster, const Options& options,
           bool switches);

// Makes the source refuse writes, waits until the cluster has all of them, and ends the import.
// Another thread or process must be following. If this fails, the source is left as it was.
int switch_over(Environment& environment, const Server& source, Cluster& cluster);

// Ends an import whose process has died: the cluster takes writes, and its keys expire again.
int end_import(Environment& environment, Cluster& cluster);

// Compares all keys and functions, and prints the differences.
int compare(Environment& environment, const Server& source, Cluster& cluster);

}  // namespace holdfast::tools::importing
