#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "config/options.hpp"

// Derives a node's other limits from the setting memory-limit; see docs/memory.md.

namespace holdfast::config {

// Sets the limits for which `is_given(name)` is false. Does nothing without a memory-limit.
void follow_memory_limit(Options& options, const std::function<bool(const std::string&)>& is_given);
// Returns an error message if the other limits together allow more than the memory-limit.
std::optional<std::string> check_memory_limit(const Options& options);
replica::MemoryLimits memory_limits(const Options& options);

}  // namespace holdfast::config
