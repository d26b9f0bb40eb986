#pragma once

#include "frontend/core/node_services.hpp"
#include "health/facts.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Counts the held elements that may go back, but wait for a node that is down.
health::WaitingPops find_waiting_pops(const Context& node, const frontend::Cluster& cluster);

}  // namespace holdfast::node
