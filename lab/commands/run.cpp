#include <CLI/CLI.hpp>
#include <exception>
#include <iostream>

#include "commands/commands.hpp"

namespace holdfast::lab {

namespace {

constexpr const char* kExitCodes =
    "Exit codes:\n"
    "  0  all checks have passed\n"
    "  1  a check has failed\n"
    "  2  wrong arguments, or a file that can't be read or written\n"
    "  3  a limit was reached before the end; no check has failed so far";

std::string explain(const CLI::App*, const CLI::Error& error) {
  return "holdfast-lab: " + std::string(error.what()) + "\nRun with --help for more information.\n";
}

}  // namespace

int run(int argc, char** argv) {
  CLI::App app(
      "Tools that test Holdfast: a simulator, a linearizability checker and a Raft explorer.",
      "holdfast-lab");
  app.set_version_flag("--version", "holdfast-lab " HOLDFAST_VERSION);
  app.failure_message(explain);
  app.footer(kExitCodes);  // the subcommands inherit it
  int exit_code = 0;
  add_sim_command(app, exit_code);
  add_check_command(app, exit_code);
  add_explore_command(app, exit_code);
  app.require_subcommand(0, 1);  // so a file may have the name of a command
  try {
    app.parse(argc, argv);
    if (app.get_subcommands().empty()) throw CLI::RequiredError("A subcommand");
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? kPassed : kError;
  } catch (const std::exception& error) {
    std::cerr << "holdfast-lab: " << error.what() << "\n";
    return kError;
  }
  return exit_code;
}

}  // namespace holdfast::lab
