#include "cli/cli.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <exception>
#include <iostream>
#include <string>
#include <utility>
#include <vector>

#include "cli/commands.hpp"
#include "cli/lab_commands.hpp"
#include "cli/settings/arguments.hpp"
#include "cli/settings/secrets.hpp"
#include "cli/version.hpp"

namespace holdfast::cli {

namespace {

constexpr int kUsageError = 2;

}  // namespace

int run(int argc, char** argv) {
  if (const auto failure = maybe_run_lab(argc, argv)) return *failure;
  CLI::App app(
      "Holdfast: a replicated key/value store that speaks the Redis protocol and never\n"
      "loses an acknowledged write.\n"
      "\n"
      "Exit codes: 0 success, 1 failure, 2 wrong command line or setting. The commands\n"
      "below name any others.\n",
      "holdfast");
  app.set_version_flag("--version", version_text());
  app.failure_message(explain_usage_error);
  int exit_code = 0;
  add_server_command(app, exit_code);
  add_local_command(app, exit_code);
  add_clerk_commands(app, exit_code);
  add_watch_command(app, exit_code);
  add_doctor_command(app, exit_code);
  add_status_command(app, exit_code);
  add_member_command(app, exit_code);
  add_transfer_command(app, exit_code);
  add_wait_command(app, exit_code);
  add_snapshot_command(app, exit_code);
  add_demo_command(app, exit_code);
  add_backup_command(app, exit_code);
  add_verify_command(app, exit_code);
  add_restore_command(app, exit_code);
  add_export_command(app, exit_code);
  add_import_command(app, exit_code);
  add_log_command(app, exit_code);
  add_certs_command(app);
  add_commands_command(app);
  add_lab_commands(app);
  add_manual_command(app);
  add_completion_command(app);
  std::vector<std::string> args(argv + 1, argv + argc);
  translate_help(args);
  std::ranges::reverse(args);  // as parse() wants them
  hide_passwords(argc, argv);
  try {
    app.parse(std::move(args));
    if (app.get_subcommands().empty()) throw CLI::RequiredError("A subcommand");
  } catch (const CLI::ParseError& error) {
    if (app.exit(error) == 0) return 0;
    return kUsageError;
  } catch (const std::exception& error) {
    std::cerr << "holdfast: " << error.what() << "\n";
    return kFailed;
  }
  return exit_code;
}

}  // namespace holdfast::cli
