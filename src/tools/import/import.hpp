#pragma once

#include <string>
#include <vector>

#include "tools/import/indexes.hpp"
#include "tools/import/input.hpp"
#include "tools/import/source_routes.hpp"
#include "tools/import/translator.hpp"

namespace holdfast::tools::importing {

struct Options {
  bool allows_truncated = false;
  bool skips_unsupported = false;    // skip data that Holdfast can't store
  bool skips_failed_writes = false;  // --follow goes on after a write that the target refuses
  ExistingKeys existing_keys = ExistingKeys::kCompared;
  bool replaces = false;          // --follow may delete what the target has; see evidence.hpp
  std::uint64_t starts_over = 0;  // --start-over N: the data of import N may be deleted
  bool copies_users = false;
  bool only_named_node = false;      // of a Redis Cluster, read only the node in the source's URL
  std::string sentinel_master = {};  // the master's name; optional if the sentinel has only one
  AddressMap address_map = {};
  DatabaseChoice databases = {};
  // The search indexes to create, if the snapshots come from a running server that has listed them.
  std::optional<kv::IndexDefinitions> indexes = {};

  bool only_missing() const { return existing_keys == ExistingKeys::kSkipped; }
};

// Returns the callback for data that Holdfast can't store. With `options.skips_unsupported`, the
// data is skipped with a notice. Otherwise the data is rejected.
LeaveOut leave_out_if_allowed(Environment& environment, const Options& options);

// Imports the files in order, and returns the exit code. RDB and append-only files are checked
// first, so that a bad file or a conflict changes nothing. Handwritten or piped commands are sent
// as they are read. An ACL file creates users.
int import_files(Environment& environment, std::vector<InputFile> files, Cluster& cluster,
                 const Options& options);

// A snapshot from a server is read twice. First, check_snapshot() throws Failure if the snapshot
// can't be imported, and returns its sizes. Then load_snapshot() sends the data, followed by a
// SELECT of the database in which the replication stream begins.
class SourceSizes;
SourceSizes check_snapshot(Environment& environment, const File& file, Link& node,
                           const Target& target, const Options& options);
void load_snapshot(Environment& environment, const File& file, Translator& translator,
                   const Options& options);

// The functions below import from a running server, or from all masters of its Redis Cluster.
// Each returns an exit code, or throws Failure.

// Copies the keys that the source has now, as if they came from a file.
int copy_server(Environment& environment, const Server& source, Cluster& cluster,
                const Options& options);

// Copies the source, and then replicates its writes to the target until the import is ended. If
// `switches` is set, this process runs switch_over() as soon as it has caught up.
int follow(Environment& environment, const Server& source, Cluster& cluster, const Options& options,
           bool switches);

// Makes the source reject writes, waits until the target has caught up, and ends the import.
// Another task or process must be running follow().
//
// If the outcome is unknown (exit code 4), the source stays read-only, because the target may
// already accept writes. Any other failure leaves the source unchanged.
int switch_over(Environment& environment, const Server& source, Cluster& cluster,
                const Options& options = {});

// Ends an import whose process has died, so that the target accepts writes and expires keys again.
int end_import(Environment& environment, Cluster& cluster);

// Compares all keys, functions and indexes, and prints the differences.
int compare(Environment& environment, const Server& source, Cluster& cluster,
            const Options& options = {});

// The rest of this file is internal to the functions above.
class TargetShards;
struct ImportRecord;
struct SourceInfo;
struct SourceView;
// Copies with SCAN and DUMP. `reason` tells the user why the source sends no snapshot.
int copy_by_scanning(Environment& environment, SourceView& source, Cluster& cluster,
                     const Options& options, const std::string& reason);
// Throws Failure if the tool has no way to stop all writes to this server, as a switch-over must.
void require_switchable(const SourceInfo& about);
int switch_over(Environment& environment, const Server& source, TargetShards& shards,
                const Options& options);
// Completes a switch-over. If shard 1 has been switched over, ends the import at the other shards
// too, so that they accept writes from clients. Returns shard 1's record.
ImportRecord open_remaining_shards(TargetShards& shards);
// Handles a rerun of the tool after the import has ended, without changing data. Succeeds if the
// target was switched over from this source, and the source still rejects writes.
int confirm_switch_over(Environment& environment, const Server& source, TargetShards& shards,
                        const Options& options);

}  // namespace holdfast::tools::importing
