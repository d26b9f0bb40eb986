// Runs an archiver, and kills it at times, while the store adds shards, moves slots and removes a
// shard. The run ends with FLUSHALL. A restore to an earlier time must then give all keys. Each
// shard logs its own FLUSHALL entry, and a restore to just before any of them must give all keys
// too.

#include <fmt/format.h>

#include "tools/backup/log_search.hpp"
#include "tools/backup/store_backup.hpp"
#include "tools/backup/store_history.hpp"
#include "tools/backup/store_moment.hpp"
#include "toolsim/archive_mishaps.hpp"
#include "toolsim/workloads.hpp"

namespace holdfast::sim {
namespace {

constexpr const char* kGrowingArchive = "/archive";
constexpr std::uint64_t kArchivedKeys = 12;

void expect_archived_keys(tools::Environment& own, const std::string& until) {
  auto saved = tools::save_store_moment(own, {.dir = kGrowingArchive, .replay = {.until = until}},
                                        [&] { return tools::make_spool(own); });
  const tools::StoreBackup backup(saved.draft.file(), until);
  std::uint64_t keys = 0;
  const auto count = [&](std::uint32_t, const kv::Pair& pair) {
    keys += pair.key.starts_with("archived:") ? 1 : 0;
  };
  for (const auto& part : backup.parts()) tools::StoreBackup::read(part, {.pair = count});
  if (keys != kArchivedKeys)
    throw tools::Failure(fmt::format("the state before {} has {} keys", until, keys));
}

// Returns the timestamp and ShardLog::name_of() of each archived entry that contains FLUSHALL.
std::multimap<std::uint64_t, std::string> find_archived_flush(const tools::StoreArchive& archive) {
  std::multimap<std::uint64_t, std::string> entries;
  for (const tools::ShardLog& log : archive.logs()) {
    const auto visit = [&](const tools::ArchivedEntry& entry) {
      return tools::visit_requests(entry.entry, [&](const tools::LoggedRequest& request) {
        if (tools::LogSearch({"flushall"}, {}).matches(request))
          entries.emplace(entry.time_ms, log.name_of(entry.index));
      });
    };
    log.archive.read(Index(1), visit, [](const tools::Damage& error) { throw error; });
  }
  return entries;
}

int check_grown_archive(tools::Environment& own, std::uint64_t filled_ms, Counters& counters) {
  const tools::StoreArchive archive(own, kGrowingArchive);
  const tools::StoreHistory history(archive);
  const auto flush = find_archived_flush(archive);
  if (flush.empty()) throw tools::Failure("the archive lacks the flush");
  for (const auto& [time_ms, name] : flush) expect_archived_keys(own, name);
  for (const auto& period : history.periods()) {
    const std::uint64_t from_ms = std::max(period.from_ms, filled_ms);
    const std::uint64_t to_ms = std::min(period.to_ms, flush.begin()->first);
    counters.add(period.missing.empty() ? "growth: whole periods of archives"
                                        : "growth: gaps of archives");
    if (!period.missing.empty() || from_ms > to_ms) continue;
    for (const std::uint64_t time_ms :
         {from_ms, from_ms + own.random() % (to_ms - from_ms + 1), to_ms})
      expect_archived_keys(own, tools::local_time_text(time_ms));
  }
  return 0;
}

// Writes the test keys, and returns a cluster time in milliseconds that is later than all the
// writes.
std::uint64_t write_archived_keys(World& world) {
  constexpr std::uint64_t kClocksApartMs = 200;
  std::vector<std::function<void()>> writes;
  for (std::uint64_t number = 0; number < kArchivedKeys; ++number) {
    const std::string key = "archived:" + std::to_string(number);
    world.moves().keep_moving(key);
    writes.emplace_back([&world, key] { world.insist({"SET", key, "v"}); });
  }
  world.run_together(std::move(writes));
  const resp::Value time = world.insist({"TIME"});
  const auto part = [&](std::size_t at) {
    return std::stoull(client::text_in(client::items_in(time).at(at)));
  };
  return part(0) * 1000 + part(1) / 1000 + kClocksApartMs;
}

// Kills and restarts the archiver until the faults end. Returns the last archiver, still running.
ToolProcess& archive_through_faults(World& world) {
  const Tools::Command keep = [](tools::Environment& own, const client::Endpoints& nodes) {
    return tools::keep_archive(own, nodes, {.dir = kGrowingArchive});
  };
  for (Tools::Disk disk;;) {
    ToolProcess& archiver = world.tools().start(keep, std::move(disk));
    const Duration life = world.rng().mostly_low(Duration(), Duration(std::chrono::seconds(20)));
    world.run_until([&] { return !world.has_faults(); }, life);
    if (archiver.has_ended())
      throw World::Violation("the archiver has ended by itself:\n" + archiver.errors());
    if (!world.has_faults()) return archiver;
    archiver.strike(ToolProcess::Blow::kPowerLoss);
    world.tools().await_end("the archiver", archiver);
    disk = archiver.disk_after_power_loss();
  }
}

// Returns exit code 0 if the archive covers all shards, and lags by less than a second.
int is_archive_whole(tools::Environment& own, const client::Endpoints&) {
  const auto periods = tools::StoreHistory(tools::StoreArchive(own, kGrowingArchive)).periods();
  return !periods.empty() && periods.back().missing.empty() &&
                 periods.back().to_ms + 1000 > own.unix_ms()
             ? 0
             : 1;
}

void run_growth(World& world) {
  std::uint64_t filled_ms = 0;
  ToolProcess* archiver = nullptr;
  world.run_together({[&] { filled_ms = write_archived_keys(world); },
                      [&] { archiver = &archive_through_faults(world); }});
  world.await_turn();
  for (const Instant end = world.deadline();;) {
    world.run_for(std::chrono::milliseconds(1200));
    if (world.tools().run("verify", is_archive_whole, archiver->copy_of_disk()).has_succeeded())
      break;
    if (world.now() > end)
      throw World::Violation("the archive does not catch up:\n" + archiver->errors());
  }
  // Give up if FLUSHALL fails, because a retry could put a second FLUSHALL into the archive.
  // check_grown_archive() expects all keys before each FLUSHALL, and would then find none.
  if (!Talk(world.any_node(world.rng())).ask({{"FLUSHALL"}})) return;
  world.run_for(std::chrono::milliseconds(500));
  archiver->strike(ToolProcess::Blow::kInterrupt);
  world.tools().await_end("the archiver", *archiver);
  const auto check = [filled_ms, &counters = world.counters()](tools::Environment& own,
                                                               const client::Endpoints&) {
    return check_grown_archive(own, filled_ms, counters);
  };
  world.tools().demand_success("restore",
                               world.tools().run("restore", check, archiver->copy_of_disk()));
  try_mishaps(world, {.dir = kGrowingArchive}, archiver->copy_of_disk());
}

void prepare_growth(Plan& plan, Rng&) {
  plan.has_clients = false;
  plan.late_shards = plan.shards - 1;
  plan.require_right_clocks();
  plan.remove_faults(FaultKind::kToolKilled);
}

}  // namespace

const Workload kGrowthWorkload{
    .name = "growth", .run = run_growth, .prepare = prepare_growth, .shards_min = 2};

}  // namespace holdfast::sim
