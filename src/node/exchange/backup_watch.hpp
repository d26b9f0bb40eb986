#pragma once

#include <array>

#include "health/facts.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Tracks when the cluster last served a complete backup, and what an archive can restore. Any node
// may serve backups and archivers, so each adopts the newest times from its peers' health reports.
// Each node saves the times in its data folder. They are not written to the Raft log, because each
// such entry would have to be archived in turn.
class BackupWatch {
 public:
  explicit BackupWatch(Context& node) : node_(node) {}

  void backup_saved() { saved_ms_ = node_.unix_ms(); }
  // Notes what an archiver's request says about its archive.
  void entries_asked(const replica::EntriesRequest& request);
  // Notes that the store has an archive, so that this shard fails if no archiver ever reaches it.
  void expect_archive() { note_missing_base(0); }
  bool watches_archive() const;
  // Adopts newer times from the other members, and saves them to disk. To be called regularly.
  void exchange();
  health::BackupFacts facts() const;

 private:
  struct Mark {
    Index index;
    std::uint64_t unix_ms = 0;  // when `index` was the commit index
  };

  // health::BackupFacts explains the fields. Of two values, the greater one is the newer one.
  struct Standing {
    std::uint64_t on_time_ms = 0;
    std::uint64_t base_attempts = 0;
    std::uint64_t base_attempt_id = 0;

    auto operator<=>(const Standing&) const = default;
  };

  void note_missing_base(std::uint64_t attempt_id);
  void adopt(std::uint64_t saved_ms, Mark archived);
  void adopt(Standing standing);
  void read_record();

  Context& node_;
  std::uint64_t saved_ms_ = 0;
  Mark archived_;
  Standing standing_;
  // An earlier commit index. Once an archiver has stored the entries up to awaited_.index, the
  // archive is complete up to awaited_.unix_ms.
  Mark awaited_;
  bool has_read_record_ = false;
  // The record in the data folder is written again only when these rounded values change.
  std::array<std::uint64_t, 4> kept_{};
};

}  // namespace holdfast::node
