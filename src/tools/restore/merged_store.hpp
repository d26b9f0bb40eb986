#pragma once

#include <map>
#include <string>
#include <vector>

#include "tools/backup/store_backup.hpp"

namespace holdfast::tools {

// Merges the shards of a backup into the state of a single cluster. Keys and values stay in the
// file; everything else is held in memory. Errors are thrown as Failure.
class MergedStore {
 public:
  // Reads and verifies the whole backup, which must outlive this object. Calls `survey` for each
  // key-value pair.
  MergedStore(Environment& environment, const StoreBackup& backup, const PairVisitor& survey = {});

  std::uint64_t id() const { return backup_.id(); }
  const kv::StateHeader& header() const { return header_; }
  // Returns the scripts, followed by the function libraries. Their texts point into this object.
  std::vector<kv::ScriptSource> scripts() const;
  // Returns the sessions for a shard that owns `slots`, least recently used first. Omits recorded
  // replies that concern other slots, and sessions that are valid only for other slots.
  std::vector<kv::Session> sessions_for(const SlotSet& slots) const;
  // Reads the backup again and visits each key-value pair. `activity` labels the progress bar. See
  // StoreBackup::read() for the times, and for `now_ms`.
  void for_each_pair(Environment& environment, std::string_view activity, const PairVisitor& visit,
                     std::uint64_t now_ms = INT64_MAX) const;

  // Writes the merged state to the empty file `draft`, as the backup of an unsharded cluster.
  void save(Environment& environment, storage::SnapshotDraft& draft) const;

 private:
  void add_numbers(const StoreBackup::Part& part);
  void add_script(const StoreBackup::Part& part, const kv::ScriptSource& script);
  void add_session(const StoreBackup::Part& part, const kv::Session& session);

  const StoreBackup& backup_;
  kv::StateHeader header_;
  // Maps a script's text to the log index of its last use, or to zero for a script from SCRIPT
  // LOAD. If several shards have the script, the lowest index is kept.
  std::map<std::string, Index> scripts_;
  std::vector<std::string> libraries_;
  std::map<std::uint64_t, kv::Session> sessions_;
  std::uint64_t pair_bytes_ = 0;
};

// Throws if the state was saved while a backup was being restored into it.
void refuse_half_restored(const kv::StateHeader& state);

}  // namespace holdfast::tools
