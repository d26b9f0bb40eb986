#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <ranges>
#include <utility>

#include "tools/backup/backup.hpp"
#include "tools/backup/backup_parts.hpp"
#include "tools/backup/replay.hpp"
#include "tools/bucket/bucket_disk.hpp"
#include "toolsim/archive_mishaps.hpp"
#include "toolsim/bucket_server.hpp"
#include "toolsim/workloads.hpp"
#include "toolsim/writer.hpp"

namespace holdfast::sim {

namespace {

using namespace std::chrono_literals;

constexpr const char* kNumbersKey = "{b}numbers";  // kHomeShard initially owns its slot
constexpr const char* kBackupPath = "/backup";
constexpr const char* kArchivePath = "/archive";

client::Words append_number(std::uint64_t number) {
  return {"APPEND", kNumbersKey, fmt::format("{},", number)};
}

// Returns the number n of appends in the restored state. Throws unless they are exactly 1 to n.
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

std::uint64_t writes_in_backup(storage::File& file) {
  std::uint64_t writes = 0;
  for (const tools::BackupPart& part : tools::parts_of(file, kBackupPath))
    writes = std::max(writes, writes_in(tools::load_backup(*part.file, part.name)));
  return writes;
}

// Checks an overwrite of an object in the bucket. Log files must keep their contents. The object
// "archive" records the last archived log index, which must never decrease.
void check_replaced_object(const std::string& key, const std::string& old,
                           const std::string& next) {
  if (key.ends_with(".entries") && old != next)
    throw World::Violation("a log file in a bucket gets other bytes: " + key);
  if (!key.ends_with("/archive")) return;
  if (tools::decode_archive_head(next, key).head.last <
      tools::decode_archive_head(old, key).head.last)
    throw World::Violation("an archiver overwrites the entries of another one in " + key);
}

// The last time at which each archiver has written each object named "archive". The archivers are
// told apart by their key ids.
class HeadWrites {
 public:
  void note(const std::string& key, const std::string& user, Instant now) {
    if (key.ends_with("/archive")) times_[key][user] = now;
  }
  bool has_written_all(const std::string& user, Instant since) const {
    return std::ranges::all_of(times_ | std::views::values, [&](const auto& by_user) {
      return by_user.contains(user) && by_user.at(user) > since;
    });
  }
  bool has_other_written(const std::string& user, Instant since) const {
    return std::ranges::any_of(
        times_ | std::views::values | std::views::join,
        [&](const auto& write) { return write.first != user && write.second >= since; });
  }

 private:
  std::map<std::string, std::map<std::string, Instant>> times_;
};

class ArchiveTrial {
 public:
  // Without a bucket, the archive is in a folder.
  explicit ArchiveTrial(World& world, std::shared_ptr<BucketServer> bucket = nullptr)
      : world_(world), bucket_(std::move(bucket)), writer_(world, append_number) {
    options_.keep = world.rng().chance(0.5) ? 6s : 1h;
    if (world.rng().chance(0.3)) options_.sync_interval = world.rng().between(200ms, 6s);
    options_.when_working = [was_ready = was_ready_] { *was_ready = true; };
    if (!bucket_) return;
    options_.dir = std::string(BucketServer::kUrl) + "/of the store";
    bucket_->check_replacement = check_replaced_object;
    bucket_->when_stored = [writes = head_writes_, &world](const auto& key, const auto& user) {
      writes->note(key, user, world.now());
    };
  }

  void run() {
    start_archiver(std::make_unique<VirtualDisk>());
    while (world_.has_faults()) {
      follow();
      if (bucket_ && rival_ == nullptr && world_.rng().chance(0.3)) start_rival();
    }
    world_.recover();
    if (bucket_) end_rivalry();
    // An injected power loss may still be waiting for the archiver's next disk writes. Trigger it
    // now, so that it can't hit the fault-free part of the run.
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
    if (bucket_ && world_.rng().chance(0.5)) challenge_idle_archiver();
    archiver_->strike(ToolProcess::Blow::kInterrupt);
    world_.tools().await_end("archive", *archiver_);
    world_.tools().demand_success("archive", *archiver_);
    if (check(archiver_->disk_after_power_loss()) != writer_.acknowledged()) {
      throw World::Violation("an archive has lost writes in a power loss");
    }
    if (bucket_) {
      verify();
      bucket_->check_replacement = [](const auto&, const auto&, const auto&) {};
    }
    try_mishaps(world_, options_, archiver_->copy_of_disk(), bucket_);
  }

 private:
  struct Restored {
    std::uint64_t unix_ms = 0;
    std::uint64_t writes = 0;
  };
  struct Findings {
    tools::ArchiveHead head;
    std::vector<Restored> moments;
    Index last_restorable;
    bool has_met_trouble = false;
  };
  struct Start {
    std::string user;
    Instant at;
  };

  Tools::Command in_place(Tools::Command command, const std::string& user = "reader") const {
    return bucket_ ? bucket_->reaching(std::move(command), user) : command;
  }

  void start_archiver(std::unique_ptr<VirtualDisk> disk) {
    const auto keep = [options = options_](auto& environment, const auto& endpoints) {
      return tools::keep_archive(environment, endpoints, options);
    };
    const Start start{fmt::format("archiver{}", starts_.size()), world_.now()};
    archiver_ = &world_.tools().start(in_place(keep, start.user), std::move(disk));
    starts_[archiver_] = start;
  }

  // Starts a second archiver beside one that works and has nothing to write. The second must go.
  void challenge_idle_archiver() {
    ToolProcess* const first = archiver_;
    const std::string user = starts_.at(first).user;
    const Instant begin = world_.now();
    world_.await([&] { return head_writes_->has_written_all(user, begin); },
                 "an idle archive's end does not move");
    world_.run_for(2s);
    const Instant challenged_at = world_.now();
    start_archiver(nullptr);
    const ToolProcess& second = *std::exchange(archiver_, first);
    world_.await([&] { return first->has_ended() || second.has_ended(); }, "two archivers stay");
    if (head_writes_->has_other_written(user, challenged_at))
      throw World::Violation("a second archiver has displaced a working one:\n" + first->errors());
    check_end(second);
  }

  // Starts a second archiver. Usually also suspends the first one, so that the second may take
  // over.
  void start_rival() {
    if (world_.rng().chance(0.8))
      archiver_->suspend_until(world_.now() + world_.rng().between(2s, 8s));
    rival_ = archiver_;
    start_archiver(nullptr);
  }

  // Ends the rival archiver. The remaining one may still notice the rival's writes and exit, so it
  // is restarted until it stays up for 8 s.
  void end_rivalry() {
    if (rival_ != nullptr) {
      world_.run_until([&] { return rival_->has_ended(); }, 10s);
      if (rival_->has_ended()) check_end(*rival_);
      rival_->strike(ToolProcess::Blow::kKill);
    }
    for (const Instant end = world_.deadline();
         world_.run_until([&] { return archiver_->has_ended(); }, 8s); follow()) {
      if (world_.now() > end) throw World::Violation("no archiver stays:\n" + archiver_->errors());
    }
  }

  // An archiver may exit only after an injected fault, or because it detected another archiver in
  // the bucket. A delayed request of a killed archiver can also trigger that detection.
  void check_end(const ToolProcess& archiver) {
    if (bucket_ && archiver.errors().contains("another `holdfast backup --follow`")) {
      const Start& start = starts_.at(&archiver);
      if (!head_writes_->has_other_written(start.user, start.at))
        throw World::Violation("an archiver names another one that has not written:\n" +
                               archiver.errors());
      world_.counters().add("bucket: archivers that give way");
    } else if (archiver.errors().contains("(status 413)")) {
      world_.counters().add("bucket: archivers whose log is refused");
    } else if (!archiver.was_struck()) {
      throw World::Violation("the archiver has ended by itself:\n" + archiver.errors());
    }
  }

  void verify() {
    const auto command = [dir = options_.dir](auto& environment, const auto&) {
      return tools::verify(environment, dir, false);
    };
    world_.tools().demand_success("verify", world_.tools().run("verify", in_place(command)));
  }

  // Lets the archiver run for a while, restarts it if it has ended, and checks the archive. Returns
  // how many writes the newest restorable state contains.
  std::uint64_t follow() {
    world_.run_for(world_.rng().between(500ms, 1500ms));
    if (archiver_->has_ended()) {
      world_.tools().await_end("archive", *archiver_);
      check_end(*archiver_);
      start_archiver(archiver_->copy_of_disk());
    }
    note_claims();
    return check(archiver_->copy_of_disk());
  }

  // Notes what the signs of health promise at present. A later check() demands it.
  void note_claims() {
    if (*was_ready_) claimed_ = std::max(claimed_, Index(1));
    const auto info = world_.ask(kHomeShard, {"INFO", "persistence"});
    if (!info || info->is_error()) return;
    claimed_ =
        std::max(claimed_, Index(client::Fields::of_info(*info).number("archive_last_index")));
  }

  // For each time span that the archive covers, restores a random point in time and the span's end.
  static int restore_moments(tools::Environment& environment, const std::string& dir,
                             Findings& findings) {
    if (!tools::is_archive(environment, dir)) return 0;
    const tools::Archive archive(tools::bucket::disk_for(environment, dir), dir);
    findings.head = archive.head();
    for (const tools::ArchiveSpan& span : archive.spans()) {
      findings.last_restorable = span.last;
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
    const auto restore = [findings, dir = options_.dir](auto& environment, const auto&) {
      try {
        return restore_moments(environment, dir, *findings);
      } catch (const tools::bucket::Trouble&) {
        findings->has_met_trouble = true;  // an outage, or the archiver has removed an old file
        throw;
      }
    };
    const ToolProcess& reader = world_.tools().run("restore", in_place(restore), std::move(disk));
    if (bucket_ && (reader.was_struck() || findings->has_met_trouble)) return 0;
    if (!reader.has_succeeded()) {
      throw World::Violation("a moment that an archive offers can't be restored:\n" +
                             reader.errors());
    }
    if (findings->head.last < std::exchange(last_entry_, findings->head.last)) {
      throw World::Violation("an archive has lost entries that it had");
    }
    if (findings->last_restorable < claimed_) {
      throw World::Violation(
          fmt::format("an archive looks healthy, but can't restore entry {}", claimed_.value()));
    }
    for (const Restored& moment : findings->moments) check_moment(moment);
    return findings->moments.empty() ? 0 : findings->moments.back().writes;
  }

  // Checks that a restored point in time has exactly the writes up to then. The tolerance is
  // kWallClockErrorMax, because the archive's timestamps come from the nodes' wall clocks.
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
  std::shared_ptr<BucketServer> bucket_;
  Writer writer_;
  tools::ArchiveOptions options_{.dir = kArchivePath};
  ToolProcess* archiver_ = nullptr;
  ToolProcess* rival_ = nullptr;
  Index last_entry_;
  Index claimed_;
  std::map<const ToolProcess*, Start> starts_;  // only looked up, so the order does not matter
  // The tools and the bucket may outlive this object.
  std::shared_ptr<bool> was_ready_ = std::make_shared<bool>();
  std::shared_ptr<HeadWrites> head_writes_ = std::make_shared<HeadWrites>();
};

// Takes backups to the same file repeatedly, with a power loss on the tool's machine after each.
void try_backup(World& world) {
  world.moves().keep_moving(kNumbersKey);
  Writer writer(world, append_number);
  auto disk = std::make_unique<VirtualDisk>();
  // The number of writes that were acknowledged before the last successful backup began.
  std::optional<std::uint64_t> promised;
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
    if (writes_in_backup(*file) < promised.value_or(0)) {
      throw World::Violation("a backup lacks writes that were acknowledged before it began");
    }
    return tool;
  };
  for (; world.has_faults(); world.run_for(world.rng().between(100ms, 1s))) back_up();
  world.tools().hang_a_node();
  world.tools().demand_success("backup", back_up());
}

void expect_refusal_of_archive(World& world, const BucketServer& bucket) {
  const auto keep = [](auto& environment, const auto& endpoints) {
    return tools::keep_archive(environment, endpoints,
                               {.dir = std::string(BucketServer::kUrl) + "/refused"});
  };
  const ToolProcess& tool = world.tools().run("archive", bucket.reaching(keep));
  if (!tool.errors().contains("needs conditional writes") || bucket.has_any_below("refused"))
    throw World::Violation("a server without conditions is not refused cleanly:\n" + tool.errors());
}

// Takes backups to a bucket, each under a new name. Every object must be a complete backup, even if
// the tool failed or was killed.
void try_backup_to_bucket(World& world) {
  world.moves().keep_moving(kNumbersKey);
  const auto bucket = BucketServer::add_to(world);
  using enum BucketServer::Conditions;
  const bool lacks_conditions = world.rng().chance(0.3);
  if (lacks_conditions) bucket->conditions = world.rng().chance(0.5) ? kIgnored : kRejected;
  Writer writer(world, append_number);
  std::vector<std::uint64_t> promised;  // for each backup, the writes acknowledged before it began
  const auto back_up = [&]() -> const ToolProcess& {
    const std::string key = std::to_string(promised.size());
    promised.push_back(writer.acknowledged());
    const auto save = [key](auto& environment, const auto& endpoints) {
      return tools::back_up_to_file(environment, endpoints,
                                    {.file = fmt::format("{}/{}", BucketServer::kUrl, key)});
    };
    const ToolProcess& tool = world.tools().run("backup", bucket->reaching(save));
    if (tool.has_succeeded() && bucket->find(key) == nullptr)
      throw World::Violation("a backup has succeeded, but the bucket lacks it");
    if (tool.errors().contains("already exists") || tool.errors().contains("NoSuchUpload"))
      throw World::Violation("a backup does not recognize its own object:\n" + tool.errors());
    return tool;
  };
  for (; world.has_faults(); world.run_for(world.rng().between(100ms, 1s))) back_up();
  world.tools().hang_a_node();
  world.tools().demand_success("backup", back_up());
  if (lacks_conditions) expect_refusal_of_archive(world, *bucket);
  for (std::size_t number = 0; number < promised.size(); ++number) {
    const std::string* bytes = bucket->find(std::to_string(number));
    if (bytes == nullptr) continue;
    if (tools::BytesFile file(*bytes); writes_in_backup(file) < promised[number])
      throw World::Violation("a backup lacks writes that were acknowledged before it began");
  }
}

bool has_archive_in_bucket(const Plan& plan) {
  return plan.seed % 3 != 0;
}

void try_bucket(World& world) {
  if (!has_archive_in_bucket(world.plan())) return try_backup_to_bucket(world);
  ArchiveTrial(world, BucketServer::add_to(world)).run();
}

// Disables slot moves and wrong clocks, because the checks read only the archive of kHomeShard and
// compare its timestamps with the simulator's time. StoreCopies checks archives during moves.
void prepare_for_archive(Plan& plan, Rng& rng) {
  plan.has_moves = false;
  plan.require_right_clocks();
  prepare_for_tool(plan, rng);
}

void prepare_for_bucket(Plan& plan, Rng& rng) {
  if (has_archive_in_bucket(plan)) return prepare_for_archive(plan, rng);
  prepare_for_tool(plan, rng);
}

}  // namespace

const Workload kBucketWorkload{.name = "bucket", .run = try_bucket, .prepare = prepare_for_bucket};
const Workload kBackupWorkload{.name = "backup", .run = try_backup, .prepare = prepare_for_tool};
const Workload kArchiveWorkload{.name = "archive",
                                .run = [](World& world) { ArchiveTrial(world).run(); },
                                .prepare = prepare_for_archive};

}  // namespace holdfast::sim
