#include "toolsim/archive_mishaps.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <ranges>
#include <tuple>
#include <utility>

#include "tools/backup/store_history.hpp"
#include "tools/backup/store_moment.hpp"

namespace holdfast::sim {
namespace {

using namespace std::chrono_literals;

// The archiver reads back every 5 s at least, and other shards hear of it within 3 s.
constexpr Duration kTimeToReadBack = 10s;
// A lasting mishap takes this long, which exceeds all delays that the checks tolerate.
constexpr Duration kTimeToNotice = 30s;

std::uint64_t unix_ms_at(Instant time) {
  return static_cast<std::uint64_t>(unix_time(time) / 1ms);
}

// The shards report these values about the archive.
struct ArchiveClaims {
  std::uint64_t newest_ms = 0;
  std::uint64_t oldest_ms = UINT64_MAX;
};

ArchiveClaims ask_archive_claims(World& world) {
  ArchiveClaims claims;
  for (const ShardId shard : world.shards()) {
    const auto reply = world.ask(shard, {"INFO", "persistence"});
    if (!reply || reply->is_error()) continue;
    const auto info = client::Fields::of_info(*reply);
    const std::uint64_t time_ms = 1000 * info.number("archive_last_time");
    if (time_ms == 0) continue;  // a spare node knows of no archive
    claims.newest_ms = std::max(claims.newest_ms, time_ms);
    claims.oldest_ms = std::min(claims.oldest_ms, time_ms);
  }
  return claims;
}

// Restores the archive's end, and its last moment of the whole store, which must reach `least_ms`.
int restore_recent_moment(tools::Environment& own, const std::string& dir, std::uint64_t least_ms) {
  const auto periods = tools::StoreHistory(tools::StoreArchive(own, dir)).periods();
  std::uint64_t last_ms = 0;
  for (const tools::StoreHistory::Period& period : periods) {
    if (period.missing.empty()) last_ms = period.to_ms;
  }
  if (last_ms < least_ms) throw tools::Failure("its last whole moment is too old");
  for (const std::string& until : {std::string(), tools::local_time_text(last_ms)}) {
    tools::save_store_moment(own, {.dir = dir, .replay = {.until = until}},
                             [&] { return tools::make_spool(own); });
  }
  return 0;
}

// Checks that the archive has the moment `claimed_ms`, apart from the writes whose save is not due.
void demand_claimed_moment(World& world, const tools::ArchiveOptions& options,
                           std::uint64_t claimed_ms, Tools::Disk disk, const BucketServer* bucket) {
  const Duration unsaved = 5s + options.sync_interval.value_or(0s);
  const std::uint64_t least_ms =
      claimed_ms - static_cast<std::uint64_t>(unsaved / 1ms) - tools::idle_lag_ms(options.dir);
  const Tools::Command restore = [dir = options.dir, least_ms](auto& own, const auto&) {
    return restore_recent_moment(own, dir, least_ms);
  };
  const ToolProcess& reader = world.tools().run(
      "restore", bucket != nullptr ? bucket->reaching(restore, "reader") : restore,
      std::move(disk));
  if (reader.has_succeeded()) return;
  throw World::Violation("an archive looks healthy, but no recent moment can be restored:\n" +
                         reader.errors());
}

// The files of the archive, as an operator sees them.
class ArchivePlace {
 public:
  using Files = std::map<std::string, std::string>;

  // Exactly one of the two is set.
  ArchivePlace(VirtualDisk* disk, BucketServer* bucket, std::string dir)
      : disk_(disk), bucket_(bucket), dir_(std::move(dir)) {}

  Files files() const {
    if (bucket_ != nullptr) return bucket_->contents();
    Files all;
    for (const std::string& path : disk_->paths()) {
      if (path.starts_with(dir_ + "/")) all[path] = disk_->contents(path);
    }
    return all;
  }
  void erase(const std::string& path) {
    if (bucket_ != nullptr) return bucket_->erase(path);
    disk_->erase(path);
  }
  // A file keeps its identity, so a process that has it open sees the cut.
  void cut_off(const std::string& path, std::size_t size) {
    if (bucket_ != nullptr) return bucket_->put(path, bucket_->find(path)->substr(0, size));
    tools::or_throw(tools::or_throw(disk_->open(path, storage::OpenMode::kWrite))->shrink(size));
  }
  void remove() {
    for (const std::string& path : files() | std::views::keys) {
      erase(path);
      if (disk_ != nullptr) disk_->erase_dir(storage::parent_dir(path));
    }
  }
  void replace(const Files& others) {
    remove();
    if (disk_ != nullptr) std::ignore = disk_->make_dir(dir_);
    for (const auto& [path, bytes] : others) {
      if (bucket_ != nullptr) {
        bucket_->put(path, bytes);
      } else {
        std::ignore = disk_->make_dir(storage::parent_dir(path));  // it may exist
        disk_->set_contents(path, bytes);
      }
    }
  }

 private:
  VirtualDisk* disk_;
  BucketServer* bucket_;
  std::string dir_;
};

class MishapTrial {
 public:
  MishapTrial(World& world, tools::ArchiveOptions options, std::shared_ptr<BucketServer> bucket)
      : world_(world), options_(std::move(options)), bucket_(std::move(bucket)) {
    options_.keep = 1h;  // so that no file is removed while it is being read
  }

  void run(Tools::Disk disk) {
    using Event = std::pair<const char*, void (MishapTrial::*)()>;
    constexpr auto kEvents =
        std::to_array<Event>({{"a base backup is lost", &MishapTrial::lose_base},
                              {"a log file is lost", &MishapTrial::lose_log},
                              {"a head is lost", &MishapTrial::lose_head},
                              {"the files of a shard are removed", &MishapTrial::lose_shard},
                              {"the place is switched to a copy", &MishapTrial::switch_to_copy},
                              {"the place is set back", &MishapTrial::set_back},
                              {"the place is emptied", &MishapTrial::empty},
                              {"the place is gone for a while", &MishapTrial::unmount},
                              {"a shard is out of reach", &MishapTrial::keep_out},
                              {"a new shard is out of reach", &MishapTrial::add_unreachable_shard},
                              {"the archiver hangs", &MishapTrial::hang}});
    start_archiver(std::move(disk));
    await_healing(0s);
    const auto& [name, happen] = kEvents.at(world_.rng().below(kEvents.size()));
    world_.cluster().report_action(name);
    world_.counters().add(fmt::format("mishaps: {}", name));
    (this->*happen)();
    await_healing(kTimeToReadBack);
    archiver_->strike(ToolProcess::Blow::kKill);
  }

 private:
  ArchivePlace place() { return {bucket_ ? nullptr : disk_, bucket_.get(), options_.dir}; }

  void start_archiver(Tools::Disk disk) {
    const Tools::Command keep = [options = options_](auto& own, const auto& endpoints) {
      return tools::keep_archive(own, endpoints, options);
    };
    disk_ = disk.get();
    archiver_ = &world_.tools().start(bucket_ ? bucket_->reaching(keep) : keep, std::move(disk));
  }

  void restart_archiver() {
    archiver_->strike(ToolProcess::Blow::kKill);
    world_.tools().await_end("archive", *archiver_);
    start_archiver(archiver_->copy_of_disk());
  }

  void write_for(Duration time) {
    for (const Instant end = world_.now() + time; world_.now() < end; world_.run_for(1s))
      world_.insist({"SET", fmt::format("mishap:{}", world_.rng().below(20)), "v"});
  }

  // Returns a path that contains `part`, most often one of the last. Returns "" if there is none.
  std::string pick_file(std::string_view part) {
    std::vector<std::string> paths;
    for (const std::string& path : place().files() | std::views::keys) {
      if (path.substr(path.rfind('/')).contains(part) && !path.ends_with(".tmp") &&
          !path.ends_with(".lock") && !path.ends_with(".part"))
        paths.push_back(path);
    }
    if (paths.empty()) return {};
    return world_.rng().chance(0.5) ? paths.back() : world_.rng().pick(paths);
  }

  void lose_file(std::string_view part) {
    const std::string path = pick_file(part);
    if (path.empty()) return;
    if (world_.rng().chance(0.5)) return place().erase(path);
    place().cut_off(path, place().files().at(path).size() / 2);
  }

  void lose_base() { lose_file("base-"); }
  void lose_log() { lose_file("log-"); }
  void lose_head() { lose_file("archive"); }
  void lose_shard() {
    const std::string folder = fmt::format("/shard-{}/", world_.other_than(kHomeShard).value());
    for (const std::string& path : place().files() | std::views::keys) {
      if (path.contains(folder)) place().erase(path);
    }
  }
  void switch_to_copy() { place().replace(place().files()); }
  void set_back() {
    const ArchivePlace::Files older = place().files();
    write_for(3s);
    place().replace(older);
  }
  void empty() { place().replace({}); }
  void unmount() {
    const ArchivePlace::Files kept = place().files();
    place().remove();
    outlast();
    place().replace(kept);
  }
  void keep_out() {
    world_.tools().keep_out(&world_.cluster(world_.other_than(kHomeShard)));
    restart_archiver();
    outlast();
    world_.tools().keep_out(nullptr);
  }
  // The tool that adds the shard must reach it, so the archiver pauses until the firewall is up.
  void add_unreachable_shard() {
    if (world_.plan().shards < 2) return;
    archiver_->strike(ToolProcess::Blow::kKill);
    Cluster& added = world_.add_cluster(ShardId(world_.plan().shards + 1), 1);
    added.start_all();
    world_.add_shard(added, true);
    world_.tools().keep_out(&added);
    restart_archiver();
    outlast();
    world_.tools().keep_out(nullptr);
  }
  void hang() {
    archiver_->suspend_until(world_.now() + kTimeToNotice);
    outlast();
  }

  // Lets a lasting condition go on, and checks the claims that are made in spite of it.
  void outlast() {
    const Instant begin = world_.now();
    write_for(kTimeToNotice - 1s);
    check_claims_since(begin + kTimeToReadBack);
  }

  // Checks the newest claim, unless it is older than `noticed`. Returns whether all shards have
  // claimed a moment since then.
  bool check_claims_since(Instant noticed) {
    const std::uint64_t noticed_ms = unix_ms_at(noticed);
    const ArchiveClaims claims = ask_archive_claims(world_);
    if (claims.newest_ms < noticed_ms) return false;
    demand_claimed_moment(world_, options_, claims.newest_ms, archiver_->copy_of_disk(),
                          bucket_.get());
    return claims.oldest_ms >= noticed_ms;
  }

  void await_healing(Duration time_to_notice) {
    Instant noticed = world_.now() + time_to_notice;
    for (const Instant end = world_.deadline(); !check_claims_since(noticed); write_for(3s)) {
      if (world_.now() > end)
        throw World::Violation("the archive does not heal:\n" + archiver_->errors());
      if (!archiver_->has_ended()) continue;
      // In a bucket, a head that someone else has written may be another archiver's.
      if (!bucket_) throw World::Violation("the archiver has given up:\n" + archiver_->errors());
      if (archiver_->exit_code() == std::to_underlying(tools::Failure::Kind::kDamaged)) empty();
      start_archiver(archiver_->copy_of_disk());
      noticed = world_.now() + kTimeToReadBack;
    }
  }

  World& world_;
  tools::ArchiveOptions options_;
  std::shared_ptr<BucketServer> bucket_;
  ToolProcess* archiver_ = nullptr;
  VirtualDisk* disk_ = nullptr;  // belongs to `archiver_`
};

}  // namespace

void try_mishaps(World& world, const tools::ArchiveOptions& options, Tools::Disk disk,
                 const std::shared_ptr<BucketServer>& bucket) {
  MishapTrial(world, options, bucket).run(std::move(disk));
}

}  // namespace holdfast::sim
