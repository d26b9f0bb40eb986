#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "health/facts.hpp"

// Answers the question "would a request be served here now?". The HTTP probes, a store's reported
// state, the exit code of `holdfast status`, the status page and the alerts all use this answer. So
// a new reason to refuse or delay requests needs only a line in conditions_of().
namespace holdfast::health {

// A condition that a node must meet to serve requests.
struct Condition {
  std::string_view name;
  std::string failure;        // empty if the condition is met
  bool spares_reads = false;  // a failure concerns only writes or searches
};

// Returns the conditions of /readyz for the node whose view this is.
// REQUIRES: view.observer is not zero.
std::vector<Condition> readiness(const View& view);
// Like readiness(), but for /servez, which tells a load balancer whether to send clients here.
std::vector<Condition> readiness_for_clients(const View& view);
bool is_ready(const std::vector<Condition>& conditions);

// Says why this member would not even answer a read. Empty if it would.
std::string refusal_at(const View& view, const Facts& member);
// Whether any member would answer a read.
bool serves(const View& view);

// Whether a damaged cold value, or a disk that takes no values, keeps the node from applying its
// log.
inline bool has_stopped_applying(const Facts& facts) {
  return facts.tiering.halted_at != 0 || facts.tiering.is_stalled;
}
// Describes what the node still has to apply, as a clause to follow "Node 1 is behind: ".
std::string behind_text(const RaftFacts& raft);
// Describes the progress of rebuilding the search indexes, as a phrase to follow "Node 1 ".
std::string rebuilding_text(const IndexFacts& indexes);

}  // namespace holdfast::health
