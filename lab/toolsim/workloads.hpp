#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "sim/recorder.hpp"
#include "sim/talk.hpp"
#include "sim/world.hpp"

// The workloads that a seed may have besides the plan's clients, or instead of them.
// docs/internals/simulator.md says what each one checks.
namespace holdfast::sim {

extern const Workload kMemberWorkload, kWatchWorkload, kBackupWorkload, kArchiveWorkload,
    kImportWorkload, kClusterImportWorkload, kCopyWorkload, kShardWorkload, kBucketWorkload;
extern const Workload kUnknownWorkload, kJobsWorkload, kHistoryWorkload, kEventsWorkload,
    kTrackingWorkload, kEvalshaWorkload, kSplitWorkload, kWaitingWorkload, kTimeoutsWorkload;
extern const Workload kRoomWorkload, kBusyKeysWorkload, kScopeWorkload, kRestoreWorkload,
    kGrowthWorkload, kDisasterWorkload, kSearchWorkload, kFilesWorkload, kReadsWorkload,
    kSurvivorWorkload, kRetriesWorkload, kQueuesWorkload, kDisksWorkload;

std::span<const Workload* const> all_workloads();
const Workload* find_workload(std::string_view name);  // may return null
void add_workload(Plan& plan, const Workload& workload);

inline constexpr std::string_view kNoWorkload = "none";

// Returns the plan for a seed. Unless the arguments say otherwise:
// - Even seeds have shards.
// - Seeds that end in 2, 3, 8 or 9 rotate through the ordinary workloads.
// - Some other seeds run `search` (a tenth of all seeds), `reads`, `bucket` or `disks`.
// The plan gets a number of shards that its workload allows. Three tenths of the seeds have data
// tiering.
Plan plan_of_seed(std::uint64_t seed, std::string_view workload = {},
                  std::optional<std::size_t> shards = {}, std::optional<bool> has_tiering = {});

// Adapts a plan for testing a tool: removes the clients, doubles the duration, and adds faults such
// as killing the tool.
void prepare_for_tool(Plan& plan, Rng& rng);

}  // namespace holdfast::sim
