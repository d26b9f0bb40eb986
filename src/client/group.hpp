#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/address.hpp"
#include "base/prng.hpp"
#include "base/time.hpp"
#include "client/replies.hpp"
#include "resp/errors.hpp"

namespace holdfast::client {

// The kind of node that a client wants.
enum class Choice : std::uint8_t {
  kAny,
  kLeader,
  kLeaderFirst,    // a follower only if the leader can't be reached
  kFollowerFirst,  // the leader only if no follower serves
};

struct GroupOptions {
  // The pause after a round starts at the minimum, and doubles up to the maximum.
  Duration pause_min = std::chrono::milliseconds(10);
  Duration pause_max = std::chrono::milliseconds(250);
  std::uint64_t seed = 0;
  bool begins_anywhere = false;  // with a random one of the given addresses, not with the first
  // Whether another cluster at the given addresses is accepted when no node of the known one
  // answers: at once if it has most of them, and otherwise after many rounds. A restored cluster
  // has a new id.
  bool follows_restore = false;
};

// A client's knowledge of a cluster, without sockets or a clock: its id, the addresses of its
// nodes, which node to try next, how long to pause, and whether a request may have been executed.
//
// The client tries the nodes in rounds. It connects to target(), and passes the id of the cluster
// that it finds there to admit(). The first id is pinned, and all others are turned away: the
// address that a node advertises may lead elsewhere from the client's machine.
class Group {
 public:
  enum class Verdict : std::uint8_t {
    kMember,
    kUnborn,    // the node belongs to no cluster yet
    kForeign,   // it belongs to another one
    kUnproven,  // it can't tell, and the user has not named its address
  };

  // REQUIRES: `given` is not empty.
  explicit Group(const std::vector<Address>& given, GroupOptions options = {});

  // The pinned id, or zero.
  std::uint64_t cluster() const { return cluster_; }
  void pin(std::uint64_t cluster) { cluster_ = cluster; }
  // `cluster` is the id that the node has named, if it has.
  Verdict admit(const Address& address, std::optional<std::uint64_t> cluster);
  static std::string describe(Verdict verdict);

  // These take the replies of an admitted node to RAFT STATUS and RAFT MEMBERS.
  void learn_status(const Address& address, const NodeStatus& status);
  void learn_members(std::span<const NodeStatus> members);
  // Adds the client address that a member advertises.
  void learn_member(std::uint64_t id, std::string_view advertised);
  // Adds an address that the user has named for the store, and that may be of any of its shards. It
  // is tried after the others. REQUIRES: a cluster is pinned.
  void consider(const Address& address) { find_or_add(address, Node::Origin::kStore); }
  void consider_those_of(const Group& other);
  // The given addresses come first. A considered one counts once a member has answered there.
  std::vector<Address> addresses() const;
  bool is_given(const Address& address) const;
  // Prefers an address at which the node has answered to the one that it advertises.
  std::optional<Address> address_of(std::uint64_t id) const;

  const Address& target() const { return nodes_[target_].address; }
  // Whether the target, which has this status, is to be used. If not, the caller calls failed() if
  // the target has stayed the same, and otherwise connects to the new one.
  bool accepts(Choice choice, const NodeStatus& status);
  // Makes the address in MOVED the target. Returns false if the nodes redirect in a circle.
  bool follow_redirect(const Address& address);
  // Moves on to the next node. At the end of a round, it returns how long to pause.
  std::optional<Duration> failed(const std::string& reason);
  // Names each address with its latest failure.
  std::string reasons() const;
  // Whether the last round has found no member, and other clusters at most given addresses.
  bool is_gone() const { return is_gone_; }
  // The other cluster that was last found at a given address.
  std::uint64_t foreign_cluster() const { return foreign_cluster_; }

  // Begins with a new round and short pauses, at the present target.
  void begin_request();
  // The request is under way. It may have been executed unless an error reply rules that out.
  void sent() { ++open_attempts_; }
  void answered(const resp::ErrorRow& error);
  bool may_be_executed() const { return open_attempts_ > 0; }

  // See Cluster::accept_shards() and Cluster::shard().
  bool accepts_shards = false;
  ShardId shard;

 private:
  struct Node {
    enum class Origin : std::uint8_t { kGiven, kMember, kRedirect, kStore };
    enum class Turn : std::uint8_t { kDue, kPutOff, kFailed };  // in this round

    Address address;
    Origin origin = Origin::kGiven;
    std::uint64_t id = 0;  // of the member that has answered here, or that advertises the address
    Turn turn = Turn::kDue;
    std::optional<Verdict> verdict = {};  // since the last round has ended
    std::string reason = {};
  };

  std::size_t find_or_add(const Address& address, Node::Origin origin);
  // Makes the next node with this turn the target, if there is one.
  bool move_on(Node::Turn turn);
  // Forgets the nodes for which the condition holds, except for the target.
  template <class Condition>
  void forget(Condition is_obsolete);
  void end_round();

  GroupOptions options_;
  Prng prng_;
  std::uint64_t cluster_ = 0;
  std::uint64_t foreign_cluster_ = 0;
  std::vector<Node> nodes_;
  std::size_t target_ = 0;
  std::size_t redirects_ = 0;  // of this request
  std::size_t open_attempts_ = 0;
  std::size_t foreign_rounds_ = 0;  // in a row, which have found only other clusters
  Duration pause_;
  bool is_gone_ = false;
};

}  // namespace holdfast::client
