#include "tools/backup/shard_archives.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/patience.hpp"
#include "tools/backup/archive_store.hpp"
#include "tools/backup/store_archive.hpp"
#include "tools/bucket/bucket_disk.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {
namespace {

constexpr auto kStoreLookInterval = std::chrono::milliseconds(250);
// A task's failure is rethrown only after this delay. The task may have failed because a new
// cluster has taken over its shard. In that case the shard map soon shows the new cluster, and a
// new task is started without an error.
constexpr auto kFailedTaskGrace = std::chrono::seconds(2);
// The store counts as down if no shard has answered for this long. The time is generous, because
// the remaining shards may restart or elect a leader while a lost shard is being replaced.
constexpr auto kStoreSilenceMax = std::chrono::minutes(1);

std::uint64_t generation_in(const client::ShardMap::Shard& shard) {
  return shard.fields.number("generation");
}

}  // namespace

// If --keep or --max-size is omitted, its value is read from the home shard's archive. So new
// shards are archived with the same limits as the home shard.
ShardArchivers::ShardArchivers(Environment& environment, const Endpoints& endpoints,
                               client::Group known, ArchiveOptions options, StoreHealth& health,
                               Keep keep)
    : environment_(environment),
      endpoints_(endpoints),
      known_(std::move(known)),
      options_(std::move(options)),
      health_(health),
      keep_(std::move(keep)),
      disk_(bucket::disk_for(environment, options_.dir)),
      begun_at_(environment.now()) {
  health_.expect({});
  if (!bucket::is_url(options_.dir)) {
    auto lock = disk_.lock(options_.dir + "/shards.lock");
    if (!lock && lock.error().kind == storage::IoError::Kind::kLocked)
      throw Failure("another `holdfast backup --follow` writes to " + options_.dir);
    lock_ = or_throw(std::move(lock));
  }
  const std::string later_home = options_.dir + "/shard-1";
  const ArchiveHead home =
      read_archive_head(disk_, is_archive(disk_, later_home) ? later_home : options_.dir);
  if (!options_.keep) options_.keep = std::chrono::milliseconds(home.keep_ms);
  if (!options_.bytes_max) options_.bytes_max = home.bytes_max;
}

void ShardArchivers::run(HealthReporter& reporter) {
  try {
    for (;; environment_.pause(kStoreLookInterval)) {
      look_at_store();
      check_tasks();
      check_first_head();
      reporter.report();
    }
  } catch (const Interrupted&) {
    environment_.forget_interruption();
  } catch (const ArchiveLost&) {
    for (Running& running : running_ | std::views::values) running.duty.is_dismissed = true;
    throw;
  }
  // Check the shard map once more before stopping. A shard that was just added may already own
  // slots, so the archive needs that shard's log too.
  if (!running_.empty()) look_at_store();
  for (Running& running : running_ | std::views::values) running.duty.is_stopping = true;
  for (Running& running : running_ | std::views::values) {
    running.task->join();
    if (!running.loss.empty()) throw Failure(running.loss);
  }
}

void ShardArchivers::check_tasks() {
  const Instant now = environment_.now();
  if (running_.empty() && now - begun_at_ > options_.stall_max.value_or(Duration::max()))
    throw Failure("the archive has not advanced (--max-stall): " + trouble_);
  for (Running& running : running_ | std::views::values) {
    if (!running.task->is_done()) continue;
    if (!running.loss.empty()) throw ArchiveLost(running.loss);
    if (!running.failed_at) running.failed_at = now;
    if (now - *running.failed_at >= stretched(kFailedTaskGrace)) running.task->join();
  }
}

// Readers need the head in the archive's own folder. After shard 1 was replaced, no task reads that
// file back, and nobody can write it again.
void ShardArchivers::check_first_head() {
  constexpr auto kInterval = std::chrono::seconds(10);
  if (environment_.now() < first_head_due_) return;
  first_head_due_ = environment_.now() + kInterval;
  try {
    read_archive_head(disk_, options_.dir);
  } catch (const Damage& damage) {
    throw ArchiveLost(damage.what());
  }
}

// Fetches the shard map, and starts or stops tasks to match the map. The shards are asked in order,
// the home shard first, until one answers.
void ShardArchivers::look_at_store() {
  for (Running& running : running_ | std::views::values) {
    if (const auto map = ask(running.contact.value())) return follow(running.contact.value(), *map);
  }
  if (running_.empty()) return look_at_endpoints();
  const auto is_gone = [](Running& running) { return running.contact.value().group().is_gone(); };
  if (environment_.now() - answered_at_ < kStoreSilenceMax &&
      !std::ranges::all_of(running_ | std::views::values, is_gone))
    return;
  for (Running& running : running_ | std::views::values) running.duty.store_answers = false;
}

// Gets the first shard map from the known addresses, and starts archiving. The addresses may belong
// to different shards, so each gets its own Cluster object.
void ShardArchivers::look_at_endpoints() {
  const std::string reported = trouble_;
  std::size_t foreign = 0;
  for (const Address& address : known_.addresses()) {
    Cluster contact(environment_, client::Group({address}), endpoints_.access);
    contact.accept_shards();
    contact.group().pin(expected_at(address));
    const auto map = ask(contact);
    if (!map && first_met_ == 0) first_met_ = contact.group().cluster();
    if (map && is_of_archive(*map)) return follow(contact, *map);
    if (map) ++foreign;
  }
  if (2 * foreign > endpoints_.addresses.size()) {
    throw Failure(fmt::format(
        "--endpoints leads to another store; the archive belongs to cluster {:016x}. A restored "
        "store needs a new archive, too",
        read_archive_head(disk_, options_.dir).cluster));
  }
  if (trouble_ != reported) environment_.notice("waiting for the store: " + trouble_);
}

// Returns the cluster id that the node at `address` must have to be sent the password. Zero accepts
// any id. The first matching case applies:
// 1. If an id is known in advance, the node must have that id.
// 2. A node of a sharded store may have any id, because each shard has its own.
// 3. Any other node must belong to the first cluster that was contacted (`first_met_`), if any.
std::uint64_t ShardArchivers::expected_at(const Address& address) {
  constexpr auto kProbeTime = std::chrono::seconds(3);
  if (known_.cluster() != 0 || first_met_ == 0) return known_.cluster();
  try {
    Link link(environment_, {address, {.tls = endpoints_.access.tls}}, kProbeTime);
    const resp::Value id = link.call({"RAFT", "ID"}, kProbeTime);
    return client::shard_in(id) ? client::cluster_id_in(id).value_or(first_met_) : first_met_;
  } catch (const LinkLost&) {
    return first_met_;
  }
}

// Asks a cluster for the shard map, and returns nullopt on failure. A linearizable read (DBSIZE)
// comes first, so that a node that lags or is cut off can't return a stale map.
std::optional<client::ShardMap> ShardArchivers::ask(Cluster& contact) {
  try {
    return contact.run({Choice::kAny, Duration()}, [](Cluster::Node& node) {
      node.link.demand({"DBSIZE"}, std::chrono::seconds(3));
      return client::ShardMap::of(node.link.demand({"SHARD", "STATUS"}));
    });
  } catch (const LinkLost& lost) {
    trouble_ = lost.what();
  } catch (const Interrupted&) {
    throw;
  } catch (const Failure& failure) {
    if (running_.empty() && !contact.group().is_gone()) throw;
    trouble_ = failure.what();
  }
  return std::nullopt;
}

// Whether the archive belongs to the store that `map` describes, judging by the cluster ids. An
// empty archive matches any store. A restored store does not match its old archive, because a
// restore gives all clusters new ids.
bool ShardArchivers::is_of_archive(const client::ShardMap& map) const {
  const std::vector<ShardFolder> folders = folders_of_archive(disk_, options_.dir);
  bool is_empty = true;
  for (const ShardFolder& folder : folders) {
    const std::uint64_t cluster = read_archive_head(disk_, folder.dir).cluster;
    if (cluster == 0) continue;
    if (std::ranges::count(map.shards, cluster, &client::ShardMap::Shard::cluster) > 0) return true;
    is_empty = false;
  }
  return is_empty;
}

bool ShardArchivers::is_followed(const client::ShardMap::Shard& shard) const {
  const auto found = running_.find(shard.id);
  return found != running_.end() && found->second.cluster == shard.cluster &&
         found->second.duty.generation >= generation_in(shard);
}

// Starts and stops tasks to match `map`, which came from `contact`. The home shard's map is always
// followed. Another shard's map may be stale, so it is followed only in these cases:
// - A shard has no task yet.
// - A new cluster has replaced the home shard.
// - A shard has a higher generation, which means that it was reset to older data.
void ShardArchivers::follow(Cluster& contact, const client::ShardMap& map) {
  const bool is_from_home = contact.shard() <= kHomeShard;
  const bool is_new_archive =
      running_.empty() && read_archive_head(disk_, options_.dir).cluster == 0;
  // The verdict learns of a new shard first, because starting its task may take long or fail.
  std::set<ShardId> shards;
  for (const client::ShardMap::Shard& shard : map.shards) shards.insert(shard.id);
  if (!is_from_home)
    std::ranges::copy(running_ | std::views::keys, std::inserter(shards, shards.end()));
  health_.expect(shards);
  Store store(environment_, contact, map);
  for (const client::ShardMap::Shard& shard : map.shards) {
    if (shard.cluster == 0 || is_followed(shard)) continue;
    if (running_.contains(shard.id)) {
      const bool is_other_cluster = running_.at(shard.id).cluster != shard.cluster;
      if (is_other_cluster && !is_from_home && shard.id != kHomeShard) continue;
      running_.at(shard.id).duty.is_dismissed = true;
      running_.erase(shard.id);
    }
    start(shard, store.at(shard.id).group(), is_new_archive);
  }
  if (is_from_home)
    std::erase_if(running_,
                  [&](const auto& running) { return map.find(running.first) == nullptr; });
  for (Running& running : running_ | std::views::values) running.duty.store_answers = true;
  pass_on_addresses(map);
  answered_at_ = environment_.now();
}

// A client learns of a shard's new members from the old ones. If all old members are replaced while
// it does not talk to them, only the shard map still leads to that shard.
void ShardArchivers::pass_on_addresses(const client::ShardMap& map) {
  for (auto& [id, running] : running_) {
    const client::ShardMap::Shard* shard = map.find(id);
    if (shard == nullptr || shard->cluster != running.cluster) continue;
    std::vector<Address> addresses = shard->client_addresses();
    for (const Address& address : addresses) running.contact.value().group().consider(address);
    running.duty.in_map.set(std::move(addresses));
  }
}

void ShardArchivers::start(const client::ShardMap::Shard& shard, client::Group group,
                           bool is_new_archive) {
  group.consider_those_of(known_);
  Running& running = running_[shard.id];
  running.cluster = shard.cluster;
  running.duty.shard = shard.id;
  running.duty.generation = generation_in(shard);
  running.duty.from_birth = !is_new_archive && shard.id != kHomeShard;
  running.contact.emplace(environment_, group, endpoints_.access);
  ArchiveOptions options = options_;
  options.dir = choose_folder(shard, running.duty);
  if (shard.id == kHomeShard && options.dir != options_.dir) first_head_due_ = environment_.now();
  running.task = environment_.spawn([this, &running, options, group](Environment& own) {
    Cluster cluster(own, group, endpoints_.access);
    try {
      keep_(own, cluster, options, running.duty);
    } catch (const ArchiveLost& lost) {
      running.loss = lost.what();
    }
  });
}

// Returns the folder for the shard's log. A new log is started if another cluster has taken over
// the shard's number, or if the shard was removed and added again.
std::string ShardArchivers::choose_folder(const client::ShardMap::Shard& shard, ShardDuty& duty) {
  // The folders are listed only once, because another archiver may create this log's folder. A
  // second listing would mistake that folder for an earlier log, and the shard would get two logs.
  const std::vector<ShardFolder> folders = folders_of_archive(disk_, options_.dir);
  std::optional<std::string> chosen;
  for (const ShardFolder& folder : folders) {
    if (folder.shard != shard.id) continue;
    const ArchiveHead head = read_archive_head(disk_, folder.dir);
    if (head.cluster == 0 && !chosen) chosen = folder.dir;
    if (head.cluster != shard.cluster) continue;
    duty.from_birth = false;
    if (head.generation < duty.generation) continue;
    duty.generation = head.generation;
    chosen = folder.dir;
  }
  if (chosen) return *chosen;
  std::string dir = fmt::format("{}/shard-{}", options_.dir, shard.id.value());
  if (std::ranges::count(folders, dir, &ShardFolder::dir) == 0) return dir;
  // An earlier log of this shard occupies `dir`. On a disk, the earlier log moves to `dir`-TAG. A
  // bucket can't rename, so there the earlier log stays, and the new log goes to `dir`-TAG.
  if (bucket::is_url(dir))
    return dir + "-" + tag_of_log({.cluster = shard.cluster, .generation = duty.generation});
  const std::string aside = dir + "-" + tag_of_log(read_archive_head(disk_, dir));
  or_throw(disk_.rename(dir, aside));
  or_throw(disk_.sync_dir(options_.dir));
  environment_.notice(
      fmt::format("shard {} has a new log; the earlier one stays in {}", shard.id.value(), aside));
  return dir;
}

}  // namespace holdfast::tools
