#include "health/serving.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>

#include "health/store_checks.hpp"
#include "health/text.hpp"

namespace holdfast::health {

namespace {

std::string standstill_of(const Facts& facts) {
  const ObstacleFacts& obstacles = facts.obstacles;
  if (facts.is_stopping) return "this node is stopping";
  if (!obstacles.wrong_data.empty()) return obstacles.wrong_data;
  if (obstacles.asks_shards) return "this node asks the other shards whether it may serve";
  if (!obstacles.shard_refusal.empty()) return obstacles.shard_refusal;
  if (awaits_replacement(facts)) return "the store expects another cluster as this shard";
  if (obstacles.is_restoring()) return "a backup is being restored";
  if (obstacles.pauses_reads) return "CLIENT PAUSE holds all commands";
  return {};
}

std::string refusal_of_writes(const Facts& facts) {
  const ObstacleFacts& obstacles = facts.obstacles;
  if (obstacles.paused_ms != 0) return "CLIENT PAUSE holds all writes";
  if (obstacles.import_source.empty()) return facts.disk.write_refusal;
  return "the cluster follows a Redis, and refuses other writers";
}

std::string trouble_of(const DiskFacts& disk) {
  if (!disk.lost_files.empty()) return "files of the data folder are gone";
  return disk.is_full ? "the disk is full" : "";
}

Condition rebuilding_condition(const Facts& facts) {
  return {"indexes", "this node " + rebuilding_text(facts.indexes), true};
}

// A halted node without peers goes on answering reads of its other keys.
Condition caught_up_condition(const View& view, const Facts& facts) {
  const TieringFacts& tiering = facts.tiering;
  if (facts.raft.is_caught_up) return {"caught_up", ""};
  if (tiering.halted_at != 0) {
    return {"caught_up",
            fmt::format("it has halted at log entry {}, which needs a damaged cold value",
                        tiering.halted_at),
            view.members.size() == 1};
  }
  if (tiering.is_stalled)
    return {"caught_up", "it applies no log entries, because it can't move values to its disk"};
  return {"caught_up", behind_text(facts.raft)};
}

std::vector<Condition> conditions_of(const View& view, const Facts& facts) {
  const char* no_majority = view.cluster == 0 ? "this node belongs to no cluster yet"
                                              : "this node can't reach a majority with a leader";
  std::vector<Condition> all{{"running", standstill_of(facts)},
                             {"majority", facts.raft.has_majority ? "" : no_majority},
                             caught_up_condition(view, facts),
                             {"disk", trouble_of(facts.disk), true}};
  // Programs may compare a ready node's response with a fixed text. To keep that text unchanged,
  // the remaining conditions are listed only if they fail.
  if (!facts.disk.read_refusal.empty()) all.push_back({"reads", facts.disk.read_refusal});
  if (std::string refusal = refusal_of_writes(facts); !refusal.empty() && is_ready(all))
    all.push_back({"writes", std::move(refusal), true});
  if (facts.indexes.is_rebuilding) all.push_back(rebuilding_condition(facts));
  return all;
}

// Whether clients can run searches at this member. A member that is waiting to shut down does not
// count, because the load balancer no longer sends it clients.
bool can_search(const View& view, const Member& member) {
  const Facts* facts = member.current();
  return facts != nullptr && !facts->indexes.is_rebuilding &&
         facts->indexes.without_memory.empty() && !facts->waits_to_stop &&
         refusal_at(view, *facts).empty();
}

}  // namespace

std::vector<Condition> readiness(const View& view) {
  return conditions_of(view, view.own());
}

// Returns the conditions under which a load balancer should send clients to this node.
//
// Unlike in readiness(), serving reads is enough. Otherwise full disks on all nodes would lock out
// the readers, and the clients that could free space.
//
// Rebuilding search indexes counts as a failure only if another member can search. After a restart
// of the whole cluster all nodes rebuild, and ordinary keys must still be served.
std::vector<Condition> readiness_for_clients(const View& view) {
  std::vector<Condition> conditions = readiness(view);
  std::erase_if(conditions, std::mem_fn(&Condition::spares_reads));
  if (view.own().indexes.is_rebuilding &&
      std::ranges::any_of(view.members, [&](const Member& one) { return can_search(view, one); }))
    conditions.push_back(rebuilding_condition(view.own()));
  // A shard that is not part of the store fails /servez, so that a load balancer in front of all
  // shards sends it no clients. /readyz omits this condition, because a new shard must become ready
  // before `holdfast shard add` is run.
  if (!is_in_store(view.own()))
    conditions.push_back({"store", "this shard was not added to its store, or was removed"});
  return conditions;
}

bool is_ready(const std::vector<Condition>& conditions) {
  return std::ranges::all_of(conditions, [](const Condition& one) { return one.failure.empty(); });
}

std::string refusal_at(const View& view, const Facts& member) {
  for (const Condition& condition : conditions_of(view, member)) {
    if (!condition.failure.empty() && !condition.spares_reads) return condition.failure;
  }
  return {};
}

bool serves(const View& view) {
  return std::ranges::any_of(view.reporting(), [&](const Member& member) {
    return refusal_at(view, *member.facts).empty();
  });
}

std::string behind_text(const RaftFacts& raft) {
  if (raft.snapshot_total_bytes != 0) {
    return fmt::format("it has received {} of a snapshot of {}",
                       size_text(raft.snapshot_received_bytes),
                       size_text(raft.snapshot_total_bytes));
  }
  if (raft.lag_entries == 0) return "it has not caught up with a leader yet";
  return fmt::format("it has yet to apply {} log entries, the oldest for {}", raft.lag_entries,
                     time_text(raft.behind_ms));
}

std::string rebuilding_text(const IndexFacts& indexes) {
  if (indexes.percent == 100 && indexes.backlog > 0) {
    return fmt::format("is catching up with a backlog of {} keys in its search indexes",
                       indexes.backlog);
  }
  return fmt::format("is rebuilding its search indexes, and has done {} %", indexes.percent);
}

}  // namespace holdfast::health
