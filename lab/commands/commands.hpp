#pragma once

#include <chrono>

namespace CLI {
class App;
}

// The subcommands of holdfast-lab. Each of them stores the exit code of the process in `exit_code`.
namespace holdfast::lab {

// The exit codes of all subcommands. --help lists them.
inline constexpr int kPassed = 0;
inline constexpr int kViolated = 1;   // a check has failed
inline constexpr int kError = 2;      // wrong arguments, or a file that can't be read or written
inline constexpr int kUndecided = 3;  // a limit was reached before the end

inline double seconds_since(std::chrono::steady_clock::time_point start) {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
}

void add_sim_command(CLI::App& app, int& exit_code);
void add_check_command(CLI::App& app, int& exit_code);
void add_explore_command(CLI::App& app, int& exit_code);

// Runs the subcommand that the arguments name. Returns the exit code of the process.
int run(int argc, char** argv);

}  // namespace holdfast::lab
