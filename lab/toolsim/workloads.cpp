#include "toolsim/workloads.hpp"

#include <algorithm>
#include <array>

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

constexpr std::array kWorkloads{
    &kShardWorkload,    &kMemberWorkload,   &kWatchWorkload,         &kBackupWorkload,
    &kArchiveWorkload,  &kImportWorkload,   &kClusterImportWorkload, &kCopyWorkload,
    &kUnknownWorkload,  &kJobsWorkload,     &kHistoryWorkload,       &kEventsWorkload,
    &kTrackingWorkload, &kEvalshaWorkload,  &kSplitWorkload,         &kWaitingWorkload,
    &kRoomWorkload,     &kBusyKeysWorkload, &kScopeWorkload,         &kRestoreWorkload,
    &kGrowthWorkload,   &kDisasterWorkload, &kSearchWorkload,        &kTimeoutsWorkload,
    &kFilesWorkload,    &kReadsWorkload,    &kSurvivorWorkload,      &kBucketWorkload,
    &kRetriesWorkload,  &kQueuesWorkload,   &kDisksWorkload,
};

std::size_t shards_of_seed(std::uint64_t seed) {
  if (seed % 2 == 1) return 1;
  return Rng(seed).pick(std::vector<std::size_t>{2, 2, 2, 2, 2, 3, 3, 4});
}

const Workload* workload_of_seed(std::uint64_t seed, std::size_t shards) {
  if (seed / 2 % 10 == 5) return &kSearchWorkload;
  if (seed / 2 % 20 == 12) return &kReadsWorkload;
  if (seed / 2 % 25 == 22) return &kBucketWorkload;
  if (seed / 2 % 25 == 23) return &kRetriesWorkload;
  if (seed / 2 % 25 == 20) return &kQueuesWorkload;
  if (seed % 50 == 35 && shards == 1) return &kDisksWorkload;
  if (seed / 2 % 5 != 1 && seed / 2 % 5 != 4) return nullptr;
  std::vector fitting(kWorkloads.begin(), kWorkloads.end());
  std::erase(fitting, &kSearchWorkload);
  std::erase(fitting, &kReadsWorkload);
  std::erase(fitting, &kBucketWorkload);
  std::erase(fitting, &kRetriesWorkload);
  std::erase(fitting, &kQueuesWorkload);
  std::erase(fitting, &kDisksWorkload);
  std::erase(fitting, &kFilesWorkload);  // ordinary runs already delete files (kFilesDeleted)
  std::erase_if(fitting, [&](const Workload* each) { return each->shards_min > shards; });
  return fitting[seed / 5 % fitting.size()];
}

// Other workloads may leave a shard down, small limits may evict the check's keys, and a leader
// can't correct a monotonic clock that is off by a tenth.
bool allows_clock_jumps(const Plan& plan) {
  return plan.workloads.empty() && !plan.has_small_memory && !plan.has_drift &&
         plan.skew_ppm_max <= 50'000;
}

}  // namespace

std::span<const Workload* const> all_workloads() {
  return kWorkloads;
}

const Workload* find_workload(std::string_view name) {
  const auto* found = std::ranges::find(kWorkloads, name, &Workload::name);
  return found == kWorkloads.end() ? nullptr : *found;
}

// Adds the workload to the plan. Also turns off the plan's low limits, small memory and caches,
// which would reject the workload's writes, evict its keys or drop its sessions.
void add_workload(Plan& plan, const Workload& workload) {
  Rng rng(plan.seed ^ 0x546f6f6c);
  plan.workloads.push_back(workload);
  plan.nodes = std::min<std::size_t>(plan.nodes, 5);
  plan.late_shards = 0;
  plan.restored = false;
  plan.has_low_limits = plan.has_small_memory = plan.has_drift = plan.has_caches = false;
  plan.replica.limits = {.checkpoint_interval = plan.replica.limits.checkpoint_interval};
  if (workload.prepare != nullptr) workload.prepare(plan, rng);
}

Plan plan_of_seed(std::uint64_t seed, std::string_view workload, std::optional<std::size_t> shards,
                  std::optional<bool> has_tiering) {
  const std::size_t count = shards.value_or(shards_of_seed(seed));
  const Workload* chosen =
      workload.empty() ? workload_of_seed(seed, count) : find_workload(workload);
  Plan plan = Plan::draw(
      seed, chosen == nullptr ? count : std::clamp(count, chosen->shards_min, chosen->shards_max));
  plan.has_tiering = has_tiering.value_or(Rng(seed ^ 0x54696572).chance(0.3));
  if (chosen != nullptr) add_workload(plan, *chosen);
  if (plan.has_tiering) plan.use_tiering();
  plan.has_clock_jumps = allows_clock_jumps(plan) && Rng(seed ^ 0x436c6f63).chance(0.85);
  return plan;
}

void prepare_for_tool(Plan& plan, Rng& rng) {
  plan.has_clients = false;
  // Double the duration, so that a run has time for the timeouts of tools. Those take several
  // seconds, while an ordinary client (a Clerk) times out after one.
  plan.duration *= 2;
  for (Fault& fault : plan.faults) fault.at *= 2;
  plan.add_faults(FaultKind::kToolKilled, 6, {}, rng);
  plan.add_faults(FaultKind::kAddressReused, 2, 10s, rng);
  plan.add_faults(FaultKind::kPause, 2, 8s, rng);
  plan.add_faults(FaultKind::kIsolation, 2, 5s, rng);
}

}  // namespace holdfast::sim
