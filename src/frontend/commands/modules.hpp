#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "frontend/core/local_command.hpp"

// Libraries ask for the modules of Redis before they use their commands, which Holdfast has built
// in. A module is named only when the rules in force allow its commands.

namespace holdfast::frontend {

inline constexpr std::uint64_t kModuleVersion = 80000;

std::vector<std::string_view> usable_modules(const LocalCall& call);
kv::Reply describe_modules(const LocalCall& call);  // for HELLO and MODULE LIST
// Returns an empty name for a command of Redis itself.
std::string_view module_of(const kv::Command& spec);
bool is_of_unusable_module(const kv::Command& spec, const LocalCall& call);

}  // namespace holdfast::frontend
