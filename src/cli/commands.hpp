#pragma once

#include <string>

#include "node/core/options.hpp"

namespace CLI {
class App;
}  // namespace CLI

// The subcommands of `holdfast`. Each function adds one or more to `app`; a subcommand that runs
// stores its exit code in `exit_code`.
namespace holdfast::cli {

void add_server_command(CLI::App& app, int& exit_code);
void add_local_command(CLI::App& app, int& exit_code);
void add_clerk_commands(CLI::App& app, int& exit_code);  // put, append, get
void add_admin_commands(CLI::App& app, int& exit_code);  // also watch
void add_shard_command(CLI::App& app, int& exit_code);
void add_demo_command(CLI::App& app, int& exit_code);
void add_backup_command(CLI::App& app, int& exit_code);
void add_verify_command(CLI::App& app, int& exit_code);
void add_restore_command(CLI::App& app, int& exit_code);
void add_export_command(CLI::App& app, int& exit_code);
void add_import_command(CLI::App& app, int& exit_code);
void add_log_command(CLI::App& app, int& exit_code);
void add_certs_command(CLI::App& app);
void add_commands_command(CLI::App& app);
void add_settings_command(CLI::App& app, int& exit_code);
void add_manual_command(CLI::App& app);
void add_completion_command(CLI::App& app);

// The --cluster option of the commands that prepare the start of servers.
void add_cluster_option(CLI::App& command, node::Options& options, const std::string& help);

// The text of docs/commands.md, generated from the tables that describe the commands.
std::string commands_page();

}  // namespace holdfast::cli
