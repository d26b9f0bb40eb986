#pragma once

#include <functional>
#include <iosfwd>
#include <string>
#include <string_view>
#include <vector>

#include "base/version.hpp"
#include "replica/core/types.hpp"
#include "sim/clerk_client.hpp"
#include "sim/log_pipe.hpp"
#include "sim/network.hpp"
#include "sim/operations.hpp"
#include "sim/streams.hpp"

namespace holdfast::sim {

enum class FaultKind : std::uint8_t {
  kPowerLoss,   // a machine loses power, and data that was not synced
  kKill,        // kill -9 of a node
  kLeaderKill,  // kill -9 or power loss of the leader
  kAllDown,     // all nodes are killed or lose power at once
  kCrashLoop,   // a node crashes again and again while it starts
  kStop,        // SIGTERM to a node
  kLeaderStop,
  kPause,  // SIGSTOP, later SIGCONT; or a command that takes long
  kLeaderPause,
  kClockJump,  // a node's monotonic clock jumps forward
  kWallClock,  // a node's wall clock becomes wrong, and perhaps all nodes restart
  kPartition,  // the nodes are split into two groups
  kIsolation,  // one node, perhaps the leader, is cut off from all others
  kOneWayCut,  // messages of one node to another are lost
  kBridge,     // two groups that are connected only through one node
  kFlapping,   // a link breaks and recovers again and again
  kSlowLink,
  kLinkReset,        // the connections between two nodes break
  kStreamBreak,      // the connection of a client breaks
  kClientCut,        // a node is cut off from all clients
  kLargeFramesLost,  // large messages of one node to another are lost
  kSlowDisk,
  kAllDisksSlow,
  kDiskHangs,
  kSyncError,  // fdatasync fails, so the node stops
  kWriteError,
  kFullDisk,
  kWrongDisk,     // a node starts with an empty disk, or with one of another cluster
  kBitRot,        // a bit on the disk of a stopped node flips
  kOtherVersion,  // a node is upgraded, or goes back to an older version of Holdfast
  kLeadershipTransfer,
  // Actions of operators (see MemberFaults):
  kSnapshotRequested,
  kMemberAdded,  // a non-member becomes a voter
  kLearnerAdded,
  kMemberReplaced,
  kMemberRemoved,
  kLeaderRemoved,
  kMemberPromoted,
  kMemberMoved,
  kStateDiffers,  // a node finds that its state differs from that of the others
  kDataLost,      // a node goes down and loses its data
  // A snapshot of a node's volume is taken. At the end of the fault, the volume is put back to it.
  kVolumeSnapshot,
  // All nodes but one are upgraded. At the end of the fault, that one loses its data and joins
  // again.
  kOldNodeLosesData,
  // A node needs a snapshot, while its disk or the leader's reads snapshot files wrongly.
  kUnreadableSnapshots,
  // Files or the whole folder of a running node are deleted. It gets an empty disk afterwards.
  kFilesDeleted,
  kReadModeChanged,  // `read-mode local` is turned off, and on again at the end of the fault
  // With data tiering: some reads of a node's cold files fail, and others return a wrong bit.
  kColdReadsFail,
  // With data tiering: bits of a node's cold files flip, or such files are deleted.
  kColdFilesRot,
  kRollingUpgrade,  // all nodes get the new version, one after the other
  // The world and its workloads inject the following ones.
  kShardsCut,  // a shard, or one of its nodes, loses the way to other shards
  kToolKilled,
  kAddressReused,  // for the tools, the address of a node leads to another cluster
  kSourceFails,    // the Redis that is followed hangs, drops its connections, or restarts
};
// The number of kinds that any plan may have.
inline constexpr std::size_t kFaultKinds = static_cast<std::size_t>(FaultKind::kVolumeSnapshot) + 1;
std::string_view to_string(FaultKind kind);

struct Fault {
  FaultKind kind = FaultKind::kKill;
  Duration at{};           // after the start
  Duration lasts{};        // until the fault ends
  std::uint64_t draw = 0;  // a random number that selects the node or link
  ShardId shard = kHomeShard;
};

class World;
struct Plan;

// Sequential code that uses the store during the faults and after them. It throws
// Monitor::Violation if a promise is broken.
struct Workload {
  std::string_view name;
  void (*run)(World&) = nullptr;
  void (*prepare)(Plan&, Rng&) = nullptr;  // adjusts the plan; may be null
  std::size_t shards_min = 1;
  std::size_t shards_max = SIZE_MAX;
};

// Everything that determines a run, drawn from one seed. Two runs of the same plan are identical.
struct Plan {
  using Configure = std::function<void(ShardId, NodeId, node::Options&)>;

  std::uint64_t seed = 1;
  std::size_t shards = 1;
  ShardId observed = kHomeShard;                 // the shard that an Observer sees
  std::ostream* log = nullptr;                   // gets a line for all that happens, in all shards
  std::size_t late_shards = 0;                   // so many of them are added only during the faults
  std::size_t nodes = 3;                         // the first members of each shard
  std::size_t spares = 0;                        // further nodes, which may be added later
  bool restored = false;                         // the first members begin with a backup's data
  Duration duration = std::chrono::seconds(10);  // of the part with clients and faults

  NetworkConditions conditions;
  StreamConditions stream_conditions;
  DiskSpeed disk_speed;
  std::vector<std::uint64_t> disk_sizes;  // of the first nodes; other disks have no limit
  Duration turn_time = std::chrono::microseconds(50);
  std::int64_t skew_ppm_max = 0;

  replica::Config replica;  // its ids and seeds are filled in by the node
  bool reads_locally = false;
  bool has_tiering = false;  // see use_tiering()
  Configure configure;       // changes the options of a node at each start; may be empty
  bool begins_old = false;   // all nodes begin with an older version of Holdfast
  std::uint32_t old_rules = kOldestServedRules;  // those of that version

  std::vector<Workload> workloads;
  bool has_moves = true;      // with shards, an operator moves slots while the faults last
  bool aims_at_moves = true;  // further faults strike at the log entries of moves
  // Instead of moving slots, that operator keeps removing the last shard and adding it back.
  bool regrows = false;
  bool has_clients = true;  // the following ones run; see Clients
  std::size_t clerks = 3;
  std::size_t pipeliners = 2;
  std::size_t queue_clients = 0;    // see QueueClient
  std::size_t message_clients = 0;  // see MessageClient
  std::size_t backlog_clients = 0;  // see BacklogClient
  bool has_low_limits = false;      // see RefusedClient
  bool has_feed = false;            // see FeedClient
  bool has_caches = false;          // see CacheClient
  bool has_drift = false;           // see SettingsDrift
  bool has_small_memory = false;    // see MemoryClient, which replaces all other clients
  bool has_fragments = false;       // the nodes move their data in memory every second
  bool has_clock_jumps = false;     // see check_clock_jumps()
  Mix mix;
  Pace pace;

  std::vector<Fault> faults;  // ordered by time

  // Draws the cluster, conditions, workload and faults from the seed. Some plans have only a few
  // kinds of faults but many of each, which finds bugs that need the same fault several times.
  static Plan draw(std::uint64_t seed, std::size_t shards = 1);
  // Adds up to `most` faults of this kind, at any time and shard.
  void add_faults(FaultKind kind, std::uint64_t most, Duration lasts_max, Rng& rng);
  void remove_faults(FaultKind kind);
  bool has_fault(FaultKind kind) const;
  // Otherwise the faults and the workloads begin when the store is ready.
  bool has_faults_at_birth() const { return shards == 1 && workloads.empty(); }
  // Raises the older version, so that all nodes know this feature.
  void require(kv::Feature feature);
  // Sets the read mode, and removes the faults of clocks that it does not survive.
  void use_local_reads();
  void use_no_leases();
  // Turns data tiering on, with tiny files and eager cooling, and adds the faults of cold files.
  // To be called after the workloads are added.
  void use_tiering();
  // Whether no fault can make a cold value unreadable.
  bool has_sound_cold_files() const;
  // Makes all clocks right.
  void require_right_clocks();
  bool has_right_clocks() const;
  // A summary in one line.
  std::string text() const;
};

}  // namespace holdfast::sim
