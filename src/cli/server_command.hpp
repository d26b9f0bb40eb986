#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/settings/addresses.hpp"
#include "cli/settings/settings.hpp"
#include "node/core/options.hpp"
#include "server/server.hpp"

namespace holdfast::cli {

// Reads a server's configuration file again. Only settings whose text has changed are applied, so a
// SIGHUP from a program that rotates logs does not undo a CONFIG SET.
class Reload {
 public:
  // REQUIRES: `settings` have been read into `options`, and both outlive this object.
  Reload(Settings& settings, node::Options& options)
      : settings_(settings), options_(options), texts_(settings.texts()) {}

  // Applies all settings that can change, or none if the file has an error. Logs what it has done.
  void run(const server::ChangeOptions& change);

 private:
  void reload(const server::ChangeOptions& change);

  Settings& settings_;
  node::Options& options_;
  std::map<std::string, std::string> texts_;  // of the settings that are in force
};

// The settings of `holdfast server`.
class ServerSettings {
 public:
  // Adds them to `command` as its options.
  explicit ServerSettings(CLI::App& command);
  ServerSettings(const ServerSettings&) = delete;
  ServerSettings& operator=(const ServerSettings&) = delete;

  // Reads them from all sources, and checks that they fit together. Throws CLI::ValidationError.
  // REQUIRES: the command line is parsed.
  const node::Options& read();
  const std::vector<Settings::Note>& notes() const { return settings_.notes(); }
  // REQUIRES: read() has returned, and this object outlives the result.
  Reload reload() { return {settings_, options_}; }

 private:
  node::Options options_;
  ServerList members_;  // of --join
  Settings settings_;
};

}  // namespace holdfast::cli
