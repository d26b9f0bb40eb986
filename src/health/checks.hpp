#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "health/serving.hpp"

// The health checks for the status page, RAFT HEALTH and `holdfast doctor`. The alerts in
// packaging/monitoring use the same thresholds.
namespace holdfast::health {

// A node counts as behind once a committed entry has waited this long to be applied.
inline constexpr std::uint64_t kBehindMsMax = 5000;

// An import counts as stalled after this long without a write. A healthy one writes every second.
inline constexpr std::uint64_t kImportSilentMsMax = 10'000;

// Whether `amount` has reached 90 % of `limit`. A limit of zero means that there is none.
inline bool is_near(std::uint64_t amount, std::uint64_t limit) {
  return limit != 0 && amount >= limit - limit / 10;
}

// The names of all health checks. External programs rely on them, so they must not change.
// docs/doctor.md explains each.
inline constexpr auto kCheckNames =
    std::to_array<std::string_view>({"no_cluster",   "no_majority",     "cut_off",
                                     "node_down",    "node_frozen",     "broken_link",
                                     "behind",       "snapshot_failed", "disk_full",
                                     "disk_low",     "disk_slow",       "memory",
                                     "clients",      "clock",           "certificate",
                                     "open_port",    "settings",        "builds",
                                     "import",       "import_stalled",  "paused",
                                     "address",      "backup",          "archive",
                                     "shard_down",   "shard_not_added", "catalog_behind",
                                     "shard_clock",  "move_stuck",      "slots_unserved",
                                     "uneven",       "shared_machine",  "lost_writes",
                                     "busy",         "runaway_script",  "shard_stopped",
                                     "index_memory", "lost_files",      "old_shard",
                                     "lease_lost",   "audit_log",       "index_backlog",
                                     "working_set",  "cold_reads_slow", "disk_room",
                                     "wrong_data",   "jobs_waiting",    "cold_damage",
                                     "no_room",      "cooling",         "large_collections"});

// Returns the problems of the view's own Raft cluster (one shard), the critical ones first.
std::vector<Problem> examine_cluster(const View& view);
// Lists where a member's settings disagree with the cluster's state, for example with the list of
// members. If `is_problem` is true, returns the real problems. If it is false, returns the
// differences that may be intended. A difference that several members report is listed once.
std::vector<Problem> drift_in(const View& view, bool is_problem);

// Returns the advice ", or delete keys". Returns "" if the clients of this member can't do that
// now, because there is no majority, the disks refuse it, or an import is running.
std::string or_delete_keys(const View& view, const Facts& facts);

// Whether at least one running member reports that it is in contact with a leader and a majority.
bool has_majority(const View& view);
// Returns the number of voters that meet the condition, minus the quorum size. In a joint
// membership, returns the lower result of the two voter sets.
int beyond_majority(const View& view, const std::function<bool(const Member&)>& condition);
// How many more voters may fail without an outage. A voter that is behind or has a full disk counts
// as failed.
int spare_voters(const View& view);
// Says in one sentence which requests the cluster refuses, or else what it can still survive.
std::string survival(const View& view);

}  // namespace holdfast::health
