#pragma once

#include <stop_token>

#include "node/lifecycle/join.hpp"

namespace holdfast::server {

using node::Options;

// Returns a Joiner with the sockets, the credentials and the log of this process.
node::Joiner make_joiner(const Options& options, bool has_met_member);

// Whether this node, which was added at this log position (HardState::votes_from), has been removed
// since. Returns false if no leader that knows the answer can be reached. Takes a few seconds at
// most, and less if a stop is requested.
[[nodiscard]] bool was_removed(const Options& options, raft::Position added_at,
                               const std::stop_token& stop);

}  // namespace holdfast::server
