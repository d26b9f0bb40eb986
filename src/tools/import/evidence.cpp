#include "tools/import/evidence.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/planted.hpp"

namespace holdfast::tools::importing {
namespace {

// The stream continues only the databases that the snapshot has brought.
void require_same_databases(const ImportRecord& record, const Options& options) {
  if (record.snapshot.id.empty() || record.only_database == options.source_database) return;
  throw Failure(fmt::format(
      "this import has begun {}, and can go on only in that way, so nothing was changed. {}",
      record.only_database ? fmt::format("with --source-database {}", *record.only_database)
                           : "without --source-database",
      record.how_to_start_over()));
}

}  // namespace

ImportRecord::ImportRecord(const Fields& status)
    : phase(status.text("phase")),
      url(status.text("source")),
      number(status.number("owner")),
      position{status.text("replication-id"), status.number("offset")},
      has_memory(status.fields.contains("earlier-sources")),
      snapshot{status.text("snapshot-id"), status.number("snapshot-offset")},
      only_database(status.maybe_number("only-database")) {
  if (!has_memory) return;
  for (const resp::Value& item : items_in(status.fields.at("earlier-sources"))) {
    earlier_urls.push_back(text_in(item));
  }
}

bool ImportRecord::is_of(const Source& source, const SourceInfo& about) const {
  return url == source.url() || about.has_history(newest().id);
}

bool ImportRecord::has_followed(const Source& source, const SourceInfo& about) const {
  return is_of(source, about) || std::ranges::count(earlier_urls, source.url()) > 0;
}

std::string ImportRecord::how_to_start_over() const {
  return fmt::format("`--follow --start-over {}` deletes the cluster's data, and copies anew",
                     number);
}

Plan plan_import(const ImportRecord& record, bool is_cluster_empty, const Source& source,
                 const SourceInfo& about, const Options& options) {
  const bool remembers = !record.url.empty();
  if (remembers && options.starts_over == record.number) return Plan::kReplace;
  if (record.is_active() && record.is_of(source, about)) {
    require_same_databases(record, options);
    return Plan::kResume;
  }
  if (planted(Bug::kReplaceAfterSwitchOver) && options.replaces) return Plan::kReplace;
  const auto refusal = [&](const std::string& reason) {
    return Failure(reason + ", so nothing was changed. " + record.how_to_start_over());
  };
  // A saved fence gives away a source that has come back with another address and history.
  if (record.has_followed(source, about) || (remembers && about.is_fenced == true)) {
    // An empty cluster may only have run out of work. But somebody has ended a trial if the same
    // process of the source takes writes again.
    const bool is_reopened = about.is_fenced == false && about.position().id == record.position.id;
    if (is_cluster_empty && (record.is_switched() ? is_reopened : !record.is_active())) {
      return Plan::kFill;
    }
    if (record.is_switched()) return Plan::kNothing;
    throw refusal("the cluster has copied this server before, and may have newer data");
  }
  if (options.replaces && !(remembers && about.is_empty)) return Plan::kReplace;
  if (is_cluster_empty && !record.is_active()) return Plan::kFill;
  if (options.replaces) {
    throw refusal("the source is empty, and the cluster has the data of " + record.url);
  }
  throw Failure(record.is_active()
                    ? "the cluster follows " + record.url +
                          ". Add --replace to delete its data and follow this server instead"
                    : "the cluster has keys or functions, and following begins by deleting them. "
                      "Add --replace if that is what you want");
}

void require_same_history(const ImportRecord& record, bool is_cluster_empty, const Source& source,
                          const SourceInfo& about, bool has_moved) {
  if (record.position.id.empty() && is_cluster_empty) return;
  // A copy has no known position before its first step, and under older rules.
  const Position& stored = record.newest();
  if (stored.id.empty()
          ? !about.is_empty
          : stored.id == about.position().id && stored.offset <= about.position().offset) {
    return;
  }
  if (stored.id == about.position().id && about.is_replica()) {
    throw LinkLost("the source is a replica that has not got as far as the cluster yet");
  }
  if (stored.id != about.position().id && about.has_history(stored.id)) {
    // The old history ends before this offset. The applications go on with a replica that the
    // sentinels have promoted, even if it lacks the last writes. Unlike a server that has loaded a
    // file, such a replica has a backlog from the old history, until new writes displace it.
    const std::uint64_t fork = about.info.number("second_repl_offset");
    const bool was_replica =
        has_moved || about.info.number("repl_backlog_first_byte_offset") < fork;
    if (stored.offset < fork || (source.has_sentinel() && was_replica)) return;
  }
  throw Failure(fmt::format(
      "the source {}, so the cluster keeps its {}, which may be the only one. {}",
      about.is_empty                 ? "has come back empty"
      : about.has_history(stored.id) ? "has lost its last writes"
                                     : "has another history, as after a restart or after "
                                       "repl-backlog-ttl without a replica",
      record.position.id.empty() ? "unfinished copy" : "copy", record.how_to_start_over()));
}

}  // namespace holdfast::tools::importing
