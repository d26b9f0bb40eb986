#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cli/settings/addresses.hpp"
#include "cli/settings/settings.hpp"
#include "config/memory_limit.hpp"
#include "node/core/options.hpp"
#include "server/server.hpp"

namespace holdfast::cli {

config::HostMemory host_memory();

// The settings of `holdfast server`. Errors are thrown as CLI::ValidationError.
class ServerSettings {
 public:
  // Adds the settings to `command` as options.
  explicit ServerSettings(CLI::App& command);
  ServerSettings(const ServerSettings&) = delete;
  ServerSettings& operator=(const ServerSettings&) = delete;

  // Reads the settings from all sources, and checks them against each other and the data folder.
  // REQUIRES: the command line is parsed.
  node::Options read();
  // Like read(), but checks each value only by itself, not against the other settings. Each call
  // reads the configuration file and the secret files again.
  node::Options read_values();
  const Settings& sources() const { return settings_; }
  const std::vector<Settings::Note>& notes() const { return settings_.notes(); }

 private:
  node::Options options_;
  ServerList members_;          // the value of --join
  std::uint64_t instance_ = 0;  // the value of --instance, or zero
  Settings settings_;
};

// The values of a server's settings, and the raw texts of those that are given, by name.
struct Configuration {
  node::Options options;
  std::map<std::string, std::string> texts;
};

// Reads a server's settings again. Only those that have changed in the files are applied, so a
// SIGHUP from a program that rotates logs does not undo a CONFIG SET.
class Reload {
 public:
  // REQUIRES: `options` are the result of `settings.read()`, and `settings` outlive this object.
  Reload(ServerSettings& settings, node::Options options);

  // Applies the changed settings that a running node can adopt, and logs the outcome. If the file
  // has an error, nothing is applied.
  void run(const server::ChangeOptions& change);

 private:
  void reload(const server::ChangeOptions& change);
  void report_new_warnings();

  ServerSettings& settings_;
  Configuration applied_;           // lacks the changes that wait for a restart
  std::set<std::string> warnings_;  // the warnings already logged
};

// Examines the settings and the machine for `holdfast server --check`. Returns the exit code.
int check_server(ServerSettings& settings);

}  // namespace holdfast::cli
