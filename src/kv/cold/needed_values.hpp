#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>

#include "kv/core/command.hpp"
#include "kv/store/databases.hpp"
#include "kv/store/feeds.hpp"

// Loads the values that a command needs before the command begins. So a failed read of the disk or
// the LoadLimit stops it while it has changed nothing.

namespace holdfast::kv {

// Whether the next two functions must be called for a command that is a whole request. While no
// value is cold, only their counting for the LoadLimit can change a reply, and that limit always
// allows one value. So replicas agree, although the result differs between them.
inline bool may_need_loading(const Command& command, const Databases& databases) {
  return !command.keys.has_only_one() || command.has(flag::kKeyPatterns) ||
         databases.has_cold_values();
}

// Both functions may throw UnreadableValue or LoadLimitReached. `keyspace` is one of `databases`.
// REQUIRES: no other command is using a loaded value, because older ones are dropped.
void load_needed_values(const Command& command, const Databases& databases,
                        const Keyspace& keyspace, Args args);
// Does the same for a command in the log, and also warms the values that the command may change.
void warm_needed_values(const Command& command, const Databases& databases, Keyspace& keyspace,
                        const Feeds& feeds, Args args);

// Visits the entries that those functions would load if they are cold, without reading the disk. A
// script is assumed to need all keys that it declares.
using EntryVisitor = absl::FunctionRef<void(const Entry&)>;
void for_each_needed_value(const Command& command, const Keyspace& keyspace, const Feeds& feeds,
                           Args args, EntryVisitor visit);

// The reply to a single command that the LoadLimit has stopped.
Reply loads_too_much(std::uint64_t bytes_max);

}  // namespace holdfast::kv
