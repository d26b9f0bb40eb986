#pragma once

#include <cstdint>
#include <string>

#include "tools/import/import.hpp"
#include "tools/import/source.hpp"

// Decides whether an import may delete the cluster's data. A supervisor may repeat a command line
// at any time, so --replace counts only for a source that the cluster does not remember. All else
// needs --start-over with the number of the cluster's last import, which a new one changes.
namespace holdfast::tools::importing {

// The reply to IMPORT STATUS.
struct ImportRecord {
  explicit ImportRecord(const Fields& status);
  explicit ImportRecord(Cluster& cluster, Attempts attempts = {})
      : ImportRecord(Fields::of_pairs(cluster.demand({"IMPORT", "STATUS"}, attempts))) {}

  bool is_active() const { return phase == "copying" || phase == "following"; }
  bool is_switched() const { return phase == "switched"; }
  // Returns the position of the newest data that the cluster has of the source, if that is known.
  // During a copy, it has only a part of the data at this position.
  const Position& newest() const { return position.id.empty() ? snapshot : position; }
  // Whether the last import came from this server, or from one with the same history.
  bool is_of(const Source& source, const SourceInfo& about) const;
  // The same for any import that the cluster remembers.
  bool has_followed(const Source& source, const SourceInfo& about) const;
  // Returns the sentence that tells how to delete the data and copy anew.
  std::string how_to_start_over() const;

  std::string phase;
  std::string url;  // empty if the cluster remembers no import
  std::uint64_t number;
  Position position;
  // The rules in force have the fields below, IMPORT BEGIN … IF, and IMPORT STEP … SNAPSHOT.
  bool has_memory;
  Words earlier_urls;
  Position snapshot;
  std::optional<std::uint64_t> only_database;  // known only together with `snapshot`
};

enum class Plan : std::uint8_t {
  kResume,
  kFill,  // the cluster must be empty
  kReplace,
  kNothing,  // the cluster has been switched over from this source
};

// Throws Failure if the cluster must not follow this source.
Plan plan_import(const ImportRecord& record, bool is_cluster_empty, const Source& source,
                 const SourceInfo& about, const Options& options);

// Throws Failure unless a snapshot of the source may replace the copy of an active import. That is
// so if the source has all the writes that the cluster has got. `has_moved` says that the sentinels
// have named another master since the cluster got them.
void require_same_history(const ImportRecord& record, bool is_cluster_empty, const Source& source,
                          const SourceInfo& about, bool has_moved);

}  // namespace holdfast::tools::importing
