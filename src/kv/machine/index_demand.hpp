#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "kv/core/call.hpp"
#include "kv/index/indexer.hpp"

namespace holdfast::kv {

class StateMachine;

// Whether this node will forward the command, or refuse it, because another shard has its keys.
bool is_for_other_shard(const StateMachine& machine, const Call& call);

// Estimates how much indexing a request will cause at this shard, before it is executed. All work
// is in nanoseconds. A request for another shard has no demand here.
struct IndexDemand {
  // A long document is listed by its id, so that several pending changes to it are charged once.
  struct LongDocument {
    std::uint64_t id = 0;
    std::uint64_t work = 0;
  };

  // The indexes that have to read the request's changes; nullopt if there are none. The view is
  // valid until the next turn.
  std::optional<IndexPlace> place;
  std::uint64_t work = 0;  // excludes the work of `documents`
  std::vector<LongDocument> documents;
  std::uint64_t new_scripts = 0;  // calls of scripts whose work is not known yet
  // A document may be written outside all indexes, and then be renamed into one. These fields have
  // the bytes of such writes, and say whether the request moves a value into an index.
  std::uint64_t outside_bytes = 0;
  bool moves_value = false;

  // Adds the demand of a command, or of all commands in an |exec.
  void add(const StateMachine& machine, const Call& call);
};

}  // namespace holdfast::kv
