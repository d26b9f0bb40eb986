#pragma once

#include <optional>
#include <string>

namespace holdfast::kv {

// Executes a few scripts and floating-point commands whose results depend on the processor, on the
// compiler and on the libraries, and compares the replies with the known ones. A build that answers
// otherwise would differ from other replicas. Takes a few milliseconds.
//
// Returns the name of the first part whose replies differ, or nullopt if none does.
std::optional<std::string> self_test();

}  // namespace holdfast::kv
