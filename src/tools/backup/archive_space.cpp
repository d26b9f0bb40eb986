#include "tools/backup/archive_space.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tools/bucket/path.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {

void HourlyWarning::show(Environment& environment, const std::string& text) {
  if (environment.now() < due_) return;
  due_ = environment.now() + std::chrono::hours(1);
  environment.notice(text);
}

void ArchiveSpace::show_limits() {
  const std::uint64_t limit = archive_.head().bytes_max;
  environment_.notice(fmt::format("{} keeps the last {}{}", archive_.dir(), time_as_text(keep()),
                                  limit == 0 ? "" : ", in at most " + size_as_text(limit)));
}

bool ArchiveSpace::is_pruning_due() const {
  return archive_.needs_pruning() || environment_.now() >= prune_due_;
}

void ArchiveSpace::prune(std::uint64_t cluster_ms) {
  const ArchiveWriter::SizeState size_state =
      archive_.prune(environment_.unix_ms(), cluster_ms, is_full());
  prune_due_ = environment_.now() + std::min(pace_.prune_interval, keep() / 4);
  const std::string limit = "--max-size " + size_as_text(archive_.head().bytes_max);
  if (size_state == ArchiveWriter::SizeState::kShortensKeep) {
    of_shorter_keep_.show(environment_,
                          fmt::format("{} shortens --keep {}; the archive now {}", limit,
                                      time_as_text(keep()), archive_.read().describe()));
  } else if (size_state == ArchiveWriter::SizeState::kTooSmall) {
    of_small_limit_.show(
        environment_,
        limit +
            " shortens --keep to the time since the newest base backup. The archive may "
            "exceed the limit, which is too small for two base backups and a log");
  }
}

void ArchiveSpace::await_room(const Failure& full, std::uint64_t cluster_ms) {
  const Instant since = full_since_.emplace(full_since_.value_or(environment_.now()));
  prune(cluster_ms);
  of_fullness_.show(
      environment_,
      fmt::format("the {} is full ({}). The archive falls behind until there is room: free "
                  "some space, or start again with a shorter --keep, or with --max-size",
                  place(), full.what()));
  const Duration pause = (environment_.now() - since) / 10;
  environment_.pause(std::clamp<Duration>(pause, std::chrono::seconds(1), pace_.full_pause_max));
}

void ArchiveSpace::note_written() {
  if (!std::exchange(full_since_, std::nullopt)) return;
  environment_.notice(fmt::format("the {} has room again", place()));
  of_fullness_ = {};
}

const char* ArchiveSpace::place() const {
  return bucket::is_url(archive_.dir()) ? "bucket" : "disk";
}

}  // namespace holdfast::tools
