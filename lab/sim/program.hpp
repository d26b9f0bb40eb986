#pragma once

#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/lifecycle/recovery.hpp"
#include "node/node.hpp"
#include "sim/disk.hpp"

namespace holdfast::sim {

// The program that runs in a simulated process. It is a whole Holdfast node, or the Raft core alone
// for the scenarios of the MIT course. It uses the node::Environment that it was started with.
class Program {
 public:
  virtual ~Program() = default;

  virtual void receive(NodeId from, wire::PeerMessage message) = 0;
  virtual void link_reset(NodeId peer) = 0;
  virtual void persisted(Ticket ticket) = 0;
  virtual void disk_room_changed(storage::DiskRoom room) = 0;
  virtual void snapshot_done(replica::SnapshotResult result) = 0;
  virtual void end_turn() = 0;
  virtual Instant next_deadline() const = 0;
  // Null if this is not a whole node.
  virtual node::Node* node() { return nullptr; }

  // For the simulator's checks:
  virtual const raft::Core& core() const = 0;
  virtual Index applied_index() const = 0;
  virtual bool is_inside_entry() const { return false; }  // then digest() means nothing
  virtual std::uint64_t digest() = 0;                     // of the state at applied_index()
  virtual std::size_t pending_bytes() const = 0;          // memory that waiting requests use
};

// A program that has recovered from its disk.
struct StartedProgram {
  std::optional<storage::DataFolder> folder;
  storage::Wal wal;
  replica::SnapshotWorker snapshots;
  std::vector<std::string> notes;  // repairs that recovery made, for the log
  std::unique_ptr<Program> program;
  std::uint64_t reserve_bytes = 0;  // see node::largest_reserve_bytes()
};

// The arguments for starting a program.
struct Boot {
  NodeId id;
  VirtualDisk& disk;
  node::Environment& environment;
  std::uint64_t seed = 0;  // new at each start
  std::uint32_t known_rules = kv::kRules;
  bool repairs = false;  // as with --repair
  // Whether the node joins the cluster, as with --join, and the state that it gets from the leader.
  // If there is none, nobody adds the node, and the start fails.
  bool joins = false;
  std::optional<raft::HardState> added = {};
  // Must be called with the state that was read from the disk, before the program is created.
  std::function<void(const raft::Restored&)> restored;
};
// Starts a program. Returns an error if it can't start.
using StartProgram = std::function<std::expected<StartedProgram, node::StartError>(const Boot&)>;

// Starts a whole node, as `holdfast server` does. `options` returns the options of a node; its id,
// folder and addresses are filled in here.
StartProgram start_node(std::function<node::Options(NodeId)> options, std::uint64_t site = 0);

// The address of a simulated node, for clients and for peers. Each site has a hundred ports, all of
// which lead to that node; see Place. The last one is its shard port.
Address address_of(NodeId node, std::uint64_t site = 0);
Address shard_address_of(NodeId node, std::uint64_t site);
std::uint64_t site_at(const Address& address);
std::optional<NodeId> node_at(const Address& address);

inline const std::string kFolder = "/data";

}  // namespace holdfast::sim
