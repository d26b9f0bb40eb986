#pragma once

#include "toolsim/world.hpp"

// Each trial runs its tool again and again while the faults last, and once more afterwards, beside
// a node that hangs. It throws Monitor::Violation if the tool breaks a promise.
namespace holdfast::sim {

// A change of members that reports success is in force.
void try_members(World& world);
// After each line that `watch` prints, its reader has a state that the store has had, and in the
// end the present one.
void try_watch(World& world);
// A backup that reports success is durable, and has every write that was acknowledged before it
// began. One that fails leaves the backup before it.
void try_backup(World& world);
// Each moment that an archive offers can be restored, and has exactly the writes up to then.
void try_archive(World& world);
// The source of `import --follow` and the cluster never both take writes. No write of either side
// is lost or doubled, even if the commands are repeated later, and a source that restarts empty
// does not wipe the cluster.
void try_import(World& world);
// `holdfast shard add` makes a store of several clusters while they fail. Then clerks are
// linearizable while slots move and a shard leaves, no request in a session is executed at two
// shards, an acknowledged change of the catalog holds in all, subscribers miss no message of
// another shard, and in the end all shards agree. It has a world of its own.
RunResult try_shards(const Plan& plan, Observer* observer);
// The same promises as for try_import() hold for a source with up to three masters, which fail
// over, and a store with up to three shards. It has a world of its own.
RunResult try_cluster_import(const Plan& plan, Observer* observer);

// Runs a trial. Writes its violation, if there is one, and the totals of its events to `result`.
void run_and_record(const std::function<void()>& trial, const Events& events, RunResult& result);

}  // namespace holdfast::sim
