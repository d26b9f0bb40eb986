#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cli/settings/addresses.hpp"
#include "cli/settings/settings.hpp"
#include "node/core/options.hpp"
#include "server/server.hpp"

namespace holdfast::cli {

// The settings of `holdfast server`. Errors are thrown as CLI::ValidationError.
class ServerSettings {
 public:
  // Adds them to `command` as its options.
  explicit ServerSettings(CLI::App& command);
  ServerSettings(const ServerSettings&) = delete;
  ServerSettings& operator=(const ServerSettings&) = delete;

  // Reads them from all sources, and checks that they fit together and with the data folder.
  // REQUIRES: the command line is parsed.
  node::Options read();
  // Reads the file and the files of secrets again, and checks each value by itself.
  node::Options read_again();
  const Settings& sources() const { return settings_; }
  const std::vector<Settings::Note>& notes() const { return settings_.notes(); }

 private:
  void read_values();

  node::Options options_;
  ServerList members_;
  std::uint64_t instance_ = 0;  // of --join
  Settings settings_;
};

// Reads a server's settings again. Only those that have changed in the files are applied, so a
// SIGHUP from a program that rotates logs does not undo a CONFIG SET.
class Reload {
 public:
  // REQUIRES: `options` are the result of `settings.read()`, and `settings` outlive this object.
  Reload(ServerSettings& settings, node::Options options);

  // Applies all settings that can change, or none if the file has an error. Logs what it has done.
  void run(const server::ChangeOptions& change);

 private:
  void reload(const server::ChangeOptions& change);
  void report_new_warnings();

  ServerSettings& settings_;
  node::Options options_;                     // as they were last applied
  std::map<std::string, std::string> texts_;  // from which they were read
  std::set<std::string> warnings_;            // that are in the log already
};

// Examines the settings and the machine for `holdfast server --check`. Returns the exit code.
int check_server(ServerSettings& settings);

}  // namespace holdfast::cli
