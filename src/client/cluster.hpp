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

// How long, and at which nodes, a piece of work is tried.
struct Attempts {
  static constexpr Duration kForever = Duration::max();

  Choice choice = Choice::kLeaderFirst;
  // No further round over the nodes begins after this time. So with zero, each node is tried once.
  Duration patience = std::chrono::minutes(1);
  bool is_deadline = false;  // the patience also ends a round, and the wait for a reply
};

// A blocking client of one cluster, on which all tools stand. It carries out what its Group
// decides. So it sends no password and no request to a node of another cluster, goes on at another
// node when one fails, and leaves a node that hangs within seconds. Not thread-safe: give each
// thread its own, made from a copy of group().
class Cluster {
 public:
  // A member that has proven its cluster.
  struct Node {
    Link link;
    bool is_unborn = false;  // it belongs to no cluster yet; see open()
    // These are from the time of connecting. They are empty if the user may not ask for them.
    NodeStatus status = {};
    std::vector<NodeStatus> members = {};
    bool is_used = false;  // the work of run() may set this, to recognize a new connection
  };

  Cluster(Environment& environment, const Endpoints& endpoints)
      : Cluster(environment, Group(endpoints.addresses), endpoints.access) {}
  Cluster(Environment& environment, Group group, Access access)
      : environment_(environment), group_(std::move(group)), access_(std::move(access)) {}
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  // Calls `work` with a node, and returns its result. If it throws LinkLost, it is called again
  // with another node; when patience ends, run() throws LinkLost with the reasons of all nodes.
  // Other exceptions pass, and close the connection. Otherwise the next call gets the same node.
  // REQUIRES: `work` has received all replies when it returns, or the next one expects them.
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

  // Repeats a command until its reply is no passing error. REQUIRES: it may be executed twice.
  // If this throws, group().may_be_executed() tells whether the outcome is unknown.
  resp::Value call(const Words& words, Attempts attempts = {});
  // Like call(), but throws an error reply as Failure.
  resp::Value demand(const Words& words, Attempts attempts = {});

  // Opens a further connection, to one node. Throws LinkLost if that fails, or if the node is no
  // member. At a given address it accepts a node that belongs to no cluster yet. Without `asks`,
  // it may leave out the status and the members.
  Node open(const Address& address, bool asks = true);
  // Closes the connection of run(), and returns it. The next call chooses a node anew.
  std::optional<Node> take_node();

  // `callback` is called several times a second while this object waits, with the address of the
  // node whose reply it awaits, if there is one. It may throw.
  void while_waiting(std::function<void(const Address*)> callback) {
    while_waiting_ = std::move(callback);
  }

  // A shard is only a part of its store, and a tool must not take it for the whole. So without
  // this call, each node of a store with shards causes HasShards. Copies of group() inherit it.
  void accept_shards(bool accepts = true) { group_.accepts_shards = accepts; }
  // Zero unless a node has called this cluster a shard.
  ShardId shard() const { return group_.shard; }
  // The number that the node's cluster has in its store, or will have when it is added to one.
  ShardId shard_of(const Node& node) const;

  Group& group() { return group_; }
  const Access& access() const { return access_; }

 private:
  struct Search {
    Instant begin;
    Duration patience;
    Instant next_notice;
    Duration pause = {};
    bool met_silence = false;  // in this round
  };

  Search begin_search(Attempts attempts);
  Node& find_node(Choice choice);
  void ask_about_cluster(Node& node);
  void admit(Node& node, std::optional<std::uint64_t> cluster);
  // Throws if there is to be no further attempt.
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
  std::vector<std::string> questions_{"STATUS", "MEMBERS"};  // those that the user may ask
};

}  // namespace holdfast::client
