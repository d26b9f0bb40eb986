#pragma once

#include <expected>
#include <functional>
#include <string>
#include <vector>

#include "base/time.hpp"

namespace holdfast::tools {

struct ProgramFailure {
  std::string cause;              // such as "exited with code 1"
  std::string error_output = {};  // what the program wrote to its standard error
  bool has_started = true;
};

// Runs a program without a shell, and returns its standard output of up to 1 MiB. The program gets
// this process's environment variables, but none of its files or sockets. It is killed after
// `time_max`, if `while_waiting` throws, or if this process dies. The simulator can't run it.
// REQUIRES: `words` is not empty.
[[nodiscard]] std::expected<std::string, ProgramFailure> output_of_program(
    std::vector<std::string> words, Duration time_max, const std::function<void()>& while_waiting);

}  // namespace holdfast::tools
