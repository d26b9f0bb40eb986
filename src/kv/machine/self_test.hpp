#pragma once

#include <optional>
#include <string>

namespace holdfast::kv {

// Checks that this build computes the same results as other replicas. It executes a few scripts and
// floating-point commands whose results could depend on the processor, the compiler or the
// libraries, and compares the replies with the expected ones. Takes a few milliseconds.
//
// Returns the name of the first test that fails, or nullopt if all pass.
std::optional<std::string> self_test();

}  // namespace holdfast::kv
