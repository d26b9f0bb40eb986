#pragma once

#include <string>
#include <vector>

#include "kv/store/feeds.hpp"
#include "kv/store/holds.hpp"
#include "kv/store/index_definitions.hpp"
#include "tools/backup/backup_parts.hpp"

namespace holdfast::tools {

// Reads a backup, which has one part per shard, as one store. A slot that was moving during the
// backup may be in two parts, and is then taken from its newest owner. Errors are thrown as
// Failure.
class StoreBackup {
 public:
  struct Part {
    BackupPart stored;
    BackupSummary head;
    kv::ShardState shards;
    // The slots that are taken from this shard's backup. For the home shard they include kHomeSlot,
    // the pseudo-slot for the databases other than 0.
    SlotSet slots = {};
    // Whether some of `slots` were still moving to this shard at the time of the backup. The shard
    // had received all their keys, but did not own those slots yet.
    bool has_arrival = false;
    // The held elements in `slots` whose replies were never sent, as a member has testified.
    std::vector<kv::TakenElements> returning = {};
  };

  // Reads only the beginning of each part. REQUIRES: `file` outlives this object.
  StoreBackup(storage::File& file, std::string name, NewerState newer = NewerState::kRefused);
  // Describes a backup from the summaries of its shards, sorted by shard. There is no file, so
  // read() must not be called.
  StoreBackup(const std::vector<BackupSummary>& heads, std::string name);

  const std::string& name() const { return name_; }
  const std::vector<Part>& parts() const { return parts_; }  // sorted by shard
  const Part& with_catalog() const;                          // the part with the newest catalog
  // Returns a 63-bit id that is equal for all backups that end at the same entries.
  std::uint64_t id() const;
  kv::Feeds feeds() const;
  kv::IndexDefinitions indexes() const;

  // For each shard, the slots that it owns but whose keys the backup lacks.
  const std::map<ShardId, SlotSet>& missing() const { return missing_; }
  // Returns a phrase such as "shard 2 (slots 0-99)", or nothing if the backup is whole.
  std::string describe_missing() const;
  // If slots are missing, throws Failure, or prints a notice if `is_partial` (--partial) is set.
  void expect_whole(Environment& environment, bool is_partial) const;

  // Reads and verifies one shard's backup. Each client session that `visitor` gets is marked as
  // invalid outside `part.slots`; see kv::Session::excluded. With `part.has_arrival`, a session may
  // be visited a second time, for the slots that were arriving.
  //
  // The visited keys have Unix times. If the backup's time is well after `now_ms`, its clocks were
  // ahead, and the keys get the time that they had left from `now_ms` on.
  static BackupSummary read(const Part& part, BackupVisitor visitor,
                            std::uint64_t now_ms = INT64_MAX);

 private:
  void choose_slots();
  void choose_returns();

  std::string name_;
  std::vector<Part> parts_;
  std::map<ShardId, SlotSet> missing_;
};

// Returns the complement of `slots` among all slots and the pseudo-slot kHomeSlot.
SlotSet slots_except(const SlotSet& slots);
// Returns the feeds whose streams are in these slots.
kv::Feeds feeds_in(kv::Feeds feeds, const SlotSet& slots);

}  // namespace holdfast::tools
