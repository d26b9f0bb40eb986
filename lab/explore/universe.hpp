#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <deque>
#include <span>
#include <string>
#include <vector>

#include "explore/node.hpp"
#include "explore/state.hpp"

namespace holdfast::explore {

// Everything about a node that the model and the properties of a cluster need.
struct NodeSummary {
  std::uint8_t term = 0;
  std::uint8_t commit = 0;
  std::uint8_t log_size = 0;
  std::uint8_t disk_size = 0;
  std::uint8_t writing = 0;
  bool leads = false;
  // The terms of the log's entries. Of the entries in a snapshot, only the last one's term is
  // known; the others are kInSnapshot.
  std::array<std::uint8_t, kEntriesMax> log{};
  std::array<std::uint8_t, kEntriesMax> disk{};
  std::uint8_t leader = 0;
  std::uint8_t snapshot = 0;  // the last entry of the snapshot on disk
  SnapshotRef snapshot_ref{};
  std::uint8_t behind = 0;  // the peers that need this snapshot, one bit for each node from 1
  bool has_received = false;
  Voters voters;                // of the membership that is in force at `commit`
  bool is_change_last = false;  // the entry at `commit` is a membership
  std::uint8_t disk_term = 0;
  bool has_copy = false;  // of its disk
  bool is_suspect = false;
};
inline constexpr std::uint8_t kInSnapshot = 255;

// Everything about a message that the model needs.
struct MessageSummary {
  std::uint8_t from = 0;
  std::uint8_t to = 0;
  std::uint8_t term = 0;
  bool is_answer = false;    // ignored in a later term
  bool starts_term = false;  // makes the receiver start the next term
  bool adds_entry = false;   // may make a leader append an entry
};

// The result of a node's turn, as a Universe stores it.
struct Turn {
  NodeRef next{};
  std::uint32_t sent_from = 0;
  std::uint16_t sent_count = 0;
  std::uint16_t violation = 0;  // number of the property that does not hold; 0 if all hold
};

// Stores every state of a single node and every message that occurs, once each, and the result of
// every turn, which is computed once. There are far fewer node states than cluster states. So a
// cluster state is only a handful of references, and its successors are looked up.
class Universe {
 public:
  explicit Universe(const Bounds& bounds);

  NodeRef first_start(NodeId id);
  Turn turn(NodeRef node, Input input);
  std::span<const MessageRef> sent(const Turn& turn) const {
    return std::span(sent_).subspan(turn.sent_from, turn.sent_count);
  }
  const std::string& violation(const Turn& turn) const { return violations_[turn.violation]; }

  const Node& node(NodeRef ref) const { return nodes_[index(ref)].node; }
  const NodeSummary& summary(NodeRef ref) const { return node_summaries_[index(ref)]; }
  const raft::Envelope& message(MessageRef ref) const { return messages_[index(ref)].envelope; }
  const MessageSummary& summary(MessageRef ref) const { return message_summaries_[index(ref)]; }
  const ReceivedSnapshot& snapshot(SnapshotRef ref) const { return snapshots_[index(ref)]; }
  // Returns the message or snapshot that the argument of the input refers to.
  Operand operand(Input input) const;

  // All permutations of the node ids. The first one changes nothing.
  const std::vector<Renaming>& renamings() const { return renamings_; }
  // Returns the number of the renaming that numbers the nodes (counted from 0) in this order.
  std::size_t renaming_of(std::span<const std::uint8_t> order) const;
  Fingerprint fingerprint(NodeRef ref, std::size_t renaming);
  Fingerprint fingerprint(MessageRef ref, std::size_t renaming);
  // Returns the same fingerprint for node states that differ only in the names of the nodes.
  Fingerprint nameless(NodeRef ref) const { return nodes_[index(ref)].nameless; }

  std::size_t nodes() const { return nodes_.size(); }
  std::size_t messages() const { return messages_.size(); }
  std::size_t turns() const { return turns_.size(); }

 private:
  struct StoredNode {
    Node node;
    Fingerprint nameless;
    std::vector<Fingerprint> names;  // by renaming; 0 if not computed yet
  };
  struct StoredMessage {
    raft::Envelope envelope;
    std::vector<Fingerprint> names;
  };

  static std::size_t index(auto ref) { return static_cast<std::size_t>(ref); }
  NodeRef intern(Node node);
  MessageRef intern(const raft::Envelope& envelope);
  SnapshotRef intern(const ReceivedSnapshot& snapshot);
  std::uint16_t intern(const std::string& violation);

  const Bounds bounds_;
  std::vector<Renaming> renamings_;
  std::deque<StoredNode> nodes_;
  std::vector<NodeSummary> node_summaries_;
  std::deque<StoredMessage> messages_;
  std::vector<MessageSummary> message_summaries_;
  std::deque<ReceivedSnapshot> snapshots_;
  std::deque<std::string> violations_{""};
  std::vector<MessageRef> sent_;  // the messages that all turns have sent
  boost::unordered_flat_map<Fingerprint, NodeRef> node_refs_;
  boost::unordered_flat_map<Fingerprint, MessageRef> message_refs_;
  boost::unordered_flat_map<std::uint64_t, Turn> turns_;
};

}  // namespace holdfast::explore
