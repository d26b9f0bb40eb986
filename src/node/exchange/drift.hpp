#pragma once

#include <set>
#include <vector>

#include "frontend/core/library.hpp"
#include "health/facts.hpp"
#include "kv/state/declarations.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// find_drift() waits for the node to be up to date before it checks the configured members. A node
// without a leader is never up to date, so the wait ends this long after the node's start. That
// leaves the node time to read the Raft membership from its own log.
inline constexpr Duration kTimeToFindLeader = std::chrono::seconds(5);

// Returns the node's configured values for cluster-wide settings, in the form that goes into the
// Raft log.
kv::Declarations::Lines own_lines(const Options& options, bool with_password);
// Returns own_lines(), but without a setting that TieringGate withholds.
kv::Declarations::Lines lines_to_declare(const Context& node, bool with_password);
// Whether this node must declare its settings, that is, write those lines to the log. False if the
// replicated state has these lines already, or if no member configures any cluster-wide setting.
bool must_declare(const Context& node);
bool declares_password(const Context& node);

// Returns the differences between the node's settings and its cluster's state. Until the node is up
// to date, only the membership is compared, because the rest of the state may be stale.
std::vector<health::Drift> find_drift(const Context& node);
// Returns advice on settings that would suit these client libraries better.
std::vector<health::Drift> advise_for(const std::set<frontend::Library>& libraries,
                                      const Context& node);

}  // namespace holdfast::node
