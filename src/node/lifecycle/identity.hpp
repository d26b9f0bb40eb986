#pragma once

#include "node/core/context.hpp"
#include "node/lifecycle/shutdown.hpp"

namespace holdfast::node {

// How a node joins its cluster again; see Node::rejoin().
struct Rejoin {
  // The members' client addresses, for --join. Without any, the node only starts again.
  std::vector<Address> members;
  bool sets_data_aside = false;  // the data folder must be set aside first
  // If not zero, the node was removed, and must be added again with the data folder that has this
  // id. The folder has all of the node's votes and entries, so it can stay as it is.
  std::uint64_t removed_directory = 0;
};

// Knows to which cluster a node belongs and which peers it accepts. Ends the node if its data is
// not what the cluster expects.
class Identity {
 public:
  Identity(Context& node, Shutdown& shutdown, const Start& start)
      : node_(node),
        shutdown_(shutdown),
        directory_(start.directory),
        has_data_set_aside_(start.has_data_set_aside) {}

  // Connects to the members of the replica's newest membership.
  void follow(const raft::Membership& membership);
  // These two implement the handshake with a peer; see PeerEvents.
  wire::Hello hello_to(NodeId peer) const;
  std::optional<std::string> objection_to(const wire::Hello& hello, const wire::Hello* connected);
  // Ends this node if a peer's hello has proved that this node can't take part in the cluster.
  void end_if_excluded();
  // Ends the node, and returns true, if its version is too old or its data is lost or damaged.
  bool end_if_unfit();
  // To be called when `peer` asks for a vote. If the peer was removed from the cluster and has
  // found no leader for a while, this node informs the peer of the removal.
  void maybe_tell_removal(NodeId peer);
  // Stops this node after its removal from the cluster. With --auto-join, a node that has not
  // served since its start joins again instead. `hello`, if given, is the hello that revealed the
  // removal. Its sender is one more member through which to join.
  void end_as_removed(const wire::Hello* hello = nullptr);
  const std::optional<Rejoin>& rejoin() const { return rejoin_; }

 private:
  bool is_settled() const;
  bool must_give_way_to(const wire::Hello& hello);
  void end_as_superseded(const wire::Hello& hello);
  void end_after_data_loss(const wire::Hello* hello = nullptr);
  void end_as_contradicted();
  void end_to_rejoin(bool sets_data_aside, const wire::Hello* hello = nullptr);
  void end_as_outdated();
  bool can_replace_damaged_data() const;
  void end_as_damaged();

  Context& node_;
  Shutdown& shutdown_;
  const std::uint64_t directory_;
  const bool has_data_set_aside_;
  // The hello that proved that this node can't stay in its cluster, for one of these reasons:
  // - The sender expects this node to have another data folder, or not to be a member.
  // - This node's disk was rolled back to before the sender was added.
  // - The sender belongs to another cluster, which this node must join.
  std::optional<wire::Hello> excluded_by_;
  bool is_outdated_ = false;  // a member uses newer rules than this node knows
  std::optional<Rejoin> rejoin_;
  std::map<NodeId, Instant> asking_since_;  // the non-members that ask for votes
  bool is_told_to_join_ = false;            // the operator was told to use --join
  bool has_served_ = false;                 // this node has followed a leader since its start
};

}  // namespace holdfast::node
