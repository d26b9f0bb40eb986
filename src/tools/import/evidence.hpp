#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/import/source.hpp"
#include "tools/import/target_shards.hpp"

// Decides whether an import may delete the cluster's data. A supervisor may repeat a command line
// at any time, so --replace counts only for a source that the cluster does not remember. All else
// needs --start-over with the number of the cluster's last import, which a new one changes.
namespace holdfast::tools::importing {

// One shard's reply to IMPORT STATUS.
struct ImportRecord {
  struct Master {
    explicit Master(const Fields& status);
    // Returns the position of the newest data that the shard has of this master, if that is known.
    // During a copy, it has only a part of the data at this position.
    const Position& newest() const { return position.id.empty() ? snapshot : position; }

    std::string name;  // see SourceView::names()
    Position position;
    std::uint32_t database;
    // These two need has_memory.
    Position snapshot;
    DatabaseChoice databases;  // its source is known only together with `snapshot`
  };

  explicit ImportRecord(const Fields& status);
  explicit ImportRecord(Cluster& cluster, Attempts attempts = {})
      : ImportRecord(Fields::of_pairs(cluster.demand({"IMPORT", "STATUS"}, attempts))) {}

  bool is_active() const { return phase == "copying" || phase == "following"; }
  bool is_switched() const { return phase == "switched"; }
  // Whether the last import came from this source, or from one with the same history.
  bool is_of(const SourceView& source) const;
  // The same for any import that the cluster remembers.
  bool has_followed(const SourceView& source) const;
  // Throws Failure unless the source's masters have the slots with which the import has begun.
  void require_same_masters(const SourceView& source) const;
  // Throws Failure if a database is chosen that the import does not bring to the chosen place.
  void require_covers(const DatabaseChoice& chosen) const;
  // Returns the sentence that tells how to delete the data and copy anew.
  std::string how_to_start_over() const;

  std::string phase;
  std::string url;  // empty if the cluster remembers no import
  std::uint64_t number;
  std::vector<Master> masters;  // at least one
  // The rules in force have earlier_urls, IMPORT BEGIN … IF, and IMPORT STEP … SNAPSHOT.
  bool has_memory;
  Words earlier_urls;
};

// The records of all shards. That of the home shard comes first, and speaks for the store: this
// shard begins an import last, and ends it first.
using ImportRecords = std::vector<ImportRecord>;
// It asks the home shard last, so no other record is newer.
ImportRecords read_records(TargetShards& shards, Attempts attempts = {});
// Whether the store has no keys and no functions, or with a target database, no keys in that.
bool is_store_empty(TargetShards& shards, const DatabaseChoice& databases, Attempts attempts = {});

enum class Plan : std::uint8_t {
  kResume,
  kFill,  // the cluster must be empty
  kReplace,
  kNothing,  // the cluster has been switched over from this source
};

// Throws Failure if the cluster must not follow this source.
Plan plan_import(const ImportRecord& record, bool is_cluster_empty, const SourceView& source,
                 const Options& options);

// Throws Failure unless a snapshot of a master may replace its copy in an active import. That is so
// if it has all the writes that the shards have got. `has_moved` says that the source has named
// another master since they got them.
void require_same_history(const ImportRecords& records, std::size_t master, bool is_cluster_empty,
                          const Source& source, const SourceInfo& about, bool has_moved);

}  // namespace holdfast::tools::importing
