#pragma once

#include <map>
#include <ranges>

#include "node/core/context.hpp"
#include "node/shards/shard_report.hpp"

namespace holdfast::node {

// This node's connections to the nodes of the other shards, and what it knows of these nodes. They
// use the peer port, with its secret or certificates. The catalog says which cluster is which
// shard, so a node of another store, or of an empty cluster with a known number, is refused.
class ShardLinks {
 public:
  ShardLinks(Context& node, std::uint64_t process) : node_(node), process_(process) {}

  // See PeerEvents. REQUIRES: the peer is a far_node().
  wire::Hello hello_to(NodeId peer) const;
  std::optional<std::string> objection_to(const wire::Hello& hello) const;
  void introduced(const wire::Hello& hello);
  void lost(NodeId peer);
  // Returns null if the report is malformed, or older than the last one.
  const ShardReport* receive(NodeId from, std::string_view encoded);

  // Connects to new members, and sends this node's report if one is due.
  void end_turn(Instant now);
  Instant next_deadline() const { return report_due_; }
  void send_to_all(const wire::Report& report);

  // The peer's last report. Null if it is not connected, or has been silent for long.
  const ShardReport* report_of(NodeId peer) const;
  // The peers of which report_of() is not null, in all other shards or in one.
  std::vector<NodeId> nodes_up(ShardId shard = {}) const;
  // The node that takes requests for this shard: its leader, or during an election another one.
  // Zero if the shard is down.
  NodeId contact_of(ShardId shard) const;
  frontend::ShardStatus status_of(ShardId shard) const;
  kv::ShardGroup own_group() const;
  std::uint64_t process() const { return process_; }  // see ShardReport

  // For the reports; see kv::MoveStatus. An empty text ends the trouble.
  void note_sent(std::size_t bytes) { sent_bytes_ += bytes; }
  void note_trouble(std::string trouble);

 private:
  struct FarNode {
    std::optional<Address> address = {};  // from its hello, while it is connected
    std::optional<ShardReport> report = {};
    Instant heard_at = {};
    Instant agreed_at = {};
    std::int64_t clock_ahead_ms = 0;
  };

  const kv::ShardState& state() const { return node_.replica.machine().shards(); }
  ShardReport::Standing standing() const;
  ShardReport own_report() const;
  std::vector<kv::ShardNode> own_members(bool voters) const;  // or else the learners
  std::set<NodeId> unready_members() const;
  kv::MoveStatus move_status() const;
  bool has_news() const;
  bool agrees(const ShardReport& report) const;
  bool is_listed() const;  // this cluster is in the catalog
  void connect();

  Context& node_;
  const std::uint64_t process_;
  std::map<NodeId, FarNode> nodes_;
  std::map<ShardId, kv::ShardGroup> groups_;  // as their leaders have reported them last
  kv::ShardGroups listed_;                    // as the catalog had them at the last connect()
  ShardReport told_;
  Instant report_due_;
  std::uint64_t sent_bytes_ = 0;
  std::string trouble_;
  Instant trouble_since_;
};

}  // namespace holdfast::node
