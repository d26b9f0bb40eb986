// The part of Cluster about membership: nodes that are added, removed, or lose their data.

#include <algorithm>
#include <array>
#include <span>

#include "base/check.hpp"
#include "kv/core/batch.hpp"
#include "kv/store/tiering.hpp"
#include "sim/cluster.hpp"
#include "storage/restore.hpp"
#include "storage/snapshot/snapshot_file.hpp"

namespace holdfast::sim {

namespace {

// Writes a data folder of a node that belongs to another cluster.
void fill_for_another_cluster(VirtualDisk& disk, NodeId id) {
  const auto identity = storage::new_identity(id, 4711);
  const auto folder = storage::DataFolder::open(disk, kFolder, identity);
  auto log = storage::Wal::open(disk, kFolder, {.identity = identity});
  CHECK(folder && log);
  raft::Membership others{.members = {}, .cluster = 4711};
  others.members.push_back({.id = id, .directory = identity.directory});
  others.members.push_back({.id = NodeId(1000)});
  raft::Persist batch;
  batch.hard_state = raft::HardState{Term(1), id};
  batch.first = Index(1);
  batch.entries.push_back({Term(1), raft::EntryKind::kMembership, Payload(raft::encode(others))});
  CHECK(log->wal.append(std::move(batch)) && log->wal.close());
}

constexpr raft::Position kBackupEnd{Index(1), Term(1)};

class IgnoredReplies final : public kv::ApplyEvents {
  void applied(NodeId, Index, std::uint64_t, kv::Reply) override {}
  void gap(NodeId, Index, std::uint64_t) override {}
  void opened(NodeId, std::uint64_t, Index) override {}
};

// Returns the log entry at kBackupEnd, which sets `keys` values that are large enough to be cooled.
std::string make_entry(std::uint32_t keys) {
  if (keys == 0) return "";
  constexpr NodeId kSource(1000);
  const std::string value(2 * kv::kColdBytesMin, 'v');
  std::string commands;
  for (std::uint32_t number = 0; number < keys; ++number) {
    const std::string key = "backup:" + std::to_string(number);
    commands += kv::encoded_command(std::to_array<std::string_view>({"SET", key, value}));
  }
  std::string entry;
  Writer out(entry);
  kv::put_entry_header({}, out);
  kv::put_batch(kv::OpenEpoch{.source = kSource}, out);
  kv::put_batch(kv::CommandBatch{.source = kSource,
                                 .epoch = kBackupEnd.index,
                                 .first_seq = 1,
                                 .value_bytes_max = UINT32_MAX,
                                 .count = keys,
                                 .commands = commands},
                out);
  return entry;
}

// Returns the backup of another cluster that has applied only `entry`.
std::string make_backup(std::string_view entry) {
  kv::StateMachine state;
  IgnoredReplies ignored;
  state.apply(kBackupEnd.index, entry, ignored);
  storage::SnapshotEncoder encoder({.number = 4712, .meta = {kBackupEnd, {}}});
  std::string file = encoder.header();
  state.begin_snapshot();
  while (state.is_taking_snapshot()) {
    const std::string chunk = state.next_state_chunk(1000);
    if (!chunk.empty()) file += encoder.block(chunk);
  }
  return file + encoder.footer();
}

}  // namespace

// Does what `holdfast restore` does for a node of a new cluster.
void Cluster::restore_backup(NodeId id) {
  const std::string path = "/backup";
  VirtualDisk& disk = process(id).disk();
  const std::string entry = make_entry(options_.backup_keys);
  monitor_.set_backup_entry(entry);
  CHECK(storage::create_durably(disk, path, make_backup(entry)));
  const auto file = disk.open(path, storage::OpenMode::kRead);
  CHECK(file);
  CHECK(
      storage::restore_backup(disk, **file, path, kFolder, storage::new_identity(id, next_seed())));
}

std::uint64_t Cluster::lose_data(NodeId id) {
  crash(id, true);
  old_disks_.insert_or_assign(id, process(id).replace_disk());
  monitor_.disk_replaced(id);
  memberships_.erase(id);
  wrong_disks_.erase(id);
  with_deleted_files_.erase(id);
  disk_copies_.erase(id);
  put_back_.erase(id);
  must_notice_.erase(id);
  without_data_.insert(id);
  recovering_.insert(id);
  const auto identity = storage::new_identity(id, next_seed());
  CHECK(storage::DataFolder::open(process(id).disk(), kFolder, identity));
  return identity.directory;
}

void Cluster::insert_wrong_disk(NodeId id, Rng& rng) {
  const auto old = old_disks_.find(id);
  const bool is_old = old != old_disks_.end() && rng.chance(0.5);
  VirtualDisk disk = is_old ? std::move(old->second) : VirtualDisk();
  lose_data(id);
  if (!is_old) fill_for_another_cluster(disk, id);
  process(id).replace_disk(std::move(disk));
  wrong_disks_.insert(id);
}

void Cluster::repair(NodeId id) {
  lose_data(id);
  if (!monitor_.has_cluster() || must_be_added(id)) return;
  Process& node = process(id);
  const VirtualDisk& damaged = old_disks_.at(id);
  node.replace_disk(std::move(*damaged.clone()));
  node.repair_at_next_start();
  start(id);
  if (!node.is_running()) throw Monitor::Violation("a node does not start with --repair");
  std::set<std::string> kept;
  for (const std::string& path : node.disk().paths()) kept.insert(node.disk().contents(path));
  for (const std::string& path : damaged.paths()) {
    const bool is_data = path.starts_with(storage::log_dir(kFolder)) || path.ends_with(".snap");
    if (is_data && !kept.contains(damaged.contents(path)))
      throw Monitor::Violation("--repair has not kept " + path);
  }
}

void Cluster::delete_files(NodeId id, Rng& rng) {
  if (!is_up(id) || !monitor_.has_cluster() || !has_data(id) || !survives_loss_of(id)) return;
  with_deleted_files_.insert(id);
  recovering_.insert(id);
  disk_copies_.erase(id);
  process(id).delete_files(rng);
}

void Cluster::delete_folder(NodeId id, Rng& rng) {
  if (with_deleted_files_.insert(id).second)
    process(id).delete_files(rng, /*takes_whole_folder=*/true);
}

void Cluster::replace_if_files_are_deleted(NodeId id) {
  if (with_deleted_files_.contains(id)) lose_data(id);
}

// Whether the node can't learn of the cluster by itself. If all nodes of --cluster have lost their
// data, or were removed and then lost it, they would begin a new cluster (seed 20600).
bool Cluster::must_be_added(NodeId id) const {
  const std::size_t first_nodes = options_.nodes - options_.spares;
  const auto knows_cluster = [&](NodeId other) {
    return other != id && other.value() <= first_nodes && has_data(other);
  };
  return !has_data(id) && (id.value() > first_nodes || std::ranges::none_of(nodes_, knows_cluster));
}

std::uint64_t Cluster::begin_joining(NodeId id) {
  const std::uint64_t directory = lose_data(id);
  joining_.insert(id);
  process(id).start(options_.start, next_seed(), true);
  return directory;
}

void Cluster::start_added(NodeId id, const raft::HardState& state) {
  joining_.erase(id);
  crash(id, false);  // its service manager may have started it meanwhile
  process(id).start(options_.start, next_seed(), true, state);
  reset_links(id);
  report_state(id);
  if (!process(id).is_running()) return;
  without_data_.erase(id);  // from now on it starts without help
  const raft::Membership members = membership();
  const raft::Member* member = members.find(id);
  if (member != nullptr && member->votes && member->directory == process(id).directory()) {
    throw Monitor::Violation("a node with an empty disk is a voter already");
  }
}

// No leader may count on a node that has another data folder than the leader's membership says.
void Cluster::check_directory(const Process& process) {
  const raft::Core& core = process.program()->core();
  if (!core.leader() || core.leader() == process.id()) return;
  const Program* program = std::as_const(*processes_.at(core.leader())).program();
  const bool leads = program != nullptr && program->core().is_leader();
  if (!leads || program->core().term() != core.term()) return;
  const raft::Member* member = program->core().membership().find(process.id());
  if (member == nullptr || member->directory == 0) return;
  if (member->directory == process.directory()) return;
  throw Monitor::Violation("a node takes part with a data folder that is not that of the member");
}

void Cluster::check_damage(Process& process) const {
  const node::Node* node = process.program()->node();
  if (node == nullptr || node->replica().state_check().healthy_nodes().empty()) return;
  const auto expected = damaged_.find(process.id());
  if (expected != damaged_.end() && expected->second == process.incarnation()) return;
  throw Monitor::Violation("a node found that its state is damaged, but it is not");
}

// A node can only lack entries that it has acknowledged if it was given another disk. It must stop
// when it notices that.
void Cluster::check_forgotten(Process& process) const {
  const node::Node* node = process.program()->node();
  if (process.program()->core().is_contradicted() && !monitor_.has_given_up()) {
    throw Monitor::Violation("a leader contradicts entries that a follower has committed");
  }
  if (node == nullptr || !process.program()->core().has_forgotten()) return;
  if (!recovering_.contains(process.id())) {
    throw Monitor::Violation("a node lacks log entries that it had acknowledged");
  }
  if (!node->exit()) throw Monitor::Violation("a node goes on although it lacks log entries");
}

bool Cluster::survives_loss_of(NodeId id) const {
  std::set<NodeId> recovering = recovering_;
  recovering.insert(id);
  return survives(recovering, leaving_);
}

bool Cluster::may_remove(NodeId id) {
  std::set<NodeId> leaving = leaving_;
  leaving.insert(id);
  if (!survives(recovering_, leaving)) return false;
  leaving_ = std::move(leaving);
  ever_leaving_.insert(id);
  return true;
}

// Assumes the worst case for each set of voters:
//  - A member that has lost its data counts as a voter even if its removal is planned, because the
//    removal may take long.
//  - A member that has its data does not count if its removal is planned.
//  - A joining member also counts as a voter, because the leader may promote it before it notices
//    that the member has failed.
bool Cluster::survives(const std::set<NodeId>& recovering, const std::set<NodeId>& leaving) const {
  if (is_off_ || !must_notice_.empty()) return false;  // the witnesses are needed
  // Without a majority of the restored nodes, no cluster can begin.
  if (options_.restored && !monitor_.has_cluster()) return false;
  // This matters while no node knows a membership, which the checks below need.
  const auto first_nodes = std::span(nodes_).first(options_.nodes - options_.spares);
  const bool loses_all =
      std::ranges::all_of(first_nodes, [&](NodeId id) { return recovering.contains(id); });
  if (loses_all && !monitor_.has_cluster()) return false;
  const auto keeps_majority = [&](const raft::Membership& membership, const auto& counts) {
    std::size_t voters = 0, lost = 0;
    for (const raft::Member& member : membership.members) {
      const bool is_recovering =
          recovering.contains(member.id) || is_outside(member, membership.cluster);
      if (!counts(member) || (leaving.contains(member.id) && !is_recovering)) continue;
      ++voters;
      if (is_recovering) ++lost;
    }
    return lost == 0 || 2 * lost < voters;
  };
  return std::ranges::all_of(memberships_, [&](const auto& known) {
    return keeps_majority(known.second, [](const auto& member) { return member.votes; }) &&
           keeps_majority(known.second, [](const auto& member) { return member.voted; }) &&
           keeps_majority(known.second,
                          [](const auto& member) { return member.votes || member.joins; });
  });
}

// Whether the member has yet to join, because it was absent when the cluster began, or has begun
// another cluster.
bool Cluster::is_outside(const raft::Member& member, std::uint64_t cluster) const {
  const auto known = memberships_.find(member.id);
  const bool is_elsewhere =
      known != memberships_.end() && known->second.cluster != 0 && known->second.cluster != cluster;
  return is_elsewhere || member.directory == raft::kAbsentDirectory;
}

raft::Membership Cluster::membership() const {
  const NodeId leader = this->leader();
  if (!leader) return {};
  return processes_.at(leader)->program()->core().membership();
}

// Remembers the node's membership. If the node is the leader, this also updates which nodes are
// still without their data, and which removals are still planned.
void Cluster::note_membership(const Process& process) {
  const raft::Core& core = process.program()->core();
  const raft::Membership& membership = core.membership();
  if (wrong_disks_.contains(process.id())) return;
  const auto has_members_data = [&](NodeId id) {
    const raft::Member* member = membership.find(id);
    return member != nullptr && member->directory == processes_.at(id)->directory();
  };
  if (!has_data(process.id()) && has_members_data(process.id())) without_data_.erase(process.id());
  raft::Membership& known = memberships_[process.id()];
  if (known != membership) {
    known = membership;
    for (const NodeId id : nodes_) {
      if (!membership.members.empty() && !membership.contains(id)) non_members_.insert(id);
    }
    disk_copies_.erase(process.id());  // survives() knows only the newest membership of each node
  }
  if ((leaving_.empty() && recovering_.empty()) || process.id() != leader()) return;
  if (membership.is_joint() || core.membership_index() > core.commit_index()) return;
  std::erase_if(leaving_, [&](NodeId id) { return !membership.contains(id); });
  std::erase_if(recovering_, [&](NodeId id) {
    return has_members_data(id) && membership.is_voter(id) && monitor_.has_recovered(id) &&
           !with_deleted_files_.contains(id) && !may_be_suspect(id);
  });
}

Index Cluster::least_applied() {
  Index least = monitor_.committed();
  const raft::Membership members = membership();
  for (const auto& [id, process] : processes_) {
    if (!process->is_running() || !members.contains(id)) continue;
    least = std::min(least, process->program()->applied_index());
  }
  return least;
}

bool Cluster::has_converged() {
  std::set<std::pair<Index, std::uint64_t>> states;
  const raft::Membership members = membership();
  for (const auto& [id, process] : processes_) {
    if (!process->is_running() || !members.contains(id)) continue;
    Program& program = *process->program();
    if (program.applied_index() != monitor_.committed()) return false;
    states.emplace(program.applied_index(), program.digest());
  }
  return states.size() == 1;
}

}  // namespace holdfast::sim
