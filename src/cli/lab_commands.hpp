#pragma once

#include <optional>

namespace CLI {
class App;
}  // namespace CLI

// The subcommands `sim`, `check` and `explore`, which the program holdfast-lab executes.
namespace holdfast::cli {

// Lists them in the help of `app`.
void add_lab_commands(CLI::App& app);

// If the arguments name one of them, replaces this process by holdfast-lab with the same arguments.
// Returns an exit code if that fails, and nothing for all other arguments.
std::optional<int> maybe_run_lab(int argc, char** argv);

}  // namespace holdfast::cli
