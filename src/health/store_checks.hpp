#pragma once

#include "health/checks.hpp"

namespace holdfast::health {

// Returns false for a shard that waits for `holdfast shard add`, or was removed.
bool is_in_store(const Facts& facts);
// Whether this cluster is outside the store, but runs at the addresses where the store still
// expects one of its shards (other than shard 1).
bool awaits_replacement(const Facts& facts);
// Reports that a different cluster now runs at the addresses of `shard`.
Problem lost_shard(std::uint64_t shard);

// Warns if the failure of a single machine would cost a shard its quorum. Part of
// examine_cluster().
std::vector<Problem> examine_machines(const View& view);
// Checks the links between the shards, and the state of their slots. Part of judge().
std::vector<Problem> examine_store(const View& view);

// Describes the cross-slot requests seen so far, which a store with several shards would reject.
// Empty if there were none.
std::string spanning_requests(const View& view);
// Returns advice on how to avoid cross-slot requests. The arguments list examples of requests that
// can be split by slot, and of those that must be atomic; see kv::SpanningExamples.
std::string spanning_advice(std::string_view splittable, std::string_view atomic);

// Returns the facts of the member with the best knowledge of the store. Prefers the leader, then a
// caught-up member, then any member that knows of shards. Null if there is none.
const Facts* witness_of_store(const View& view);

}  // namespace holdfast::health
