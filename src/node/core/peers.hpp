#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/address.hpp"
#include "base/time.hpp"
#include "kv/core/batch.hpp"
#include "raft/membership.hpp"
#include "wire/messages.hpp"

namespace holdfast::node {

// Members that run try to connect to each other at least this often, if the machines are up.
inline constexpr Duration kTimeForMembersToConnect = std::chrono::seconds(2);

// The other nodes: their addresses, and whether this node accepts their connections and messages.
//
// Peers are the members of the cluster, and the non-members that have connected to this node. A
// non-member may be about to join, or was removed and does not know it yet. It gets answers for as
// long as it is connected. As long as this node belongs to no cluster, the nodes of --cluster take
// the place of the members.
//
// Raft is safe only if each member remembers its votes and its log. So this node accepts messages
// of a member only if that has the data folder with which it became a member. This excludes a node
// that has lost its disk, an old disk that returns, a node that was restored from a backup, and
// nodes of other clusters.
class Peers {
 public:
  // This node's own identity and settings, which don't change while it runs.
  struct Self {
    NodeId id;
    std::uint64_t directory = 0;        // the id of its data folder
    Address client_address;             // where this node serves clients
    Address peer_address;               // where its peers reach it
    std::map<NodeId, Address> cluster;  // as given by --cluster
    // The nodes with which this one wants to begin a cluster, as a text that must be equal on all
    // of them. Empty if it may not begin one.
    std::string first_nodes;
    std::uint64_t backup = 0;           // see wire::Hello
    Index added_at;                     // see wire::Hello
    Term added_term;                    // see wire::Hello
    bool is_joining = false;            // see HardState::is_joining()
    std::uint32_t rules = kv::kRules;   // see wire::Hello
    std::string sentinel_address = {};  // see wire::Hello
    std::string replica_address = {};   // see wire::Hello
    std::string shard_address = {};     // see wire::Hello
  };

  explicit Peers(Self self) : self_(std::move(self)) {}

  // Sets the members of the cluster. `index` and `term` are those of its log entry. Former members
  // become non-members, or are forgotten if they are not connected.
  void set_members(const raft::Membership& membership, Index index, Term term = {});
  // The id of the cluster that this node belongs to; zero if there is none yet.
  std::uint64_t cluster() const { return membership_.cluster; }

  // The hello with which this node introduces itself. `unix_ms` is its wall clock.
  wire::Hello hello_to(NodeId peer, std::uint64_t unix_ms) const;
  // See PeerEvents::objection_to().
  std::optional<std::string> objection_to(const wire::Hello& hello,
                                          const wire::Hello* connected) const;
  // Whether this hello proves that the sender's cluster expects another data folder of this node,
  // or none. This node can't take part in the cluster then.
  bool excludes_this_node(const wire::Hello& hello) const;
  // Whether this hello proves that this node's disk was put back to a time when the node was the
  // only voter. It would elect itself, beside the leader of the other members.
  bool has_forgotten_sender(const wire::Hello& hello) const;
  // Whether this hello, and earlier ones, prove that this node's cluster never came into being,
  // because the nodes have begun another one, which expects this node. This node must then give up
  // its log and join the sender's cluster. REQUIRES: this node's log has no later membership than
  // the one that began its cluster.
  bool has_lost_to(const wire::Hello& hello);
  // Sets the version of the rules by which this node executes log entries; see kv::kRules.
  void set_rules_in_force(std::uint32_t version) { rules_in_force_ = version; }
  std::uint32_t rules_in_force() const { return rules_in_force_; }
  // The newest version of the rules that all members know; zero if some are not connected. While a
  // member is away, it may be replaced by an older version of Holdfast.
  std::uint32_t known_rules() const;
  // Whether this hello proves that this node's cluster works by rules that this node does not know.
  // This node can't take part in the cluster then.
  bool is_outdated_for(const wire::Hello& hello) const;
  // The peer has connected with this hello. Returns true if it is a new non-member.
  // REQUIRES: there is no objection to the hello.
  bool add(const wire::Hello& hello);
  // The peer has closed its connections. Returns true if it was a non-member, which is forgotten.
  bool lost(NodeId peer);
  // Whether this node may process the peer's messages.
  bool accepts_messages_of(NodeId peer) const;

  // The addresses at which each peer may be reached, the most likely one first.
  std::map<NodeId, std::vector<Address>> addresses() const;
  std::optional<Address> client_address(NodeId peer) const;
  // The peer's last hello; null if it has sent none.
  const wire::Hello* hello_of(NodeId peer) const;

 private:
  struct Peer {
    std::optional<Address> member_address;  // according to the membership or --cluster
    std::optional<wire::Hello> hello;       // the last one
    bool is_connected = false;
  };
  std::optional<std::string> objection_to_data(const wire::Hello& hello) const;
  std::optional<std::string> objection_to_first_node(const wire::Hello& hello) const;
  std::optional<std::string> objection_to_rules(const wire::Hello& hello) const;
  bool has_cluster_moved() const;
  // Whether the peer has the data folder with which it became a member.
  bool has_expected_folder(const wire::Hello& hello) const;

  Self self_;
  raft::Membership membership_;
  Index membership_index_;
  Term membership_term_;
  std::uint32_t rules_in_force_ = 0;
  std::map<NodeId, Peer> peers_;
  // Members of this node's cluster whose data folders belong to another cluster for good.
  std::set<NodeId> elsewhere_;
};

}  // namespace holdfast::node
