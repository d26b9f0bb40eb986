#pragma once

#include "tools/import/file_import.hpp"
#include "tools/import/servers.hpp"

// The ways to import from a running server. Each returns an exit code, or throws Failure.
namespace holdfast::tools::importing {

// Copies the keys that the source has now, as if they came from a file.
int copy_server(Environment& environment, const Server& source, Cluster& cluster,
                const Options& options);

// Makes the cluster follow the source until the import is ended. With `switches`, this process
// switches over as soon as it has caught up.
int follow(Environment& environment, const Server& source, Cluster& cluster, const Options& options,
           bool switches);

// Makes the source refuse writes, waits until the cluster has all of them, and ends the import.
// Another task or process must be following. With exit code 4 the source is left refusing writes,
// because the cluster may take them; after any other failure it is as it was.
int switch_over(Environment& environment, const Server& source, Cluster& cluster,
                const Options& options = {});

// Ends an import whose process has died: the cluster takes writes, and its keys expire again.
int end_import(Environment& environment, Cluster& cluster);

// Compares all keys and functions, and prints the differences.
int compare(Environment& environment, const Server& source, Cluster& cluster,
            const Options& options = {});

// The functions above share these.
class Source;
struct Look;
// Copies by SCAN and DUMP, for a source that sends no snapshot for this reason.
int copy_by_scanning(Environment& environment, Source& source, Cluster& cluster,
                     const Options& options, const std::string& reason);
// Throws Failure if stopping this server's writers would not stop those of all the data.
void require_switchable(const Look& look);
// Answers a command that is repeated after the end of the import. It changes nothing, and succeeds
// if the cluster has been switched over from this source, which still takes no writes.
int confirm_switch_over(Environment& environment, Source& source, Cluster& cluster);

}  // namespace holdfast::tools::importing
