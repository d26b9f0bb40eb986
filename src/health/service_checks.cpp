#include "health/service_checks.hpp"

#include <fmt/format.h>

#include <map>

#include "base/address.hpp"
#include "health/busy.hpp"
#include "health/indexes.hpp"
#include "health/lost_writes.hpp"
#include "health/store_checks.hpp"
#include "health/text.hpp"

namespace holdfast::health {

namespace {

using Problems = std::vector<Problem>;

Problem restore_problem(const ObstacleFacts& facts) {
  return Problem::critical(
      "import",
      fmt::format("A backup is being restored, and clients get LOADING. Its last part came {} ago.",
                  time_text(facts.import_silent_ms)),
      "Wait for `holdfast restore`, and repeat it if it has ended. Or run `holdfast restore "
      "--abort`, which leaves the store empty.");
}

// Reports a running or stalled import. Members that are behind or cut off are ignored, because
// their import state is stale.
void check_import(const View& view, Problems& found) {
  const ObstacleFacts* newest = nullptr;
  for (const Member& member : view.members) {
    const Facts* facts = member.current();
    if (facts == nullptr || !facts->raft.is_caught_up) continue;
    const ObstacleFacts& own = facts->obstacles;
    if (own.import_source.empty()) continue;
    if (newest == nullptr || own.import_silent_ms < newest->import_silent_ms) newest = &own;
  }
  if (newest == nullptr) return;
  if (newest->is_restoring()) return found.push_back(restore_problem(*newest));
  const std::string text = fmt::format(
      "The cluster follows {}, and refuses all other writes with READONLY.", newest->import_source);
  if (newest->import_silent_ms < kImportSilentMsMax) {
    found.push_back(Problem::warning(
        "import", text,
        "When the clients are ready to move, run `holdfast import` with this source "
        "and --switch-over."));
    return;
  }
  found.push_back(Problem::critical(
      "import_stalled",
      fmt::format("{} The import has stalled for {}: its source is gone or is making a snapshot, "
                  "or `holdfast import` has ended.",
                  text, time_text(newest->import_silent_ms)),
      "Read the output of `holdfast import --follow`, and start it again if it has ended. Or run "
      "`holdfast import --end` to accept writes, without those that the source has had since."));
}

void check_shard_refusal(const View& view, Problems& found) {
  for (const Member& member : view.reporting()) {
    if (member.facts->obstacles.shard_refusal.empty()) continue;
    found.push_back(Problem::critical(
        "shard_stopped", "All requests are refused: " + member.facts->obstacles.shard_refusal,
        "Keep the data folders, and do what this error says. See \"A shard that has "
        "stopped serving\" in docs/disasters.md."));
    return;
  }
}

// Warns if a leftover shard of an earlier store still contacts this cluster's addresses. A member
// is skipped if it has stopped serving or awaits `holdfast shard replace`, because other checks
// report those cases.
void check_old_shard(const View& view, Problems& found) {
  for (const Member& member : view.members) {
    const Facts* facts = member.current();
    if (facts == nullptr || facts->obstacles.claiming_shard == 0 || awaits_replacement(*facts) ||
        !facts->obstacles.shard_refusal.empty())
      continue;
    found.push_back(Problem::warning(
        "old_shard",
        fmt::format("Shard {} of an earlier store at these addresses is running. It "
                    "may acknowledge writes that this store never gets.",
                    facts->obstacles.claiming_shard),
        "Shut its nodes down for good, and take them out of the clients' lists."));
    return;
  }
}

// A member that is behind or cut off is ignored, because it may see the wrong nodes as down.
void check_waiting_pops(const View& view, Problems& found) {
  const WaitingPops* most = nullptr;
  for (const Member& member : view.members) {
    const Facts* facts = member.current();
    if (facts == nullptr || !facts->raft.is_caught_up || !facts->raft.has_majority) continue;
    if (facts->waiting_pops.elements > (most == nullptr ? 0 : most->elements))
      most = &facts->waiting_pops;
  }
  if (most == nullptr) return;
  found.push_back(Problem::warning(
      "jobs_waiting",
      fmt::format("Jobs wait for {}, which went down while its clients were popping them. "
                  "Popped elements that wait: {}.",
                  most->nodes, most->elements),
      "Start that node again. If it is lost for good, replace it, or take it out with "
      "`holdfast member remove`."));
}

void check_pause(const Member& member, Problems& found) {
  const ObstacleFacts& obstacles = member.facts->obstacles;
  if (obstacles.paused_ms == 0) return;
  found.push_back({"paused", Problem::Severity::kCritical, member.id,
                   fmt::format("CLIENT PAUSE keeps {} at node {} waiting for another {}.",
                               obstacles.pauses_reads ? "all commands" : "all writes",
                               member.id.value(), time_text(obstacles.paused_ms)),
                   fmt::format("Send CLIENT UNPAUSE to {}.", member.address)});
}

void check_long_requests(const View& view, Problems& found) {
  for (const Member& member : view.reporting()) {
    if (member.facts->busy.empty()) continue;
    found.push_back(busy_problem(member.id, member.address, member.facts->busy));
  }
  for (const ScriptFacts& one : stopped_scripts(view)) {
    if (one.throttled_ms == 0) continue;
    found.push_back(Problem::warning(
        "runaway_script",
        fmt::format("Runs were stopped again and again, so {} is throttled for "
                    "another {}: only short calls succeed.",
                    script_text(one.script, one.user), time_text(one.throttled_ms)),
        "Correct the script, or stop its clients. SCRIPT SHOW or FUNCTION LIST "
        "WITHCODE has its source. If it is only long, raise max-work-ms. See \"An "
        "endless script\" in docs/scripts.md."));
  }
}

void check_addresses(const View& view, Problems& found) {
  std::map<std::string, std::vector<NodeId>> nodes;
  std::vector<NodeId> local;
  bool has_remote = false;
  for (const Member& member : view.members) {
    const auto address = Address::parse(member.address);
    if (!member.is_up || !address || address->is_wildcard()) continue;
    nodes[member.address].push_back(member.id);
    if (address->is_loopback()) local.push_back(member.id);
    has_remote = has_remote || !address->is_loopback();
  }
  const char* advice =
      "Set --advertise, or else --listen, to the address at which clients reach each node, and "
      "restart it.";
  for (const auto& [address, ids] : nodes) {
    if (ids.size() == 1) continue;
    found.push_back(Problem::warning(
        "address",
        fmt::format("Clients are told the same address, {}, for {}. So sentinels and "
                    "MOVED send them to the wrong node.",
                    address, nodes_text(ids)),
        advice));
  }
  if (!has_remote || local.empty()) return;
  found.push_back({"address", Problem::Severity::kWarning, local.size() == 1 ? local[0] : NodeId(),
                   fmt::format("Clients are told a loopback address for {}, which leads those on "
                               "other machines nowhere.",
                               nodes_text(local)),
                   advice});
}

void check_backups(const View& view, Problems& found) {
  const BackupFacts backup = newest_backup(view);
  if (backup.age_max_seconds != 0 && backup.age_seconds > backup.age_max_seconds) {
    found.push_back(Problem::warning(
        "backup",
        fmt::format("The last backup was saved {} ago.", time_text(1000 * backup.age_seconds)),
        "Run `holdfast backup`, and read the log of the job that should have. If this age is "
        "intended, raise backup-max-age on all nodes."));
  }
  const BackupFacts archive = newest_archive(view);
  if (archive.is_archive_failing()) {
    found.push_back(Problem::warning(
        "archive",
        archive.lacks_base()
            ? "The archive lacks a base backup, so no recent moment can be restored."
            : fmt::format(
                  "The archive ends {} ago, with log entry {}. No later moment can be restored.",
                  time_text(1000 * archive.lag_seconds), archive.archived_index),
        "Read the output of `holdfast backup --follow`, and start it again if it has ended. If "
        "the archive is given up, set archive-max-lag to 0 on all nodes."));
  }
}

// Returns the BackupFacts of the member that knows the newest backup or archive. `time` returns the
// timestamp to compare, such as saved_unix_ms. Ties go to the smallest `age`, which can differ
// because each member computes it by its own clock.
BackupFacts newest_by(const View& view, std::uint64_t (*time)(const BackupFacts&),
                      std::uint64_t BackupFacts::*age) {
  BackupFacts newest;
  for (const Member& member : view.reporting()) {
    const BackupFacts& own = member.facts->backups;
    if (time(own) > time(newest) || (time(own) == time(newest) && own.*age < newest.*age))
      newest = own;
  }
  return newest;
}

}  // namespace

std::vector<Problem> examine_service(const View& view) {
  Problems found;
  check_shard_refusal(view, found);
  check_old_shard(view, found);
  check_import(view, found);
  check_waiting_pops(view, found);
  for (const Member& member : view.reporting()) check_pause(member, found);
  check_long_requests(view, found);
  for (const Member& member : view.reporting()) {
    if (member.facts->disk.lost_writes.empty()) continue;
    found.push_back(lost_writes_at(member.id, member.facts->disk.lost_writes));
  }
  check_indexes(view, found);
  check_addresses(view, found);
  if (has_majority(view)) check_backups(view, found);  // a backup needs a majority
  return found;
}

std::vector<ScriptFacts> stopped_scripts(const View& view) {
  std::vector<ScriptFacts> all;
  for (const Member& member : view.reporting()) {
    for (const ScriptFacts& one : member.facts->stopped_scripts) add_script(one, all);
  }
  return all;
}

BackupFacts newest_backup(const View& view) {
  const auto time = [](const BackupFacts& facts) { return facts.saved_unix_ms; };
  return newest_by(view, time, &BackupFacts::age_seconds);
}

BackupFacts newest_archive(const View& view) {
  const auto time = [](const BackupFacts& facts) {
    return std::max(facts.archived_unix_ms, facts.on_time_unix_ms);
  };
  return newest_by(view, time, &BackupFacts::lag_seconds);
}

}  // namespace holdfast::health
