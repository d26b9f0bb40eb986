#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "config/options.hpp"

// Derives a node's other limits from the setting memory-limit; see docs/memory.md.

namespace holdfast::config {

// Derives limits such as maxmemory from memory-limit, if that is set. A limit that the user has set
// (`is_given(name)` is true) is left alone.
void follow_memory_limit(Options& options, const std::function<bool(const std::string&)>& is_given);
// Returns an error message if the other limits together allow more than the memory-limit.
std::optional<std::string> check_memory_limit(const Options& options);
replica::MemoryLimits memory_limits(const Options& options);

}  // namespace holdfast::config
