#include "sim/faults.hpp"

#include <algorithm>

#include "sim/rot.hpp"

namespace holdfast::sim {

namespace {

constexpr std::uint64_t kFault = std::uint64_t{14} << 56;  // an event, for Events::at()
constexpr Duration kStopTimeMax = std::chrono::seconds(9);
constexpr Duration kRestartPause = std::chrono::milliseconds(700);
constexpr Duration kFlapMax = std::chrono::milliseconds(400);
constexpr Duration kSlowest = std::chrono::milliseconds(1500);

bool affects_link(FaultKind kind) {
  return kind == FaultKind::kOneWayCut || kind == FaultKind::kFlapping ||
         kind == FaultKind::kSlowLink || kind == FaultKind::kLargeFramesLost ||
         kind == FaultKind::kLinkReset;
}

bool affects_cluster(FaultKind kind) {
  return kind == FaultKind::kAllDown || kind == FaultKind::kAllDisksSlow ||
         kind == FaultKind::kPartition || kind == FaultKind::kBridge ||
         kind == FaultKind::kStreamBreak;
}

// Whether end() ends the fault on all nodes, because the affected node is not remembered.
bool ends_for_all(FaultKind kind) {
  return affects_cluster(kind) || kind == FaultKind::kLeaderKill ||
         kind == FaultKind::kLeaderStop || kind == FaultKind::kLeaderPause ||
         kind == FaultKind::kIsolation || kind == FaultKind::kWallClock ||
         kind == FaultKind::kWrongDisk || kind == FaultKind::kBitRot ||
         kind == FaultKind::kDataLost || kind == FaultKind::kUnreadableSnapshots;
}

DiskSpeed slow(DiskSpeed speed) {
  speed.sync_min = std::chrono::milliseconds(50);
  speed.sync_max = std::chrono::milliseconds(1500);
  return speed;
}

}  // namespace

Faults::Faults(Cluster& cluster, const Plan& plan, std::uint64_t clients, Counters& counters)
    : cluster_(cluster),
      plan_(plan),
      clients_(clients),
      counters_(counters),
      members_(cluster, plan, counters),
      upgrades_(cluster, plan) {}

void Faults::schedule() {
  for (const Fault& fault : plan_.faults) {
    const auto kind = static_cast<std::uint64_t>(fault.kind);
    cluster_.events().at(Events::kStart + fault.at, kFault | kind, [this, &fault] {
      if (!over_) begin(fault);
    });
    cluster_.events().at(Events::kStart + fault.at + fault.lasts, kFault | kind, [this, &fault] {
      if (!over_) end(fault);
    });
  }
}

void Faults::strike(Fault fault) {
  if (over_) return;
  fault.at = cluster_.now() - Events::kStart;
  begin(fault);
  cluster_.events().after(fault.lasts, kFault | static_cast<std::uint64_t>(fault.kind),
                          [this, fault] {
                            if (!over_) end(fault);
                          });
}

NodeId Faults::node_of(const Fault& fault) const {
  return cluster_.nodes()[fault.draw % cluster_.nodes().size()];
}

// The node that a fault affects. For some kinds this is the current leader.
NodeId Faults::victim_of(const Fault& fault) const {
  const bool hits_leader =
      fault.kind == FaultKind::kLeaderKill || fault.kind == FaultKind::kLeaderPause ||
      fault.kind == FaultKind::kLeaderStop || fault.kind == FaultKind::kLeadershipTransfer ||
      (fault.kind == FaultKind::kIsolation && (fault.draw >> 40) % 2 == 0);
  const NodeId leader = cluster_.leader();
  return hits_leader && leader ? leader : node_of(fault);
}

// Returns two different nodes, or the same node twice if there is only one.
std::pair<NodeId, NodeId> Faults::link_of(const Fault& fault) const {
  const auto& nodes = cluster_.nodes();
  const std::size_t a = fault.draw % nodes.size();
  const std::size_t step = nodes.size() == 1 ? 0 : 1 + (fault.draw >> 32) % (nodes.size() - 1);
  return {nodes[a], nodes[(a + step) % nodes.size()]};
}

void Faults::report(const Fault& fault, NodeId node, bool begins) {
  std::string what(to_string(fault.kind));
  if (affects_link(fault.kind)) {
    const auto [a, b] = link_of(fault);
    what += " n" + std::to_string(a.value()) + " n" + std::to_string(b.value());
    node = {};
  }
  if (affects_cluster(fault.kind) || (!begins && ends_for_all(fault.kind))) node = {};
  cluster_.report_action(what + (begins ? "" : ": over"), node);
}

void Faults::begin(const Fault& fault) {
  Rng rng(fault.draw);
  const NodeId node = victim_of(fault);
  const auto [a, b] = link_of(fault);
  const Instant until = Events::kStart + fault.at + fault.lasts;
  counters_.add("fault: " + std::string(to_string(fault.kind)));
  report(fault, node, true);
  switch (fault.kind) {
    case FaultKind::kPowerLoss:
      return cluster_.crash(node, true);
    case FaultKind::kKill:
      return cluster_.crash(node, false);
    case FaultKind::kLeaderKill:
      return cluster_.crash(node, rng.chance(0.5));
    case FaultKind::kAllDown:
      for (const NodeId each : cluster_.nodes()) cluster_.crash(each, rng.chance(0.7));
      return;
    case FaultKind::kCrashLoop:
      return crash_loop(fault, node, until);
    case FaultKind::kPause:
    case FaultKind::kLeaderPause:
      cluster_.pause(node);
      if (!rng.chance(0.4)) return;
      counters_.add("pauses that are long commands");
      return cluster_.process(node).work_during_pause();
    case FaultKind::kClockJump:
      return cluster_.jump_clock(node, fault.lasts);
    case FaultKind::kWallClock:
      return set_wall_clock(node, rng);
    case FaultKind::kPartition:
      return partition(fault, rng);
    case FaultKind::kIsolation:
      return cluster_.partition({cluster_.others(node)});
    case FaultKind::kOneWayCut:
      return cluster_.network().cut(a, b);
    case FaultKind::kBridge:
      return bridge(rng);
    case FaultKind::kFlapping:
      return flap(a, b, until, false);
    case FaultKind::kSlowLink:
      return cluster_.network().slow_down(a, b, rng.mostly_low(Duration(1000), kSlowest));
    case FaultKind::kLinkReset:
      if (a != b) cluster_.network().reset_link(a, b);
      return;
    case FaultKind::kStreamBreak:
      return cluster_.streams().break_one();
    case FaultKind::kClientCut:
      return cut_clients(node);
    case FaultKind::kLargeFramesLost:
      return cluster_.network().lose_large(a, b, rng.between(200, 2000));
    case FaultKind::kSlowDisk:
      return cluster_.process(node).set_disk_speed(slow(plan_.disk_speed));
    case FaultKind::kAllDisksSlow:
      for (const NodeId each : cluster_.nodes()) {
        cluster_.process(each).set_disk_speed(slow(plan_.disk_speed));
      }
      return;
    case FaultKind::kDiskHangs:
      return cluster_.process(node).set_disk_speed({.hangs = true});
    case FaultKind::kSyncError:
      return cluster_.process(node).disk().fail_next("fdatasync", storage::IoError::Kind::kIo);
    case FaultKind::kWriteError:
      return cluster_.process(node).disk().fail_next("write", storage::IoError::Kind::kIo);
    case FaultKind::kFullDisk:
      filled_.insert(node);
      return cluster_.process(node).disk().fill();
    case FaultKind::kWrongDisk:
      return start_on_wrong_disk(node, rng);
    case FaultKind::kBitRot:
      return rot(node, rng);
    case FaultKind::kOtherVersion:
      return upgrades_.change_version(node, rng);
    case FaultKind::kOldNodeLosesData:
      return upgrades_.upgrade_all_but(node);
    case FaultKind::kUnreadableSnapshots:
      return spoil_snapshot_reads(node, rng);
    case FaultKind::kFilesDeleted:
      return cluster_.delete_files(node, rng);
    case FaultKind::kColdReadsFail:
      return cluster_.process(node).disk().set_cold_files_unreadable(true);
    case FaultKind::kColdFilesRot:
      return rot_cold_files(rng);
    case FaultKind::kStateDiffers:
      return dispute_state(node, fault.draw);
    case FaultKind::kLeadershipTransfer:
      if (rng.chance(0.3)) return elect_late_node(node_of(fault), rng);
      return members_.transfer_leadership(node);
    case FaultKind::kStop:
    case FaultKind::kLeaderStop:
      return stop(node);
    case FaultKind::kSnapshotRequested:
    case FaultKind::kMemberAdded:
    case FaultKind::kLearnerAdded:
    case FaultKind::kMemberReplaced:
    case FaultKind::kMemberRemoved:
    case FaultKind::kLeaderRemoved:
    case FaultKind::kMemberPromoted:
    case FaultKind::kMemberMoved:
    case FaultKind::kDataLost:
    case FaultKind::kVolumeSnapshot:
      return members_.begin(fault);
    case FaultKind::kReadModeChanged:
      return members_.set_read_mode(node, "read-index");
    case FaultKind::kRollingUpgrade:
      return upgrade_in_turn(fault.lasts);
    case FaultKind::kShardsCut:
    case FaultKind::kToolKilled:
    case FaultKind::kAddressReused:
    case FaultKind::kSourceFails:
      return;  // the world and its workloads inject them
  }
}

void Faults::end(const Fault& fault) {
  const NodeId node = node_of(fault);
  const auto [a, b] = link_of(fault);
  switch (fault.kind) {
    case FaultKind::kPowerLoss:
    case FaultKind::kKill:
    case FaultKind::kStop:
    case FaultKind::kSyncError:
    case FaultKind::kWriteError:
    case FaultKind::kCrashLoop:
    case FaultKind::kOtherVersion:
      cluster_.start(node);
      break;
    case FaultKind::kOldNodeLosesData:
      members_.lose_data(node);
      cluster_.start(node);
      if (fault.draw % 2 == 0) crash_leader_when_vote_is_lost(node);
      break;
    case FaultKind::kUnreadableSnapshots:
      for (const NodeId each : cluster_.nodes()) {
        cluster_.process(each).disk().set_snapshots_unreadable(false);
        cluster_.start(each);
      }
      break;
    case FaultKind::kFilesDeleted:
      cluster_.replace_if_files_are_deleted(node);
      cluster_.start(node);
      break;
    case FaultKind::kWrongDisk:
      if (cluster_.has_wrong_disk(node)) cluster_.lose_data(node);
      [[fallthrough]];
    case FaultKind::kBitRot:
    case FaultKind::kDataLost:
    case FaultKind::kLeaderKill:
    case FaultKind::kLeaderStop:
    case FaultKind::kAllDown:
    case FaultKind::kWallClock:
      for (const NodeId each : cluster_.nodes()) cluster_.start(each);
      break;
    case FaultKind::kPause:
    case FaultKind::kLeaderPause:
      for (const NodeId each : cluster_.nodes()) cluster_.resume(each);
      break;
    case FaultKind::kPartition:
    case FaultKind::kIsolation:
    case FaultKind::kBridge:
      cluster_.network().heal();
      break;
    case FaultKind::kClientCut:
      cluster_.streams().heal();
      break;
    case FaultKind::kVolumeSnapshot:
      return members_.put_disks_back(fault);
    case FaultKind::kOneWayCut:
    case FaultKind::kFlapping:
      cluster_.network().heal_both(a, b);
      break;
    case FaultKind::kSlowLink:
      cluster_.network().slow_down(a, b, Duration(0));
      break;
    case FaultKind::kLargeFramesLost:
      cluster_.network().lose_large(a, b, 0);
      break;
    case FaultKind::kSlowDisk:
    case FaultKind::kDiskHangs:
      cluster_.process(node).set_disk_speed(plan_.disk_speed);
      break;
    case FaultKind::kAllDisksSlow:
      for (const NodeId each : cluster_.nodes()) {
        cluster_.process(each).set_disk_speed(plan_.disk_speed);
      }
      break;
    case FaultKind::kFullDisk:
      cluster_.process(node).free_disk();
      break;
    case FaultKind::kReadModeChanged:
      members_.set_read_mode(node, "local");
      break;
    case FaultKind::kColdReadsFail:
      cluster_.process(node).disk().set_cold_files_unreadable(false);
      break;
    case FaultKind::kColdFilesRot:
    case FaultKind::kClockJump:
    case FaultKind::kLinkReset:
    case FaultKind::kStreamBreak:
    case FaultKind::kLeadershipTransfer:
    case FaultKind::kSnapshotRequested:
    case FaultKind::kMemberAdded:
    case FaultKind::kLearnerAdded:
    case FaultKind::kMemberReplaced:
    case FaultKind::kMemberRemoved:
    case FaultKind::kLeaderRemoved:
    case FaultKind::kMemberPromoted:
    case FaultKind::kMemberMoved:
    case FaultKind::kStateDiffers:
    case FaultKind::kRollingUpgrade:
    case FaultKind::kShardsCut:
    case FaultKind::kToolKilled:
    case FaultKind::kAddressReused:
    case FaultKind::kSourceFails:
      return;
  }
  report(fault, node, false);
}

void Faults::upgrade_in_turn(Duration time) {
  Duration at{};
  for (const NodeId node : cluster_.nodes()) {
    cluster_.events().after(at, kFault, [this, node] {
      if (!over_) upgrades_.upgrade(node);
    });
    at += time / std::ssize(cluster_.nodes());
  }
}

// Stops the node with SIGTERM, and checks that it ends in time. A node needs up to six seconds by
// its own clock, which may be slow. A paused node gets the signal when it continues. The check is
// skipped if the node is paused after that.
void Faults::stop(NodeId node) {
  Process& process = cluster_.process(node);
  process.input([this, &process](Program& program) {
    program.node()->stop("SIGTERM");
    cluster_.events().after(
        kStopTimeMax, kFault,
        [&process, incarnation = process.incarnation(), pauses = process.pauses()] {
          if (process.incarnation() != incarnation || process.pauses() != pauses) return;
          throw Monitor::Violation("a node did not stop in time after SIGTERM");
        });
  });
}

// The clock stays wrong until another fault sets it, or until all faults end. After a restart of
// all nodes, the next leader knows from the wall clocks alone how much time has passed.
void Faults::set_wall_clock(NodeId node, Rng& rng) {
  constexpr Duration kYears = std::chrono::years(12);
  constexpr Duration kMinutes = std::chrono::minutes(3);
  const std::vector errors{kYears, kYears, kMinutes, -kMinutes, -kYears, Duration()};
  cluster_.set_wall_clock_ahead(node, rng.pick(errors));
  if (rng.chance(0.4)) return;
  for (const NodeId each : cluster_.nodes()) cluster_.crash(each, rng.chance(0.5));
}

// Makes a node the leader that has applied all entries late since its start:
//  1. The clients are cut off, so that the log stops growing. The node is down for seconds.
//  2. When the node has asked the leader to open its epoch, it is paused for seconds.
//  3. It continues and applies that entry. The request that it repeats just before is lost.
//  4. It gets the leadership before there is a newer entry.
void Faults::elect_late_node(NodeId node, Rng& rng) {
  if (node == cluster_.leader()) return;
  counters_.add("restarted nodes that apply entries late and are then asked to lead");
  for (const NodeId each : cluster_.nodes()) cut_clients(each);
  cluster_.crash(node, false);
  const Duration down = rng.between(std::chrono::milliseconds(1500), std::chrono::seconds(3));
  const Duration pause = rng.between(std::chrono::milliseconds(1500), std::chrono::seconds(2));
  const auto after = [this](Duration time, auto step) {
    cluster_.events().after(time, kFault, [this, step] {
      if (!over_) step();
    });
  };
  after(down, [this, node, pause] {
    cluster_.start(node);
    pause_when_leader_is_known(node, cluster_.now() + pause / 2);
  });
  after(down + pause, [this, node] {
    for (const NodeId other : cluster_.others(node)) cluster_.network().cut(node, other);
    cluster_.resume(node);
  });
  after(down + pause + std::chrono::milliseconds(20), [this] { cluster_.network().heal(); });
  after(down + pause + std::chrono::milliseconds(150), [this, node] {
    if (const NodeId leader = cluster_.leader()) members_.transfer_leadership(leader, node);
  });
  after(down + pause + std::chrono::milliseconds(400), [this] { cluster_.streams().heal(); });
}

void Faults::pause_when_leader_is_known(NodeId node, Instant until) {
  if (over_ || cluster_.now() >= until) return;
  const Duration interval = plan_.turn_time + std::chrono::microseconds(50);
  const bool is_known = static_cast<bool>(cluster_.process(node).observe().leader);
  cluster_.events().after(interval, kFault, [this, node, until, is_known] {
    if (is_known && !over_) return cluster_.pause(node);
    pause_when_leader_is_known(node, until);
  });
}

// Crashes the node again and again, each time soon after it started. This tests that an interrupted
// recovery can be repeated.
void Faults::crash_loop(const Fault& fault, NodeId node, Instant until) {
  if (over_ || cluster_.now() >= until) return;
  Rng rng(fault.draw ^ static_cast<std::uint64_t>(cluster_.now().time_since_epoch().count()));
  cluster_.crash(node, rng.chance(0.7));
  cluster_.start_and_lose_power(node, rng.between(1, 40));
  cluster_.start(node);
  cluster_.events().after(rng.between(Duration(100), std::chrono::milliseconds(300)), kFault,
                          [this, fault, node, until] { crash_loop(fault, node, until); });
}

void Faults::flap(NodeId a, NodeId b, Instant until, bool up) {
  if (over_ || cluster_.now() >= until || a == b) return;
  up ? cluster_.network().heal_both(a, b) : cluster_.network().cut_both(a, b);
  const auto time = static_cast<std::uint64_t>(cluster_.now().time_since_epoch().count());
  Rng rng(plan_.seed ^ time);
  cluster_.events().after(rng.between(Duration(1000), kFlapMax), kFault,
                          [this, a, b, until, up] { flap(a, b, until, !up); });
}

void Faults::partition(const Fault& fault, Rng& rng) {
  std::vector<NodeId> left, right;
  for (const NodeId node : cluster_.nodes()) {
    ((fault.draw >> node.value()) % 2 == 0 ? left : right).push_back(node);
  }
  cluster_.partition({left, right});
  if (rng.chance(0.3)) cut_clients(cluster_.leader());
}

// Splits the nodes into two halves that are connected only through one node. That node can reach
// all others. Depending on the number of nodes, a half together with that node may be a quorum or
// not.
void Faults::bridge(Rng& rng) {
  auto nodes = cluster_.nodes();
  rng.shuffle(nodes);
  const std::size_t half = (nodes.size() - 1) / 2;
  for (std::size_t i = 1; i <= half; ++i) {
    for (std::size_t j = half + 1; j < nodes.size(); ++j) {
      cluster_.network().cut_both(nodes[i], nodes[j]);
    }
  }
}

void Faults::cut_clients(NodeId node) {
  for (std::uint64_t client = 1; client <= clients_; ++client) cluster_.streams().cut(client, node);
}

// Simulates an operator's mistake: the node gets a disk that it must not use. The other nodes must
// refuse it.
void Faults::start_on_wrong_disk(NodeId node, Rng& rng) {
  if (!cluster_.has_data(node) || !cluster_.survives_loss_of(node)) return;
  cluster_.insert_wrong_disk(node, rng);
  cluster_.start(node);
}

void Faults::rot(NodeId node, Rng& rng) {
  if (!cluster_.has_data(node) || !cluster_.survives_loss_of(node)) return;
  cluster_.crash(node, rng.chance(0.5));
  const RotOutcome outcome = flip_a_bit(cluster_.process(node).disk(), rng);
  if (outcome == RotOutcome::kHarmless) return counters_.add("rot: harmless");
  const bool is_refused = outcome == RotOutcome::kRefused;
  counters_.add(is_refused ? "rot: found, the node refuses to start"
                           : "rot: looks like a torn tail");
  if (is_refused) cluster_.start(node);
  const bool is_damaged = cluster_.process(node).health() == Health::kRefused;
  if (is_refused && is_damaged && rng.chance(0.7)) return cluster_.repair(node);
  cluster_.lose_data(node);
}

// All such faults of a run hit the same node, so that a majority has a sound copy of each value. A
// running node keeps a deleted file open, and misses it only after a restart.
void Faults::rot_cold_files(Rng& rng) {
  const NodeId node = cluster_.nodes()[plan_.seed % plan_.nodes];
  VirtualDisk& disk = cluster_.process(node).disk();
  const double share = rng.pick(std::vector{0.2, 1.0});
  for (const std::string& path : disk.paths()) {
    const std::size_t bytes = path.ends_with(".cold") ? disk.contents(path).size() : 0;
    if (bytes == 0 || !rng.chance(share)) continue;
    if (rng.chance(0.25)) {
      disk.erase(path);
      counters_.add("cold files: deleted");
      continue;
    }
    for (std::uint64_t left = rng.between(1, 20); left > 0; --left)
      disk.flip_bit(path, rng.below(8 * bytes));
    counters_.add("cold files: flipped bits");
  }
  if (!cluster_.process(node).is_running() || !rng.chance(0.3)) return;
  cluster_.crash(node, rng.chance(0.5));
  cluster_.start(node);
}

// The node loses its data, and then needs a snapshot. Sometimes a third node restarts
// meanwhile, which must refuse a snapshot that it can't read.
void Faults::spoil_snapshot_reads(NodeId node, Rng& rng) {
  const NodeId leader = cluster_.leader();
  if (!leader || leader == node) return;
  members_.lose_data(node);
  cluster_.start(node);
  const NodeId third = rng.pick(cluster_.others(node));
  for (const NodeId each : {rng.chance(0.5) ? leader : node, third}) {
    cluster_.process(each).disk().set_snapshots_unreadable(true);
  }
  if (third == leader || rng.chance(0.5)) return;
  cluster_.crash(third, false);
  cluster_.start(third);
}

// The next leader must finish the joining of a node that has lost its data.
void Faults::crash_leader_when_vote_is_lost(NodeId node) {
  if (over_ || cluster_.has_data(node)) return;
  const raft::Membership members = cluster_.membership();
  if (members.members.empty() || members.is_voter(node)) {
    return cluster_.events().after(std::chrono::milliseconds(2), kFault,
                                   [this, node] { crash_leader_when_vote_is_lost(node); });
  }
  counters_.add("members: the leader dies while a node joins again");
  const NodeId leader = cluster_.leader();
  cluster_.crash(leader, false);
  cluster_.start(leader);
}

// To this node it looks as if its memory was damaged: the other nodes had another state than this
// one at the last checkpoint.
void Faults::dispute_state(NodeId node, std::uint64_t digest) {
  if (!cluster_.is_up(node) || !cluster_.has_data(node) || !cluster_.survives_loss_of(node)) return;
  cluster_.expect_damage(node);
  cluster_.process(node).input([this, node, digest](Program& program) {
    const std::uint64_t applied = program.applied_index().value();
    const Index checkpoint(applied - applied % plan_.replica.limits.checkpoint_interval);
    for (const NodeId other : cluster_.others(node)) {
      program.receive(other, wire::Report{.digests = {{checkpoint, digest}}});
    }
  });
}

void Faults::end_all() {
  over_ = true;
  members_.end_all();
  upgrades_.check_way_back(cluster_);
  cluster_.heal();
  for (const NodeId a : cluster_.nodes()) {
    for (const NodeId b : cluster_.nodes()) {
      cluster_.network().slow_down(a, b, Duration(0));
      cluster_.network().lose_large(a, b, 0);
    }
  }
  NetworkConditions calm;
  cluster_.network().set_conditions(calm);
  cluster_.streams().set_conditions({});
  for (const NodeId node : cluster_.nodes()) {
    if (cluster_.has_wrong_disk(node)) cluster_.lose_data(node);
    cluster_.replace_if_files_are_deleted(node);
    cluster_.resume(node);
    // A node that is stopping would end after this and stay down, so crash it now and start it
    // again.
    Program* program = cluster_.process(node).program();
    if (program != nullptr && program->node()->is_stopping()) cluster_.crash(node, false);
    cluster_.set_wall_clock_ahead(node, Duration());
    cluster_.process(node).disk().clear_faults();
    if (filled_.contains(node)) cluster_.process(node).free_disk();
    cluster_.process(node).set_disk_speed({});
    // No slot moves between shards with different rules, so a store must finish its upgrade.
    if (plan_.shards > 1 && cluster_.process(node).known_rules() != kv::kRules)
      upgrades_.upgrade(node);
    cluster_.process(node).set_known_rules(kv::kRules);
    cluster_.start(node);
  }
  cluster_.report_action("all faults ended");
  restart_forever();
}

// Restarts all nodes that have ended, as service managers do. This includes nodes that ended
// because they were removed: they may have been added again since.
void Faults::restart_forever() {
  cluster_.events().after(kRestartPause, kFault, [this] {
    for (const NodeId node : cluster_.nodes()) cluster_.start(node);
    // A member that stays down would keep an upgrade from ending. Moves of slots and the correction
    // of the time need the new rules.
    const bool needs_new_rules = plan_.shards > 1 || plan_.has_clock_jumps;
    if (needs_new_rules && plan_.begins_old) members_.join_abandoned_members();
    restart_forever();
  });
}

}  // namespace holdfast::sim
