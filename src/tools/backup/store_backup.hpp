#pragma once

#include <string>
#include <vector>

#include "kv/store/feeds.hpp"
#include "kv/store/index_definitions.hpp"
#include "tools/backup/backup_parts.hpp"

namespace holdfast::tools {

// Reads a backup with any number of parts as one store. The shards may have been saved in the
// middle of a move, so each slot is taken from its newest owner. Errors are thrown as Failure.
class StoreBackup {
 public:
  struct Part {
    BackupPart stored;
    BackupSummary head;
    kv::ShardState shards;
    // The slots that are taken from this part. For the home shard they include kHomeSlot.
    SlotSet slots = {};
    // Whether `slots` includes those of an incoming move step that is sealed (fully received).
    bool has_arrival = false;
  };

  // Reads only the beginning of each part. REQUIRES: `file` outlives this object.
  StoreBackup(storage::File& file, std::string name);
  // Describes a backup from its summaries, sorted by shard. The parts can't be read.
  StoreBackup(const std::vector<BackupSummary>& heads, std::string name);

  const std::string& name() const { return name_; }
  const std::vector<Part>& parts() const { return parts_; }  // sorted by shard
  const Part& with_catalog() const;                          // the part with the newest catalog
  // Returns a 63-bit id that is equal for all backups that end at the same entries.
  std::uint64_t id() const;
  kv::Feeds feeds() const;
  kv::IndexDefinitions indexes() const;

  // The slots whose keys are missing, by their owners.
  const std::map<ShardId, SlotSet>& missing() const { return missing_; }
  // Returns a phrase such as "shard 2 (slots 0-99)", or nothing if the backup is whole.
  std::string describe_missing() const;
  // Throws if slots are missing. With --partial, only prints a notice.
  void expect_whole(Environment& environment, bool is_partial) const;

  // Reads and verifies a part. The client sessions in it are valid only for the part's slots, and
  // the same session may be visited more than once.
  static BackupSummary read(const Part& part, BackupVisitor visitor);

 private:
  void choose_slots();

  std::string name_;
  std::vector<Part> parts_;
  std::map<ShardId, SlotSet> missing_;
};

// Returns all other slots, kHomeSlot included.
SlotSet slots_except(const SlotSet& slots);
// Returns the feeds whose streams are in these slots.
kv::Feeds feeds_in(kv::Feeds feeds, const SlotSet& slots);

}  // namespace holdfast::tools
