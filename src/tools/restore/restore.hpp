#pragma once

#include <string>
#include <vector>

#include "tools/backup/backup.hpp"
#include "tools/backup/store_backup.hpp"
#include "tools/restore/restore_source.hpp"

// `holdfast restore`; see docs/internals/restore.md. The functions return their exit code, or throw
// Failure.
namespace holdfast::tools {

struct RestoreOptions {
  std::string file;  // a backup or an archive
  std::string data = {};
  NodeId id = {};
  ReplayOptions replay = {};
  ShardId shard = {};  // zero: the folder gets the data of all shards
  bool long_numbers = false;
  bool is_partial = false;  // shards may be missing
  bool checks_room = true;
  // These are only for a running store.
  std::vector<std::string> skipped_users = {};
  std::vector<std::string> taken_users = {};
};

// restore() creates a node's data directory, and restore_to_store() loads the backup into a running
// store. Both bypass the Environment for file ownership, pipes, devices and the standard streams.
int restore(Environment& environment, const RestoreOptions& options);
int restore_to_store(Environment& environment, const Endpoints& endpoints,
                     const RestoreOptions& options);

// These two do all I/O through the Environment, so the simulator can run them.
int load_into_store(Environment& environment, const Endpoints& endpoints, const StoreBackup& backup,
                    const RestoreOptions& options, RestoreSource::Choice choice = {});
int abort_restore(Environment& environment, const Endpoints& endpoints);

// Clients use key revisions as fencing tokens. So a restore makes revisions jump ahead, past all
// revisions that were issued since the backup. This function warns in two cases:
// - The new revisions have more than the 14 digits that Lua prints.
// - The jump may be too short, because another restore since the backup may have jumped further.
void warn_of_numbers(Environment& environment, const kv::StateHeader& state, bool long_numbers);
// Says how many search indexes were restored, if there are any.
void mention_indexes(Environment& environment, const kv::StateHeader& state);

}  // namespace holdfast::tools
