#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/group.hpp"
#include "client/link.hpp"

namespace holdfast::client {

// How a program connects to a cluster.
struct Endpoints {
  std::vector<Address> addresses{{"127.0.0.1", 6379}};
  Access access = {};
};

// The retry policy of a request: which nodes to try, and for how long.
struct Attempts {
  static constexpr Duration kForever = Duration::max();

  Choice choice = Choice::kLeaderFirst;
  // No new round of attempts over all nodes begins after this time. Zero tries each node once.
  Duration patience = std::chrono::minutes(1);
  // If set, `patience` is a hard deadline, which also cuts short a round or the wait for a reply.
  bool is_deadline = false;
};

// Throws TooOld unless the node at `link` runs 0.7.0 or later. `known` is its field `rules_known`.
void refuse_old_node(const Link& link, std::uint64_t known);

// The blocking client of one cluster, which all tools use. It does the I/O, and its Group chooses
// the nodes. It fails over between nodes, and gives up on a hung node within seconds. It never
// sends a password or request to a node of another cluster. Not thread-safe: give each thread its
// own Cluster, made from a copy of group().
class Cluster {
 public:
  // A connection to a node whose cluster id has been checked.
  struct Node {
    Link link;
    bool is_unborn = false;  // the node belongs to no cluster yet; see open()
    // The replies to RAFT STATUS and RAFT MEMBERS at connect time. Empty if the ACL forbids them.
    NodeStatus status = {};
    std::vector<NodeStatus> members = {};
    // False on a new connection. The callback of run() may set it, to do its setup only once.
    bool is_used = false;
  };

  Cluster(Environment& environment, const Endpoints& endpoints)
      : Cluster(environment, Group(endpoints.addresses), endpoints.access) {}
  Cluster(Environment& environment, Group group, Access access)
      : environment_(environment), group_(std::move(group)), access_(std::move(access)) {}
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  // Calls work(node), and returns its result. If `work` throws LinkLost, it is retried at another
  // node until `attempts.patience` runs out; then run() throws LinkLost with each node's error.
  // Other exceptions close the connection and propagate. After a success, the connection is reused.
  // So if `work` leaves replies unread, the `work` of the next run() must expect them.
  template <class Work>
  auto run(Attempts attempts, const Work& work) {
    for (Search search = begin_search(attempts);;) {
      try {
        return work(find_node(attempts.choice));
      } catch (const LinkLost& lost) {
        leave_node(lost, search);
      } catch (...) {
        node_.reset();
        throw;
      }
      pause(search);
    }
  }

  // Sends a command, and retries it after transient errors. REQUIRES: executing it twice is safe.
  // If this throws, group().may_be_executed() tells whether the outcome is unknown.
  resp::Value call(const Words& words, Attempts attempts = {});
  // Like call(), but throws an error reply as Failure.
  resp::Value demand(const Words& words, Attempts attempts = {});

  // Opens a connection to one node, separate from the connection that run() uses. If `asks` is
  // false, Node::status and Node::members stay empty. Otherwise an old node is refused with TooOld.
  //
  // Throws LinkLost if connecting fails, or if the node is neither of these:
  // - A member of this cluster.
  // - A node that has no cluster yet, at an address that the user named.
  Node open(const Address& address, bool asks = true);
  // Waits until the rules of 0.7.0 or later are in force, and returns their version. A
  // new cluster needs a moment for that. Throws TooOld if an old member prevents it.
  std::uint64_t await_served_rules();
  // Gives the caller ownership of the current connection. The next run() chooses a node again.
  std::optional<Node> take_node();

  // Sets a callback that is called several times a second during each wait, and may throw. It gets
  // the address of the node whose reply is awaited, or null in a pause between attempts.
  void while_waiting(std::function<void(const Address*)> callback) {
    while_waiting_ = std::move(callback);
  }

  // Allows this cluster to be one shard of a larger store. By default, connecting to a shard throws
  // HasShards, so that no tool mistakes it for the whole store. Copies of group() keep the setting.
  void accept_shards(bool accepts = true) { group_.accepts_shards = accepts; }
  // This cluster's shard number, or zero if no node has reported one.
  ShardId shard() const { return group_.shard; }
  // The shard number that the node's cluster has, or will have once it is added to a store.
  ShardId shard_of(const Node& node) const;

  Group& group() { return group_; }
  const Access& access() const { return access_; }

 private:
  struct Search {
    Instant begin;
    Duration patience;
    Instant next_notice;
    Duration pause = {};
    bool met_silence = false;  // some node timed out in this round of attempts
  };

  Search begin_search(Attempts attempts);
  Node& find_node(Choice choice);
  void ask_about_cluster(Node& node);
  void admit(Node& node, std::uint64_t cluster);
  // Drops the connection and moves on to the next node. Throws if no further attempt is allowed.
  void leave_node(const LinkLost& lost, Search& search);
  void pause(Search& search);

  static constexpr Duration kHangTimeMin = std::chrono::seconds(2);

  Environment& environment_;
  Group group_;
  Access access_;
  std::optional<Node> node_;
  std::function<void(const Address*)> while_waiting_;
  Duration hang_time_ = kHangTimeMin;
  Instant deadline_ = Instant::max();
  Instant members_due_;
  // The RAFT subcommands to send after connecting. Those that the ACL refuses are removed.
  std::vector<std::string> questions_{"STATUS", "MEMBERS"};
};

}  // namespace holdfast::client
