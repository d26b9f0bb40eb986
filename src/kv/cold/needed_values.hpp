#pragma once

#include "kv/core/command.hpp"
#include "kv/store/feeds.hpp"
#include "kv/store/keyspace.hpp"

// Loads the values that a command needs before the command begins. So a failed read of the disk or
// the LoadLimit stops it while it has changed nothing.

namespace holdfast::kv {

// Both functions throw UnreadableValue and LoadLimitReached. They drop older loaded values, so no
// other command may be using one.
void load_needed_values(const Command& command, const Keyspace& keyspace, Args args);
// For a command in the log. The values that it may change stop being cold.
void warm_needed_values(const Command& command, Keyspace& keyspace, const Feeds& feeds, Args args);

// The reply to a single command that the LoadLimit has stopped.
Reply loads_too_much(std::uint64_t bytes_max);

}  // namespace holdfast::kv
