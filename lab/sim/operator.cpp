#include "sim/operator.hpp"

#include <algorithm>
#include <utility>

#include "node/lifecycle/join.hpp"
#include "resp/errors.hpp"
#include "sim/recorder.hpp"

namespace holdfast::sim {

namespace {

using replica::MemberRequest;
using RequestKind = MemberRequest::Kind;

constexpr Duration kPauseBetween = std::chrono::milliseconds(100);
constexpr Duration kOperatorTimeout = std::chrono::seconds(3);
constexpr Duration kPromotionTimeout = std::chrono::seconds(10);
constexpr double kAnyLeader = 0.3;  // probability of asking any node that believes it leads

std::vector<std::string> command_of(const MemberRequest& request) {
  const std::string node = std::to_string(request.node.value());
  switch (request.kind) {
    case RequestKind::kAdd:
      return {"RAFT", "ADD", node, request.address};
    case RequestKind::kAddLearner:
      return {"RAFT", "ADD", node, request.address, "LEARNER"};
    case RequestKind::kReplace:
      return {"RAFT",          "ADD",      node,
              request.address, "REPLACES", std::to_string(request.replaces.value())};
    case RequestKind::kPromote:
      return {"RAFT", "PROMOTE", node};
    case RequestKind::kRemove:
      return {"RAFT", "REMOVE", node};
    case RequestKind::kMove:
      return {"RAFT", "MOVE", node, request.address};
    case RequestKind::kJoin:
      break;
  }
  return {};
}

// Whether another attempt may succeed after this error.
bool may_pass(const std::string& error) {
  const resp::ErrorRow& row = resp::classify_error(error);
  return row.is_passing() || row.code == resp::ErrorCode::kLosesQuorum;
}

}  // namespace

std::string_view to_string(RequestKind kind) {
  switch (kind) {
    case RequestKind::kAdd:
      return "add";
    case RequestKind::kAddLearner:
      return "add learner";
    case RequestKind::kPromote:
      return "promote";
    case RequestKind::kRemove:
      return "remove";
    case RequestKind::kReplace:
      return "replace";
    case RequestKind::kMove:
      return "move";
    case RequestKind::kJoin:
      return "join";
  }
  return {};
}

Operator::Operator(Cluster& cluster, Rng rng, Counters& counters)
    : cluster_(cluster), rng_(rng), counters_(counters) {}

void Operator::send(NodeId node, std::vector<std::string> args) {
  sent_.emplace_back(cluster_, node, std::move(args), [](const auto&) {});
}

void Operator::ask(MemberRequest request, Instant until) {
  Task task;
  task.change = std::move(request);
  task.until = until;
  try_request(add(std::move(task)));
}

void Operator::join(NodeId node, std::optional<MemberRequest> then) {
  Task task;
  task.change.kind = RequestKind::kJoin;
  task.change.node = node;
  task.change.address = cluster_.address(node).to_string();
  task.change.stays_learner = !then || then->kind != RequestKind::kPromote;
  task.until = Instant::max();
  task.joins = node;
  task.then = std::move(then);
  try_request(add(std::move(task)));
}

bool Operator::is_joining(NodeId node) const {
  return std::ranges::find(tasks_, node, &Task::joins) != tasks_.end();
}

Operator::Task& Operator::add(Task task) {
  tasks_.push_back(std::move(task));
  return tasks_.back();
}

// Returns a node that believes it is the leader. There may be several, since a leader that was
// replaced does not always know it. Operators sometimes ask such an old leader.
NodeId Operator::pick_leader() {
  std::vector<NodeId> leaders;
  for (const NodeId id : cluster_.nodes()) {
    const Program* program = std::as_const(cluster_.process(id)).program();
    if (program != nullptr && program->core().is_leader()) leaders.push_back(id);
  }
  if (leaders.size() > 1 && rng_.chance(kAnyLeader)) return rng_.pick(leaders);
  return cluster_.leader();
}

void Operator::try_request(Task& task) {
  if (cluster_.now() >= task.until) {
    count(task.change, "given up");
    return end(task);
  }
  task.asked = pick_leader();
  if (!task.asked) return retry_after(task, kPauseBetween);
  if (task.joins && task.change.directory == 0) {
    // The node may have become a member with its new data folder when the cluster began.
    if (cluster_.has_data(task.joins)) return end(task);
    task.change.directory = cluster_.begin_joining(task.joins);
  }
  if (task.joins) return run_joiner(task);
  task.request = ++last_request_;
  task.call = std::make_unique<CommandCall>(
      cluster_, task.asked, command_of(task.change),
      [this, request = task.request](const auto& reply) { answered(request, reply); });
  retry_after(task, kOperatorTimeout);
}

// Repeats the request after a pause, unless a reply arrives before that.
void Operator::retry_after(Task& task, Duration pause) {
  const std::uint64_t request = task.request == 0 ? ++last_request_ : task.request;
  task.request = request;
  timers_.after(pause, [this, request] {
    const auto found = std::ranges::find(tasks_, request, &Task::request);
    if (found == tasks_.end()) return;
    found->request = 0;
    try_request(*found);
  });
}

void Operator::answered(std::uint64_t request, const std::optional<resp::Value>& reply) {
  const auto found = std::ranges::find(tasks_, request, &Task::request);
  if (found == tasks_.end()) return;
  found->request = 0;
  if (!reply) return retry_after(*found, kPauseBetween);
  const std::string* error = error_text(*reply);
  if (error != nullptr && may_pass(*error)) return retry_after(*found, kPauseBetween);
  count(found->change, error == nullptr ? "done" : "refused");
  end(*found);
}

// A node keeps to the cluster that answers first. So --join leads only to nodes of the cluster that
// has a leader, and not to one with a wrong disk.
void Operator::run_joiner(Task& task) {
  node::Options options;
  options.id = task.joins;
  options.shard = cluster_.shard().value();
  options.join_as_learner = task.change.stays_learner;
  options.join = cluster_.addresses();
  rng_.shuffle(options.join);
  const auto route = [this](const Address& address) -> std::optional<Route> {
    const auto to = cluster_.endpoint_at(address);
    const Program* program = to ? to->cluster->process(to->node).program() : nullptr;
    if (program == nullptr || program->core().membership().cluster != cluster_.membership().cluster)
      return std::nullopt;
    return Route{.streams = &to->streams(), .node = to->node};
  };
  const auto main = [this, &task, options](tools::Environment& environment) {
    const auto log = [&](node::LogLevel, const std::string& line) { environment.notice(line); };
    node::Joiner joiner(environment, options, client::Access(), log, true);
    const auto state = joiner.add(cluster_.address(options.id), task.change.directory);
    timers_.after(Duration(), [this, &task, state] { joined(task, state); });
    return 0;
  };
  joiners_.remove_if([](const ToolProcess& joiner) { return joiner.has_ended(); });
  joiners_.emplace_back(
      cluster_, rng_.fork(), std::make_unique<VirtualDisk>(), route, [](ToolProcess&) {}, main);
}

void Operator::joined(Task& task, const std::expected<raft::HardState, std::string>& state) {
  count(task.change, state ? "done" : "refused");
  if (!state || cluster_.is_off()) return retry_after(task, kPauseBetween);
  counters_.add("members: a node without data has joined");
  cluster_.report_action("joins", task.joins);
  cluster_.start_added(task.joins, *state);
  auto then = std::move(task.then);
  end(task);
  if (then) ask(std::move(*then), cluster_.now() + kPromotionTimeout);
}

void Operator::end(Task& task) {
  tasks_.remove_if([&](const Task& each) { return &each == &task; });
}

void Operator::count(const MemberRequest& request, const char* outcome) {
  counters_.add("members: " + std::string(to_string(request.kind)) + ", " + outcome);
}

}  // namespace holdfast::sim
