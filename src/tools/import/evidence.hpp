#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/import/source.hpp"
#include "tools/import/target_shards.hpp"

// Decides whether an import may delete the target's data. A supervisor such as systemd may rerun a
// command at any time, and the rerun must not delete the data again. So each flag works only once:
// - --replace applies only to a source that is new to the target.
// - --start-over, for a known source, needs the last import's number, which each import changes.
namespace holdfast::tools::importing {

// One shard's reply to IMPORT STATUS.
struct ImportRecord {
  struct Master {
    explicit Master(const Fields& status);
    // Returns the replication position of the newest data that the shard has from this master, if
    // known. During a copy, this is the position of the partly loaded snapshot.
    const Position& newest() const { return position.id.empty() ? snapshot : position; }

    std::string name;  // as given to IMPORT BEGIN; empty if the source is a single server
    Position position;
    std::uint32_t database;
    Position snapshot;
    DatabaseChoice databases;  // `databases.source` is valid only if `snapshot` is set
  };

  explicit ImportRecord(const Fields& status);
  explicit ImportRecord(Cluster& cluster, Attempts attempts = {})
      : ImportRecord(Fields::of_pairs(cluster.demand({"IMPORT", "STATUS"}, attempts))) {}

  bool is_active() const { return phase == "copying" || phase == "following"; }
  bool is_switched() const { return phase == "switched"; }
  // Whether the last import came from this source, judged by its URL or its replication id.
  bool is_of(const SourceView& source) const;
  // Like is_of(), but also checks the URLs of earlier imports.
  bool has_followed(const SourceView& source) const;
  // Throws Failure if the source's masters or their slots have changed since the import began.
  void require_same_masters(const SourceView& source) const;
  // Throws Failure if the recorded import omits the database `chosen.source`, or copies it to a
  // different target database than `chosen` does.
  void require_covers(const DatabaseChoice& chosen) const;
  // Returns the sentence that tells how to delete the data and copy anew.
  std::string how_to_start_over() const;

  std::string phase;
  std::string url;  // empty if the target remembers no import
  std::uint64_t number;
  std::vector<Master> masters;  // at least one
  Words earlier_urls;
};

// The records of all shards, starting with shard 1, the home shard. That shard's record is
// authoritative for the store, because an import begins there last and ends there first.
using ImportRecords = std::vector<ImportRecord>;
// Reads all shards' records. Shard 1 is asked last, so that its authoritative record is not older
// than the others.
ImportRecords read_records(TargetShards& shards, Attempts attempts = {});
// Whether the store has no keys, indexes or functions. If a target database is chosen, only the
// keys and indexes in that database count.
bool is_store_empty(TargetShards& shards, const DatabaseChoice& databases, Attempts attempts = {});

enum class Plan : std::uint8_t {
  kResume,
  kFill,  // copy the source into an empty target
  kReplace,
  kNothing,  // the import from this source has already ended with a switch-over
};

// Decides what --follow does with the target's data. Throws Failure if the target must not import
// from this source.
Plan plan_import(const ImportRecord& record, bool is_cluster_empty, const SourceView& source,
                 const Options& options);

// Checks that a new snapshot of `master` may replace the data copied so far. Throws Failure if the
// master has lost writes that the shards have received, unless a failover explains the loss.
// `has_moved` means that the source has failed over to another server since those writes.
void require_same_history(const ImportRecords& records, std::size_t master, bool is_cluster_empty,
                          const Source& source, const SourceInfo& about, bool has_moved);

}  // namespace holdfast::tools::importing
