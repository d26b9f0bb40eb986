#pragma once

#include <set>
#include <vector>

#include "frontend/core/library.hpp"
#include "health/facts.hpp"
#include "kv/state/declarations.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// find_drift() compares the configured members with the Raft membership once the node is up to
// date. A node without a leader never gets there, so it compares them this long after its start.
// The delay gives it time to read its own log.
inline constexpr Duration kTimeToFindLeader = std::chrono::seconds(5);

// Returns the node's values for cluster-wide settings, as written to the log. Settings that are too
// new for `rules` are omitted.
kv::Declarations::Lines own_lines(const Options& options, bool with_password,
                                  std::uint32_t rules = kv::kRules);
// Whether this node must write own_lines() to the log, because the replicated state lacks them.
// Nothing has to be declared until some member has a cluster-wide setting.
bool must_declare(const Context& node);
bool declares_password(const Context& node);

// Returns the differences between the node's settings and its cluster's state. Until the node is up
// to date, only the membership is compared, because the rest of the state may be stale.
std::vector<health::Drift> find_drift(const Context& node);
// Returns advice on settings that would suit these client libraries better.
std::vector<health::Drift> advise_for(const std::set<frontend::Library>& libraries,
                                      const Context& node);

}  // namespace holdfast::node
