#include "node/memory_watch.hpp"

#include "config/memory_limit.hpp"
#include "health/checks.hpp"
#include "health/text.hpp"

namespace holdfast::node {

void MemoryWatch::update(const health::Facts& facts) {
  const auto [used, room] = facts.room_in_memory();
  if (!facts.memory.has_default_limit() || !health::is_near(used, room)) {
    is_reported_ = false;
    return;
  }
  // More memory is no remedy for a disk that takes no values.
  if (!facts.tiering.cooling_failure.empty()) return;
  // The size of the data is not known before the node has applied its log.
  if (is_reported_ || !facts.raft.is_caught_up) return;
  is_reported_ = true;
  node_.log(
      LogLevel::kWarning,
      "this node uses {} of memory, and refuses writes with OOM above {}, because "
      "memory-limit is {} by default. It serves reads and deletes, and evicts nothing. Delete "
      "keys, or set memory-limit on all nodes: to {}mb for this data if they have that much "
      "memory, or to 0 for no limit",
      health::size_text(used), health::size_text(room),
      health::size_text(node_.options.default_memory_limit),
      config::memory_limit_for(used + used / 4) >> 20);
}

}  // namespace holdfast::node
