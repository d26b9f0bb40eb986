#include "toolsim/tool_plan.hpp"

#include <algorithm>
#include <array>

#include "base/check.hpp"
#include "toolsim/trials.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

struct Trial {
  std::string_view tool;
  void (*run)(World&);
};

constexpr auto kTrials = std::to_array<Trial>({
    {"member", try_members},
    {"watch", try_watch},
    {"backup", try_backup},
    {"archive", try_archive},
    {"import", try_import},
});

// These two have several clusters.
constexpr std::string_view kShardTool = "shard";
constexpr std::string_view kClusterImportTool = "cluster";

constexpr auto kRareForTools = std::to_array<std::string_view>({
    "tools: a master of the source fails over",
    "tools: a node hangs for good",
    "tools: connections to the other cluster",
    "tools: the source restarts empty",
    "tools: archive was killed",
    "tools: backup was killed",
    "tools: import was killed",
    "tools: switch-over was killed",
    "tools: member was killed",
    "tools: watch was killed",
    "tools: watch reads the state again",
});

constexpr Duration kTimeForBirth = 2s;  // of the cluster, before the first fault

const Trial& trial_of(std::string_view tool) {
  const auto* trial = std::ranges::find(kTrials, tool, &Trial::tool);
  CHECK(trial != kTrials.end());
  return *trial;
}

RunResult run_trial(const Plan& plan, Observer* observer) {
  const ChecksThrow checks_throw;
  RunResult result;
  World world(plan, observer, result.counters);
  const auto trial = [&] {
    world.begin();
    trial_of(plan.tool).run(world);
  };
  run_and_record(trial, world.cluster().events(), result);
  result.counters.merge(world.cluster().counters());
  return result;
}

// Whether a trial can't tell what is right after this fault.
bool confuses(std::string_view tool, FaultKind kind) {
  // The checks compare the times in an archive with the true time.
  if (kind == FaultKind::kWallClock || kind == FaultKind::kClockJump) return true;
  // A node with the disk of another cluster may be the first one that answers a client.
  if (kind == FaultKind::kWrongDisk) return true;
  // A store with shards has the newest rules.
  if ((tool == kShardTool || tool == kClusterImportTool) && kind == FaultKind::kOtherVersion)
    return true;
  // These need the clients or the versions of a plan without a tool.
  if (static_cast<std::size_t>(kind) >= kFaultKinds) return true;
  // The trial does not add shards again that have replaced all their members.
  if (tool == kClusterImportTool) return kind > FaultKind::kSnapshotRequested;
  return tool == "member" && (kind > FaultKind::kSnapshotRequested || kind == FaultKind::kBitRot);
}

void add_faults(Plan& plan, Rng& rng, FaultKind kind, std::uint64_t most, Duration lasts_max) {
  for (std::uint64_t left = rng.between(0, most); left > 0; --left) {
    Fault fault{.kind = kind};
    fault.at = rng.between(kTimeForBirth, plan.duration);
    fault.lasts = rng.between(lasts_max / 10, lasts_max);
    fault.draw = rng.seed();
    plan.faults.push_back(fault);
  }
}

}  // namespace

void run_and_record(const std::function<void()>& trial, const Events& events, RunResult& result) {
  try {
    trial();
  } catch (const std::exception& broken) {
    result.violation = broken.what();
  }
  result.events = events.executed();
  result.hash = events.hash();
  result.ended_at = events.now();
  result.virtual_time = events.now() - Events::kStart;
}

std::vector<std::string> tool_names() {
  std::vector<std::string> names;
  names.reserve(kTrials.size() + 2);
  for (const Trial& trial : kTrials) names.emplace_back(trial.tool);
  names.emplace_back(kShardTool);
  names.emplace_back(kClusterImportTool);
  return names;
}

std::string_view tool_of_seed(std::uint64_t seed) {
  if (seed % 25 == 0) return kClusterImportTool;
  if (seed % 10 == 9) return kShardTool;
  if (seed % 10 != 3 && seed % 10 != 6) return {};
  return kTrials[seed / 5 % kTrials.size()].tool;
}

void add_tool(Plan& plan, std::string_view name) {
  Rng rng(plan.seed ^ 0x546f6f6c);
  if (name == kClusterImportTool) {
    plan.tool = kClusterImportTool;
    plan.run_tool = try_cluster_import;
  } else {
    plan.tool = name == kShardTool ? kShardTool : trial_of(name).tool;
    plan.run_tool = name == kShardTool ? try_shards : run_trial;
  }
  plan.nodes = rng.pick(std::vector<std::size_t>{1, 3, 3, 3, 3, 4, 5});
  if (name == "member") plan.spares = 3;
  plan.restored = false;
  plan.begins_old = false;  // under the oldest rules, there are no feeds and no imports
  plan.has_low_limits = plan.has_small_memory = false;
  // A real node has room for several steps of an import.
  if (name == "import" || name == kClusterImportTool)
    plan.replica.pending_bytes_max = replica::Config().pending_bytes_max;
  // And for the sessions of a slot that moves.
  if (name == kShardTool)
    plan.replica.pending_bytes_max =
        std::max<std::size_t>(plan.replica.pending_bytes_max, 128 << 10);
  plan.skew_ppm_max = 0;
  plan.replica.limits = {.checkpoint_interval = plan.replica.limits.checkpoint_interval};

  // The tools wait for seconds where a clerk waits for one, so the run lasts longer.
  const int stretch = name == kShardTool ? 1 : 2;
  plan.duration = kTimeForBirth + stretch * plan.duration;
  std::erase_if(plan.faults, [&](const Fault& fault) { return confuses(name, fault.kind); });
  for (Fault& fault : plan.faults) fault.at = kTimeForBirth + stretch * fault.at;
  if (name == kShardTool || name == kClusterImportTool) return;
  add_faults(plan, rng, FaultKind::kToolKilled, 6, {});
  add_faults(plan, rng, FaultKind::kAddressReused, 2, 10s);
  add_faults(plan, rng, FaultKind::kPause, 2, 8s);
  add_faults(plan, rng, FaultKind::kIsolation, 2, 5s);
  if (name == "import") add_faults(plan, rng, FaultKind::kSourceFails, 3, 4s);
  std::ranges::stable_sort(plan.faults, {}, &Fault::at);
}

std::vector<std::string> never_happened_to_tools(const Counters& counters) {
  std::vector<std::string> missing;
  for (const std::string_view what : kRareForTools) {
    if (!counters.counts().contains(what)) missing.emplace_back(what);
  }
  return missing;
}

}  // namespace holdfast::sim
