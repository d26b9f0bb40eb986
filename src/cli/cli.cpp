#include "cli/cli.hpp"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <string>
#include <utility>
#include <vector>

#include "base/patience.hpp"
#include "base/version.hpp"
#include "cli/commands.hpp"
#include "cli/settings/arguments.hpp"
#include "cli/settings/secrets.hpp"
#include "kv/core/batch.hpp"
#include "storage/legacy_formats.hpp"
#include "wire/messages.hpp"

namespace holdfast::cli {

namespace {

// Returns the text that `holdfast --version` prints.
std::string version_text() {
  namespace legacy = storage::legacy;
  return fmt::format(
      "holdfast {}\n"
      "commit: {}\n"
      "data folder formats: {} to {}\n"
      "log formats: {} to {}\n"
      "snapshot and backup formats: {} to {}\n"
      "rules: 1 to {}\n"
      "peer protocol: {}",
      version_number(), commit(), legacy::kOldFolderVersion, storage::kConvertedFolderVersion,
      legacy::kOldLogVersion, storage::kLogVersion, legacy::kOldSnapshotVersion,
      storage::kSnapshotVersion, kv::kRules, wire::kVersion);
}

void read_patience_factor() {
  const char* text = std::getenv(kPatienceVariable);
  if (text == nullptr) return;
  try {
    stretch_patience(static_cast<int>(read_number(text, 1, 100)));
  } catch (const BadValue& error) {
    std::cerr << "holdfast: " << kPatienceVariable << " is ignored: " << error.what() << "\n";
  }
}

constexpr int kFailed = 1;
constexpr int kUsageError = 2;

}  // namespace

int run(int argc, char** argv) {
  read_patience_factor();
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
  add_admin_commands(app, exit_code);
  add_shard_command(app, exit_code);
  add_demo_command(app, exit_code);
  add_backup_command(app, exit_code);
  add_verify_command(app, exit_code);
  add_restore_command(app, exit_code);
  add_export_command(app, exit_code);
  add_import_command(app, exit_code);
  add_log_command(app, exit_code);
  add_certs_command(app);
  add_commands_command(app);
  add_settings_command(app, exit_code);
  add_manual_command(app);
  add_completion_command(app);
  // After the command, the name of another one is an ordinary argument, such as a file or a key.
  // Subcommands that were added later would inherit this limit.
  app.require_subcommand(0, 1);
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
