#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "frontend/core/local_command.hpp"

// Client libraries check that a Redis module is loaded before they use its commands. So Holdfast
// lists its built-in equivalents, such as JSON, as modules.

namespace holdfast::frontend {

inline constexpr std::uint64_t kModuleVersion = 80000;

std::vector<std::string_view> usable_modules(const LocalCall& call);
kv::Reply describe_modules(LocalCall& call);  // for HELLO and MODULE LIST
// Returns the name of the command's module, or an empty name for a core Redis command.
std::string_view module_of(const kv::Command& spec);

}  // namespace holdfast::frontend
