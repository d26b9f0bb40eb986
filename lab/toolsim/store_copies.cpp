#include "toolsim/store_copies.hpp"

#include <ranges>

#include "tools/backup/backup_parts.hpp"
#include "tools/backup/replay.hpp"
#include "tools/backup/store_moment.hpp"

namespace holdfast::sim {

namespace {

constexpr const char* kStoreBackup = "/backup";
constexpr const char* kStoreArchive = "/archive";

std::string describe_owners(const std::vector<kv::ShardState>& shards, const SlotSet& slots) {
  std::string text;
  for (const kv::ShardState& shard : shards) {
    const kv::SlotRange range = shard.slots.range_of(slots.spans().front().first);
    text += fmt::format("\nshard {} names shard {}, with epoch {}; its last handover was at {}",
                        shard.own.value(), range.owner.value(), range.epoch,
                        shard.slots.last_handover().time_ms);
  }
  return text;
}

// Returns an error message if two shards claim the same slot, or a shard lacks a slot that was
// handed over to it. Otherwise returns an empty string.
std::string find_wrong_owner(const std::vector<kv::ShardState>& shards) {
  std::vector<bool> is_owned(kSlotCount);
  for (const kv::ShardState& shard : shards) {
    for (const kv::SlotRange& range : shard.slots.ranges()) {
      for (std::size_t slot = range.first; range.owner == shard.own && slot <= range.last; ++slot) {
        if (is_owned[slot]) return "slot " + std::to_string(slot) + " has two owners";
        is_owned[slot] = true;
      }
    }
  }
  kv::SlotMap newest;
  for (const kv::ShardState& shard : shards) newest = newest.merged_with(shard.slots);
  for (const kv::ShardState& shard : shards) {
    SlotSet missing = newest.gained_since(shard.slots, shard.own);
    if (const auto& step = shard.moves.incoming; step && step->is_sealed)
      missing.remove(step->span);
    if (!missing.empty())
      return "no shard has the keys of the slots " + missing.text() +
             describe_owners(shards, missing);
  }
  return {};
}

// Returns each shard's state at the restore point `until`. Omits a shard whose archive does not
// cover that point.
std::vector<kv::ShardState> shards_at(tools::Environment& environment, const std::string& until) {
  tools::StoreArchive archive(environment, kStoreArchive);
  std::vector<tools::Cut> cuts;
  try {
    cuts = tools::find_moment(environment, archive, {.until = until});
  } catch (const tools::Failure&) {
    return {};  // the archive does not cover `until`
  }
  std::vector<kv::ShardState> states;
  for (const auto& [log, moment] : cuts) {
    if (log->archive.contains(moment))
      states.push_back(tools::replay_archive(environment, log->archive, moment).state().shards());
  }
  return states;
}

// Returns two restore points for each slot handover: a log position in the form SHARD/INDEX, as an
// operator would give it, and a time.
std::vector<std::string> moments_around(const std::vector<MoveMonitor::Release>& releases) {
  std::vector<std::string> moments;
  for (const MoveMonitor::Release& release : releases) {
    moments.push_back(fmt::format("{}/{}", release.shard.value(), release.index.next().value()));
    moments.push_back(tools::local_time_text(release.time_ms));
  }
  return moments;
}

}  // namespace

StoreCopies::StoreCopies(World& world)
    : world_(world), archiver_(world.tools().start([](auto& own, const auto& nodes) {
        return tools::keep_archive(own, nodes, {.dir = kStoreArchive});
      })) {}

void StoreCopies::back_up() {
  if (backup_ != nullptr && !backup_->has_ended()) return;
  check_backup();
  backup_ = &world_.tools().start(
      [](auto& own, const auto& nodes) {
        return tools::back_up_to_file(own, nodes, {.file = kStoreBackup});
      },
      nullptr, world_.any_shard());
}

void StoreCopies::back_up_around(const std::function<void()>& move) {
  constexpr int kSuspensions = 3;
  back_up();
  for (int count = 0; count < kSuspensions; ++count) {
    const Duration runs =
        world_.rng().mostly_low(Duration(), Duration(std::chrono::milliseconds(200)));
    if (world_.run_until([&] { return backup_->has_ended(); }, runs)) return;
    const Instant resumes = world_.events().now() + std::chrono::milliseconds(700);
    backup_->suspend_until(resumes);
    move();
    world_.run_for(std::max(resumes - world_.events().now(), Duration()));
    world_.counters().add("shards: backups suspended for a move");
  }
}

void StoreCopies::check_backup() {
  if (backup_ == nullptr || !backup_->has_succeeded()) return;
  const auto disk = backup_->disk_after_power_loss();
  const auto file = tools::or_throw(disk->open(kStoreBackup, storage::OpenMode::kRead));
  std::vector<kv::ShardState> states;
  for (const tools::BackupPart& part : tools::parts_of(*file, kStoreBackup))
    states.push_back(tools::load_backup(*part.file, part.name).state().shards());
  if (states.size() != states.front().groups.size())
    throw Monitor::Violation("a backup lacks a shard");
  if (const std::string fault = find_wrong_owner(states); !fault.empty())
    throw Monitor::Violation("in a backup, " + fault);
  world_.counters().add("shards: backups checked");
}

void StoreCopies::finish(std::vector<MoveMonitor::Release> releases) {
  constexpr std::size_t kReleasesMax = 3;
  world_.await([&] { return backup_ == nullptr || backup_->has_ended(); }, "a backup did not end");
  check_backup();
  if (archiver_.has_ended() && !archiver_.was_struck())
    throw Monitor::Violation("the archiver has ended by itself:\n" + archiver_.errors());
  archiver_.strike(ToolProcess::Blow::kInterrupt);
  world_.await([&] { return archiver_.has_ended(); }, "the archiver did not end");
  releases.erase(releases.begin(),
                 releases.end() - std::min<std::ptrdiff_t>(std::ssize(releases), kReleasesMax));
  const ToolProcess& check = world_.tools().start(
      [releases, &counters = world_.counters()](tools::Environment& own, const auto&) {
        for (const std::string& moment : moments_around(releases)) {
          const auto states = shards_at(own, moment);
          if (const std::string fault = find_wrong_owner(states); !fault.empty())
            throw tools::Failure(fault);
          if (states.size() > 1) counters.add("shards: moments of an archive checked");
        }
        return 0;
      },
      archiver_.copy_of_disk());
  world_.await([&] { return check.has_ended(); }, "a restore did not end");
  if (!check.has_succeeded())
    throw Monitor::Violation("at a moment of the archive:\n" + check.errors());
}

}  // namespace holdfast::sim
