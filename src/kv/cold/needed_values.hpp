#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <vector>

#include "kv/core/command.hpp"
#include "kv/store/databases.hpp"
#include "kv/store/feeds.hpp"
#include "kv/store/part_stub.hpp"

// Loads the values that a command needs before the command begins. So a failed read of the disk or
// the LoadLimit stops it while it has changed nothing. The parts of a list or stream are loaded
// only when the command reaches them, so such a command may need an undo.

namespace holdfast::kv {

// Whether the next two functions must be called for a command that is a whole request. While no
// value is cold, only their counting for the LoadLimit can change a reply, and that limit always
// allows one value. So replicas agree, although the result differs between them.
inline bool may_need_loading(const Command& command, const Databases& databases) {
  return !command.keys.has_only_one() || command.has(flag::kKeyPatterns) ||
         databases.has_cold_values();
}

// The part of a command's needs that is not loaded in advance.
struct PartNeeds {
  bool may_load = false;           // it may load a part of one of its keys
  std::vector<ColdValue> missing;  // records that it is known to need, and that have no copy
};

// Both functions may throw UnreadableValue or LoadLimitReached. `keyspace` is one of `databases`.
// REQUIRES: no other command is using a loaded value, because older ones are dropped.
void load_needed_values(const Command& command, const Databases& databases,
                        const Keyspace& keyspace, Args args);
// Does the same for a command in the log, and also warms the values that the command may change.
PartNeeds warm_needed_values(const Command& command, Databases& databases, const Keyspace& keyspace,
                             const Feeds& feeds, Args args);

// Whether the command may pass any number of cells of a long list or stream. The result is equal on
// all replicas, and so is the moment at which a PassMeter stops the command.
bool may_pass_many_cells(const Command& command, const Keyspace& keyspace, Args args,
                         std::uint32_t rules);

// Visits the entries that those functions would load if they are cold, with the positions of their
// keys. It does not read the disk. A script is assumed to need all keys that it declares.
using EntryVisitor = absl::FunctionRef<void(const Entry&, std::size_t at)>;
void for_each_needed_value(const Command& command, const Keyspace& keyspace, const Feeds& feeds,
                           Args args, EntryVisitor visit);

// A record on the disk: a whole cold value, or a part of a value.
struct NeededRecord {
  const ColdValue& value() const { return part != nullptr ? part->record() : entry.cold(); }

  const Entry& entry;
  const PartStub* part = nullptr;
};
// Visits the records that the command is known to need, without reading the disk.
void for_each_needed_record(const Command& command, const Databases& databases,
                            const Keyspace& keyspace, const Feeds& feeds, Args args,
                            std::uint64_t bytes_max,
                            absl::FunctionRef<void(const NeededRecord&)> visit);

// The reply to a single command that the LoadLimit has stopped.
Reply loads_too_much(std::uint64_t bytes_max);

}  // namespace holdfast::kv
