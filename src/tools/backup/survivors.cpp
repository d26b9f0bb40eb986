#include "tools/backup/survivors.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <list>
#include <utility>
#include <vector>

#include "base/patience.hpp"
#include "tools/backup/replay.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {

namespace {

// A backup that was made without a quorum has this value in the upper 32 bits of its snapshot
// number. To older releases that is just a random number, so they can still read the backup.
constexpr std::uint64_t kSurvivorTag = 0x4E4F5154;

struct Survivor {
  Address address;
  std::uint64_t id = 0;
  std::pair<std::uint64_t, std::uint64_t> log_end;  // the term and the index of the last entry
};

// If the cluster has no quorum, `survivors` lists its reachable nodes, newest log first. Otherwise
// the list is empty.
struct ShardToSave {
  Cluster* cluster = nullptr;
  std::vector<Survivor> survivors;
};

// Runs `work`, and returns its error message if it fails.
template <class Work>
std::optional<std::string> failure_of(const Work& work) {
  try {
    work();
    return std::nullopt;
  } catch (const TooNew&) {
    throw;
  } catch (const TooOld&) {
    throw;
  } catch (const Interrupted&) {
    throw;
  } catch (const Failure& failure) {
    return failure.what();
  }
}

Survivor examine_survivor(Cluster& cluster, const Address& address) {
  Cluster::Node node = cluster.open(address);
  if (node.is_unborn) throw Failure(node.link.name() + ": it has no data");
  const Fields status = Fields::of_pairs(node.link.demand({"RAFT", "STATUS"}));
  return {address, status.number("id"), {status.number("last_term"), status.number("last_index")}};
}

// Tests for a quorum with DBSIZE. Without a quorum, lists the reachable nodes. By then
// cluster.group() has all their addresses, because demand() has tried every node, and has learned
// of further members from each.
ShardToSave examine_shard(Cluster& cluster) {
  const Attempts through_election{Choice::kAny, stretched(std::chrono::seconds(5))};
  ShardToSave shard{&cluster, {}};
  if (!failure_of([&] { cluster.demand({"DBSIZE"}, through_election); })) return shard;
  std::vector<std::string> reasons;
  for (const Address& address : cluster.group().addresses()) {
    const auto add = [&] { shard.survivors.push_back(examine_survivor(cluster, address)); };
    if (auto reason = failure_of(add)) reasons.push_back(std::move(*reason));
  }
  if (shard.survivors.empty())
    throw Failure(fmt::format("no node can be saved: {}", fmt::join(reasons, "; ")));
  std::ranges::stable_sort(shard.survivors, std::greater(), &Survivor::log_end);
  return shard;
}

Replay load_newest_snapshot(Environment& environment, Cluster& cluster, Cluster::Node& node,
                            const std::string& spool_near) {
  const Scratch scratch{&environment, spool_near};
  if (node.status.number("snapshot_index") == 0)
    return {kv::StateMachine(), {}, node.link.name(), std::make_unique<ReplayStorage>(scratch)};
  std::optional<Replay> replay;
  read_newest_snapshot(environment, cluster, node.link, [&](storage::File& file) {
    replay.emplace(load_backup(file, "the snapshot of " + node.link.name(), scratch));
  });
  return std::move(replay).value();
}

// Fetches the node's log entries up to `last`, committed or not, and applies them to `replay`. Each
// request includes the term of the preceding entry, as AppendEntries does. So if a leader returns
// and overwrites the node's log, entries of two histories are not mixed.
void apply_stored_entries(Environment& environment, Link& link, Index last, Replay& replay,
                          std::atomic<std::uint64_t>* executing) {
  constexpr std::size_t kEntriesAt = 4;  // four header items precede the entries in the reply
  for (StatusLine line(environment); replay.end().last.index < last;) {
    const raft::Position end = replay.end().last;
    const resp::Value reply =
        link.demand({"RAFT", "ENTRIES", std::to_string(end.index.next().value()), "AFTER",
                     std::to_string(end.term.value())});
    const auto& items = items_in(reply);
    std::string entries;
    for (std::size_t at = kEntriesAt; at < items.size(); ++at) entries += text_in(items[at]);
    if (entries.empty()) throw Failure(link.name() + ": its log has changed meanwhile");
    for (Reader in(entries); !in.at_end();) {
      const auto entry = replica::get_entry_view(in);
      if (!entry) throw Failure(link.name() + ": unexpected reply to RAFT ENTRIES");
      replay.apply(*entry, executing);
    }
    if (line.is_due())
      line.show("applying the log: " + local_time_text(replay.state().keyspace(0).unix_ms()));
  }
}

// Rebuilds the state from the node's snapshot and whole log. The node's own state may lack
// acknowledged writes, because after a restart it does not know which entries are committed.
Replay replay_survivor(Environment& environment, Cluster& cluster, const Survivor& survivor,
                       const BackupOptions& options) {
  environment.notice(label_of(cluster) +
                     fmt::format("there is no quorum; saving node {} at {}, which has the newest "
                                 "log of those that answer",
                                 survivor.id, survivor.address.to_string()));
  Cluster::Node node = cluster.open(survivor.address);
  if (node.is_unborn) throw Failure(node.link.name() + ": it has lost its data meanwhile");
  Replay replay = load_newest_snapshot(environment, cluster, node, options.spool_near());
  apply_stored_entries(environment, node.link, Index(node.status.number("last_index")), replay,
                       options.replay.executing);
  if (!replay.end().last.index) throw Failure(node.link.name() + ": it has no data");
  return replay;
}

std::uint64_t draw_survivor_number(Environment& environment) {
  return kSurvivorTag << 32 | (environment.random() & UINT32_MAX) | 1;
}

DraftedBackup backup_of_survivor(const Survivor& survivor, BackupSummary summary,
                                 storage::SnapshotDraft draft) {
  return {fmt::format("node {} (without a quorum)", survivor.id), std::move(summary),
          std::move(draft)};
}

// Verifies the checksums of `file`, and writes its chunks as a snapshot with another number.
void copy_with_number(storage::File& file, const std::string& name, std::uint64_t number,
                      storage::SnapshotDraft& draft) {
  storage::SnapshotEncoder encoder(
      {number, or_throw(storage::read_snapshot_header(file, name)).header.meta});
  or_throw(draft.append(encoder.header()));
  or_throw(storage::read_snapshot(file, name, [&](std::string_view chunk) {
    or_throw(draft.append(encoder.block(chunk)));
    return true;
  }));
  or_throw(draft.append(encoder.footer()));
}

// This program can't apply a log under newer rules, so it takes a snapshot that the node makes.
// That must cover the whole log, because any entry may have been acknowledged.
DraftedBackup save_newer_survivor(Environment& environment, Cluster& cluster,
                                  const Survivor& survivor, storage::SnapshotDraft draft) {
  Cluster::Node node = cluster.open(survivor.address);
  const auto expect_whole_log = [&](std::uint64_t reached) {
    if (reached >= survivor.log_end.second) return;
    throw TooNew(
        label_of(cluster) +
        fmt::format(
            "node {} has log entries after {} that only a newer version of Holdfast can apply, and "
            "nothing was written. Run this command with the node's version",
            survivor.id, reached));
  };
  expect_whole_log(node.status.number("applied_index"));
  if (node.status.number("snapshot_index") < survivor.log_end.second)
    node.link.demand({"RAFT", "SNAPSHOT"}, kSnapshotTime);
  read_newest_snapshot(environment, cluster, node.link, [&](storage::File& file) {
    copy_with_number(file, "the snapshot of " + node.link.name(), draw_survivor_number(environment),
                     draft);
  });
  BackupSummary summary = verify_arrival(environment, node.link, draft.file(), draft.path());
  expect_whole_log(summary.file.meta.last.index.value());
  return backup_of_survivor(survivor, std::move(summary), std::move(draft));
}

DraftedBackup save_shard(Environment& environment, const ShardToSave& shard,
                         const BackupOptions& options, const DraftMaker& make_draft) {
  Cluster& cluster = *shard.cluster;
  if (shard.survivors.empty()) return fetch_backup(environment, cluster, make_draft);
  for (const Survivor& survivor : shard.survivors) {
    std::optional<Replay> replay;
    try {
      const auto failure = failure_of(
          [&] { replay.emplace(replay_survivor(environment, cluster, survivor, options)); });
      if (failure)
        environment.notice(fmt::format("node {} can't be saved: {}", survivor.id, *failure));
    } catch (const TooNew&) {
      return save_newer_survivor(environment, cluster, survivor, make_draft());
    }
    if (!replay) continue;
    storage::SnapshotDraft draft = make_draft();
    replay->save(draft, draw_survivor_number(environment));
    replay.reset();
    BackupSummary summary = or_throw(read_backup(draft.file(), draft.path()));
    return backup_of_survivor(survivor, std::move(summary), std::move(draft));
  }
  throw Failure(label_of(cluster) + "no node could be saved, and nothing was written");
}

// Returns the addresses at which to look for a shard's nodes. `listed` has only the voters, but the
// surviving node may be a learner, so the addresses that the user has named are tried too.
client::Group group_of_shard(ShardId id, const kv::ShardGroup& listed, Cluster& entry) {
  std::vector<Address> addresses;
  for (const kv::ShardNode& node : listed.nodes) {
    if (const auto address = Address::parse(node.client_address)) addresses.push_back(*address);
  }
  if (listed.cluster == 0 || addresses.empty()) throw Failure("it waits for `holdfast shard add`");
  client::Group group(addresses);
  group.pin(listed.cluster);
  group.consider_those_of(entry.group());
  group.accepts_shards = true;
  group.shard = id;
  return group;
}

// Saves the remaining shards, and combines them with `first`, the backup of one shard. The list of
// shards is read from `first`, which reflects the saved node's whole log. The node itself is not
// asked, because after a restart without a quorum it may know only the shards in its snapshot.
DraftedBackup add_other_shards(Environment& environment, Cluster& entry, DraftedBackup first,
                               const BackupOptions& options, const DraftMaker& make_draft,
                               const DraftMaker& make_part) {
  const kv::ShardState store = shards_in(first.summary);
  std::list<Cluster> clusters;
  std::vector<ShardToSave> others;
  for (const auto& listed : store.groups) {
    if (listed.first == store.own) continue;
    const auto failure = failure_of([&] {
      others.push_back(examine_shard(clusters.emplace_back(
          environment, group_of_shard(listed.first, listed.second, entry), entry.access())));
    });
    if (!failure) continue;
    const std::string text = fmt::format("shard {}: {}", listed.first.value(), *failure);
    if (!options.is_partial) throw Failure(text + "\nTo save the other shards, add --partial");
    environment.notice(text + "; it is left out");
  }
  PartsWriter writer(make_draft(), others.size() + 1);
  writer.add(std::move(first));
  for (const ShardToSave& shard : others)
    writer.add(save_shard(environment, shard, options, make_part));
  DraftedBackup backup = std::move(writer).finish(
      fmt::format("{} of {} shards", others.size() + 1, store.groups.size()));
  // Check that no slots are missing. The shards are saved at different times, so a slot that was
  // moving may be in the backup of neither its old nor its new owner.
  if (!options.is_partial)
    StoreBackup(backup.draft.file(), "the backup", NewerState::kAccepted)
        .expect_whole(environment, false);
  return backup;
}

}  // namespace

DraftedBackup fetch_survivors(Environment& environment, Cluster& cluster,
                              const BackupOptions& options, const DraftMaker& make_draft,
                              const std::string& spool_near) {
  cluster.accept_shards();
  const ShardToSave entry = examine_shard(cluster);
  if (!cluster.shard()) {
    DraftedBackup backup = save_shard(environment, entry, options, make_draft);
    if (!shards_in(backup.summary).has_several()) return backup;
  }
  const DraftMaker make_part = [&] { return make_spool_or_memory(environment, spool_near); };
  return add_other_shards(environment, cluster, save_shard(environment, entry, options, make_part),
                          options, make_draft, make_part);
}

bool is_of_survivor(const BackupSummary& backup) {
  return backup.file.number >> 32 == kSurvivorTag;
}

void warn_of_survivors(Environment& environment, const StoreBackup& backup) {
  for (const StoreBackup::Part& part : backup.parts()) {
    if (!is_of_survivor(part.head)) continue;
    environment.notice(fmt::format(
        "warning: {} was saved without a quorum, so it may lack the last writes. It ends at {}",
        part.stored.name, local_time_text(part.head.state.unix_ms())));
  }
}

}  // namespace holdfast::tools
