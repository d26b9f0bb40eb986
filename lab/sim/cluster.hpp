#pragma once

#include <functional>
#include <iosfwd>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/counters.hpp"
#include "sim/lease_check.hpp"
#include "sim/monitor.hpp"
#include "sim/network.hpp"
#include "sim/peer_links.hpp"
#include "sim/process.hpp"
#include "sim/streams.hpp"
#include "sim/tasks.hpp"
#include "sim/time_check.hpp"

namespace holdfast::sim {

class Backbone;
class Cluster;

// The place of a cluster in a World. Without one, it has its own queue of events.
struct Place {
  std::uint64_t site = 0;  // numbers the clusters of a world from 1, and decides their addresses
  ShardId shard = kHomeShard;
  Events* events = nullptr;
  Tasks* tasks = nullptr;
  Backbone* backbone = nullptr;
};

// A port for clients at a simulated node.
struct Endpoint {
  Cluster* cluster = nullptr;
  NodeId node = {};
  bool is_shard_port = false;

  // See Streams::connect().
  StreamId connect(StreamEnd& end, std::uint64_t client) const;
  Streams& streams() const;
};

struct ClusterOptions {
  std::size_t nodes = 3;          // their ids are 1 to `nodes`
  std::size_t spares = 0;         // the last `spares` nodes wait to be added to the cluster
  bool restored = false;          // the others begin with the data of a backup
  std::uint32_t backup_keys = 0;  // the number of keys in that backup; no client uses them
  std::uint64_t seed = 1;
  StartProgram start;  // start_node(…), or a function that starts the Raft core alone
  NetworkConditions conditions;
  StreamConditions stream_conditions;
  DiskSpeed disk_speed;
  Duration turn_time = std::chrono::microseconds(50);
  std::int64_t skew_ppm_max = 0;  // how much the speed of each node's clock may be off
  std::size_t pending_bytes_max = SIZE_MAX;
  bool has_sound_cold_files = false;  // if so, damage in a cold file fails the run
  Observer* observer = nullptr;
  std::ostream* log = nullptr;
  Place place;
};

// A simulated cluster in one thread: nodes, their disks and clocks, the network between them and to
// their clients, all driven by one queue of events. The same options always give the same run. If a
// step breaks an invariant, it throws Monitor::Violation.
class Cluster final : private Process::Surroundings,
                      private Network::Receiver,
                      private Streams::NodeSide {
 public:
  explicit Cluster(ClusterOptions options);
  ~Cluster() override;

  void start_all();
  bool step() { return events_.run_one(); }
  void run_for(Duration time) { run_until(nullptr, time); }
  // Returns false if the condition did not become true within `at_most`.
  bool run_until(const std::function<bool()>& condition, Duration at_most);

  // All machines lose power, and nothing starts them before switch_on(). They keep their disks.
  void switch_off();
  void switch_on();
  bool is_off() const { return is_off_; }
  void crash(NodeId id, bool power_lost);
  // Kills the node, which is not started again.
  void retire(NodeId id);
  // Starts the node as its service manager does. Does nothing if the node has no data, and its
  // --cluster names no other node that could tell it that the cluster exists: begin_joining() must
  // start such a node.
  void start(NodeId id);
  // Gives the node an empty disk with a new data folder, and returns the folder's id. Its data is
  // lost. The node is down afterwards.
  std::uint64_t lose_data(NodeId id);
  VirtualDisk& old_disk(NodeId id) { return old_disks_.at(id); }  // the last one that it has lost
  // Like lose_data(), but the node gets a disk that it must not use: one of another cluster, or one
  // that was taken out earlier.
  void insert_wrong_disk(NodeId id, Rng& rng);
  // Like lose_data(), but the node is started with --repair on its damaged disk, if it can find its
  // cluster by itself. It must set its data aside.
  void repair(NodeId id);
  bool has_wrong_disk(NodeId id) const { return wrong_disks_.contains(id); }
  // Deletes the folder of a running node, or some of its files, if the cluster survives that. The
  // node must notice it; see Process::delete_files(). It gets an empty disk before its next start.
  void delete_files(NodeId id, Rng& rng);
  // Deletes the whole folder, even if the cluster does not survive that. REQUIRES: the node runs.
  void delete_folder(NodeId id, Rng& rng);
  void replace_if_files_are_deleted(NodeId id);
  // Copies the node's disk. Later, put_disks_back() stops the nodes and gives them their copies, as
  // if snapshots of their volumes were restored. They then lack the votes and entries that they
  // have stored since. Returns false and does nothing if a copy is missing, or if not even a
  // cluster that keeps its promises would survive.
  void copy_disk(NodeId id);
  bool has_disk_copy(NodeId id) const { return disk_copies_.contains(id); }
  bool put_disks_back(const std::set<NodeId>& ids);
  // The caller sees to it that a witness reaches this node in time; see await_witness().
  void expect_witness(NodeId id) { must_notice_.erase(id); }
  // Without this call, it is a violation if the cluster stops serving as its shard.
  void expect_shard_stop() { may_stop_as_shard_ = true; }
  // From now on until it ends, this process may find that its state is damaged. If another one
  // does, step() throws a violation.
  void expect_damage(NodeId id) { damaged_[id] = process(id).incarnation(); }
  // Gives the node an empty disk, and starts it with --join. This start fails, because no member
  // has added the node yet. The caller must send RAFT JOIN with the returned id of the data folder,
  // and pass the state in the reply to start_added().
  std::uint64_t begin_joining(NodeId id);
  void start_added(NodeId id, const raft::HardState& state);
  // Whether the node has the data with which it is a member, according to the simulator.
  bool has_data(NodeId id) const { return !without_data_.contains(id); }
  // Whether the node can only return if an operator starts it with --join, and none has begun to.
  bool is_abandoned(NodeId id) const { return must_be_added(id) && !joining_.contains(id); }
  // `join` is called for each node that has found out that it must join its cluster again.
  void on_must_join(std::function<void(NodeId)> join) { on_must_join_ = std::move(join); }
  // Whether the cluster survives if this node loses its data. It does if in each set of voters a
  // majority still has its data. That must hold for the current memberships, and also after all
  // planned removals.
  bool survives_loss_of(NodeId id) const;
  // Whether the cluster survives if this node is removed. If so, the removal is noted as planned.
  bool may_remove(NodeId id);
  bool was_to_be_removed(NodeId id) const { return ever_leaving_.contains(id); }
  // Starts the node and crashes it at once. Power fails at the n-th disk operation, if the start
  // takes that many.
  void start_and_lose_power(NodeId id, std::uint64_t operation);
  // The node's monotonic clock jumps ahead.
  void jump_clock(NodeId id, Duration ahead);
  // See Process::set_wall_clock_ahead(). Returns false and does nothing if the wall clocks of a
  // majority would have been wrong then, or if there is no cluster yet.
  bool set_wall_clock_ahead(NodeId id, Duration ahead);
  void allow_wrong_wall_clocks() { time_check_.end(); }
  // True after that call, or if a change of members has given the wrong wall clocks a majority.
  bool keys_may_expire_early() const { return time_check_.is_over(); }
  void pause(NodeId id) { process(id).pause(), report_state(id); }
  void resume(NodeId id) { process(id).resume(), report_state(id); }
  // Cuts all links between nodes of different groups. A node that is in no group is isolated.
  void partition(const std::vector<std::vector<NodeId>>& groups);
  void heal();

  const std::vector<NodeId>& nodes() const { return nodes_; }
  std::vector<NodeId> others(NodeId id) const;
  Process& process(NodeId id) { return *processes_.at(id); }
  bool is_up(NodeId id) const { return processes_.at(id)->health() == Health::kUp; }
  // The leader's membership. Empty if there is no leader.
  raft::Membership membership() const;
  // Whether any node has ever known a membership without this one.
  bool was_ever_no_member(NodeId id) const { return non_members_.contains(id); }
  std::size_t quorum() const { return nodes_.size() / 2 + 1; }
  // The node that believes it is the leader; if there are several, the one with the newest term.
  // Zero if there is none.
  NodeId leader() const;
  // Whether there is a leader, and all running members have applied all committed entries and have
  // equal states.
  bool has_converged();
  // The last entry that all running members have applied.
  Index least_applied();

  ShardId shard() const { return options_.place.shard; }
  std::uint64_t site() const { return options_.place.site; }
  Address address(NodeId id) const { return address_of(id, site()); }
  std::vector<Address> addresses() const;
  // The node at this address may be of another cluster of the world.
  std::optional<Endpoint> endpoint_at(const Address& address);
  Endpoint any_node(Rng& rng) { return {this, rng.pick(nodes_)}; }
  // Returns null if the node does not run.
  const kv::StateMachine* state_of(NodeId id);
  // The state of the node that has applied the most; null if no node runs.
  const kv::StateMachine* newest_state();
  Events& events() { return events_; }
  Network& network() { return network_; }
  Streams& streams() override { return streams_; }
  const Monitor& monitor() const { return monitor_; }
  Monitor& monitor() { return monitor_; }
  Instant now() const { return events_.now(); }
  Observer* observer() { return options_.observer; }
  // Reports a fault, or another action on the cluster, to the observer. `node` is zero if it does
  // not concern a single node.
  void report_action(const std::string& what, NodeId node = {});
  // Processes that ended by themselves with an error, and the reasons, such as a failed disk.
  const std::vector<std::pair<NodeId, std::string>>& stops() const { return stops_; }
  // How often rare events, such as network faults, have happened so far.
  Counters counters() const;

 private:
  // Reports the node's state to the observer if it has changed.
  void report_state(NodeId id);
  void print(NodeId id, std::string_view line) const;
  void close_peer_connections(NodeId id);
  void restore_backup(NodeId id);
  void note_membership(const Process& process);
  void check_directory(const Process& process);
  void check_damage(Process& process) const;
  void check_forgotten(Process& process) const;
  bool must_be_added(NodeId id) const;
  std::uint64_t next_seed();
  // Whether a majority of each set of voters keeps its data. The arguments have the meaning of
  // `recovering_` and `leaving_`.
  bool survives(const std::set<NodeId>& recovering, const std::set<NodeId>& leaving) const;
  bool is_outside(const raft::Member& member, std::uint64_t cluster) const;
  bool survives_unnoticed(NodeId id) const;
  bool survives_if_noticed(const std::set<NodeId>& ids) const;
  void await_witness(NodeId id);
  bool may_be_suspect(NodeId id);
  void reset_links(NodeId id);
  NodeId in_backbone(NodeId id) const { return far_node(ShardId(site()), id); }
  Backbone* backbone() const { return options_.place.backbone; }

  // Process::Surroundings
  void restored(Process& process, const raft::Restored& restored) override;
  void started(Process& process, const std::vector<std::string>& notes) override;
  void written(Process& process, const std::vector<raft::Persist>& batches) override;
  void made_durable(Process& process, const std::vector<raft::Persist>& batches) override;
  void send(Process& process, std::vector<replica::Outgoing> messages) override;
  void connect_to(Process& process, const std::map<NodeId, std::vector<Address>>& peers) override;
  bool is_connected(const Process& process, NodeId peer) const override;
  void logged(Process& process, node::LogLevel level, const std::string& line) override;
  void turn_ended(Process& process) override;
  void must_join(Process& process) override;
  void must_restart(Process& process) override;
  void ended(Process& process, node::Exit exit, const std::string& reason) override;
  void frame_refused(Process& process, NodeId from) override;

  void frame_arrived(NodeId to, NodeId from, std::string_view bytes) override;
  void part_arrived(NodeId to, NodeId from) override;
  void link_was_reset(NodeId a, NodeId b) override;
  void peer_was_lost(NodeId node, NodeId peer) override;

  bool stream_accepted(NodeId node, StreamId id) override;
  void stream_received(NodeId node, StreamId id, std::string_view bytes) override;
  void stream_closed(NodeId node, StreamId id) override;

  ClusterOptions options_;
  Counters counters_;
  Events own_events_;
  Events& events_ = options_.place.events != nullptr ? *options_.place.events : own_events_;
  Tasks own_tasks_{events_};
  Network network_;
  Streams streams_;
  Monitor monitor_;
  TimeCheck time_check_;
  LeaseCheck lease_check_{monitor_};
  PeerLinks links_;
  std::vector<NodeId> nodes_;
  std::map<NodeId, std::unique_ptr<Process>> processes_;
  std::map<NodeId, SeenNode> seen_;
  std::map<NodeId, raft::Membership> memberships_;  // of each node at its last turn
  std::set<NodeId> without_data_;
  std::set<NodeId> joining_;
  std::set<NodeId> retired_;
  std::set<NodeId> wrong_disks_;
  std::set<NodeId> with_deleted_files_;
  std::set<NodeId> non_members_;             // see was_ever_no_member()
  std::map<NodeId, std::uint64_t> damaged_;  // the incarnations in expect_damage()
  std::map<NodeId, VirtualDisk> old_disks_;  // the last disk that was taken out of each node
  struct DiskCopy {
    std::unique_ptr<VirtualDisk> disk;
    raft::HardState state;
    std::uint64_t directory = 0;
  };
  std::map<NodeId, DiskCopy> disk_copies_;
  std::set<NodeId> put_back_;     // see may_be_suspect()
  std::set<NodeId> must_notice_;  // these would do harm if they took part with their old disks
  std::function<void(NodeId)> on_must_join_ = [](NodeId) {};
  std::set<NodeId> leaving_;  // nodes whose removal is planned
  std::set<NodeId> ever_leaving_;
  std::set<NodeId> recovering_;  // nodes that lost data and are not yet voters with all of it again
  std::vector<std::pair<NodeId, std::string>> stops_;
  std::uint64_t starts_ = 0;
  bool is_off_ = false;
  bool may_stop_as_shard_ = false;
};

}  // namespace holdfast::sim
