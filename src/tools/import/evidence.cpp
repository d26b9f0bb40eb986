#include "tools/import/evidence.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

namespace holdfast::tools::importing {
namespace {

// Throws unless a resumed import chooses the same databases as its first run, because only those
// were copied from the snapshot.
void require_same_databases(const ImportRecord& record, const Options& options) {
  for (const ImportRecord::Master& master : record.masters) {
    if (master.databases.target == options.databases.target &&
        (master.snapshot.id.empty() || master.databases.source == options.databases.source))
      continue;
    throw Failure(fmt::format(
        "this import has begun {}, and can go on only in that way, so nothing was changed. {}",
        master.databases.text(), record.how_to_start_over()));
  }
}

// Whether `fits` holds for any pair of a master in `record` and a current master of `source`.
template <class Fits>
bool has_fitting_master(const ImportRecord& record, const SourceView& source, const Fits& fits) {
  return std::ranges::any_of(record.masters, [&](const ImportRecord::Master& recorded) {
    return std::ranges::any_of(source.masters,
                               [&](const auto& present) { return fits(recorded, present.about); });
  });
}

// Whether a master's new snapshot may replace the data that one shard has imported from that
// master. `stored` is the position that the shard has reached. Returns false if the master has lost
// that data, as after a restart.
bool may_replace_copy(const Position& stored, const Source& source, const SourceInfo& about,
                      bool has_moved) {
  // Without a stored position, nothing was copied yet, but the target may have its earlier data. A
  // single server that is empty must not replace that data. One of several masters may be empty.
  if (stored.id.empty()) return !about.is_empty || !source.slots().empty();
  if (about.has_passed(stored)) return true;
  if (stored.id == about.position().id) {
    if (!about.is_replica()) return false;
    throw LinkLost("the source is a replica that has not got as far as the cluster yet");
  }
  // The source lacks some writes that the target has copied. There are two possible causes:
  // - The source is a promoted replica. Accept it, because the applications now use it too.
  // - The source has restarted from a file. Reject it.
  //
  // A promoted replica's replication backlog begins before the offset at which its replication id
  // changed (second_repl_offset), at least until new writes push the old part out.
  const bool was_replica = has_moved || about.info.number("repl_backlog_first_byte_offset") <
                                            about.info.number("second_repl_offset");
  return about.has_history(stored.id) && source.has_failovers() && was_replica;
}

}  // namespace

ImportRecord::Master::Master(const Fields& status)
    : name(status.text("name")),
      position{status.text("replication-id"), status.number("offset")},
      database(static_cast<std::uint32_t>(status.number("database"))),
      snapshot{status.text("snapshot-id"), status.number("snapshot-offset")},
      databases{database_named(status.text("only-database")),
                database_named(status.text("into-database"))} {}

ImportRecord::ImportRecord(const Fields& status)
    : phase(status.text("phase")), url(status.text("source")), number(status.number("owner")) {
  for (const resp::Value& row : status.items("masters"))
    masters.emplace_back(Fields::of_pairs(row));
  if (masters.empty()) masters.emplace_back(status);
  for (const resp::Value& item : status.items("earlier-sources"))
    earlier_urls.push_back(text_in(item));
}

bool ImportRecord::is_of(const SourceView& source) const {
  return url == source.url ||
         has_fitting_master(*this, source, [](const Master& recorded, const SourceInfo& about) {
           return about.has_history(recorded.newest().id);
         });
}

bool ImportRecord::has_followed(const SourceView& source) const {
  return is_of(source) || std::ranges::count(earlier_urls, source.url) > 0;
}

void ImportRecord::require_same_masters(const SourceView& source) const {
  if (std::ranges::equal(masters, source.names(), {}, &Master::name)) return;
  throw Failure(
      fmt::format("the cluster follows {}, and {} has other masters or slots than when the "
                  "import began. An import can't follow moved slots, so nothing was changed. {}",
                  url, source.url == url ? "that source" : source.url, how_to_start_over()));
}

void ImportRecord::require_covers(const DatabaseChoice& chosen) const {
  if (!chosen.source) return;
  const std::uint32_t wanted = *chosen.source;
  for (const Master& master : masters) {
    const DatabaseChoice& taken = master.databases;
    if (master.snapshot.id.empty() || (taken.source.value_or(wanted) == wanted &&
                                       taken.target_of(wanted) == chosen.target_of(wanted)))
      continue;
    throw Failure(fmt::format("the import from {} has begun {}, and not {}, so nothing was changed",
                              url, taken.text(), chosen.text()));
  }
}

std::string ImportRecord::how_to_start_over() const {
  return fmt::format("`--follow --start-over {}` deletes the cluster's data, and copies anew",
                     number);
}

ImportRecords read_records(TargetShards& shards, Attempts attempts) {
  ImportRecords records;
  for (Cluster& shard : std::views::reverse(shards)) records.emplace_back(shard, attempts);
  std::ranges::reverse(records);
  return records;
}

bool is_store_empty(TargetShards& shards, const DatabaseChoice& databases, Attempts attempts) {
  return std::ranges::all_of(shards, [&](Cluster& shard) {
    return shard.run(attempts, [&](Cluster::Node& node) {
      return !has_keys(node.link, databases.target) &&
             (databases.target || items_in(node.link.call({"FUNCTION", "LIST"})).empty()) &&
             ask_for_indexes(node.link, databases.target).defined.empty();
    });
  });
}

Plan plan_import(const ImportRecord& record, bool is_cluster_empty, const SourceView& source,
                 const Options& options) {
  const bool remembers = !record.url.empty();
  if (remembers && options.starts_over == record.number) return Plan::kReplace;
  if (record.is_active() && record.is_of(source)) {
    record.require_same_masters(source);
    require_same_databases(record, options);
    return Plan::kResume;
  }
  const auto refusal = [&](const std::string& reason) {
    return Failure(reason + ", so nothing was changed. " + record.how_to_start_over());
  };
  // Check whether the target has imported from this source before. A switch-over leaves its source
  // read-only ("fenced"). So any fenced source is assumed to be the earlier one, whatever its
  // address and replication id.
  const auto is_fenced = [](const auto& master) { return master.about.is_fenced == true; };
  if (record.has_followed(source) ||
      (remembers && std::ranges::any_of(source.masters, is_fenced))) {
    // After a switch-over, even an empty target may be in use, for example as a drained queue. So
    // import again only if the user has undone the switch-over (`is_reopened`): the source accepts
    // writes again, and still has the same replication id.
    const bool is_reopened =
        has_fitting_master(record, source, [](const auto& recorded, const SourceInfo& about) {
          return about.is_fenced == false && about.position().id == recorded.position.id;
        });
    if (is_cluster_empty && (record.is_switched() ? is_reopened : !record.is_active())) {
      return Plan::kFill;
    }
    if (record.is_switched()) return Plan::kNothing;
    throw refusal("the cluster has copied this server before, and may have newer data");
  }
  if (options.replaces && !(remembers && source.is_empty())) return Plan::kReplace;
  if (is_cluster_empty && !record.is_active()) return Plan::kFill;
  if (options.replaces) {
    throw refusal("the source is empty, and the cluster has the data of " + record.url);
  }
  if (options.databases.target && !record.is_active()) {
    throw Failure(fmt::format(
        "database {} of the cluster has keys, and following begins by deleting them. Add --replace "
        "if that is what you want",
        *options.databases.target));
  }
  throw Failure(record.is_active()
                    ? "the cluster follows " + record.url +
                          ". Add --replace to delete its data and follow this server instead"
                    : "the cluster has keys or functions, and following begins by deleting them. "
                      "Add --replace if that is what you want");
}

// Throws if the master has lost data that a shard has imported from it. While a snapshot is being
// copied, only the home shard's stored position is checked. The other shards may still have their
// positions from the previous copy.
void require_same_history(const ImportRecords& records, std::size_t master, bool is_cluster_empty,
                          const Source& source, const SourceInfo& about, bool has_moved) {
  const bool is_copying = records.front().masters.at(master).position.id.empty();
  if (is_copying && is_cluster_empty) return;
  for (const ImportRecord& record : std::span(records).first(is_copying ? 1 : records.size())) {
    const Position& stored = record.masters.at(master).newest();
    if (may_replace_copy(stored, source, about, has_moved)) continue;
    throw Failure(fmt::format(
        "the source{} {}, so the cluster keeps its {}, which may be the only one. {}",
        source.slots().empty() ? "" : "'s master of the " + source.label(),
        about.is_empty                 ? "has come back empty"
        : about.has_history(stored.id) ? "has lost its last writes"
                                       : "has another history, as after a restart or after "
                                         "repl-backlog-ttl without a replica",
        is_copying ? "unfinished copy" : "copy", records.front().how_to_start_over()));
  }
}

}  // namespace holdfast::tools::importing
