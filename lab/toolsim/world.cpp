#include "toolsim/world.hpp"

#include <algorithm>
#include <utility>

#include "resp/reply_writer.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

// These are kinds of events, for Events::at().
constexpr std::uint64_t kToolFault = std::uint64_t{41} << 56;
constexpr std::uint64_t kNextWrite = std::uint64_t{42} << 56;
// These are clients, for Streams::cut().
constexpr std::uint64_t kWriterClient = 2;
constexpr std::uint64_t kAskingClient = 3;

Plan plan_of_other_cluster(std::uint64_t seed) {
  Plan plan;
  plan.seed = ~seed;
  plan.nodes = 1;
  return plan;
}

bool is_harmless(std::string_view request) {
  return std::ranges::any_of(std::vector<client::Words>{{"RAFT", "ID"}, {"PING"}},
                             [&](const client::Words& words) {
                               std::string bytes;
                               resp::write_request(words, bytes);
                               return bytes == request;
                             });
}

bool removes_member(const Fault& fault) {
  return fault.kind == FaultKind::kMemberReplaced || fault.kind == FaultKind::kMemberRemoved ||
         fault.kind == FaultKind::kLeaderRemoved;
}

// With this deadline, a clerk learns the outcome of each write.
client::ClerkOptions patient_options(std::uint64_t seed) {
  return {.deadline = 10min, .try_timeout = 1s, .seed = seed | 1};
}

void demand_refusal(const client::ClerkError& error) {
  if (error.kind == client::ClerkError::Kind::kRefused) return;
  throw World::Violation("a client beside the tool has failed: " + error.text);
}

}  // namespace

World::World(const Plan& plan, Observer* observer, Counters& counters)
    : plan_(plan),
      counters_(counters),
      rng_(plan.seed ^ 0x576f726c64),
      cluster_(cluster_options(plan, observer)),
      faults_(cluster_, plan, kWriterClient, counters),
      other_plan_(plan_of_other_cluster(plan.seed)),
      other_(cluster_options(other_plan_, nullptr)),
      reuse_{.node = NodeId(rng_.between(1, plan.nodes))} {}

void World::begin() {
  cluster_.start_all();
  other_.start_all();
  faults_.schedule();
  Events& events = cluster_.events();
  for (const Fault& fault : plan_.faults) {
    events.at(Events::kStart + fault.at, kToolFault, [this, &fault] { inject(fault); });
  }
  events.at(Events::kStart + plan_.duration, kToolFault, [this] {
    faults_.end_all();
    reuse_.until = {};
    strike_.reset();
  });
  run_for(1s);
  await([&] { return cluster_.monitor().has_cluster() && other_.has_converged(); },
        "the clusters did not begin");
}

void World::inject(const Fault& fault) {
  if (!has_faults()) return;
  Rng rng(fault.draw);
  if (fault.kind == FaultKind::kToolKilled) {
    strike_ = {.waits_left = rng.below(rng.chance(0.5) ? 20 : 100),
               .blow = static_cast<ToolProcess::Blow>(rng.below(4))};
  }
  // A tool rightly takes a cluster for gone if all its addresses lead to another one.
  if (fault.kind == FaultKind::kAddressReused && cluster_.nodes().size() > 1) {
    reuse_.until = std::max(reuse_.until, cluster_.now() + fault.lasts);
    if (rng.chance(0.5)) cluster_.streams().break_one();
  }
}

void World::check_other_cluster() {
  if (!violation_.empty()) throw Violation(violation_);
  if (other_committed_ && other_committed_ != other_.monitor().committed()) {
    throw Violation("the other cluster has changed");
  }
}

// Each cluster has its own queue of events, and both clocks show the same time when a tool runs.
bool World::run_until(const Condition& condition, Duration at_most) {
  Events& events = cluster_.events();
  const Instant end = events.now() + at_most;
  while (!condition()) {
    while (other_.events().next_at() <= std::min(events.next_at(), end)) other_.step();
    other_.events().run_until(std::min(events.next_at(), end));
    if (events.next_at() > end) {
      events.run_until(end);
      return condition();
    }
    events.run_one();
    check_other_cluster();
  }
  return true;
}

void World::run_for(Duration time) {
  run_until([] { return false; }, time);
}

void World::await(const Condition& condition, const std::string& complaint) {
  const Instant calm = std::max(cluster_.now(), Events::kStart + plan_.duration);
  if (!run_until(condition, calm + kToolTime - cluster_.now())) throw Violation(complaint);
}

void World::settle() {
  if (is_hang_armed_) return;  // the cluster has settled before
  await([&] { return !has_faults(); }, "the faults did not end");
  // A node that has lost its data notices that only when it has reached the others.
  run_for(1s);
  await([&] { return faults_.is_repaired() && cluster_.has_converged(); },
        "the states of the nodes did not become equal in time");
}

void World::hang_a_node(NodeId spared) {
  if (std::exchange(is_hang_armed_, true)) return;
  hang_ = {.requests_left = rng_.below(6), .spared = spared};
}

void World::request_sent(NodeId node) {
  if (!hang_ || node == hang_->spared || !cluster_.is_up(node)) return;
  if (hang_->requests_left > 0) {
    --hang_->requests_left;
    return;
  }
  const raft::Membership members = cluster_.membership();
  const auto remains = [&](NodeId other) { return other != node && cluster_.is_up(other); };
  if (!members.contains(node) || !members.has_quorum(remains)) return;
  hang_.reset();
  counters_.add("tools: a node hangs for good");
  cluster_.report_action("hangs for good", node);
  cluster_.pause(node);
}

void World::tool_waited(ToolProcess& tool) {
  if (!strike_ || strike_->waits_left-- > 0) return;
  const ToolProcess::Blow blow = strike_->blow;
  strike_.reset();
  cluster_.report_action(blow == ToolProcess::Blow::kInterrupt ? "the tool gets Ctrl-C"
                                                               : "the tool is to be killed");
  tool.strike(blow);
}

// Often the tools know the reused address only from the members that advertise it.
client::Endpoints World::draw_endpoints() {
  std::vector<NodeId> nodes = cluster_.nodes();
  if (plan_.nodes > 2 && std::ranges::none_of(plan_.faults, removes_member) && has_faults() &&
      rng_.chance(0.5)) {
    std::erase(nodes, reuse_.node);
  }
  rng_.shuffle(nodes);
  client::Endpoints endpoints{.addresses = {}};
  for (const NodeId node : nodes) endpoints.addresses.push_back(address_of(node));
  return endpoints;
}

// A tool belongs to the cluster that answers first at an address that its user has named. So such
// an address leads to the other cluster only after the tool has read the id of its own.
std::optional<Route> World::route(const Address& address, bool is_given,
                                  const std::shared_ptr<bool>& knows_cluster) {
  if (address == server_.first) return Route{.streams = server_.second.get(), .node = NodeId(1)};
  const auto node = node_at(address);
  if (!node || node->value() > cluster_.nodes().size()) return std::nullopt;
  if (node == reuse_.node && cluster_.now() < reuse_.until && (*knows_cluster || !is_given)) {
    counters_.add("tools: connections to the other cluster");
    if (!other_committed_) other_committed_ = other_.monitor().committed();
    return Route{.streams = &other_.streams(), .node = NodeId(1), .sent = [this](auto request) {
                   if (is_harmless(request)) return;
                   violation_ = "a tool has sent a request to a node of another cluster";
                 }};
  }
  Route own{.streams = &cluster_.streams(), .node = *node};
  own.sent = [this, node](std::string_view) { request_sent(*node); };
  if (*knows_cluster || !is_given) return own;
  own.received = [knows_cluster, parser = std::make_shared<resp::ReplyParser>(),
                  is_first = true](std::string_view bytes) mutable {
    if (!is_first) return;
    parser->feed(bytes);
    if (parser->next() != resp::ReplyParser::Event::kReply) return;
    is_first = false;
    if (client::cluster_id_in(parser->take()).value_or(0) != 0) *knows_cluster = true;
  };
  return own;
}

ToolProcess& World::start(Command command, std::unique_ptr<VirtualDisk> disk) {
  const client::Endpoints endpoints = draw_endpoints();
  auto router = [this, given = endpoints.addresses,
                 knows_cluster = std::make_shared<bool>(false)](const Address& address) {
    return route(address, std::ranges::find(given, address) != given.end(), knows_cluster);
  };
  return tools_.emplace_back(
      cluster_, rng_.fork(), std::move(disk), std::move(router),
      [this](ToolProcess& tool) { tool_waited(tool); },
      [command = std::move(command), endpoints](tools::Environment& environment) {
        return command(environment, endpoints);
      });
}

ToolProcess& World::run(const std::string& name, Command command,
                        std::unique_ptr<VirtualDisk> disk) {
  cluster_.report_action(name + " starts");
  ToolProcess& tool = start(std::move(command), std::move(disk));
  await_end(name, tool);
  return tool;
}

void World::await_end(const std::string& name, ToolProcess& tool) {
  await([&] { return tool.has_ended(); }, name + " did not end in time");
  const std::string outcome = !tool.exit_code()      ? "was killed"
                              : tool.has_succeeded() ? "has succeeded"
                                                     : "has failed";
  counters_.add("tools: " + name + " " + outcome);
  cluster_.report_action(name + " " + outcome);
}

void World::demand_success(const std::string& name, const ToolProcess& tool) {
  if (tool.has_succeeded()) return;
  throw Violation(name + " has failed although the faults had ended:\n" + tool.errors());
}

resp::Value World::ask(const client::Words& words) {
  ClerkDriver driver(cluster_, kAskingClient, patient_options(rng_.seed()));
  std::optional<resp::Value> reply;
  Instant due = cluster_.now();
  const auto done = [&](const client::ClerkResult& result) {
    if (result) reply = *result;
    if (!result) demand_refusal(result.error());
    due = cluster_.now() + 100ms;
  };
  await(
      [&] {
        if (!reply && driver.is_idle() && cluster_.now() >= due) {
          driver.start(client::ClerkCore::Kind::kRead, words, done);
        }
        return reply.has_value();
      },
      "the cluster did not execute " + words[0]);
  return reply.value();
}

Writer::Writer(World& world, Commands commands)
    : world_(world),
      commands_(std::move(commands)),
      rng_(world.rng().fork()),
      driver_(world.cluster(), kWriterClient, patient_options(rng_.seed())) {
  write();
}

void Writer::write() {
  if (is_stopped_) return;
  Cluster& cluster = world_.cluster();
  if (writes_.size() == acknowledged_) writes_.push_back({.begun = cluster.now()});
  driver_.start(client::ClerkCore::Kind::kWrite, commands_(acknowledged_ + 1),
                [this, &cluster](const client::ClerkResult& result) {
                  if (result) writes_[acknowledged_++].acknowledged = cluster.now();
                  if (!result) demand_refusal(result.error());
                  const Duration pause = rng_.chance(0.03) ? 1500ms : 150ms;
                  cluster.events().after(
                      rng_.mostly_low(1ms, pause) * (world_.has_faults() ? 2 : 4), kNextWrite,
                      [this] { write(); });
                });
}

void Writer::stop() {
  is_stopped_ = true;
  world_.await([&] { return driver_.is_idle(); }, "a client beside the tool got no answer");
}

}  // namespace holdfast::sim
