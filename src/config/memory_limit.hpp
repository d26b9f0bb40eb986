#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "config/options.hpp"

// Derives a node's other limits from the setting memory-limit; see docs/memory.md.

namespace holdfast::config {

// Tells whether the user has set the setting with this name.
using IsGiven = std::function<bool(const std::string&)>;

struct HostMemory {
  std::uint64_t machine_bytes = 0;
  std::uint64_t usable_bytes = 0;  // is lower if a container limits the process
};

// Derives limits such as maxmemory from memory-limit. If neither of these two is given, they follow
// from the memory of the host. A limit that the user has set is left alone.
void follow_memory_limit(Options& options, const IsGiven& is_given, const HostMemory& host);
// Returns a round memory-limit from which at least this maxmemory follows.
std::uint64_t memory_limit_for(std::uint64_t maxmemory);
// Returns an error message if the other limits together allow more than a memory-limit that is set.
std::optional<std::string> check_memory_limit(const Options& options);
replica::MemoryLimits memory_limits(const Options& options);

}  // namespace holdfast::config
