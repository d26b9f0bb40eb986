#include "sim/plan.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace holdfast::sim {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::int64_t kSkewForLeases = 45'000;  // in parts per million

void draw_conditions(Plan& plan, Rng& rng) {
  NetworkConditions& conditions = plan.conditions;
  const std::uint64_t distance = rng.below(4);
  if (distance == 1) conditions.delay_max = milliseconds(10);
  if (distance == 2)
    conditions.delay_min = milliseconds(5), conditions.delay_max = milliseconds(40);
  if (distance == 3 && rng.chance(0.5)) conditions = mit_unreliable();
  if (rng.chance(0.1)) conditions = mit_long_reordering();
  if (rng.chance(0.5)) conditions.loss = static_cast<double>(rng.between(1, 15)) / 100;
  if (rng.chance(0.4)) conditions.duplication = static_cast<double>(rng.between(1, 20)) / 100;
  if (rng.chance(0.3)) conditions.damage = 0.002;
  if (rng.chance(0.3)) conditions.tear = 0.002;
  if (rng.chance(0.3)) conditions.hold = 0.01;
  if (rng.chance(0.2)) conditions.bytes_per_second = rng.between(50'000, 5'000'000);
  StreamConditions& streams = plan.stream_conditions;
  if (rng.chance(0.3)) streams.delay_max = milliseconds(20);
  if (rng.chance(0.5)) streams.tear = 0.003;
  if (rng.chance(0.5)) streams.split = 0.5;
}

void draw_machines(Plan& plan, Rng& rng) {
  if (rng.chance(0.3)) plan.disk_speed.sync_max = milliseconds(20);
  if (rng.chance(0.2)) plan.disk_speed.stall = 0.002;
  if (rng.chance(0.5)) plan.turn_time = milliseconds(2);
  if (rng.chance(0.3)) plan.skew_ppm_max = 50'000;
  if (rng.chance(0.1)) plan.skew_ppm_max = 300'000;
}

void draw_replica(Plan& plan, Rng& rng) {
  replica::Config& config = plan.replica;
  config.request_timeout = seconds(3);
  config.member_timeout = seconds(2);
  if (rng.chance(0.3)) {
    config.raft.election_timeout_min = milliseconds(150);
    config.raft.election_timeout_max = milliseconds(300);
    config.raft.heartbeat_interval = milliseconds(30);
  }
  if (rng.chance(0.4)) {  // small windows, so that replication takes many small steps
    config.raft.append_entries_max = rng.between(1, 4);
    config.raft.append_bytes_max = 512;
    config.raft.window_messages = rng.between(1, 4);
    config.raft.window_bytes = 2048;
    config.raft.committed_bytes_max = 512;
    config.batch_bytes_max = 256;
    config.window_bytes = 1024;
  }
  config.pending_bytes_max = rng.chance(0.2) ? 4096 : 1 << 20;
  if (rng.chance(0.3)) config.limits.session_ttl_ms = rng.between(500, 3000);
  if (rng.chance(0.2)) config.limits.sessions_max = 3;
  config.limits.checkpoint_interval = rng.between(1, 50);
  plan.begins_old = rng.chance(0.3);
}

// The sizes are so small that most runs make many snapshots and send some of them.
void draw_snapshots(Plan& plan, Rng& rng) {
  replica::Config& config = plan.replica;
  if (rng.chance(0.1)) return;
  config.snapshot_log_bytes = rng.between(200, 20'000);
  config.raft.log_tail_bytes = rng.chance(0.5) ? 0 : rng.between(100, 5'000);
  config.state_chunk_bytes = rng.between(16, 2'000);
  config.state_window_bytes = rng.between(16, 8'000);
  config.snapshot_send_chunk_bytes = rng.between(128, 2'000);
  config.snapshot_send_window_bytes = rng.between(32, 8'000);
  config.snapshot_retry_max = std::chrono::seconds(2);
  if (rng.chance(0.2)) config.snapshot_bytes_per_second = rng.between(10'000, 100'000);
}

// If little of the log is in memory, leaders must read old entries from their disks.
void draw_log_memory(Plan& plan, Rng& rng) {
  if (rng.chance(0.5)) plan.replica.raft.log_memory_bytes = rng.between(0, 5'000);
  if (rng.chance(0.5)) plan.disk_speed.read_failure = 0.05;
}

// Lease reads are only safe if clocks don't jump and run at nearly the same speed.
void draw_read_mode(Plan& plan, Rng& rng) {
  if (!rng.chance(0.3)) return;
  plan.replica.raft.lease_reads = true;
  plan.skew_ppm_max = std::min(plan.skew_ppm_max, kSkewForLeases);
}

void draw_workload(Plan& plan, Rng& rng) {
  plan.clerks = rng.between(1, 5);
  plan.pipeliners = rng.between(0, 3);
  plan.mix.keys = static_cast<unsigned>(rng.between(1, 5));
  if (rng.chance(0.2)) plan.mix.padding = 300;
  if (rng.chance(0.3)) plan.mix.mset = plan.mix.mget = 0;
  plan.pace.think_max = rng.pick(std::vector<Duration>{milliseconds(20), milliseconds(100)});
  plan.pace.think_min = milliseconds(2);
}

Duration draw_length(FaultKind kind, Rng& rng) {
  switch (kind) {
    case FaultKind::kCrashLoop:
    case FaultKind::kFlapping:
      return rng.between(milliseconds(500), seconds(3));
    case FaultKind::kClockJump:
      return rng.mostly_low(milliseconds(10), seconds(20));
    case FaultKind::kPowerLoss:
    case FaultKind::kKill:
    case FaultKind::kAllDown:
    case FaultKind::kWallClock:
    case FaultKind::kLeaderKill:
      return rng.mostly_low(milliseconds(1), seconds(3));
    case FaultKind::kDiskHangs:
      return rng.mostly_low(milliseconds(20), seconds(30));
    default:
      return rng.mostly_low(milliseconds(20), seconds(4));
  }
}

void draw_faults(Plan& plan, Rng& rng) {
  if (rng.chance(0.05)) return;  // some runs have no faults
  std::vector<FaultKind> kinds;
  const double share = rng.chance(0.5) ? 0.2 : 0.7;
  const bool has_operators = rng.chance(0.6);
  for (std::size_t number = 0; number < kFaultKinds; ++number) {
    const auto kind = static_cast<FaultKind>(number);
    if (kind > FaultKind::kSnapshotRequested && !has_operators) break;
    if (rng.chance(share)) kinds.push_back(kind);
  }
  if (has_operators) plan.spares = rng.between(0, 2);
  if (plan.replica.raft.lease_reads) std::erase(kinds, FaultKind::kClockJump);
  if (kinds.empty()) kinds.push_back(FaultKind::kLeaderKill);
  const std::uint64_t count = rng.between(1, 24);
  // Some bugs need two faults at nearly the same time: for example, a node that has promised a
  // lease is restarted while another one can't reach the leader.
  const double combined = rng.chance(0.5) ? 0.5 : 0;
  for (std::uint64_t i = 0; i < count; ++i) {
    Fault fault;
    fault.kind = rng.pick(kinds);
    fault.at = rng.between(milliseconds(200), plan.duration);
    if (i > 0 && rng.chance(combined)) {
      const Duration later = rng.mostly_low(milliseconds(1), seconds(1));
      fault.at = std::min(plan.faults.back().at + later, plan.duration);
    }
    fault.lasts = draw_length(fault.kind, rng);
    fault.draw = rng.seed();
    plan.faults.push_back(fault);
  }
  std::ranges::stable_sort(plan.faults, {}, &Fault::at);
}

// Nodes that were restored from a backup begin a cluster as soon as they are a majority. If links
// or nodes fail in that moment, several nodes may begin a cluster each.
void draw_birth(Plan& plan, Rng& rng) {
  if (!rng.chance(0.15)) return;
  plan.restored = true;
  const std::vector kinds{FaultKind::kBridge, FaultKind::kOneWayCut, FaultKind::kIsolation,
                          FaultKind::kKill};
  for (std::uint64_t left = rng.between(0, 2); left > 0; --left) {
    Fault fault;
    fault.kind = rng.pick(kinds);
    if (rng.chance(0.5)) fault.at = rng.mostly_low(Duration(0), milliseconds(200));
    fault.lasts = rng.between(milliseconds(500), seconds(6));
    fault.draw = rng.seed();
    plan.faults.push_back(fault);
  }
  std::ranges::stable_sort(plan.faults, {}, &Fault::at);
}

// Adds a fault that only some plans can have.
void add_fault(Plan& plan, FaultKind kind, Rng& rng, ShardId shard = kHomeShard) {
  Fault fault{
      .kind = kind, .at = rng.between(milliseconds(200), plan.duration / 2), .shard = shard};
  fault.lasts = rng.between(milliseconds(500), seconds(2));
  fault.draw = rng.seed();
  plan.faults.insert(std::ranges::upper_bound(plan.faults, fault.at, {}, &Fault::at), fault);
}

void draw_special_faults(Plan& plan, Rng rng) {
  if (plan.faults.empty()) return;
  if (plan.begins_old && plan.nodes >= 3 && rng.chance(0.5))
    add_fault(plan, FaultKind::kOldNodeLosesData, rng);
  if (plan.nodes >= 3 && rng.chance(0.15)) add_fault(plan, FaultKind::kUnreadableSnapshots, rng);
  if (plan.nodes >= 3 && rng.chance(0.25))
    plan.add_faults(FaultKind::kFilesDeleted, 2, seconds(6), rng);
}

void draw_memory(Plan& plan, Rng rng) {
  plan.has_fragments = rng.chance(0.25);
  plan.has_small_memory = rng.chance(0.06);
  if (!plan.has_small_memory) return;
  plan.has_low_limits = plan.has_drift = plan.has_feed = plan.has_caches = false;
  plan.queue_clients = plan.message_clients = 0;
}

// Each node talks to all others, so a store has smaller clusters, fewer clients and less time.
void draw_shards(Plan& plan, Rng rng) {
  plan.nodes = rng.pick(plan.shards == 2 ? std::vector<std::size_t>{1, 2, 3, 3, 3, 3, 3, 4}
                                         : std::vector<std::size_t>{1, 1, 2, 3, 3});
  plan.spares = std::min<std::size_t>(plan.spares, 1);
  plan.late_shards = !plan.has_small_memory && rng.chance(0.2) ? 1 : 0;
  plan.clerks = rng.between(1, 2);
  plan.pipeliners = rng.between(1, 2);
  plan.pace.think_max *= 4;
  plan.queue_clients = std::min<std::size_t>(plan.queue_clients, 4);
  plan.message_clients = std::min<std::size_t>(plan.message_clients, 3);
  plan.duration = plan.duration * 2 / 3;
  // No slot moves while the times of two shards differ by a second, and a leader corrects its time
  // by only a tenth of the time that passes. So the errors of clocks must be small enough to heal.
  plan.skew_ppm_max = std::min<std::int64_t>(plan.skew_ppm_max, 50'000);
  if (plan.nodes == 2) plan.remove_faults(FaultKind::kWallClock);  // nobody outvotes it
  for (Fault& fault : plan.faults) {
    fault.at = fault.at * 2 / 3;
    fault.lasts = fault.kind == FaultKind::kClockJump ? fault.lasts / 6 : fault.lasts * 2 / 3;
    fault.shard = ShardId(rng.between(1, plan.shards));
  }
  for (std::uint64_t number = 1; number <= plan.shards && plan.begins_old; ++number) {
    if (rng.chance(0.8)) add_fault(plan, FaultKind::kRollingUpgrade, rng, ShardId(number));
  }
  if (plan.faults.empty()) return;
  plan.add_faults(FaultKind::kShardsCut, 3, seconds(4), rng);
  plan.add_faults(FaultKind::kToolKilled, 1, {}, rng);
}

// These copies are old enough that the other nodes have evidence of them.
void draw_put_backs(Plan& plan, Rng rng) {
  if (plan.nodes < 2 || plan.faults.empty() || !rng.chance(0.85)) return;
  constexpr Duration kEarliest = milliseconds(700);
  const Duration longest = std::min<Duration>(seconds(3), plan.duration - kEarliest);
  for (std::uint64_t left = rng.between(1, 3); left > 0; --left) {
    const Duration lasts = rng.between(milliseconds(1200), longest);
    plan.faults.push_back({.kind = FaultKind::kVolumeSnapshot,
                           .at = rng.between(kEarliest, plan.duration - lasts),
                           .lasts = lasts,
                           .draw = rng.seed(),
                           .shard = ShardId(rng.between(1, plan.shards))});
  }
  std::ranges::stable_sort(plan.faults, {}, &Fault::at);
}

}  // namespace

std::string_view to_string(FaultKind kind) {
  switch (kind) {
    case FaultKind::kPowerLoss:
      return "power loss";
    case FaultKind::kKill:
      return "kill -9";
    case FaultKind::kLeaderKill:
      return "kill -9 of the leader";
    case FaultKind::kAllDown:
      return "all nodes down";
    case FaultKind::kCrashLoop:
      return "crashes while starting";
    case FaultKind::kStop:
      return "stop";
    case FaultKind::kLeaderStop:
      return "stop of the leader";
    case FaultKind::kPause:
      return "pause";
    case FaultKind::kLeaderPause:
      return "pause of the leader";
    case FaultKind::kClockJump:
      return "clock jump";
    case FaultKind::kWallClock:
      return "wrong wall clock";
    case FaultKind::kPartition:
      return "partition";
    case FaultKind::kIsolation:
      return "isolated node";
    case FaultKind::kOneWayCut:
      return "one-way cut";
    case FaultKind::kBridge:
      return "partition with a bridge";
    case FaultKind::kFlapping:
      return "flapping link";
    case FaultKind::kSlowLink:
      return "slow link";
    case FaultKind::kLinkReset:
      return "peer connection reset";
    case FaultKind::kStreamBreak:
      return "client connection broken";
    case FaultKind::kClientCut:
      return "clients cut from a node";
    case FaultKind::kLargeFramesLost:
      return "large frames lost";
    case FaultKind::kSlowDisk:
      return "slow disk";
    case FaultKind::kAllDisksSlow:
      return "all disks slow";
    case FaultKind::kDiskHangs:
      return "disk hangs";
    case FaultKind::kSyncError:
      return "failed sync";
    case FaultKind::kWriteError:
      return "failed write";
    case FaultKind::kFullDisk:
      return "full disk";
    case FaultKind::kWrongDisk:
      return "wrong disk";
    case FaultKind::kBitRot:
      return "bit rot";
    case FaultKind::kOtherVersion:
      return "other version";
    case FaultKind::kLeadershipTransfer:
      return "leadership transfer";
    case FaultKind::kSnapshotRequested:
      return "snapshot requested";
    case FaultKind::kMemberAdded:
      return "node added";
    case FaultKind::kLearnerAdded:
      return "learner added";
    case FaultKind::kMemberReplaced:
      return "member replaced";
    case FaultKind::kMemberRemoved:
      return "member removed";
    case FaultKind::kLeaderRemoved:
      return "leader removed";
    case FaultKind::kMemberPromoted:
      return "learner promoted";
    case FaultKind::kMemberMoved:
      return "member moved";
    case FaultKind::kStateDiffers:
      return "state differs";
    case FaultKind::kDataLost:
      return "data lost";
    case FaultKind::kVolumeSnapshot:
      return "volume snapshot";
    case FaultKind::kOldNodeLosesData:
      return "last old node loses its data";
    case FaultKind::kUnreadableSnapshots:
      return "unreadable snapshots";
    case FaultKind::kFilesDeleted:
      return "files deleted";
    case FaultKind::kReadModeChanged:
      return "read mode changed";
    case FaultKind::kColdReadsFail:
      return "reads of cold files fail";
    case FaultKind::kColdFilesRot:
      return "cold files rot";
    case FaultKind::kRollingUpgrade:
      return "rolling upgrade";
    case FaultKind::kShardsCut:
      return "partition between shards";
    case FaultKind::kToolKilled:
      return "tool killed";
    case FaultKind::kAddressReused:
      return "address reused";
    case FaultKind::kSourceFails:
      return "source fails";
  }
  return {};
}

Plan Plan::draw(std::uint64_t seed, std::size_t shards) {
  Rng rng(seed);
  Plan plan;
  plan.seed = seed;
  plan.shards = shards;
  plan.nodes = rng.pick(std::vector<std::size_t>{1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 6, 7});
  plan.duration = rng.between(seconds(4), seconds(12));
  Rng conditions = rng.fork(), machines = rng.fork(), config = rng.fork();
  Rng workload = rng.fork(), faults = rng.fork(), birth = rng.fork();
  draw_conditions(plan, conditions);
  draw_machines(plan, machines);
  draw_replica(plan, config);
  draw_snapshots(plan, config);
  draw_read_mode(plan, config);
  draw_log_memory(plan, config);
  if (config.chance(0.5)) plan.replica.short_read_work_max = 0;  // even short lists count as long
  draw_workload(plan, workload);
  draw_faults(plan, faults);
  draw_birth(plan, birth);
  Rng queues = rng.fork();
  if (queues.chance(0.5)) plan.queue_clients = queues.between(2, 8);
  if (queues.chance(0.4)) plan.message_clients = queues.between(2, 5);
  if (queues.chance(0.4)) {
    plan.replica.snapshot_work = queues.between(100, 100'000);
    plan.replica.snapshot_work_per_byte = queues.between(0, 24);
  }
  Rng limits(seed ^ 0x4c696d69);
  plan.has_low_limits = limits.chance(0.5);
  if (limits.chance(0.3)) plan.replica.turn_work_max = limits.between(200, 5'000);
  if (Rng(seed ^ 0x5475726e).chance(0.5)) plan.replica.snapshot_turn_bytes = 0;
  plan.has_drift = Rng(seed ^ 0x44726966).chance(0.15);
  plan.has_feed = Rng(seed ^ 0x46656564).chance(0.2);
  plan.has_caches = Rng(seed ^ 0x43616368).chance(0.15);
  draw_memory(plan, Rng(seed ^ 0x4d656d6f));
  draw_special_faults(plan, Rng(seed ^ 0x53706563));
  if (shards > 1) draw_shards(plan, Rng(seed ^ 0x53686172));
  draw_put_backs(plan, Rng(seed ^ 0x50757442));
  if (Rng(seed ^ 0x4c6f6361).chance(0.25)) plan.use_local_reads();
  return plan;
}

void Plan::add_faults(FaultKind kind, std::uint64_t most, Duration lasts_max, Rng& rng) {
  for (std::uint64_t left = rng.between(0, most); left > 0; --left) {
    faults.push_back({.kind = kind,
                      .at = rng.between(Duration(), duration),
                      .lasts = rng.between(lasts_max / 10, lasts_max),
                      .draw = rng.seed(),
                      .shard = ShardId(rng.between(1, shards))});
  }
  std::ranges::stable_sort(faults, {}, &Fault::at);
}

void Plan::remove_faults(FaultKind kind) {
  std::erase_if(faults, [kind](const Fault& fault) { return fault.kind == kind; });
}

bool Plan::has_fault(FaultKind kind) const {
  return std::ranges::count(faults, kind, &Fault::kind) > 0;
}

void Plan::require(kv::Feature feature) {
  old_rules = std::max(old_rules, feature.since);
  if (old_rules == kv::kRules) begins_old = false;
}

void Plan::use_local_reads() {
  if (std::exchange(reads_locally, true)) return;
  replica.raft.lease_reads = false;
  skew_ppm_max = std::min(skew_ppm_max, kSkewForLeases);
  remove_faults(FaultKind::kClockJump);
  Rng rng(seed ^ 0x4d6f6465);
  if (!faults.empty() && rng.chance(0.3))
    add_faults(FaultKind::kReadModeChanged, 3, seconds(2), rng);
}

void Plan::use_no_leases() {
  reads_locally = replica.raft.lease_reads = false;
  remove_faults(FaultKind::kReadModeChanged);
}

// A value that rots must have an undamaged copy at another node. So cold files rot only in plans
// with at least three nodes, and without other faults that lose data; see Faults::rot_cold_files().
void Plan::use_tiering() {
  has_tiering = true;
  Rng rng(seed ^ 0x436f6c64);
  replica.tiering = {
      .eagerness = replica::TieringConfig::Eagerness::kAlways,
      .file_bytes = rng.between(500, 8'000),
      .batch_bytes = rng.between(200, 8'000),
      .tidy_interval = rng.between(std::chrono::milliseconds(50), std::chrono::seconds(1)),
      .scanned_bytes = rng.between(100, 50'000),
      .reserve_bytes_max = 64 << 10};
  if (!has_small_memory && !has_low_limits) backlog_clients = Rng(seed ^ 0x4261636b).below(3);
  replica.tiering.ahead_bytes = Rng(seed ^ 0x4168656164).between(100, 8'000);
  // A tiny limit makes nodes cool values while they load a snapshot or a backup.
  if (Rng loading(seed ^ 0x4c6f6164); loading.chance(0.4))
    replica.tiering.loading_bytes_max = loading.between(1, 2'000);
  // A follower gets the files with their garbage, which are several times as large as a snapshot.
  replica.snapshot_send_chunk_bytes *= 4;
  replica.snapshot_send_window_bytes *= 4;
  replica.snapshot_bytes_per_second *= 4;
  if (faults.empty()) return;
  if (rng.chance(0.4)) add_faults(FaultKind::kColdReadsFail, 3, seconds(4), rng);
  if (nodes < 3 || !workloads.empty() || !rng.chance(0.4)) return;
  for (const FaultKind kind :
       {FaultKind::kWrongDisk, FaultKind::kBitRot, FaultKind::kMemberReplaced,
        FaultKind::kMemberRemoved, FaultKind::kLeaderRemoved, FaultKind::kStateDiffers,
        FaultKind::kDataLost, FaultKind::kVolumeSnapshot, FaultKind::kOldNodeLosesData,
        FaultKind::kUnreadableSnapshots, FaultKind::kFilesDeleted, FaultKind::kFullDisk})
    remove_faults(kind);
  add_faults(FaultKind::kColdFilesRot, 6, seconds(1), rng);
}

// A full disk makes a follower delete its old cold files, and workloads inject their own faults.
bool Plan::has_sound_cold_files() const {
  return workloads.empty() && !has_fault(FaultKind::kColdReadsFail) &&
         !has_fault(FaultKind::kColdFilesRot) && !has_fault(FaultKind::kFilesDeleted) &&
         !has_fault(FaultKind::kFullDisk);
}

void Plan::require_right_clocks() {
  skew_ppm_max = 0;
  remove_faults(FaultKind::kWallClock);
  remove_faults(FaultKind::kClockJump);
}

bool Plan::has_right_clocks() const {
  return skew_ppm_max == 0 && !has_fault(FaultKind::kWallClock) &&
         !has_fault(FaultKind::kClockJump);
}

std::string Plan::text() const {
  std::string clients;
  for (const Workload& workload : workloads)
    clients += fmt::format("the workload {}, ", workload.name);
  if (has_clients) {
    clients += has_small_memory ? "a small maxmemory, "
                                : fmt::format("{} clerks, {} pipelines, ", clerks, pipeliners);
  }
  if (reads_locally) clients += "local reads, ";
  if (has_clock_jumps) clients += "wall clocks that jump, ";
  if (has_tiering) clients += "data tiering, ";
  if (begins_old) clients += fmt::format("rules {} at first, ", old_rules);
  return fmt::format(
      "{}{} nodes{} and {} spare, {}{} faults in {} ms, delays {} to {} us, loss {:.2f}",
      shards > 1 ? fmt::format("{} shards of ", shards) : "", nodes,
      restored ? " with a backup" : "", spares, clients, faults.size(), duration.count() / 1000,
      conditions.delay_min.count(), conditions.delay_max.count(), conditions.loss);
}

}  // namespace holdfast::sim
