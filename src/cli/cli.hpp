#pragma once

namespace holdfast::cli {

// Runs the subcommand that the arguments name. Returns the exit code of the process: 0 for success,
// 1 for failure, 2 for a wrong command line or setting, or another code of that subcommand.
int run(int argc, char** argv);

// The commit that the program was built from, or "unknown". cmake/Commit.cmake writes the
// definition.
const char* commit();

}  // namespace holdfast::cli
