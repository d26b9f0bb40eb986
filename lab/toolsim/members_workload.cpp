#include <algorithm>

#include "sim/operator.hpp"
#include "tools/admin/admin.hpp"
#include "tools/admin/shard_choice.hpp"
#include "toolsim/workloads.hpp"
#include "toolsim/writer.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;
using tools::MemberChange;
using ChangeKind = MemberChange::Kind;

bool is_in_force(const MemberChange& change, const raft::Membership& members) {
  const raft::Member* member = members.find(NodeId(change.node));
  if (change.kind == ChangeKind::kRemove) return member == nullptr;
  if (member == nullptr) return false;
  if (change.kind == ChangeKind::kMove) return member->address == change.address;
  return member->votes && member->voted && !members.contains(NodeId(change.replaced));
}

class MembersTrial {
 public:
  explicit MembersTrial(World& world)
      : world_(world),
        cluster_(world.cluster()),
        operator_(cluster_, world.rng().fork(), world.counters()),
        next_spare_(world.plan().nodes + 1) {}

  void run() {
    world_.moves().keep_moving("count");
    Writer writer(world_, [](std::uint64_t) { return client::Words{"INCR", "count"}; });
    while (world_.has_faults()) carry_out(draw_change());
    world_.recover();
    const MemberChange last = admit_spare(ChangeKind::kAdd);
    world_.tools().hang_a_node(NodeId(last.node));
    world_.tools().demand_success("member", run_tool(last));
  }

 private:
  // Waits until some node knows all entries committed so far, and returns the membership that it
  // sees.
  raft::Membership committed_members() {
    const Index committed = cluster_.monitor().committed();
    raft::Membership members;
    const auto knows = [&](NodeId node) {
      const Program* program = cluster_.process(node).program();
      if (program == nullptr) return false;
      const raft::Core& core = program->core();
      if (core.commit_index() < std::max(committed, core.membership_index())) return false;
      members = core.membership();
      return true;
    };
    world_.await([&] { return std::ranges::any_of(cluster_.nodes(), knows); },
                 "no node knows the members");
    return members;
  }

  // Starts an unused node with --join as a learner, and returns a change that makes it a voter.
  MemberChange admit_spare(ChangeKind kind) {
    const NodeId node(next_spare_++);
    // Retry as an operator would, because a disk fault may abort the node's first start.
    while (!cluster_.has_data(node)) {
      operator_.join(node, std::nullopt);
      world_.await([&] { return operator_.is_idle(); }, "a new node did not join");
    }
    return {.kind = kind, .node = node.value(), .address = cluster_.address(node).to_string()};
  }

  MemberChange draw_change() {
    Rng& rng = world_.rng();
    const raft::Membership members = committed_members();
    const NodeId member = rng.pick(members.members).id;
    // Keep one spare node for the change at the end of the run.
    if (next_spare_ < cluster_.nodes().size() && rng.chance(0.4)) {
      MemberChange change =
          admit_spare(rng.pick(std::vector{ChangeKind::kAdd, ChangeKind::kPromote}));
      if (!rng.chance(0.4) || !cluster_.may_remove(member)) return change;
      change.kind = ChangeKind::kReplace;
      change.replaced = member.value();
      return change;
    }
    if (members.members.size() > 3 && rng.chance(0.5) && cluster_.may_remove(member)) {
      return {.kind = ChangeKind::kRemove, .node = member.value()};
    }
    // Move the member to a new address. Only the port changes, so that the address still leads to
    // the same simulated machine.
    Address address = cluster_.address(member);
    address.port += static_cast<std::uint16_t>(++moves_ % 90);
    return {.kind = ChangeKind::kMove, .node = member.value(), .address = address.to_string()};
  }

  // Repeats the command until it succeeds, as the user of a tool that has failed would.
  void carry_out(const MemberChange& change) {
    for (bool is_done = false; !is_done;) {
      const bool is_calm = !world_.has_faults();
      if (is_calm) world_.recover();
      const ToolProcess& tool = run_tool(change);
      // A removal also counts as done if the tool failed because an earlier attempt removed the
      // node.
      is_done = tool.has_succeeded() || (change.kind == ChangeKind::kRemove && tool.exit_code() &&
                                         is_in_force(change, committed_members()));
      if (is_calm && !is_done) world_.tools().demand_success("member", tool);
      world_.run_for(world_.rng().mostly_low(100ms, 3s));
    }
  }

  ToolProcess& run_tool(const MemberChange& change) {
    ToolProcess& tool =
        world_.tools().run("member", [change](auto& environment, const auto& endpoints) {
          client::Cluster cluster(environment, endpoints);
          return tools::run_on_shards(
              environment, cluster, {}, 30s, [&](const auto& shards, Duration left) {
                return tools::change_members(environment, *shards.front(), change, left);
              });
        });
    if (tool.has_succeeded() && !is_in_force(change, committed_members())) {
      throw World::Violation("a change of members is not in force, although the tool says: " +
                             tool.take_output());
    }
    return tool;
  }

  World& world_;
  Cluster& cluster_;
  Operator operator_;
  std::uint64_t next_spare_;
  std::uint64_t moves_ = 0;
};

// Only this workload may change the members of kHomeShard. So faults that change them, or that make
// a member rejoin, are dropped.
void prepare_for_members(Plan& plan, Rng& rng) {
  plan.spares = 3;
  std::erase_if(plan.faults, [](const Fault& fault) {
    const FaultKind kind = fault.kind;
    return fault.shard == kHomeShard &&
           (kind == FaultKind::kBitRot || kind == FaultKind::kWrongDisk ||
            (kind > FaultKind::kSnapshotRequested && kind < FaultKind::kRollingUpgrade));
  });
  prepare_for_tool(plan, rng);
}

}  // namespace

const Workload kMemberWorkload{.name = "member",
                               .run = [](World& world) { MembersTrial(world).run(); },
                               .prepare = prepare_for_members};

}  // namespace holdfast::sim
