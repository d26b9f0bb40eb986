// A shard loses its majority under write load. `backup --without-quorum` takes a backup from the
// surviving nodes while they run. The backup is then restored into a new cluster.

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "tools/backup/replay.hpp"
#include "tools/backup/survivors.hpp"
#include "tools/restore/restore.hpp"
#include "toolsim/workloads.hpp"
#include "toolsim/writer.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

class SurvivorTrial {
 public:
  explicit SurvivorTrial(World& world) : world_(world), writer_(world, write_of) {}

  void run() {
    for (; world_.has_faults(); world_.run_for(rng_.between(100ms, 1s))) back_up();
    world_.recover();
    world_.await_turn();
    Cluster& shard = world_.cluster(world_.moves().owner_of(kKey));
    std::vector<NodeId> lost;
    const std::vector<NodeId> survivors = lose_majority(shard, lost);
    const ToolProcess& tool = back_up();
    world_.tools().demand_success("backup --without-quorum", tool);
    if (!lost.empty()) check_newest_log(shard, survivors, tool);
    // Resume the "lost" nodes, so that the old cluster issues more revisions. The restored cluster
    // must not reuse those.
    for (const NodeId node : lost) shard.resume(node);
    world_.run_for(2s);
    writer_.stop();
    check_restore(tool, client::number_in(world_.insist({"REVISION", kKey})).value_or(0));
  }

 private:
  static constexpr const char* kKey = "survivor";
  static constexpr const char* kFile = "/survivor.backup";

  struct Saved {
    std::uint64_t writes = 0;
    bool is_of_survivor = false;
    raft::Position last;
  };

  static client::Words write_of(std::uint64_t number) {
    return {"APPEND", kKey, fmt::format("{},", number)};
  }

  static std::uint64_t count_writes(const std::string& value) {
    std::string expected;
    std::uint64_t writes = 0;
    while (expected.size() < value.size()) expected += write_of(++writes).back();
    if (value != expected) throw World::Violation("saved writes are lost or doubled: " + value);
    return writes;
  }

  // Reads kKey from the part of the tool's backup file that contains the key's slot.
  static Saved read_saved(const ToolProcess& tool) {
    const Tools::Disk disk = tool.copy_of_disk();
    const auto file = tools::or_throw(disk->open(kFile, storage::OpenMode::kRead));
    const tools::StoreBackup backup(*file, kFile);
    for (const tools::StoreBackup::Part& part : backup.parts()) {
      if (!part.slots.contains(key_slot(kKey))) continue;
      const tools::Replay replay = tools::load_backup(*part.stored.file, kFile);
      const kv::Reply reply = replay.state().read(std::array<std::string_view, 2>{"GET", kKey});
      const auto* bulk = std::get_if<kv::Reply::Bulk>(&reply.value);
      return {count_writes(std::string(bulk == nullptr ? "" : bulk->bytes.view())),
              tools::is_of_survivor(part.head), replay.end().last};
    }
    throw World::Violation("a backup that is not partial lacks a slot");
  }

  // Runs the backup with the addresses of all nodes, because the tool can't discover a shard's
  // learners through the other shards.
  const ToolProcess& back_up() {
    client::Endpoints all{.addresses = {}};
    for (const ShardId shard : world_.shards()) {
      for (const Address& address : world_.cluster(shard).addresses())
        all.addresses.push_back(address);
    }
    const std::uint64_t acknowledged = writer_.acknowledged();
    const ToolProcess& tool = world_.tools().run("backup", [all](auto& environment, const auto&) {
      return tools::back_up_to_file(environment, all, {.file = kFile, .accepts_survivors = true});
    });
    if (!tool.has_succeeded()) return tool;
    const Saved saved = read_saved(tool);
    if (saved.is_of_survivor) world_.counters().add("survivor: a node is saved without a quorum");
    if (saved.writes < acknowledged && !saved.is_of_survivor)
      throw World::Violation("a backup lacks acknowledged writes, and does not say so");
    return tool;
  }

  // Pauses enough voters to break the quorum, and adds them to `lost`. Returns the surviving
  // members, of which one may lag and any may have been restarted.
  std::vector<NodeId> lose_majority(Cluster& shard, std::vector<NodeId>& lost) {
    world_.await([&] { return shard.leader() != NodeId(); }, "a shard has no leader");
    std::vector<raft::Member> members = members_ = shard.membership().members;
    std::rotate(members.begin(), members.begin() + static_cast<long>(rng_.below(members.size())),
                members.end());
    const auto voters = std::ranges::count(members, true, &raft::Member::votes);
    std::vector<NodeId> survivors;
    for (const raft::Member& member : members) {
      const bool is_lost = member.votes && 2 * std::ssize(lost) < voters;
      (is_lost ? lost : survivors).push_back(member.id);
    }
    // A cluster of one node can't lose its quorum and still have a survivor, so keep that node.
    if (survivors.empty()) return std::exchange(lost, {});
    if (rng_.chance(0.5)) shard.crash(rng_.pick(survivors), false);
    world_.run_for(rng_.between(0ms, 1s));
    const std::uint64_t acknowledged = writer_.acknowledged();
    world_.run_until([&] { return writer_.acknowledged() > acknowledged; }, 2s);
    // Pause the nodes instead of crashing them, because World restarts crashed nodes after the
    // faults.
    for (const NodeId node : lost) shard.pause(node);
    for (const NodeId node : survivors) {
      if (shard.is_up(node) && rng_.chance(0.3)) shard.crash(node, rng_.chance(0.5));
      if (shard.is_up(node)) continue;
      shard.start(node);
      world_.counters().add("survivor: it is restarted without a quorum");
    }
    world_.run_for(3s);
    return survivors;
  }

  // Checks that the backup has the newest log among the survivors: an offline `backup --data` of a
  // survivor's disk must not reach a later entry.
  void check_newest_log(Cluster& shard, const std::vector<NodeId>& survivors,
                        const ToolProcess& tool) {
    const Saved saved = read_saved(tool);
    // A membership change that was in progress may have given the survivors a quorum.
    if (!saved.is_of_survivor && shard.membership().members != members_) return;
    if (!saved.is_of_survivor) throw World::Violation("a backup without a quorum does not say so");
    for (const NodeId node : survivors) {
      // Skip a node that has lost its data: it has an empty log, or has refused to start.
      if (!shard.is_up(node) || !shard.process(node).program()->core().log().last_index()) continue;
      const Tools::Disk disk = shard.process(node).disk().clone();
      const raft::Position stored = tools::replay_folder(*disk, kFolder).end().last;
      if (std::pair(saved.last.term, saved.last.index) < std::pair(stored.term, stored.index))
        throw World::Violation("a backup lacks entries that a remaining node has stored");
    }
  }

  void check_restore(const ToolProcess& backup, std::uint64_t old_revision) {
    Cluster& next = world_.add_cluster(kHomeShard, 1);
    next.start_all();
    world_.await([&] { return next.leader() != NodeId(); }, "a new cluster has no leader");
    const auto load = [nodes = next.addresses()](tools::Environment& own, const auto&) {
      const auto file = tools::or_throw(own.disk().open(kFile, storage::OpenMode::kRead));
      return tools::load_into_store(own, {.addresses = nodes}, tools::StoreBackup(*file, kFile),
                                    {.file = kFile});
    };
    world_.tools().demand_success("restore",
                                  world_.tools().run("restore", load, backup.copy_of_disk()));
    const auto ask = [&](const Talk::Commands& commands) {
      for (const Instant end = world_.deadline(); world_.now() < end; world_.run_for(100ms)) {
        if (auto reply = Talk(next.any_node(rng_)).ask(commands)) return std::move(*reply);
      }
      throw World::Violation("a restored cluster does not answer");
    };
    if (count_writes(client::text_in(ask({{"GET", kKey}}))) != read_saved(backup).writes)
      throw World::Violation("a restored cluster has other writes than its backup");
    if (client::number_in(ask({{"SET", kKey, "new"}, {"REVISION", kKey}})) <= old_revision)
      throw World::Violation("after the restore of a survivor, a revision repeats");
  }

  World& world_;
  Rng rng_ = world_.rng().fork();
  Writer writer_;
  std::vector<raft::Member> members_;  // the membership when lose_majority() ran
};

void prepare_survivor(Plan& plan, Rng& rng) {
  plan.has_moves = false;
  plan.nodes = std::max<std::size_t>(plan.nodes, 2);
  plan.require_right_clocks();
  prepare_for_tool(plan, rng);
  // Drop the faults that put a foreign cluster at a node's address. The tool is given all addresses
  // and trusts the first cluster that answers, so it might back up the wrong one.
  std::erase_if(plan.faults, [](const Fault& fault) {
    return fault.kind == FaultKind::kWrongDisk || fault.kind == FaultKind::kAddressReused;
  });
}

}  // namespace

const Workload kSurvivorWorkload{.name = "survivor",
                                 .run = [](World& world) { SurvivorTrial(world).run(); },
                                 .prepare = prepare_survivor};

}  // namespace holdfast::sim
