#include "health/memory.hpp"

#include <fmt/format.h>

#include "health/checks.hpp"
#include "health/refusals.hpp"
#include "health/text.hpp"
#include "health/tiering.hpp"

namespace holdfast::health {
namespace {

std::string_view how_to_raise_limit(const MemoryFacts& memory) {
  if (memory.has_default_limit())
    return "The default limit evicts nothing. Add memory, or set memory-limit or maxmemory,";
  return memory.limit_bytes > memory.max_bytes ? "Raise memory-limit, and maxmemory if it is set,"
                                               : "Raise maxmemory";
}

// With data tiering, it is normal that values in use fill the memory. So only the data that can't
// be cold counts.
std::string memory_usage_text(NodeId node, const Facts& facts) {
  const DataRoom room = facts.room_in_memory();
  if (facts.tiering.is_on) {
    return fmt::format(
        "Node {} uses {} of memory for keys and for values that can't be cold, and has room for "
        "{}.",
        node.value(), size_text(room.used_bytes), size_text(room.limit_bytes));
  }
  return fmt::format("Node {} uses {} of memory, and its maxmemory is {}.", node.value(),
                     size_text(facts.memory.used_bytes), size_text(room.limit_bytes));
}

// If cooling fails, the disk is the cause, and check_tiering() reports that.
void check_room_in_memory(const View& view, NodeId node, const Facts& facts,
                          std::vector<Problem>& found) {
  if (!facts.tiering.cooling_failure.empty()) return;
  const DataRoom room = facts.room_in_memory();
  const bool is_full = is_memory_full(facts);
  const bool has_refused = facts.memory.shortage.has_refused;
  if (!is_full && !has_refused && !is_near(room.used_bytes, room.limit_bytes)) return;
  const char* effect = " It will soon refuse writes.";
  if (has_refused) effect = " It has just refused a write with OOM, which did not fit.";
  if (is_full) effect = " It refuses writes with OOM.";
  found.push_back({"memory", is_full ? Problem::Severity::kCritical : Problem::Severity::kWarning,
                   node, memory_usage_text(node, facts) + effect,
                   fmt::format("{} on all nodes{}.{}", how_to_raise_limit(facts.memory),
                               or_delete_keys(view, facts), tiering_advice(facts))});
}

}  // namespace

void check_memory(const View& view, NodeId node, const Facts& facts, std::vector<Problem>& found) {
  check_room_in_memory(view, node, facts, found);
  const MemoryFacts& memory = facts.memory;
  if (!is_near(memory.resident_bytes, memory.machine_bytes)) return;
  found.push_back(
      {"memory", Problem::Severity::kWarning, node,
       fmt::format("Node {} takes {} of the {} of memory that its machine or container has.",
                   node.value(), size_text(memory.resident_bytes), size_text(memory.machine_bytes)),
       "Delete keys or add memory, before the kernel kills the node. Set memory-limit to auto, so "
       "that the node refuses writes in time." +
           tiering_advice(facts)});
}

}  // namespace holdfast::health
