#pragma once

#include <map>
#include <ranges>

#include "node/channel/channels.hpp"
#include "node/shards/clock_offset.hpp"
#include "node/shards/shard_report.hpp"

namespace holdfast::node {

struct ShardReportMessage {
  static constexpr MessageType kType = MessageType::kShardReport;
  std::string_view encoded;  // a ShardReport

  static auto fields(auto& m) { return std::tie(m.encoded); }
};

// Keeps this node's connections to far nodes, and its knowledge of those nodes. The connections use
// the peer port, and authenticate by the cluster secret or certificates.
//
// A peer is accepted only if its cluster id matches the catalog's entry for its shard. That keeps
// out the nodes of other stores, and a shard that has lost its data and started afresh.
class ShardLinks {
 public:
  ShardLinks(Context& node, Channels& channels, std::uint64_t process)
      : node_(node), channels_(channels), process_(process) {}

  // The next four functions handle the handshake with a peer, and the loss of its connection.
  // REQUIRES: the peer belongs to another shard.
  wire::Hello hello_to(NodeId peer) const;
  std::optional<std::string> objection_to(const wire::Hello& hello);
  void introduced(const wire::Hello& hello);
  void lost(NodeId peer);
  // Whether the catalog still lists the peer's cluster. Another cluster may have taken over that
  // shard since the peer connected.
  bool accepts(NodeId peer) const;
  // Returns null if the report is malformed, or older than the last one.
  const ShardReport* receive(NodeId from, std::string_view encoded);

  // Connects to new members, and sends this node's report if one is due.
  void end_turn(Instant now);
  Instant next_deadline() const { return report_due_; }

  // The peer's last report. Null if the peer is not connected, or has been silent for too long.
  const ShardReport* report_of(NodeId peer) const;
  // Returns the peers that have a report_of(): those in `shard`, or by default in all other shards.
  std::vector<NodeId> nodes_up(ShardId shard = {}) const;
  // The node that takes requests for `shard`: its leader, or another member during an election.
  // Zero if `shard` is down or stopped.
  NodeId contact_of(ShardId shard) const;
  std::vector<NodeId> contacts() const;  // one for each other shard that has any
  frontend::ShardStatus status_of(ShardId shard) const;
  kv::ShardGroup own_group() const;
  // Whether the catalog lists this cluster. REQUIRES: this cluster is a shard.
  bool is_listed() const;
  // This shard's commit position. Empty unless this node leads and has committed in its own term.
  kv::CommitMark own_mark() const;
  const Testimonies& testimonies() const { return testimonies_; }
  // Returns a value that changes whenever the shard loses log entries, that is, when another
  // cluster takes its place or the operator accepts a data loss.
  std::uint64_t history_of(ShardId shard) const;

 private:
  struct FarNode {
    std::optional<Address> address = {};  // from its hello, while it is connected
    std::optional<ShardReport> report = {};
    Instant heard_at = {};
    Instant agreed_at = {};
    ClockOffset clock = {};
  };
  struct ReportedGroup {
    kv::ShardGroup members;  // as the shard's leader last reported them
    kv::ShardGroup listed;   // what the catalog said at that time
  };

  const kv::ShardState& state() const { return node_.replica.machine().shards(); }
  ShardReport::Standing standing() const;
  ShardReport own_report() const;
  // Returns this shard's voters, or its learners if `voters` is false.
  std::vector<kv::ShardNode> own_members(bool voters) const;
  std::set<NodeId> unready_members() const;
  bool has_news() const;
  bool agrees(const ShardReport& report) const;
  void connect();

  Context& node_;
  Channels& channels_;
  const std::uint64_t process_;  // an id that changes when this node restarts
  std::map<NodeId, FarNode> nodes_;
  std::map<ShardId, ReportedGroup> groups_;
  std::map<NodeId, std::uint64_t> clusters_;  // the cluster id in each peer's last accepted hello
  // The highest kv::ShardRecovery::generation that each shard has reported, by cluster id.
  std::map<std::uint64_t, std::uint64_t> generations_;
  Testimonies testimonies_;
  ShardReport told_;
  Instant report_due_;
};

}  // namespace holdfast::node
