#pragma once

#include <optional>
#include <string>

#include "tools/backup/archive_pace.hpp"
#include "tools/backup/archive_writer.hpp"

namespace holdfast::tools {

// A warning about a lasting condition, which is repeated at most once an hour.
class HourlyWarning {
 public:
  void show(Environment& environment, const std::string& text);

 private:
  Instant due_;
};

// Keeps an archive within --keep and --max-size, and waits while its disk or bucket is full.
// `cluster_ms` is a time that the cluster has reached, or zero.
class ArchiveSpace {
 public:
  ArchiveSpace(Environment& environment, ArchiveWriter& archive, const ArchivePace& pace)
      : environment_(environment), archive_(archive), pace_(pace) {}

  void show_limits();
  bool is_pruning_due() const;
  void prune(std::uint64_t cluster_ms);

  // Prunes after a write has found no room, and pauses. Files within --keep are never removed to
  // gain space. REQUIRES: the archive was reopened.
  void await_room(const Failure& full, std::uint64_t cluster_ms);
  void note_written();
  bool is_full() const { return full_since_.has_value(); }

 private:
  Duration keep() const { return std::chrono::milliseconds(archive_.head().keep_ms); }
  const char* place() const;

  Environment& environment_;
  ArchiveWriter& archive_;
  const ArchivePace& pace_;
  Instant prune_due_;
  std::optional<Instant> full_since_;
  HourlyWarning of_fullness_;
  HourlyWarning of_shorter_keep_;
  HourlyWarning of_small_limit_;
};

}  // namespace holdfast::tools
