#pragma once

#include "health/facts.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Knows when the cluster has last served a whole backup, and how far an archive has come. Any node
// may serve these, so each takes the newest times from the facts of the others. The times are no
// replicated state, because an archiver would then write to the log that it follows. Each node
// keeps them in its data folder instead.
class BackupWatch {
 public:
  explicit BackupWatch(Context& node) : node_(node) {}

  void backup_saved() { saved_ms_ = node_.unix_ms(); }
  // An archiver asks for the entries from `first` on, so it has stored the earlier ones.
  void entries_asked(Index first);
  // Takes the times of the other members, and keeps the result. To be called regularly.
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
  Mark awaited_;  // the next one that the archiver at this node will reach
  bool has_read_record_ = false;
  // These are the times in the record.
  std::uint64_t kept_saved_ms_ = 0;
  std::uint64_t kept_archived_ms_ = 0;
};

}  // namespace holdfast::node
