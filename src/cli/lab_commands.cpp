#include "cli/lab_commands.hpp"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <iostream>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

namespace holdfast::cli {

namespace {

struct LabCommand {
  std::string_view name;
  std::string_view summary;
};
constexpr std::array kLabCommands = {
    LabCommand{"sim", "Simulate clusters with faults"},
    LabCommand{"check", "Check a history for linearizability"},
    LabCommand{"explore", "Explore the states of a small cluster"},
};

}  // namespace

void add_lab_commands(CLI::App& app) {
  for (const auto& [name, summary] : kLabCommands) {
    app.add_subcommand(std::string(name), std::string(summary) + ".\nRuns holdfast-lab")
        ->callback([] { throw CLI::ValidationError("The subcommand must be the first argument"); });
  }
}

std::optional<int> maybe_run_lab(int argc, char** argv) {
  const auto is_named = [&](const LabCommand& command) { return command.name == argv[1]; };
  if (argc < 2 || std::ranges::none_of(kLabCommands, is_named)) return std::nullopt;

  const std::string name = "holdfast-lab";
  std::string called = "holdfast";  // holdfast-lab then uses the exit codes of this program
  std::vector<char*> args(argv, argv + argc + 1);  // includes the null pointer at the end
  args[0] = called.data();
  // The program beside this one is of the same version, so it is tried first.
  std::error_code unknown;
  const auto self = std::filesystem::read_symlink("/proc/self/exe", unknown);
  if (!unknown) ::execv((self.parent_path() / name).c_str(), args.data());
  if (unknown || errno == ENOENT) ::execvp(name.c_str(), args.data());
  const std::string reason = std::generic_category().message(errno);
  std::cerr << "holdfast: `holdfast " << argv[1]
            << "` needs the program holdfast-lab, beside holdfast or in PATH: " << reason
            << ".\nBuild it in Holdfast's source tree with: scripts/build release holdfast-lab\n";
  // These are the codes for wrong input. 1 would mean that a check has failed.
  return argv[1] == std::string_view("check") ? 3 : 2;
}

}  // namespace holdfast::cli
