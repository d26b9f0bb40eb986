#pragma once

#include <functional>

#include "tools/common/environment.hpp"

namespace holdfast::tools {

enum class Signals : std::uint8_t {
  kEndProcess,
  kInterrupt,  // the first SIGINT or SIGTERM only interrupts the tool, so that it can clean up
};

// Runs a tool with the environment of this process, and returns its exit code. A Failure is
// printed, and its kind is the exit code.
int run_in_process(const std::function<int(Environment&)>& tool,
                   Signals signals = Signals::kEndProcess);

}  // namespace holdfast::tools
