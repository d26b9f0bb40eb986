#pragma once

#include <map>
#include <string>

#include "kv/shard_commands/restore_commands.hpp"
#include "kv/store/feeds.hpp"
#include "kv/store/snapshot_chunk.hpp"
#include "kv/store/tiering.hpp"
#include "tools/common/environment.hpp"

namespace holdfast::tools {

// Adds up the memory, disk space and limits that one shard needs for its part of a backup.
class RestoreNeeds {
 public:
  RestoreNeeds(const kv::StateHeader& backup, kv::Feeds feeds);

  // Builds each value in memory to measure it as a node would. A long list or stream is built one
  // part at a time. Throws Damage if the value is malformed.
  void add(std::uint32_t database, const kv::Pair& pair);

  std::uint64_t memory_bytes = 0;
  std::uint64_t coolable_bytes = 0;  // the part of `memory_bytes` that data tiering saves
  std::uint64_t log_bytes = 0;
  std::uint64_t tiered_bytes = 0;  // as INFO counts tiered_data_bytes
  std::uint64_t longest_string = 0;
  std::uint32_t highest_database = 0;

 private:
  void count(std::uint32_t database, const kv::Entry& entry);
  void count_and_drop_elements(bool may_be_cold);

  kv::Content unfinished_;
  bool is_long_ = false;  // some elements of `unfinished_` were counted and dropped
  kv::Feeds feeds_;
  kv::IndexDefinitions indexes_;
  std::map<std::uint32_t, kv::ColdRule> cold_rules_;  // by database
};

// Thrown if a restore can't resume, because the records that a shard has from an earlier run are
// not a prefix of this run's records.
struct OtherRecords : Failure {
  OtherRecords() : Failure("the store has loaded this backup in another order") {}
};

// One shard of a running store, into which a backup is loaded. Errors are thrown as Failure.
class RestoreTarget {
 public:
  // Asks the shard for its state. `slots` are the shard's slots. The home shard also has the
  // pseudo-slot kHomeSlot, which stands for the data that is not sharded.
  RestoreTarget(Cluster& cluster, SlotSet slots);

  std::string name() const;
  const SlotSet& slots() const { return slots_; }
  const Fields& state() const { return state_; }  // the last reply to IMPORT CHECK
  bool is_restoring() const { return state_.text("phase") == "restoring"; }
  void refresh();
  // Whether commit() protects the store's users by itself; see kv::Users::screen().
  bool screens_users() const { return kv::has(rules_, kv::feature::kKeptLogins); }
  resp::Value list_users() { return cluster_.call({"ACL", "LIST"}); }
  // Stores the user `default` in the replicated state, so that commit() can preserve that user's
  // password. Without this call, the password may exist only in the nodes' settings.
  void store_default_user() { demand({"ACL", "SETUSER", std::string(kv::kDefaultUser)}); }

  // These throw if the backup does not fit. check_limits() checks the settings `max-value-bytes`
  // and `databases`. check_room() checks each member's free memory and disk space.
  void check_limits(const RestoreNeeds& needs);
  void check_room(const RestoreNeeds& needs);

  // Closes the shard to clients, and begins the restore with the id `attempt`. If the shard has
  // begun that attempt before, the restore resumes, and skips the records that are already loaded.
  void prepare(std::uint64_t attempt, std::uint64_t backup);
  // Returns the writer for one more record. This and finish() may throw OtherRecords.
  Writer next_record(kv::RestoreRecord kind);
  void finish();
  resp::Value commit(const std::string& catalog);
  void abort();

 private:
  std::uint64_t setting(const std::string& name);
  void check_tiered_room(const RestoreNeeds& needs);
  void send_records();
  resp::Value demand(Words words, std::string_view bytes = {});

  Cluster& cluster_;
  SlotSet slots_;
  Fields state_;
  std::uint64_t rules_ = 0;
  std::uint64_t value_bytes_max_ = 1;
  std::string attempt_;
  std::string unsent_;
  std::uint64_t records_ = 0;   // including the unsent ones
  std::uint64_t checksum_ = 0;  // covers all records before `unsent_`
  bool is_skipping_ = false;
};

}  // namespace holdfast::tools
