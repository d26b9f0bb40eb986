#pragma once

#include <map>
#include <string>
#include <vector>

#include "scenarios/raft_snapshot.hpp"
#include "sim/program.hpp"

namespace holdfast::sim {

// A server that only has the Raft core, as in the tests of the course. Commands are started one by
// one, and ApplyEvents receives each committed entry. In this interface, an index only counts
// commands: the no-op entry at the start of a leader's term has none.
//
// The state of the server is the list of commands that it has applied. If it takes snapshots,
// ApplyEvents::save() stores them, completely and at once, as the course's persister does. A
// snapshot is sent as one message, which is repeated until the follower's log continues after the
// snapshot.
class RaftServer final : public Program {
 public:
  class ApplyEvents {
   public:
    virtual ~ApplyEvents() = default;
    virtual void applied(NodeId node, const raft::Committed& committed) = 0;
    // The server has started from this snapshot, or has replaced its state by it. `announced` is
    // the snapshot's position according to the core.
    virtual void installed(NodeId node, raft::Position announced, const RaftSnapshot& snapshot) = 0;
    // REQUIRES: the snapshot is durable when this function returns.
    virtual void save(NodeId node, const RaftSnapshot& snapshot) = 0;
  };
  // The result of start_command(), with the fields that the course's Start() returns.
  struct StartResult {
    std::uint64_t index = 0;  // where the command will be committed, if ever
    Term term;
    bool accepted = false;
  };
  // The configuration and the stored state with which a server starts.
  struct Setting {
    raft::Config config;
    raft::Restored restored = {};
    std::optional<RaftSnapshot> snapshot = {};
    // The server takes a snapshot when (index + 1) % snapshot_every == 0; 0: never.
    std::uint64_t snapshot_every = 0;
  };

  RaftServer(Setting setting, ApplyEvents& events, node::Environment& environment);

  StartResult start_command(std::string command);

  void receive(NodeId from, wire::PeerMessage message) override;
  void link_reset(NodeId peer) override { core_.link_reset(peer); }
  void persisted(Ticket ticket) override { core_.persisted(environment_.now(), ticket); }
  // The core holds back the messages that need the disk.
  void disk_room_changed(storage::DiskRoom) override {}
  void snapshot_done(replica::SnapshotResult) override {}
  Instant next_deadline() const override;
  void end_turn() override;

  const raft::Core& core() const override { return core_; }
  Index applied_index() const override { return applied_index_; }
  std::uint64_t digest() override { return digest_; }
  std::size_t pending_bytes() const override { return 0; }

 private:
  void apply(const raft::Committed& committed);
  void apply_command(std::string command);
  void make_snapshot();
  void send_snapshots(Instant now, std::vector<replica::Outgoing>& messages);
  bool has_work() const;
  void install(Instant now, const wire::SnapshotChunk& chunk);
  void take_state(const RaftSnapshot& snapshot);
  std::uint64_t commands_up_to(Index index) const;

  node::Environment& environment_;
  raft::Core core_;
  ApplyEvents& events_;
  std::uint64_t snapshot_every_;
  Index applied_index_;
  std::vector<std::string> commands_;  // applied
  std::uint64_t digest_ = 0;           // checksum of the applied commands
  std::optional<RaftSnapshot> snapshot_;
  std::map<NodeId, Instant> sent_;  // when the snapshot was last sent to each peer that needs it
};

}  // namespace holdfast::sim
