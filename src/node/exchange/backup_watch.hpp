#pragma once

#include "health/facts.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Tracks when the cluster last served a complete backup, and how far the log is archived. Any node
// may serve backups and archivers, so each adopts the newest times from its peers' health reports.
// Each node saves the times in its data folder. They are not written to the Raft log, because each
// such entry would have to be archived in turn.
class BackupWatch {
 public:
  explicit BackupWatch(Context& node) : node_(node) {}

  void backup_saved() { saved_ms_ = node_.unix_ms(); }
  // Notes that an archiver has asked for entries from `first` on, and so has stored earlier ones.
  void entries_asked(Index first);
  // Adopts newer times from the other members, and saves them to disk. To be called regularly.
  void exchange();
  health::BackupFacts facts() const;

 private:
  struct Mark {
    Index index;
    std::uint64_t unix_ms = 0;  // when `index` was the commit index
  };

  void adopt(std::uint64_t saved_ms, Mark archived);
  void read_record();

  Context& node_;
  std::uint64_t saved_ms_ = 0;
  Mark archived_;
  // An earlier commit index. Once an archiver has stored the entries up to awaited_.index, the
  // archive is complete up to awaited_.unix_ms.
  Mark awaited_;
  bool has_read_record_ = false;
  // The values of saved_ms_ and archived_.unix_ms that were last written to the data folder.
  std::uint64_t kept_saved_ms_ = 0;
  std::uint64_t kept_archived_ms_ = 0;
};

}  // namespace holdfast::node
