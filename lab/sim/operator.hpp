#pragma once

#include <list>
#include <vector>

#include "sim/command_call.hpp"
#include "sim/counters.hpp"
#include "sim/rng.hpp"
#include "sim/tool_process.hpp"

namespace holdfast::sim {

// Simulates the operators of the cluster. They send membership changes to a node that believes it
// is the leader, and repeat them if there is no answer. They also start nodes without data, which
// join with the server's own node::Joiner.
class Operator {
 public:
  Operator(Cluster& cluster, Rng rng, Counters& counters);
  Operator(const Operator&) = delete;
  Operator& operator=(const Operator&) = delete;

  // Requests a membership change, and repeats the request until it succeeds, is refused, or `until`
  // has passed.
  void ask(replica::MemberRequest request, Instant until);
  // Gives the node an empty disk and lets it join the cluster. After that, `then` is requested. If
  // `then` is empty, the node stays a learner.
  void join(NodeId node, std::optional<replica::MemberRequest> then);
  bool is_joining(NodeId node) const;
  // Sends a command to a node, and ignores the reply.
  void send(NodeId node, std::vector<std::string> args);
  // Whether all requested changes have succeeded or ended, and all joining nodes have joined.
  bool is_idle() const { return tasks_.empty(); }

 private:
  struct Task {
    replica::MemberRequest change;
    Instant until;
    NodeId joins;  // the node that joins; zero if none
    std::optional<replica::MemberRequest> then;
    std::uint64_t request = 0;  // id of the request that waits for a reply; zero if none
    NodeId asked;
    std::unique_ptr<CommandCall> call = {};
  };

  Task& add(Task task);
  void try_request(Task& task);
  void retry_after(Task& task, Duration pause);
  void answered(std::uint64_t request, const std::optional<resp::Value>& reply);
  void run_joiner(Task& task);
  void joined(Task& task, const std::expected<raft::HardState, std::string>& state);
  void end(Task& task);
  NodeId pick_leader();
  void count(const replica::MemberRequest& request, const char* outcome);

  Cluster& cluster_;
  Rng rng_;
  Counters& counters_;
  std::list<Task> tasks_;
  std::list<CommandCall> sent_;
  std::uint64_t last_request_ = 0;
  Timers timers_{cluster_.events()};
  std::list<ToolProcess> joiners_;
};

// Returns "add", "remove" and so on.
std::string_view to_string(replica::MemberRequest::Kind kind);

}  // namespace holdfast::sim
