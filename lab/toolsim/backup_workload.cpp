#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "tools/backup/backup.hpp"
#include "tools/backup/backup_parts.hpp"
#include "tools/backup/replay.hpp"
#include "toolsim/workloads.hpp"
#include "toolsim/writer.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

constexpr const char* kNumbersKey = "{b}numbers";  // its slot begins at the home shard
constexpr const char* kBackupPath = "/backup";
constexpr const char* kArchivePath = "/archive";

client::Words append_number(std::uint64_t number) {
  return {"APPEND", kNumbersKey, fmt::format("{},", number)};
}

// Returns how many writes a state has. Throws unless it has each of the first ones exactly once.
std::uint64_t writes_in(const tools::Replay& replay) {
  const kv::Reply reply = replay.state().read(std::array<std::string_view, 2>{"GET", kNumbersKey});
  const auto* bulk = std::get_if<kv::Reply::Bulk>(&reply.value);
  const std::string stored(bulk == nullptr ? "" : bulk->bytes.view());
  std::string expected;
  std::uint64_t writes = 0;
  while (expected.size() < stored.size()) expected += append_number(++writes).back();
  if (stored != expected) throw World::Violation("saved writes are lost or doubled: " + stored);
  return writes;
}

class ArchiveTrial {
 public:
  explicit ArchiveTrial(World& world) : world_(world), writer_(world, append_number) {
    options_.keep = world.rng().chance(0.5) ? 6s : 1h;
  }

  void run() {
    start_archiver(std::make_unique<VirtualDisk>());
    while (world_.has_faults()) follow();
    world_.recover();
    // A power loss may still be waiting for the archiver's next writes.
    if (archiver_->was_struck()) archiver_->strike(ToolProcess::Blow::kPowerLoss);
    follow();
    world_.tools().hang_a_node();
    follow();
    follow();
    writer_.stop();
    for (const Instant end = world_.now() + World::kPatience; follow() != writer_.acknowledged();) {
      if (world_.now() < end) continue;
      throw World::Violation("the archive has not caught up:\n" + archiver_->errors());
    }
    archiver_->strike(ToolProcess::Blow::kInterrupt);
    world_.tools().await_end("archive", *archiver_);
    world_.tools().demand_success("archive", *archiver_);
    if (check(archiver_->disk_after_power_loss()) != writer_.acknowledged()) {
      throw World::Violation("an archive has lost writes in a power loss");
    }
  }

 private:
  struct Restored {
    std::uint64_t unix_ms = 0;
    std::uint64_t writes = 0;
  };
  struct Findings {
    tools::ArchiveHead head;
    std::vector<Restored> moments;
  };

  void start_archiver(std::unique_ptr<VirtualDisk> disk) {
    archiver_ = &world_.tools().start(
        [options = options_](auto& environment, const auto& endpoints) {
          return tools::keep_archive(environment, endpoints, options);
        },
        std::move(disk));
  }

  // Lets the archiver work for a while, and starts it again if it has ended. Returns the number of
  // writes in the last moment that can be restored.
  std::uint64_t follow() {
    world_.run_for(world_.rng().between(500ms, 1500ms));
    if (archiver_->has_ended()) {
      world_.tools().await_end("archive", *archiver_);
      if (!archiver_->was_struck()) {
        throw World::Violation("the archiver has ended by itself:\n" + archiver_->errors());
      }
      start_archiver(archiver_->copy_of_disk());
    }
    return check(archiver_->copy_of_disk());
  }

  // Restores a random moment and the last one of each span that the archive offers.
  static int restore_moments(tools::Environment& environment, Findings& findings) {
    if (!tools::is_archive(environment.disk(), kArchivePath)) return 0;
    const tools::Archive archive(environment.disk(), kArchivePath);
    findings.head = archive.head();
    for (const tools::ArchiveSpan& span : archive.spans()) {
      const std::uint64_t back_ms = environment.random() % (span.until_ms - span.base.time_ms);
      for (const std::uint64_t unix_ms : {span.until_ms - back_ms, span.until_ms}) {
        const tools::Moment moment{.index = {}, .unix_ms = unix_ms};
        findings.moments.push_back(
            {unix_ms, writes_in(tools::replay_archive(environment, archive, moment))});
      }
    }
    return 0;
  }

  std::uint64_t check(std::unique_ptr<VirtualDisk> disk) {
    const auto findings = std::make_shared<Findings>();
    const ToolProcess& reader = world_.tools().run(
        "restore",
        [findings](auto& environment, const auto&) {
          return restore_moments(environment, *findings);
        },
        std::move(disk));
    if (!reader.has_succeeded()) {
      throw World::Violation("a moment that an archive offers can't be restored:\n" +
                             reader.errors());
    }
    if (findings->head.last < std::exchange(last_entry_, findings->head.last)) {
      throw World::Violation("an archive has lost entries that it had");
    }
    for (const Restored& moment : findings->moments) check_moment(moment);
    return findings->moments.empty() ? 0 : findings->moments.back().writes;
  }

  // The cluster time is as exact as the wall clocks of the nodes.
  void check_moment(const Restored& moment) {
    world_.counters().add("tools: moments restored");
    const auto count_before = [&](Instant Writer::Write::*time, Duration slack) {
      const Duration limit = std::chrono::milliseconds(moment.unix_ms) + slack;
      return static_cast<std::uint64_t>(
          std::ranges::count_if(writer_.writes(), [&](const Writer::Write& write) {
            return write.*time != Instant::max() && unix_time(write.*time) < limit;
          }));
    };
    const std::uint64_t least = count_before(&Writer::Write::acknowledged, -kWallClockErrorMax);
    const std::uint64_t most = count_before(&Writer::Write::begun, kWallClockErrorMax);
    if (moment.writes >= least && moment.writes <= most) return;
    throw World::Violation(fmt::format("a moment of an archive has {} writes, not {} to {}",
                                       moment.writes, least, most));
  }

  World& world_;
  Writer writer_;
  tools::ArchiveOptions options_{.dir = kArchivePath};
  ToolProcess* archiver_ = nullptr;
  Index last_entry_;
};

// Each backup replaces the one before, and the power of its machine fails right after it.
void try_backup(World& world) {
  world.moves().keep_moving(kNumbersKey);
  Writer writer(world, append_number);
  auto disk = std::make_unique<VirtualDisk>();
  std::optional<std::uint64_t> promised;  // writes, by the last backup that has succeeded
  const auto back_up = [&]() -> const ToolProcess& {
    const std::uint64_t acknowledged = writer.acknowledged();
    ToolProcess& tool = world.tools().run(
        "backup",
        [](auto& environment, const auto& endpoints) {
          return tools::back_up_to_file(environment, endpoints,
                                        {.file = kBackupPath, .force = true});
        },
        std::move(disk));
    if (tool.has_succeeded()) promised = acknowledged;
    disk = tool.disk_after_power_loss();
    if (!promised && !disk->exists(kBackupPath)) return tool;
    const auto file = tools::or_throw(disk->open(kBackupPath, storage::OpenMode::kRead));
    std::uint64_t writes = 0;
    for (const tools::BackupPart& part : tools::parts_of(*file, kBackupPath))
      writes = std::max(writes, writes_in(tools::load_backup(*part.file, part.name)));
    if (writes < promised.value_or(0)) {
      throw World::Violation("a backup lacks writes that were acknowledged before it began");
    }
    return tool;
  };
  for (; world.has_faults(); world.run_for(world.rng().between(100ms, 1s))) back_up();
  world.tools().hang_a_node();
  world.tools().demand_success("backup", back_up());
}

// The checks read the archive of the home shard, and compare its times with the true time.
// StoreCopies checks archives during moves.
void prepare_for_archive(Plan& plan, Rng& rng) {
  plan.has_moves = false;
  plan.require_right_clocks();
  prepare_for_tool(plan, rng);
}

}  // namespace

const Workload kBackupWorkload{.name = "backup", .run = try_backup, .prepare = prepare_for_tool};
const Workload kArchiveWorkload{.name = "archive",
                                .run = [](World& world) { ArchiveTrial(world).run(); },
                                .prepare = prepare_for_archive};

}  // namespace holdfast::sim
