#include <CLI/CLI.hpp>
#include <exception>
#include <iostream>
#include <string_view>

#include "commands/commands.hpp"

namespace holdfast::lab {

namespace {

constexpr const char* kExitCodes =
    "Exit codes:\n"
    "  0  all checks have passed\n"
    "  1  a check has failed\n"
    "  2  wrong arguments, or a file that can't be read or written\n"
    "  3  a limit was reached before the end; no check has failed so far";

// `holdfast check` runs this program under its own name, and has 2 and 3 the other way round.
constexpr const char* kExitCodesOfHoldfastCheck =
    "Exit codes:\n"
    "  0  all histories are linearizable\n"
    "  1  a history is not linearizable\n"
    "  2  a limit was reached before the end; no check has failed so far\n"
    "  3  wrong arguments, or a file that can't be read or written";

std::string explain(const CLI::App*, const CLI::Error& error) {
  return "holdfast-lab: " + std::string(error.what()) + "\nRun with --help for more information.\n";
}

int parse_and_run(int argc, char** argv, const char* exit_codes) {
  CLI::App app(
      "Tools that test Holdfast: a simulator, a linearizability checker and a Raft explorer.",
      "holdfast-lab");
  app.set_version_flag("--version", "holdfast-lab " HOLDFAST_VERSION);
  app.failure_message(explain);
  app.footer(exit_codes);  // the subcommands inherit it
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

}  // namespace

int run(int argc, char** argv) {
  const bool is_holdfast_check =
      argc > 1 && argv[0] == std::string_view("holdfast") && argv[1] == std::string_view("check");
  if (!is_holdfast_check) return parse_and_run(argc, argv, kExitCodes);
  const int code = parse_and_run(argc, argv, kExitCodesOfHoldfastCheck);
  if (code == kError) return kUndecided;
  return code == kUndecided ? kError : code;
}

}  // namespace holdfast::lab
