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
  // The backoff after all nodes have failed starts at `pause_min`, and doubles up to `pause_max`.
  Duration pause_min = std::chrono::milliseconds(10);
  Duration pause_max = std::chrono::milliseconds(250);
  std::uint64_t seed = 0;
  bool begins_anywhere = false;  // start at a random address instead of the first
  // Whether the client switches to a cluster that was restored from a backup, and so has a new id.
  // It switches if no node of the known cluster answers, but another cluster answers at the user's
  // addresses. Group::end_round() decides how soon.
  bool follows_restore = false;
};

// A client's knowledge of a cluster, without sockets or a clock: its id, the addresses of its
// nodes, which node to try next, how long to pause, and whether a request may have been executed.
//
// The client tries the nodes in rounds. It connects to target(), and passes the cluster id that it
// finds there to admit(). The first id is pinned, and other ids are rejected, because an advertised
// address may lead to a different server when it is used from the client's machine.
class Group {
 public:
  enum class Verdict : std::uint8_t {
    kMember,
    kUnborn,    // the node belongs to no cluster yet
    kForeign,   // the node belongs to another cluster
    kUnproven,  // no cluster id is pinned yet, and the user did not name the node's address
  };

  // `given` has the addresses that the user named. REQUIRES: it is not empty.
  explicit Group(const std::vector<Address>& given, GroupOptions options = {});

  // The id of the only cluster that is accepted, or zero if none is pinned yet.
  std::uint64_t cluster() const { return cluster_; }
  void pin(std::uint64_t cluster) { cluster_ = cluster; }
  // Decides whether a node belongs to this cluster. `cluster` is the id that it reported.
  Verdict admit(const Address& address, std::uint64_t cluster);
  static std::string describe(Verdict verdict);

  // These record the node ids and addresses in a reply to RAFT STATUS or RAFT MEMBERS. The reply
  // must come from a node that admit() has accepted.
  void learn_status(const Address& address, const NodeStatus& status);
  void learn_members(std::span<const NodeStatus> members);
  // Adds the client address that a member advertises.
  void learn_member(std::uint64_t id, std::string_view advertised);
  // Adds a fallback address, which is tried after the others. It was named for the whole store, or
  // by a shard map, so it may turn out to belong to another shard. REQUIRES: a cluster id is
  // pinned.
  void consider(const Address& address) { find_or_add(address, Node::Origin::kStore); }
  void consider_those_of(const Group& other);
  // Returns the known addresses, starting with those passed to the constructor. An address from
  // consider() is only included once a member has answered there.
  std::vector<Address> addresses() const;
  // Unlike addresses(), this includes the addresses from consider() that have never answered.
  bool is_known(const Address& address) const;
  bool is_given(const Address& address) const;
  // Returns the address of the member `id`. If the member has answered at an address that the user
  // named, that address is preferred to the advertised one.
  std::optional<Address> address_of(std::uint64_t id) const;

  const Address& target() const { return nodes_[target_].address; }
  // Whether target(), which reported `status`, is the kind of node that `choice` asks for. If not,
  // this moves target() to a better candidate, to which the caller should connect. If there is no
  // candidate, target() stays the same, and the caller must call failed().
  bool accepts(Choice choice, const NodeStatus& status);
  // Makes the address in MOVED the target. Returns false if the nodes redirect in a circle.
  bool follow_redirect(const Address& address);
  // Records that target() failed, and moves on to the next node. If all nodes have now failed,
  // returns how long to pause before the next round of attempts.
  std::optional<Duration> failed(const std::string& reason);
  // Returns a text that lists each address with its latest error.
  std::string reasons() const;
  // Whether this cluster seems to have been replaced: in the last round of attempts, no member
  // answered, and over half of the user's addresses led to other clusters.
  bool is_gone() const { return is_gone_; }
  // The id of the other cluster that was last found at one of the user's addresses.
  std::uint64_t foreign_cluster() const { return foreign_cluster_; }

  // Resets the round of attempts and the backoff for a new request. target() stays the same.
  void begin_request();
  // Records that the request was sent. From now on may_be_executed() is true, unless answered()
  // gets an error which proves that the node did not execute the request.
  void sent() { ++open_attempts_; }
  void answered(const resp::ErrorRow& error);
  bool may_be_executed() const { return open_attempts_ > 0; }

  // `accepts_shards` allows the cluster to be one shard of a larger store. `shard` is then the
  // cluster's shard number, or zero until a node has reported that number.
  bool accepts_shards = false;
  ShardId shard;

 private:
  struct Node {
    enum class Origin : std::uint8_t { kGiven, kMember, kRedirect, kStore };
    // The node's state in the current round: not tried yet, kept as a fallback, or failed.
    enum class Turn : std::uint8_t { kDue, kPutOff, kFailed };

    Address address;
    Origin origin = Origin::kGiven;
    std::uint64_t id = 0;  // the member that answered at this address, or that advertises it
    Turn turn = Turn::kDue;
    std::optional<Verdict> verdict = {};  // the result of admit() in the current round
    std::string reason = {};
  };

  std::size_t find_or_add(const Address& address, Node::Origin origin);
  // Moves target() to the next node whose state is `turn`. Returns false if there is none.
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
  std::size_t redirects_ = 0;  // the MOVED replies to the current request
  std::size_t open_attempts_ = 0;
  std::size_t foreign_rounds_ = 0;  // consecutive rounds that found only other clusters
  Duration pause_;
  bool is_gone_ = false;
};

}  // namespace holdfast::client
