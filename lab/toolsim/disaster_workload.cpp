// Simulates two disasters:
// 1. A whole shard fails during the faults, and is replaced. Then its old machines return.
// 2. Another shard's disks are rolled back to older copies. A running archiver must survive that.

#include <fmt/format.h>

#include <optional>

#include "storage/restore.hpp"
#include "tools/admin/shards.hpp"
#include "tools/backup/backup.hpp"
#include "tools/backup/backup_parts.hpp"
#include "toolsim/store_copies.hpp"
#include "toolsim/workloads.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

constexpr auto kDisasterBackup = "/disaster.backup";

class Disaster {
 public:
  explicit Disaster(World& world) : world_(world) {
    for (int number = 0; number < 8; ++number) keys_.push_back(fmt::format("disaster:{}", number));
  }

  void run() {
    // Use SADD rather than SET, because a delayed retry of "saved" must not overwrite "later".
    for (const std::string& key : keys_) world_.insist({"SADD", key, "saved"});
    const Tools::Disk backup = rng_.chance(0.75) ? back_up() : nullptr;
    for (const std::string& key : keys_) world_.insist({"SADD", key, "later"});
    world_.insist({"ACL", "SETUSER", "later"});
    Cluster& old = world_.cluster(lost_);
    lose(old);
    replace(start_successor(backup.get()), witness_);
    world_.recover();
    bring_back(old);
    check_store(backup != nullptr);
    world_.counters().add(fmt::format("disaster: {} is replaced by {} cluster",
                                      lost_ == kHomeShard ? "shard 1" : "a further shard",
                                      backup ? "a restored" : "an empty"));
    if (rng_.chance(0.5)) put_back(world_.cluster(witness_));
  }

 private:
  ToolProcess& repeat(const std::string& name, const Tools::Command& command, ShardId at) {
    for (;; world_.run_for(200ms)) {
      const bool must_succeed = !world_.has_faults();
      if (must_succeed) {
        world_.recover();
        world_.run_for(3s);  // lets the shards notice which nodes are gone
      }
      ToolProcess& tool = world_.tools().run(name, command, nullptr, at);
      if (must_succeed) world_.tools().demand_success(name, tool);
      if (tool.has_succeeded()) return tool;
    }
  }

  Tools::Disk back_up() {
    const auto command = [](tools::Environment& environment, const client::Endpoints& endpoints) {
      return tools::back_up_to_file(environment, endpoints, {.file = kDisasterBackup});
    };
    return repeat("backup", command, kHomeShard).copy_of_disk();
  }

  // Starts to move a slot to or from the shard `old`. Then switches the shard off, either during
  // the move or just after it.
  void lose(Cluster& old) {
    for (const std::string& key : keys_) owners_.push_back(world_.moves().owner_of(key));
    world_.moves().plan(keys_[0], owners_[0] == lost_ ? witness_ : lost_);
    world_.run_for(rng_.mostly_low(0ms, 400ms));
    world_.moves().give_up();
    old.switch_off();
    old.expect_shard_stop();
  }

  Cluster& start_successor(VirtualDisk* backup) {
    Cluster& next = world_.add_cluster(lost_, rng_.chance(0.5) ? 1 : 3);
    // A replacement for shard 1 may stop serving until the other shards have accepted it. Tell the
    // simulator that this is not a failure.
    if (lost_ == kHomeShard) next.expect_shard_stop();
    if (backup != nullptr) {
      const auto file = backup->open(kDisasterBackup, storage::OpenMode::kRead);
      CHECK(file);
      const auto parts = tools::parts_of(**file, kDisasterBackup);
      const auto part = std::ranges::find(parts, lost_, &tools::BackupPart::shard);
      CHECK(part != parts.end());
      for (const NodeId node : next.nodes()) {
        CHECK(storage::restore_backup(next.process(node).disk(), *part->file, part->name, kFolder,
                                      storage::new_identity(node, rng_.seed())));
      }
    }
    next.start_all();
    return next;
  }

  void replace(Cluster& next, ShardId asked) {
    const tools::Replacement replacement{.addresses = next.addresses(), .accepts_loss = true};
    repeat("shard replace", Tools::on_store([replacement](auto& environment, auto& store) {
             return tools::replace_shard(environment, store, replacement, 30s);
           }),
           asked);
    world_.adopt(next);
  }

  void bring_back(Cluster& old) {
    old.switch_on();
    for (const Instant end = world_.now() + 4s; world_.now() < end; world_.run_for(100ms)) {
      Talk talk(old.any_node(rng_));
      if (talk.ask({{"SADD", rng_.pick(keys_), "astray"}}))
        throw World::Violation("a shard that was replaced or put back has acknowledged a write");
    }
  }

  // Rolls the shard's disks back to older copies, which loses a write. Before the rollback, the
  // shard gets time to report its progress to the other shards, so that they can detect the loss.
  void put_back(Cluster& shard) {
    // Start the archiver either before or after the writes that the rollback will lose.
    std::optional<StoreCopies> begun;
    if (rng_.chance(0.5)) begun.emplace(world_);
    world_.run_for(2s);
    world_.settle();
    std::map<NodeId, std::unique_ptr<VirtualDisk>> copies;
    for (const NodeId node : shard.nodes()) copies[node] = shard.process(node).disk().clone();
    world_.insist({"ACL", "SETUSER", "forgotten"});
    world_.settle();
    StoreCopies& archive = begun ? *begun : begun.emplace(world_);
    world_.run_for(5s);
    shard.switch_off();
    shard.expect_shard_stop();
    shard.monitor().give_up();
    for (auto& [node, copy] : copies) shard.process(node).replace_disk(std::move(*copy));
    bring_back(shard);
    // Suspend the archiver, so that it can wake up while interrupt() below has the shard `lost_`
    // switched off.
    archive.suspend_archiver(8s);
    replace(shard, lost_);
    if (rng_.chance(0.5)) interrupt(world_.cluster(lost_));
    for (const std::string& key : keys_) world_.insist({"SADD", key, "anew"});
    archive.finish({});
    world_.counters().add("disaster: a shard is put back");
  }

  void interrupt(Cluster& shard) {
    shard.switch_off();
    world_.run_for(20s);
    shard.switch_on();
  }

  void check_store(bool was_restored) {
    for (std::size_t at = 1; at < keys_.size(); ++at) {
      const std::uint64_t kept = was_restored ? 1 : 0;
      if (client::number_in(world_.insist({"SCARD", keys_[at]})) ==
          (owners_[at] == lost_ ? kept : 2))
        continue;
      throw World::Violation(fmt::format("{} of shard {} is wrong after the loss of shard {}",
                                         keys_[at], owners_[at].value(), lost_.value()));
    }
    for (const std::string& key : keys_) world_.insist({"SADD", key, "afterwards"});
    world_.insist({"ACL", "SETUSER", "afterwards"});
    const auto knows_all = [this](ShardId shard) {
      const kv::StateMachine* state = world_.newest_state(shard);
      const kv::StateMachine* home = world_.newest_state(kHomeShard);
      return state != nullptr && home != nullptr && state->users().find("later") != nullptr &&
             state->users().find("afterwards") != nullptr && !state->shards().moves.outgoing &&
             !state->shards().moves.incoming && state->shards().slots == home->shards().slots;
    };
    world_.await([&] { return std::ranges::all_of(world_.shards(), knows_all); },
                 "the shards do not agree after a replacement");
  }

  World& world_;
  Rng rng_ = world_.rng().fork();
  const ShardId lost_ = world_.any_shard();
  const ShardId witness_ = world_.other_than(lost_);
  std::vector<std::string> keys_;
  std::vector<ShardId> owners_;  // the owner of each of keys_ before the shard was lost
};

void prepare_disaster(Plan& plan, Rng& /*rng*/) {
  plan.has_clients = plan.has_moves = false;
  // When the lost machines return, they must find the other shards at the old addresses. So provide
  // no spare nodes to which a shard could move.
  plan.spares = 0;
}

}  // namespace

const Workload kDisasterWorkload{.name = "disaster",
                                 .run = [](World& world) { Disaster(world).run(); },
                                 .prepare = prepare_disaster,
                                 .shards_min = 2};

}  // namespace holdfast::sim
