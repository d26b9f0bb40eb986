#pragma once

#include <atomic>
#include <mutex>
#include <optional>
#include <vector>

#include "tools/import/evidence.hpp"
#include "tools/import/source_sizes.hpp"

namespace holdfast::tools::importing {

inline constexpr Attempts kUntilItServes{.patience = Attempts::kForever};

// State shared between an import's main task and the tasks that each replicate one master.
class FollowBoard {
 public:
  struct Report {
    // Set once the task has verified the master's first snapshot and is waiting for IMPORT BEGIN.
    std::optional<SourceInfo> verified = {};
    std::vector<NeededRoom> needed = {};  // what that snapshot needs at each shard
    bool is_streaming = false;
    std::uint64_t offset = 0;
    ReplicaLink::Lag lag = {};
  };
  struct Begun {
    ImportRecords records;  // the replies to IMPORT BEGIN
    Plan plan;
  };

  // `importer` is the main task's environment. That task is woken when it must act on a report.
  FollowBoard(Environment& importer, std::size_t masters)
      : importer_(importer), reports_(masters) {}

  void report(std::size_t master, Report report);
  std::vector<Report> reports();
  void begin(Begun begun);
  std::optional<Begun> begun();

  std::atomic<bool> is_switching = false;  // this process has begun a switch-over

 private:
  Environment& importer_;
  std::mutex mutex_;  // protects the members below
  std::vector<Report> reports_;
  std::optional<Begun> begun_;
};

// Copies one master and then applies its writes, retrying when the source or the target fails.
// `master` is an index into the import's list of masters. Exits only by an exception, which is
// ImportEnded on success.
[[noreturn]] void follow_master(Environment& environment, Source source, std::size_t master,
                                TargetShards::Layout shards, const Target& target,
                                const Options& options, FollowBoard& board);

}  // namespace holdfast::tools::importing
